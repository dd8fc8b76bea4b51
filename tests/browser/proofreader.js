// Reads the page for tour.py: the names of its open dialogs, its English texts, and the texts that are cut off.
// `foreign` has the words that are no text of the page, such as the names of people.
window.proofread = (foreign) => {
  const ATTRIBUTES = ["aria-label", "title", "placeholder", "alt", "label"];
  // Code, secrets, and the names that Unicode and the time zone database give.
  const UNTRANSLATED = "[translate=no], noscript, svg, code, .factor-key, .recovery, .picker .grid button, [name=zone]";
  const ADDRESS = /\w+:\/\/\S+|\S+@\S+\.\w+|\b[0-9a-f]{8,}\b/g;
  const COMMAND = /^(\/\w+|@here|@channel)$/;
  // The made-up language puts an accent on each of these letters.
  const UNMARKED = /[aceinosuy]/i;
  // These lines end with a user's text, of any length.
  const ABRIDGED = ".answered, .viewer p";
  const SLACK = 1.5;

  const nameOf = (node) => `${node.parentElement.closest("[id]")?.id ?? ""} ${node.localName}.${node.className}`;
  const ownWords = (text) => (text.replace(COMMAND, "").replace(ADDRESS, " ").match(/[\p{L}\d-]+/gu) ?? []).filter((word) => /\p{L}/u.test(word) && !foreign.has(word.toLowerCase()));
  const isShown = (node) => node.checkVisibility({ visibilityProperty: true }) && !node.closest(".unseen");

  function boxesOf(text, start = 0, end = text.length) {
    const range = new Range();
    range.setStart(text, start);
    range.setEnd(text, end);
    return [...range.getClientRects()].filter(({ width }) => width > 0);
  }

  /** Spaces may hang over the end of a line, so this measures words. @param {Text} text */
  function cutOf(text) {
    const words = [...text.data.matchAll(/\S+/g)].flatMap(({ 0: word, index }) => boxesOf(text, index, index + word.length));
    const leaves = ({ left, right }) => words.some((box) => box.left < left - SLACK || box.right > right + SLACK);
    if (leaves({ left: 0, right: document.documentElement.clientWidth })) return "leaves the window";
    let scrolls = false;
    for (let node = text.parentElement; node !== document.body; node = node.parentElement) {
      const [{ display, overflowY, position }, frame] = [getComputedStyle(node), node.getBoundingClientRect()];
      if (display === "inline" || display === "contents") continue;
      if (leaves(frame) && (overflowY !== "visible" || node === text.parentElement || node.matches("button"))) return `is wider than ${nameOf(node)}`;
      scrolls ||= overflowY === "auto";
      const isBound = node.matches("button") || (overflowY === "hidden" && !scrolls);
      if (isBound && words.some(({ top, height }) => top + height / 2 < frame.top || top + height / 2 > frame.bottom)) return `is higher than ${nameOf(node)}`;
      if (position === "fixed") break;
    }
    const isSplit = ({ 0: word, index }) => new Set(boxesOf(text, index, index + word.length).map(({ top }) => top)).size > 1;
    return [...text.data.replace(ADDRESS, (address) => " ".repeat(address.length)).matchAll(/\p{Script=Latin}+/gu)].some(isSplit) ? "breaks within a word" : undefined;
  }

  /** A placeholder and a chosen option have one line, and no box to measure. */
  function isCutInField(field) {
    const isSelect = field.matches("select");
    const text = isSelect ? field.selectedOptions[0].text : field.placeholder;
    const [{ paddingLeft, paddingRight }, { font }] = [getComputedStyle(field), getComputedStyle(field, isSelect ? null : "::placeholder")];
    const pen = Object.assign(document.createElement("canvas").getContext("2d"), { font });
    const room = field.clientWidth - Number.parseFloat(paddingLeft) - Number.parseFloat(paddingRight) - (isSelect ? 16 : 0);
    return ownWords(text).length > 0 && pen.measureText(text).width > room + SLACK && `${nameOf(field)}: "${text}" is wider than its field`;
  }

  const texts = [["title", document.title]];
  const cut = [];
  for (const node of document.body.querySelectorAll(`:not(:is(${UNTRANSLATED}), :is(${UNTRANSLATED}) *)`)) {
    const own = [...node.childNodes].filter((child) => child instanceof Text && child.data.trim());
    const inStyles = isShown(node) ? ["::before", "::after"].flatMap((part) => getComputedStyle(node, part).content.match(/"[^"]{2,}"/g) ?? []) : [];
    for (const text of [...own.map(({ data }) => data), ...ATTRIBUTES.map((name) => node.getAttribute(name)), ...inStyles]) if (text) texts.push([nameOf(node), text]);
    if (!isShown(node) || node.closest(ABRIDGED)) continue;
    if (node.matches("input:placeholder-shown, select:not([size], [name=zone])")) cut.push(isCutInField(node));
    for (const text of own) {
      const fault = ownWords(text.data).length > 0 && cutOf(text);
      if (fault) cut.push(`${nameOf(node)}: "${text.data}" ${fault}`);
    }
  }
  const english = texts.map(([name, text]) => [name, text, ownWords(text).filter((word) => UNMARKED.test(word))]).filter(([, , words]) => words.length > 0);
  const dialogs = [...document.querySelectorAll("dialog[open]")].flatMap((dialog) => [dialog.id, dialog.ariaLabel ?? "", dialog.querySelector("h2")?.textContent ?? ""]);
  return { dialogs, english: english.map(([name, text, words]) => `${name}: "${text}" has ${words.join(" ")}`), cut: cut.filter(Boolean) };
};
