// What the parts of the page share while a session runs: the session, its rooms, and the way to ask the servers.

// These changes are applied once, and repeated after a lost connection like messages.
const CHANGES = ["EDIT", "REACT", "READ_THREAD", "FOLLOW", "CREATE", "INVITE", "PERSON", "ROOM", "PIN", "MARK", "PROFILE", "TEAM", "TIMER"];
// These need a session that has joined their room.
const IN_ROOM = ["EDIT", "REACT", "READ_THREAD", "FOLLOW", "PIN", "MARK", "TIMER"];

export const chat = {
  /** @type {import("../session/session.js").Session | null} */
  session: null,
  /** @type {import("../session/connection.js").Connection | null} */
  connection: null,
  /** @type {import("./reading.js").Reading | null} */
  reading: null,
  /** @type {import("./roster.js").Roster | null} */
  roster: null,
  /** @type {import("./members.js").Members | null} */
  members: null,
  /** @type {Map<string, import("./rooms.js").Room>} */
  rooms: new Map(),
  /** The open room. @type {import("./rooms.js").Room | null} */
  present: null,
  /** The role of the user's account, once the servers have told it. @type {string | undefined} */
  role: undefined,
  /** Whether the user sees the newest messages of a room, or of its thread `root`. main.js lets the views answer. @type {(room: import("./rooms.js").Room, root?: number) => boolean} */
  sees: () => false,
  /** When the tab has last become visible again, by `performance.now()`. */
  returnedAt: -Infinity,
};

/** Whether the names and flags of servers mean something to the user: an admin, or somebody who tries a cluster without accounts. */
export const knowsServers = () => chat.role === "admin" || (document.body.dataset.guests !== "no" && !chat.session?.password && !chat.session?.hasAccount);

/** @param {import("./rooms.js").Room} room */
export const isModerator = (room) =>
  room.listing?.moderates === true || room.moderators.has(room.me) || (!room.isConversation && ["moderator", "admin"].includes(chat.role ?? ""));

/** @param {{reason: string, plain_reason?: string}} error the content of an ERROR @returns {string} without the advice for operators, unless the user is one */
export const inPlainWords = ({ reason, plain_reason: plain = reason }) => (knowsServers() ? reason : plain);

/** Executes a step of the session. @param {object} step */
export const act = (step) => chat.connection.do(step);

/**
 * Resolves to the content of the answer, which may come from the next server, or rejects with {code, reason}.
 * It does neither if the session ends first.
 * @type {import("../../protocol.d.ts").Ask}
 */
export const ask = (type, content, room) => askOver(chat.session && chat.connection, type, content, room);

/**
 * The same over any `connection`, whose handler settles the `asker` of each event "inquiry".
 * @param {import("../session/connection.js").Connection | null} connection
 * @param {string} type @param {any} [content] @param {string} [room] @returns {Promise<any>}
 */
export function askOver(connection, type, content, room) {
  const session = connection?.session;
  const message = { type, room_id: room, content };
  const needed = IN_ROOM.includes(type) && session?.isIn(room) ? room : undefined;
  return new Promise((resolve, reject) => {
    const asker = { resolve, reject };
    connection?.do(CHANGES.includes(type) && !["list", "times"].includes(content?.kind) ? session.submit(message, needed, asker) : session.inquire(message, asker));
  });
}

let draw = () => {};
let isDue = false;

/** @param {() => void} refresh shows the state */
export function onChange(refresh) {
  draw = refresh;
}

function drawIfDue() {
  if (!isDue) return;
  isDue = false;
  draw();
}

/** Shows all changes once per frame. A hidden page has no frames. */
export function changed() {
  if (isDue) return;
  isDue = true;
  requestAnimationFrame(drawIfDue);
  setTimeout(drawIfDue, 250);
}

/** @param {() => void} change changes the unsent messages, which are then stored */
export function changeUnsent(change) {
  change();
  chat.connection.save();
  changed();
}

/** Resolves after the next frame. */
export const drawn = () => new Promise((resolve) => {
  requestAnimationFrame(() => setTimeout(resolve));
  setTimeout(resolve, 250);
});

/** The time until a routine question. Nobody sees the answer in a hidden page, so that asks a tenth as often. @param {number} ms */
export const routineWait = (ms) => (document.hidden ? 10 * ms : ms);
