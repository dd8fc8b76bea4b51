// What the user does with messages: sends, edits and deletes them, and reacts to them.

import { expectReply } from "./bot_commands.js";
import { callIn } from "./calls.js";
import { remindOf } from "./timers.js";
import { mark, markUnread, pin } from "./marking.js";
import { home } from "../model/home.js";
import { actionOf, commentOf, reply, rootOf, withFiles, withPreview, withQuote, wordsOf } from "./commands.js";
import { withEmoji } from "../text/emoji.js";
import { copyLink } from "./jump.js";
import { awaitLink, followEdit } from "./late_link.js";
import { warnOfMissed } from "./missed.js";
import { confirmed } from "../widgets/dialog.js";
import { pollIn } from "./polls.js";
import { warn } from "../shell/notice.js";
import { sendWithFiles, uploadAgain, uploadOf } from "../files/pending_files.js";
import { people } from "../model/people.js";
import { act, ask, changeUnsent, changed, chat, isModerator } from "../model/state.js";
import { t } from "../text/language.js";

/** @typedef {import("./composer.js").Composer} Composer @typedef {import("../model/rooms.js").Room} Room */

/**
 * @param {string} room @param {string} text
 * @param {{root?: number, isInRoom?: boolean, uploads?: import("../files/uploads.js").Upload[], reference?: string, preview?: import("./link_card.js").LinkPreview | null}} [parts]
 * The root of its thread, whether that reply also goes to the room, its files, its quotation, and the card of its link.
 * That is null if the message is to have no card. If it is absent, the card is added later.
 * @returns {boolean} whether it was accepted
 */
export function send(room, text, { root, isInRoom, uploads = [], reference, preview } = {}) {
  const { session } = chat;
  if (session.unsent.isFull) {
    warn(t("Too many messages wait for a server. Wait a moment."));
    return false;
  }
  expectReply();
  withEmoji(text).then((words) => {
    if (session !== chat.session) return;
    const said = withQuote(reference, uploads.length > 0 ? withFiles(uploads.map(({ note }) => note), words) : words);
    const whole = root ? reply(root, withPreview(preview, said), isInRoom) : withPreview(preview, said);
    if (preview === undefined) awaitLink(room, wordsOf(words));
    if (uploads.length > 0) sendWithFiles(room, whole, uploads);
    else act(session.say(room, whole, Date.now()));
    warnOfMissed(room, wordsOf(words));
  });
  return true;
}

/** @param {string} id of a refused message */
function retry(id) {
  const message = chat.session.unsent.get(id);
  if (message?.files) uploadAgain(message);
  else act(chat.session.retry(id, Date.now()));
}

// A line about the topic is in the user's name, but a server wrote it.
const hasWords = (text) => actionOf(text) === undefined || text.includes("\u0001ACTION ");
const isWritable = () => people.isTeam && !chat.present.whyNoWriting;
// An edit of a poll would change the meaning of its votes.
const mayEdit = ({ isMine, id, seq, text }) => isWritable() && isMine && seq && text !== null && hasWords(text) && !callIn(text) && !pollIn(text) && !chat.present.detailsOf(seq)?.readers && chat.session.mayDelete(id);

const removeMessage = (room, { id, seq }) => act(chat.session.change("DELETE", room, { target: id, index: seq }));

/** @param {string} room @param {{seq: number, text: string}} message */
function removePreview(room, { seq, text }) {
  ask("EDIT", { index: seq, text: wordsOf(text), remove_preview: true }, room).catch(({ reason }) => warn(t("The message was not changed: {{reason}}.", { reason })));
}

/** @param {string} room @param {{seq: number, text: string}} message */
async function closePoll(room, { seq, text }) {
  if (!(await confirmed(t("Close this poll? Nobody can vote or change a vote afterwards."), t("Close the poll")))) return;
  await ask("EDIT", { index: seq, text: wordsOf(text), close_poll: true }, room).catch(({ reason }) => warn(t("The message was not changed: {{reason}}.", { reason })));
}

function edit(composer, room, message, text = commentOf(message.text)) {
  composer.edit(text, async (typed) => {
    const before = wordsOf(message.text ?? "");
    if (typed === before) return;
    try {
      await ask("EDIT", { index: message.seq, text: await withEmoji(typed) }, room);
      followEdit(room, message, before, typed);
      warnOfMissed(room, typed);
    } catch ({ reason }) {
      // The new text must not be lost.
      const isFree = chat.present.id === room && composer.isIdle;
      if (isFree) edit(composer, room, message, typed);
      const sentence = t("The message was not changed: {{reason}}.", { reason });
      warn(isFree ? sentence : `${sentence} ${t("You wrote: {{text}}", { text: typed })}`);
    }
  }, () => removeMessage(room, message));
}

