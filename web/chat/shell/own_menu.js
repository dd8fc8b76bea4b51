// The user's name in the foot of the sidebar, and the menu behind it.

import { offerLanguages } from "../account/language_choice.js";
import { home, isQuiet, statusOf } from "../model/home.js";
import { nameOf } from "../model/people.js";
import { changed, chat, knowsServers } from "../model/state.js";
import { HOME } from "../session/dial.js";
import { placeMenu, showDialog } from "../widgets/dialog.js";
import { $, write } from "../widgets/dom.js";
import { dress } from "../widgets/faces.js";
import { offerNotifications, offerSound } from "./attention.js";
import { keepPush } from "./push.js";
import { offerThemes } from "./theme.js";
import { t, tc } from "../text/language.js";

/** The URL of another page at the server of the connection, because the server of this page may be down. @param {string} path @returns {string} */
function pageOfLiveServer(path) {
  const { session } = chat;
  return session?.isOnline && session.address !== HOME ? `//${session.address}/${path}` : path;
}

/** @param {{changePassword: Parameters<typeof import("../account/account.js").showLogins>[0], leave: () => void}} hooks */
export function offerOwnMenu({ changePassword, leave }) {
  const menu = /** @type {HTMLDialogElement} */ ($("own-menu"));
  $("me").onclick = () => {
    offerLanguages("own-language");
    showDialog(menu);
    placeMenu(menu, $("own").getBoundingClientRect());
  };
  const items = {
    "show-profile": async () => (await import("../account/profile.js")).showProfile(),
    "show-logins": async () => (await import("../account/account.js")).showLogins(changePassword),
    "show-mail": async () => (await import("../account/account.js")).showMailAndPush(),
    "show-quiet": async () => (await import("../account/profile.js")).showQuietTimes(),
    "show-help": () => showDialog(/** @type {HTMLDialogElement} */ ($("help"))),
    "show-guide": () => window.open(pageOfLiveServer("guide"), "_blank", "noopener"),
    leave,
  };
  for (const [id, use] of Object.entries(items)) {
    $(id).onclick = () => {
      menu.close();
      use();
    };
  }
  // The switches leave the menu open, so that the user sees their new state.
  offerNotifications($("notifications"), () => keepPush(true).then(changed));
  offerSound($("sound"));
  offerThemes($("theme-switch"));
}

/** Call it for each frame. */
export function drawOwnMenu() {
  const { session, roster } = chat;
  if (!session) return;
  write("me", nameOf(session.name));
  write("server", session.isOnline ? t("on {{server}}", { server: session.server }) : t("connecting"));
  // The server's name matters only to a guest who tries a cluster. An admin finds the servers in the menu.
  const showsServer = knowsServers() && !session.hasAccount;
  $("server").hidden = !showsServer;
  $("show-servers").hidden = !knowsServers() || showsServer;
  const clusterPage = pageOfLiveServer("cluster");
  for (const id of ["server", "show-servers"]) if ($(id).getAttribute("href") !== clusterPage) $(id).setAttribute("href", clusterPage);
  write("my-status", showsServer ? "" : session.isOnline ? statusOf(session.name) || tc("a person", "Online") : t("Connecting…"));
  dress($("my-face"), session.name);
  $("my-face").classList.toggle("online", session.isOnline);
  $("account-items").hidden = !roster?.isKept;
  $("show-quiet").hidden = $("show-mail").hidden = !home.isKept;
  for (const id of ["own", "show-quiet"]) $(id).classList.toggle("on", isQuiet(home.card));
}
