// Reads the answers to a session's questions. Each reader takes the request and the content of its answer, and returns the `event` for the
// page, or the `next` message if the answer has another page.

const listIn = (content, field) => (Array.isArray(content[field]) ? content[field] : []);

export const READERS = {
  history(question, content) {
    const { room, asked, messages } = question;
    messages.push(...listIn(content, "messages"));
    question.earlier ??= content.earlier;
    if (content.next) return { next: { type: "HISTORY", room_id: room, content: { ...asked, after: content.next } } };
    // The server has stopped among very many replies, so fewer messages than were asked for do not mean that the room begins here.
    const { earlier } = question;
    if (!earlier || messages.length > 0) return { event: { room, messages, asked: earlier ? messages.length : asked.last } };
    Object.assign(question, { earlier: undefined, asked: { ...asked, before: earlier } });
    return { next: { type: "HISTORY", room_id: room, content: question.asked } };
  },
  own({ rooms }, content) {
    rooms.push(...listIn(content, "rooms"));
    return content.next ? { next: { type: "STATS", content: { after: content.next } } } : { event: { rooms } };
  },
  inquiry: ({ asker }, content) => ({ event: { asker, content: { ...content, messages: listIn(content, "messages") } } }),
  users: ({ names }, content) => ({ event: { names, users: listIn(content, "users") } }),
  status: ({ room }, content) => ({ event: { room, rooms: listIn(content, "rooms"), next: content.next } }),
  servers: (_, content) => ({ event: { servers: listIn(content, "servers"), oldestVersion: content.operation?.oldest_version, clients: content.limits?.clients?.now } }),
  login: (_, { name, role }) => ({ event: { name, role } }),
};
