// The names that a writer types into a field without the suggestions: which of them are highlighted, and the key that undoes a highlight.

import { home, isGroup } from "../model/home.js";
import { isUser, knowsAllCalled, searched } from "../model/name_search.js";
import { ASKED_MAX } from "../model/names.js";
import { nameOf, people } from "../model/people.js";
import { typedMentionsIn } from "../text/chosen.js";
import { t } from "../text/language.js";
import { recognised, typedSignsAfter } from "../text/recognition.js";
import { isolated } from "../text/text.js";
import { firstWordOf, searchWordsOf } from "../text/typed_names.js";
import { element, isComposing } from "../widgets/dom.js";
import { replaceRange } from "../widgets/undoable.js";
import { split } from "./commands.js";
import { decline } from "./missed.js";

/** @typedef {import("../text/recognition.js").Highlight} Highlight @typedef {import("../model/name_search.js").Search} Search */

const BEFORE_ADDRESSEE = /^(\s*[/／](?:msg|dm|invite|kick|op|deop)\s+)[@＠]?(?=[\p{L}\p{N}])/iu;
// The inputs of a keyboard or an input method. A script's `execCommand` fires no "beforeinput".
const BY_KEY = /^(?:insert(?:Text|CompositionText|ReplacementText)|deleteContent\w+)$/;

/** Where the person of a command begins, with and without its "@". @param {string} text @returns {{from: number, start: number} | undefined} */
export function addresseeIn(text) {
  const { word } = split(text);
  const [head, command = ""] = (word && !home.commands.has(word) && BEFORE_ADDRESSEE.exec(text)) || [];
  return head ? { from: command.length, start: head.length } : undefined;
}

/** Where the part of a line begins that is posted. The words of most commands are no message. @param {string} text */
const messageStartIn = (text) => ([undefined, "me", "msg", "dm"].includes(split(text).word) ? (addresseeIn(text)?.start ?? 0) : text.length);

/** The search that decides about the name at the start of `rest`. A user name in small letters needs none. @param {string} rest @returns {Search[]} */
function searchFor(rest) {
  const [shortest, ...longer] = isUser(firstWordOf(rest)) ? [] : searchWordsOf(rest);
  if (!shortest) return [];
  const result = searched(shortest);
  return result.isDone && !result.isComplete ? [result, ...longer.map((word) => searched(word))] : [result];
}

/** @param {string} mention as it is typed @param {string} name of the user or the group that it means */
const meaningOf = (mention, name) =>
  isGroup(name) ? t("{{mention}} notifies several people.", { mention: isolated(mention) }) : t("{{mention}} means {{name}}.", { mention: isolated(mention), name: isolated(nameOf(name)) });

export class TypedMentions {
  /** The index of each "@" whose name the writer has typed. @type {number[]} */
  signs = [];
  /** As they were last drawn. @type {Highlight[]} */
  highlights = [];
  /** @type {import("../text/recognition.js").Doubt[]} */
  doubts = [];
  /** The searches whose answers may still change the highlights. @type {Search[]} */
  pending = [];
  #meaning = element("span", { role: "status" });
  // A press on the button must not take the focus from the field, or a phone would hide its keyboard.
  #button = element("button", { type: "button", tabIndex: -1, onmousedown: () => false, onclick: () => this.#undo() }, t("No mention"), " ", element("kbd", {}, t("Esc")));
  /** Says whom the last highlight means, and offers to undo it. */
  hint = element("p", { className: "recognised", hidden: true }, this.#meaning, this.#button);
  #text = "";
  #isByKey = false;
  // Whether the writer has changed the text since a script has set it. Until then, Escape keeps its other meanings.
  #isEdited = false;
  /** @type {WeakSet<Search>} */
  #awaited = new WeakSet();

  /** @param {HTMLTextAreaElement} field @param {() => void} redraw calls `read` */
  constructor(field, redraw) {
    this.field = field;
    this.redraw = redraw;
    field.addEventListener("beforeinput", ({ inputType, defaultPrevented }) => {
      this.#isByKey = !defaultPrevented && BY_KEY.test(inputType);
    });
    // Before the list of suggestions, which would keep the key to itself.
    field.addEventListener("keydown", (event) => this.#onKey(event), { capture: true });
  }

  /** Notes an input, before it is drawn. */
  follow() {
    const { value: text, selectionEnd: caret } = this.field;
    this.signs = typedSignsAfter({ text: this.#text, typedSigns: this.signs }, { text, caret, isByKey: this.#isByKey });
    [this.#text, this.#isByKey, this.#isEdited] = [text, false, true];
  }

  /** A script has set the field's text, in which `signs` were typed earlier. @param {number[]} signs */
  restore(signs) {
    [this.signs, this.#text, this.#isEdited] = [signs, this.field.value, false];
  }

  /** Recognises the names in the field's present text. */
  read() {
    const text = this.field.value;
    if (text !== this.#text) this.restore([]);
    const first = /[@＠]/.test(text) ? messageStartIn(text) : text.length;
    const starts = first < text.length ? typedMentionsIn(text).filter((start) => start > first) : [];
    this.pending = starts.slice(0, ASKED_MAX).flatMap((start) => searchFor(text.slice(start))).filter(({ isDone }) => !isDone);
    for (const result of this.pending.filter((search) => !this.#awaited.has(search))) {
      this.#awaited.add(result);
      result.done.then(this.redraw);
    }
    const directory = { people: starts.length > 0 ? [...people.accounts.values()] : [], isUser, knowsAllCalled };
    const { highlights, doubts } = recognised(starts.length > 0 ? text : "", this.signs, directory);
    this.highlights = highlights.filter(({ from }) => from >= first);
    this.doubts = doubts.filter(({ from }) => from >= first);
    this.#showHint();
  }

  /** The highlight that Escape undoes. @returns {Highlight | undefined} */
  get #undoable() {
    return this.#isEdited ? this.highlights.at(-1) : undefined;
  }

  #showHint() {
    const highlight = this.#undoable;
    const meaning = highlight ? meaningOf(this.#text.slice(highlight.from, highlight.to), highlight.user) : "";
    const caret = this.field.selectionEnd;
    this.hint.hidden = !highlight;
    // Suggestions at the caret are for another word then, and Escape only closes them.
    this.hint.classList.toggle("elsewhere", highlight !== undefined && (caret <= highlight.from || /[@＠#:]/.test(this.#text.slice(highlight.to, caret))));
    if (this.#meaning.textContent !== meaning) this.#meaning.textContent = meaning;
  }

  /** @param {KeyboardEvent} event */
  #onKey(event) {
    if (event.key !== "Escape" || isComposing(event) || !this.#undoable || this.hint.matches("[aria-controls] ~ .elsewhere")) return;
    event.preventDefault();
    event.stopImmediatePropagation();
    this.#undo();
  }

  #undo() {
    const { field } = this;
    const { from, isGuess } = /** @type {Highlight} */ (this.#undoable);
    this.signs = this.signs.filter((sign) => sign !== from);
    if (isGuess) {
      decline(field.value.slice(from + 1));
      // The event makes the field draw its highlights, close its suggestions, and store its draft.
      field.dispatchEvent(new Event("input", { bubbles: true }));
      return;
    }
    // The servers read this name by themselves, unless a backslash precedes it.
    const caret = field.selectionEnd + Number(field.selectionEnd > from);
    replaceRange(field, { from, to: from }, "\\");
    field.setSelectionRange(caret, caret);
  }
}
