// The lines above the messages: one for what happens now, and one for what this browser could not do if its server died.

import { knowsServers } from "../model/state.js";
import { $, element } from "../widgets/dom.js";
import { withWholeFlags } from "../widgets/dialog.js";
import { facts } from "../session/served.js";
import { isCovered } from "../widgets/layers.js";
import { isAllStored } from "../model/memory.js";
import { formatList, t } from "../text/language.js";

const NOTICE_MS = 7000;

let timer;

const inProse = (parts) => parts.flatMap((part) => (typeof part === "string" ? withWholeFlags(part) : part));

function show(className, parts, ms) {
  clearTimeout(timer);
  $("notice").className = className;
  $("notice").replaceChildren(...inProse(parts));
  timer = ms && setTimeout(clearNotice, ms);
}

// Keeps the notice below the header of what the user sees: the room, or what has taken its place. Call it for each frame.
export function placeNotice() {
  const panel = visiblePanel();
  if (panel && panel !== $("notice").parentNode) panel.firstElementChild.after($("notice"));
}

/** The first panel that nothing covers. There is none behind a dialog. */
export const visiblePanel = () => ["talk", "side", "search", "thread"].map($).find((node) => !isCovered(node));

export const clearNotice = () => show("", []);
// Good news, for a moment.
export const say = (text) => show("", [text], NOTICE_MS);
// Something did not work, for a moment.
export const warn = (...parts) => show("warning", parts, NOTICE_MS * 2);
export const clearGoodNews = () => timer && $("notice").className === "" && clearNotice();
export const clearWarning = () => timer && $("notice").className === "warning" && clearNotice();

const link = (href, text) => element("a", { href, target: "_blank", rel: "noopener" }, text);
const linkTo = ({ id, address }) => link(`${location.protocol}//${address}/`, t("Open {{server}}", { server: knowsServers() ? id : address }));
const installLink = ({ address }) => link(`//${address}/certificate`, t("Install the team’s certificate"));
const spaced = (links) => links.flatMap((one) => [" ", one]);

// There is no connection, until the next notice. `why` is a sentence, and `others` are servers that the user can try by hand.
export function warnOffline(why, others = []) {
  const kept = isAllStored() ? t("What you write waits in this browser.") : t("What you write is lost if you close this tab.");
  // Servers refuse the page of an address that the chat has given up, and a browser reports that like a dead server.
  const advice = others.length > 0 ? [t("If the chat has moved, try its other addresses."), ...others.map(linkTo)] : [];
  const parts = [element("b", {}, why), ` ${kept}`, ...spaced(advice)];
  // A link must not be replaced while the user points at it.
  if (element("p", {}, ...parts).textContent !== $("notice").textContent) show("warning", parts);
}

let standing = "";

// Shows `parts` until the user closes them, or until there are others.
function stand(parts) {
  const line = element("p", {}, ...inProse(parts));
  if (line.textContent === standing) return;
  standing = line.textContent;
  $("risk").hidden = standing === "";
  $("risk-text").replaceChildren(...line.childNodes);
  $("risk-close").onclick = () => {
    $("risk").hidden = true;
  };
}

// `blocked` are living servers that this browser cannot reach from `here`. `isUntrusted` says that it only tolerates the certificate.
export function showRisk({ here, blocked, isAddressGone }, isUntrusted) {
  const mend = facts.authority === "yes" && location.protocol === "https:" ? [installLink(here)] : [];
  if (isAddressGone) {
    stand([element("b", {}, t("The chat has left this address.")), ` ${t("Log in at a new one, and bookmark it.")} `, linkTo(here)]);
  } else if (blocked.length > 0 && !knowsServers()) {
    const cause = isUntrusted ? t("It does not trust their certificates.") : t("Please tell your admin.");
    stand([element("b", {}, t("If a server stops, this browser cannot move to the others.")), ` ${cause}`, ...spaced([...mend, ...blocked.map(linkTo)])]);
  } else if (blocked.length > 0) {
    const names = formatList(blocked.map(({ id }) => id), "disjunction");
    const cause = isUntrusted ? t("It does not trust their certificates.") : t("A certificate, a firewall or a server’s --web-host is in the way.");
    stand([element("b", {}, t("If {{server}} stops, this browser cannot move to {{otherServers}}.", { server: here.id, otherServers: names })), ` ${cause}`, ...spaced([...mend, ...blocked.map(linkTo)])]);
  } else if (isUntrusted) {
    stand([element("b", {}, t("This browser does not trust the certificate.")), ` ${t("The chat will not open while its server is down.")}`, ...spaced(mend)]);
  } else stand([]);
}
