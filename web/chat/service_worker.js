// Keeps a copy of the page, so that it opens while its server is dead and connects to another one. Shows pushed notifications.
// Loads shared files, so that their addresses need no secret.
//
// The server fills in the three constants. So each version of the files is another worker, which replaces the former one and its copy.

const VERSION = "$VERSION";
const FILES = "$FILES".split(" ");
const LANGUAGES = "$LANGUAGES".split(" ");

// The page names its language in the worker's address, unless it is English.
const LANGUAGE = new URLSearchParams(location.search).get("language");
const LANGUAGE_FILE = LANGUAGES.includes(LANGUAGE) ? `${VERSION}/languages/${LANGUAGE}.json` : undefined;

const PAGE = self.registration.scope;
const CACHE = `${PAGE} ${VERSION}`;
// A server that is silent for this long may be stopped.
const WAIT_MS = 1500;
// How long a tab gets to find a server that gives it a ticket.
const TICKET_MS = 15_000;

async function install() {
  const page = await fetch(PAGE, { cache: "no-cache" });
  // During an upgrade, a proxy may lead to servers of two versions.
  if (!(await page.clone().text()).includes(VERSION)) throw new Error("the page is of another version");
  const cache = await caches.open(CACHE);
  await cache.addAll(LANGUAGE_FILE ? [...FILES, LANGUAGE_FILE] : FILES);
  await cache.put(PAGE, page);
  await self.skipWaiting();
}

async function activate() {
  const former = (await caches.keys()).filter((name) => name.startsWith(`${PAGE} `) && name !== CACHE);
  await Promise.all(former.map((name) => caches.delete(name)));
  await self.clients.claim();
}

// The server's page if it comes in time, since it may be newer. A proxy without a server answers with a status of 500 or more.
async function freshPage(request) {
  const kept = await caches.match(PAGE, { cacheName: CACHE });
  if (!kept) return fetch(request);
  const fresh = fetch(request).then(
    (answer) => (answer.status < 500 ? answer : kept),
    () => kept,
  );
  return Promise.race([fresh, new Promise((resolve) => setTimeout(resolve, WAIT_MS, kept))]);
}

async function file(request) {
  return (await caches.match(request, { cacheName: CACHE })) ?? fetch(request);
}

/** Rejects unless the user of `tab` may read the file. @param {{postMessage: Function}} tab @param {number} number @returns {Promise<string>} */
function ticketFrom(tab, number) {
  const { port1, port2 } = new MessageChannel();
  tab.postMessage({ file: number }, [port2]);
  return new Promise((resolve, reject) => {
    port1.onmessage = ({ data }) => (data ? resolve(data) : reject());
    setTimeout(reject, TICKET_MS);
  });
}

/** Loads a file from the server that a tab is connected to. @param {{request: Request, clientId: string}} event @param {number} number */
async function sharedFile({ request, clientId }, number) {
  const tabs = (await self.clients.matchAll({ type: "window" })).filter(({ url }) => url.split(/[?#]/)[0] === PAGE);
  const own = tabs.filter(({ id }) => id === clientId);
  const address = await Promise.any((own.length > 0 ? own : tabs).map((tab) => ticketFrom(tab, number))).catch(() => undefined);
  // The server asks for a login.
  if (!address) return request.mode === "navigate" ? fetch(request) : Response.error();
  const { search } = new URL(request.url);
  // A browser may end its worker during a long download.
  if (search === "?save") return Response.redirect(address);
  const [, folder, ticket, name] = /^(.*)\/([^/]+)\/([^/]*)$/.exec(address);
  const headers = { "Roundtable-Ticket": ticket, ...(request.headers.has("Range") && { Range: request.headers.get("Range") }) };
  const answer = await fetch(`${folder}/${number}/${name}${search}`, { headers });
  // A player refuses a part of its file that comes from another server, unless the answer is the worker's own.
  return new Response(answer.body, answer);
}

/**
 * Browsers demand a notification for each push. One that repeats what is shown, or is older, makes no sound.
 * `heading` is in the account's language. A private message has none.
 * @param {{room_id: string, heading?: string, index: number, ms: number, by: string, text: string}} pushed
 */
async function showPushed({ room_id: tag, heading, index: seq, ms: timestamp, by, text: body }) {
  const [shown] = await self.registration.getNotifications({ tag });
  if (shown?.data?.seq >= seq) return self.registration.showNotification(shown.title, { tag, body: shown.body, data: shown.data });
  return self.registration.showNotification(heading ?? by, { tag, body, timestamp, data: { seq }, renotify: true });
}

// Without an open page, the number of mentions is unknown. The badge of the app then counts the rooms that have a notification.
async function showBadge() {
  if ((await self.clients.matchAll({ type: "window" })).length > 0) return;
  await navigator.setAppBadge?.((await self.registration.getNotifications()).length).catch(() => {});
}

async function showRoom(room, seq) {
  const windows = await self.clients.matchAll({ type: "window" });
  const tab = windows.find(({ url }) => url.split(/[?#]/)[0] === PAGE);
  if (!tab) return self.clients.openWindow(`${PAGE}#${room}${seq ? `/${seq}` : ""}`);
  tab.postMessage({ room, seq });
  return tab.focus();
}

self.addEventListener("install", (event) => event.waitUntil(install()));
self.addEventListener("activate", (event) => event.waitUntil(activate()));
self.addEventListener("fetch", (event) => {
  const [url] = event.request.url.split(/[?#]/);
  if (url === PAGE) event.respondWith(freshPage(event.request));
  else if (url.startsWith(`${PAGE}${VERSION}/`)) event.respondWith(file(event.request));
  else if (url.startsWith(PAGE) && /^files\/\d+$/.test(url.slice(PAGE.length))) event.respondWith(sharedFile(event, Number(url.split("/").at(-1))));
});
self.addEventListener("push", (event) => event.waitUntil(showPushed(event.data.json()).then(showBadge)));
self.addEventListener("notificationclick", (event) => {
  event.notification.close();
  event.waitUntil(showRoom(event.notification.tag, event.notification.data?.seq));
});
