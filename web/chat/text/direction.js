// The direction of a message that has right-to-left letters. A browser goes by the first letter alone.

import { element } from "../widgets/dom.js";

const RIGHT_TO_LEFT = /[\p{sc=Arabic}\p{sc=Hebrew}\p{sc=Syriac}\p{sc=Thaana}]/u;
// A path, a flag, or a name such as C++. Among right-to-left words, the signs at its ends would change sides.
const WORD_WITH_SIGNS = /(?<![\w./~+#-])([/~.-]+[A-Za-z][\w./~+#-]*[\w/+#]|[A-Za-z][\w./-]*[+#/]+(?![\w/+#]))/;

/** The text nodes of `body` outside code, links and mentions. @param {HTMLElement} body */
function proseOf(body) {
  const [walker, nodes] = [document.createTreeWalker(body, NodeFilter.SHOW_TEXT), /** @type {Text[]} */ ([])];
  for (let node = walker.nextNode(); node instanceof Text; node = walker.nextNode()) {
    if (!node.parentElement?.closest("a, code, .at")) nodes.push(node);
  }
  return nodes;
}

/** Lets `body` run from the right if most of its words do, also after a first word in Latin letters. @param {HTMLElement} body */
export function setDirection(body) {
  const prose = RIGHT_TO_LEFT.test(body.textContent ?? "") ? proseOf(body) : [];
  const words = prose.flatMap(({ data }) => data.split(/\s+/)).filter((word) => /\p{L}/u.test(word));
  const isRightToLeft = 2 * words.filter((word) => RIGHT_TO_LEFT.test(word)).length > words.length;
  if (isRightToLeft || body.dir === "rtl") body.dir = isRightToLeft ? "rtl" : "auto";
  for (const node of prose) {
    const parts = node.data.split(WORD_WITH_SIGNS);
    if (parts.length > 1) node.replaceWith(...parts.map((part, index) => (index % 2 === 1 ? element("bdi", { dir: "ltr" }, part) : part)));
  }
}
