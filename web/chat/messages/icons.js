// The icons that only messages and the composer have. The others are symbols of index.html.

import { icon } from "../widgets/dom.js";

/** Paths in a square of 20 units. @type {Record<string, string>} */
const PATHS = {
  preview: "M2 10s3-5.5 8-5.5 8 5.5 8 5.5-3 5.5-8 5.5S2 10 2 10ZM7.8 10a2.2 2.2 0 1 0 4.4 0 2.2 2.2 0 1 0-4.4 0",
  fold: "M1.5 15.5 6 4.5l4.5 11M3.2 11.7h5.6M18 9v6.5M18 12.3a2.9 3.2 0 1 0-5.8 0 2.9 3.2 0 1 0 5.8 0",
  forward: "M12.5 4 17 8.5 12.5 13M17 8.5H8.5A5.5 5.5 0 0 0 3 14v2",
  video: "M3 4h14v12H3ZM8.5 7.5v5l4-2.5Z",
  audio: "M3 8v4h3l4 3.5v-11L6 8ZM13 7.5a3.5 3.5 0 0 1 0 5M15.2 5a7 7 0 0 1 0 10",
  document: "M5 2.5h6l4 4v11H5ZM11 2.5v4h4M7.5 10.5h5M7.5 13.5h5",
};
/** @type {Record<string, string>} */
const SYMBOLS = { link: "copy", text: "sheets" };

/** @param {string} name */
export function signOf(name) {
  if (!PATHS[name]) return icon(SYMBOLS[name] ?? name);
  const svg = icon(name);
  const path = document.createElementNS(svg.namespaceURI, "path");
  path.setAttribute("d", PATHS[name]);
  svg.setAttribute("viewBox", "0 0 20 20");
  svg.replaceChildren(path);
  return svg;
}
