// The preview of a link as a card: in a message, in a quotation, and above the field. Its words come from another site, and stay text.

import { loadInto } from "../files/addresses.js";
import { language, t } from "../text/language.js";
import { urlOf } from "../text/links.js";
import { element } from "../widgets/dom.js";

/** @typedef {import("../../protocol.d.ts").LinkPreview} LinkPreview */

/** @param {string} link as a text has it @returns {URL | undefined} */
export const targetOf = (link) => urlOf(link.replace(/^www\./i, "https://$&"));

/**
 * @param {LinkPreview} preview
 * @param {{remove?: () => void, thumbnail?: string}} [options] what its button does, and the address of a picture that no message has yet
 * @returns {HTMLElement}
 */
export function linkCard({ url, title, description, picture }, { remove, thumbnail } = {}) {
  const target = targetOf(url);
  /** @type {(name: "b" | "span" | "small", text: string) => HTMLElement} */
  const line = (name, text) => element(name, { dir: "auto" }, text);
  // The writer's client has chosen the words. The host tells where a click really leads.
  const words = element("span", { className: "about" }, line("small", target?.host.replace(/^www\./, "") ?? ""), line("b", title), description ? line("span", description) : "");
  const anchor = element("a", { href: target?.href ?? "", target: "_blank", rel: "noopener noreferrer" }, words);
  if (picture) {
    const image = anchor.appendChild(element("img", { alt: "" }));
    if (thumbnail) image.src = thumbnail;
    else loadInto(image, picture, () => image.remove());
  }
  // The title of a link to a picture is the name of its file.
  const isPicture = picture && !description && target?.pathname.endsWith(new URL(`./${title}`, "https://a.example/").pathname);
  const button = remove ? element("button", { type: "button", name: "unpreview", title: t("Remove the preview"), aria: { label: t("Remove the preview") }, onclick: remove }, "×") : "";
  return element("div", { className: isPicture ? "link-card of-picture" : "link-card", dir: language.isRightToLeft ? "rtl" : "ltr", hidden: !target }, anchor, button);
}
