// The team's logo on the login page, above the sidebar, in the browser's tab and on a phone's home screen.

import { home } from "../model/home.js";
import { element } from "./dom.js";

/** The links to icons, each with the attributes that it has without a logo. */
const LINKS = [...document.querySelectorAll("link[rel$=icon]")].map((link) => ({ link, plain: { href: link.getAttribute("href"), type: link.getAttribute("type") ?? "" } }));
let shown = "";

/** Call it when the logo may have changed. The program's own symbol stays unless the picture loads. */
export function drawLogo() {
  if (shown === home.logo) return;
  shown = home.logo;
  for (const { link, plain } of LINKS) Object.assign(link, shown ? { href: shown, type: "" } : plain);
  for (const symbol of document.querySelectorAll("#welcome svg.logo, #rooms-panel svg.logo")) {
    symbol.parentElement?.querySelector(".team-logo")?.remove();
    if (shown) symbol.before(element("img", { className: "team-logo", alt: "", src: shown, onerror: (/** @type {{target: Element}} */ { target }) => target.remove() }));
  }
}