/** @param {Composer} composer @param {Room} room or a thread @returns {boolean} whether the user has a message there */
export function editLast(composer, room) {
  const message = room.messages.findLast(mayEdit);
  if (message) edit(composer, room.id, message);
  return message !== undefined;
}

function react(room, { seq }, emoji, remove = false) {
  // The inbox also has messages of rooms that the page has not joined.
  if (chat.rooms.has(room) && !chat.session.isIn(room)) chat.reading.listen(chat.rooms.get(room));
  ask("REACT", { index: seq, emoji, remove }, room).catch(({ reason }) => warn(t("The reaction was not changed: {{reason}}.", { reason })));
}

/** @param {string} id of a room @param {{seq: number}} message @param {string} emoji */
export function toggleReaction(id, message, emoji) {
  const { reactions = [] } = chat.rooms.get(id)?.detailsOf(message.seq) ?? {};
  react(id, message, emoji, reactions.some((one) => one.emoji === emoji && one.by.includes(chat.session.name)));
}

/** @param {string} id of a room @param {{seq: number}} message @param {HTMLElement} button */
export async function pickReaction(id, message, button) {
  button.classList.add("picking");
  try {
    const emoji = await (await import("../widgets/picker.js")).pickEmoji(button);
    if (emoji) react(id, message, emoji);
  } finally {
    button.classList.remove("picking");
  }
}

/** @returns {import("../widgets/dialog.js").Item[]} the ways to mark a message of the open room */
function marksOf({ sender, seq, text }) {
  const room = chat.present;
  const [isPinned, isSaved] = [room.detailsOf(seq)?.pinned === true, home.saved.has(seq)];
  const mayClose = home.hasRules && isWritable() && sender === room.me && pollIn(text ?? "") !== undefined && !room.detailsOf(seq)?.poll?.closed;
  return [
    mayClose && ["close-poll", t("Close the poll"), () => closePoll(room.id, { seq, text })],
    isWritable() && ["pin", isPinned ? t("Unpin") : t("Pin for everybody"), () => pin(room.id, seq, isPinned)],
    ["save", isSaved ? t("Remove from saved") : t("Save for later"), () => mark(room.id, "saved", seq, isSaved)],
    ["later", t("Remind me of this"), () => remindOf(room.id, { sender, seq, text })],
    room.shows({ seq }) && ["unread", t("Mark as unread"), () => markUnread(room, seq)],
  ].filter((item) => item && home.isKept);
}

function stateOf({ id, seq }) {
  const { unsent } = chat.session;
  const waiting = unsent.get(id) ?? unsent.changes.find(({ change }) => change.type === "EDIT" && change.content.index === seq);
  if (!waiting) return "safe";
  return waiting.failure ? "failed" : "sending";
}

function unsentIn({ id, me, root, byKey }) {
  const chats = chat.session.unsent.in(id).filter(({ text }) => rootOf(text) === root);
  return chats.map((one) => ({ ...one, key: `${me}/${one.id}`, sender: me, isMine: true })).filter(({ key }) => !byKey.has(key));
}

/**
 * The hooks of a timeline that concern single messages of the open room.
 * @param {Composer} composer edits them @param {(message: object) => void} [openThread] absent within a thread
 */
export function messageHooks(composer, openThread) {
  return {
    moved: changed,
    unsent: unsentIn,
    stateOf,
    retry: (id) => changeUnsent(() => retry(id)),
    uploadOf,
    drop: (id) => changeUnsent(() => chat.session.unsent.take(id)),
    offers: (message) => ({
      react: isWritable(),
      reply: isWritable() && openThread,
      edit: mayEdit(message),
      copy: true,
      others: home.isKept,
      delete: !chat.present.detailsOf(message.seq)?.readers && (message.isMine ? chat.session.mayDelete(message.id) : isModerator(chat.present)),
    }),
    marks: marksOf,
    pick: (message, button) => pickReaction(chat.present.id, message, button),
    react: (message, emoji) => toggleReaction(chat.present.id, message, emoji),
    vote: (message, emoji, remove) => react(chat.present.id, message, emoji, remove),
    reply: openThread,
    edit: (message) => edit(composer, chat.present.id, message),
    removePreview: (message) => removePreview(chat.present.id, message),
    copy: ({ seq }) => copyLink(chat.present.id, seq),
    quote: (message) => composer.quote(chat.present, message),
    remove: (message) => removeMessage(chat.present.id, message),
  };
}
