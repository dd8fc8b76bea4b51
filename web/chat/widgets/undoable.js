// Changes a text field so that Ctrl+Z undoes it, which only an old command does.

/** Replaces the selection of the focused field. @param {string} text */
function insert(text) {
  // Chromium lays the field out for each line of "insertText", but only once for "insertHTML". A browser may refuse the latter in a field.
  const isDone = text.trim().includes("\n") && document.execCommand("insertHTML", false, text.replaceAll("&", "&amp;").replaceAll("<", "&lt;"));
  if (!isDone) document.execCommand(text ? "insertText" : "delete", false, text);
}

/** Puts `words` in place of a range, and the caret after them. `field` fires "input". @param {HTMLTextAreaElement} field @param {{from: number, to: number}} range @param {string} words */
export function replaceRange(field, { from, to }, words) {
  const { value } = field;
  const wanted = value.slice(0, from) + words + value.slice(to);
  field.focus();
  field.setSelectionRange(from, to);
  if (value !== wanted && document.activeElement === field) insert(words);
  // Chromium widens a change to whole graphemes.
  if (field.value !== wanted) {
    field.value = wanted;
    field.dispatchEvent(new Event("input", { bubbles: true }));
  }
  field.setSelectionRange(from + words.length, from + words.length);
}
