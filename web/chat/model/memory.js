// What the browser stores: for this tab, for all tabs, and for each user. Where it refuses to, the page keeps the data until it is closed.

// Two chats under different paths of one host share the browser's storage.
const folder = new URL(".", location.href).pathname;
export const ALL = folder === "/" ? "roundtable" : `roundtable${folder}`;
const TAB = `${ALL}.tab`;

const unstored = new Map();

// Even the variables `localStorage` and `sessionStorage` throw where site data is blocked. So `area` is the name of one.
function read(area, key) {
  try {
    return JSON.parse(unstored.get(key) ?? window[area].getItem(key)) ?? {};
  } catch {
    return {}; // Switched off, or written by somebody else.
  }
}

function write(area, key, value) {
  const text = JSON.stringify(value);
  try {
    window[area].setItem(key, text);
    unstored.delete(key);
  } catch {
    unstored.set(key, text);
  }
}

export const load = (key) => read("localStorage", key);
export const store = (key, value) => write("localStorage", key, value);

export function remove(key) {
  unstored.delete(key);
  if (keysWith(key).length > 0) localStorage.removeItem(key);
}

export function keysWith(prefix) {
  try {
    return Object.keys(localStorage).filter((key) => key.startsWith(prefix));
  } catch {
    return [];
  }
}

// Whether everything that was stored will survive a restart of the browser.
export const isAllStored = () => unstored.size === 0;

// A map from stored pairs. It is empty if an earlier version stored another format.
export const pairs = (kept) => new Map(Array.isArray(kept) ? kept : []);

// {slot: the key of this tab's session, unsentLanguage: {tag, user}, form: what was typed on the login page before a reload}
export const ofTab = () => read("sessionStorage", TAB);
export const keepForTab = (changes) => write("sessionStorage", TAB, { ...ofTab(), ...changes });

// {name, stays: join at once next time, servers, theme, language, notify}
export const ofAll = () => load(ALL);
export const keepForAll = (changes) => store(ALL, { ...ofAll(), ...changes });

// {token, usedAt, rooms: names, last: the open room, read: [room, time], …,
// isMoved: the servers have got these rooms, isNew: the welcome is shown, closed: [conversation, time of its last message then], …}
const userKey = (name) => `${ALL}.user.${name}`;
export const ofUser = (name) => load(userKey(name));
export const keepForUser = (name, changes) => store(userKey(name), { ...ofUser(name), ...changes });
export const forgetUser = (name) => remove(userKey(name));

// Version 0.2 stored one user's rooms for all tabs, and the drafts for each tab.
const { name, rooms, last, read: markers } = ofAll();
if (name && rooms) {
  keepForUser(name, { rooms, last, read: markers, drafts: ofTab().drafts });
  keepForAll({ rooms: undefined, last: undefined, read: undefined });
}
