// Reads the answers to a session's questions. Each reader takes the request and the content of its answer, and returns the `event` for the
// page, or the `next` message if the answer has another page.

const listIn = (content, field) => (Array.isArray(content[field]) ? content[field] : []);

export const READERS = {
  history({ room, asked, messages }, content) {
    messages.push(...listIn(content, "messages"));
    if (content.next) return { next: { type: "HISTORY", room_id: room, content: { ...asked, after: content.next } } };
    return { event: { room, messages, asked: asked.last } };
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
