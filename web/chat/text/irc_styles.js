// The control characters with which IRC clients and bots style their text, and those of terminals, which a pasted log has.

const SWITCHES = { "\x02": "bold", "\x1d": "italic", "\x1f": "underline", "\x1e": "strike", "\x11": "mono", "\x16": "bold" };
// The 16 colours, by the nearest one that can be read on both themes. White, black and backgrounds are left out.
const COLOURS = ["", "", "blue", "green", "red", "red", "purple", "orange", "orange", "green", "teal", "teal", "blue", "purple", "grey", "grey"];
const TERMINAL_COLOURS = ["", "red", "green", "orange", "blue", "purple", "teal"];
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what IRC sends
const CODES = /\x03(?:(\d\d?)(?:,\d\d?)?)?|\x04(?:[0-9a-fA-F]{6}(?:,[0-9a-fA-F]{6})?)?|[\x02\x0f\x11\x16\x1d-\x1f]|\x1b\[(?:([\d:;]*)m|0*K)/g;
// Later codes of a message change nothing, so that it cannot make a huge number of elements.
const RUNS_MAX = 1000;

export const withoutStyles = (text) => text.replace(CODES, "");

// Where the style of `text` changes: [{from: an index in the text without styles, className}].
export function styleRuns(text) {
  const runs = [{ from: 0, className: "" }];
  const on = new Set();
  let colour = "";
  let removed = 0;
  for (const { 0: code, 1: number, 2: ansi, index } of text.matchAll(CODES)) {
    const style = SWITCHES[code];
    if (code[0] === "\x1b") colour = ansi === undefined ? colour : terminalColour(ansi, colour);
    else if (!style) colour = COLOURS[Number(number)] ?? "";
    else if (!on.delete(style)) on.add(style);
    if (code === "\x0f") on.clear();
    const names = [...on, colour].filter(Boolean);
    if (runs.push({ from: index - removed, className: names.map((name) => `irc-${name}`).join(" ") }) > RUNS_MAX) break;
    removed += code.length;
  }
  return runs;
}

/** The colour after the terminal's `codes`. Only the basic ones are shown. @param {string} codes @param {string} colour */
function terminalColour(codes, colour) {
  const last = codes.replace(/\b[34]8[;:].*/, "").split(";").findLast((code) => /^(0*|[39]\d)$/.test(code));
  return last === undefined ? colour : (TERMINAL_COLOURS[Number(last) % 10] ?? "");
}
