// The field where the user writes or edits a message: Enter sends, Shift+Enter starts a new line, ↑ edits the last message. Names and
// emoji are suggested. Drafts are stored as they are typed, and the field follows those of other tabs.

import { commandNames, roomTitles } from "./completions.js";
import { editTimer } from "./timers.js";
import { MentionField, editable, mentionOf, withNames } from "./mention_field.js";
import { settleNames, userNames } from "./naming.js";
import { clearWarning, warn } from "../shell/notice.js";
import { Formatting, tool } from "./formatting.js";
import { DraftLink } from "./draft_link.js";
import { DraftQuotation } from "./draft_quotation.js";
import { drafted } from "./quoted.js";
import { subjectOf } from "./quoting.js";
import { t } from "../text/language.js";
import { confirmed } from "../widgets/dialog.js";
import { AUTHOR, asTyped, isCommand, split, textOnly } from "./commands.js";
import { element, isComposing } from "../widgets/dom.js";
import { withoutEmptyItem } from "../text/editing.js";
import { emojiNames, withEmoji } from "../text/emoji.js";
import { draftOf, keepDraft, onOtherTab } from "../model/drafts.js";
import { people } from "../model/people.js";
import { changed, chat } from "../model/state.js";
import { suggest } from "../widgets/suggestions.js";
import { Uploads } from "../files/uploads.js";

export class Composer {
  // While a message is edited: {original, save, remove}, as `edit` has got them, and the text that the field has `shown` for it.
  #edit = null;
  // The edits that wait in other rooms or threads: their text, their `#edit` and their typed signs, by user and room.
  #edits = new Map();
  #formatting;
  #mentions;
  // The stored text of the open draft, as this field has last shown it.
  #shown = "";
  // Whether the last attempt to send has left the text in the field.
  #wasRefused = false;
  #quotation = new DraftQuotation(() => this.#address(""));
  #link = new DraftLink(() => this.field.focus());
  #preview = element("div", { className: "preview", role: "group", tabIndex: 0, hidden: true, aria: { label: t("Preview") } });

  // `hooks`: say(text, {uploads, reference, preview}) returns whether it accepted the text. types() is called for each change of it. editLast() returns whether it could.
  // page(direction) scrolls the messages. focusNew() moves the focus to the first new one, and returns whether it could.
  constructor(form, hooks) {
    const field = form.querySelector("textarea");
    Object.assign(this, { form, field, hooks, room: "", user: "" });
    this.uploads = new Uploads(form);
    this.#mentions = new MentionField(field);
    this.#formatting = new Formatting(field);
    const previewButton = tool("preview", t("Preview"), () => {
      this.#formatting.endTyping();
      this.#preview.hidden = !this.#preview.hidden;
      previewButton.ariaPressed = String(!this.#preview.hidden);
      this.#draw();
      field.focus();
    });
    this.#formatting.bar.append(Object.assign(previewButton, { ariaPressed: "false" }));
    form.querySelector(".attach").after(this.#formatting.fold, this.#formatting.bar);
    this.#mentions.node.before(this.#preview);
    this.uploads.list.before(this.#quotation.node, this.#link.node);
    form.onsubmit = (event) => {
      event.preventDefault();
      this.#submit();
    };
    form.querySelector(".editing button").onclick = () => this.#cancelEdit();
    field.oninput = () => {
      this.#changed();
      if (!this.#edit && split(field.value).text) hooks.types();
    };
    field.onkeydown = (event) => this.#onKey(event);
    // Unlike a draft, an edit is not stored.
    addEventListener("beforeunload", (event) => {
      this.#keepEdit();
      if ([...this.#edits.values()].some((edit) => edit && edit[0] !== edit[1].shown)) event.preventDefault();
    });
    // In the next frame, because an observer must not resize what it observes.
    new ResizeObserver(() => requestAnimationFrame(() => this.#fit())).observe(form);
    onOtherTab(() => {
      this.#follow();
      changed();
    });
    suggest(field, emojiNames, userNames, roomTitles, commandNames);
  }

  get isIdle() {
    return this.room !== "" && !this.#edit && this.field.value === "" && this.#quotation.isEmpty;
  }

  // Shows the draft for a room or a thread.
  open({ id, me }, placeholder, label) {
    if (this.field.placeholder !== placeholder) Object.assign(this.field, { placeholder, ariaLabel: label });
    if (id === this.room && me === this.user) return;
    this.#keepEdit();
    Object.assign(this, { room: id, user: me });
    this.uploads.open(me, id);
    this.#quotation.open(me, id);
    this.#link.open(me, id);
    const edit = this.#edits.get(`${me} ${id}`);
    if (edit) this.#show(...edit);
    else this.#showDraft();
  }

  // Shows what another tab has made of the open draft. Returns whether it has changed anything.
  #follow() {
    if (this.room === "") return false;
    const hasOtherText = !this.#edit && draftOf(this.user, this.room).text !== this.#shown;
    if (hasOtherText) this.#showDraft();
    this.#link.draw();
    return [hasOtherText, this.#quotation.follow(), this.uploads.follow()].includes(true);
  }

  #keepEdit() {
    this.#edits.set(`${this.user} ${this.room}`, this.#edit && [this.field.value, this.#edit, this.#mentions.typed.signs]);
  }

  close() {
    this.#keepEdit();
    Object.assign(this, { room: "", user: "" });
    this.uploads.close();
    this.#quotation.open("", "");
    this.#link.open("", "");
    this.#show("", null);
  }

  // Shows `text` in place of the draft, until the user cancels, or `save(text)` is called. If the user empties it, `remove()` is called instead.
  edit(text, save, remove) {
    const original = asTyped(text);
    const shown = editable(original);
    this.#show(shown, { original, shown, save, remove });
    this.field.focus();
    this.field.setSelectionRange(shown.length, shown.length);
  }

  // Makes `message` of `room` the quotation of the draft.
  quote({ id, isConversation }, message) {
    if (this.#edit) return warn(t("Finish or cancel your edit first."));
    const { room } = this;
    const { disabled, bot } = people.accounts.get(message.sender) ?? {};
    this.#address(message.isMine || isConversation || disabled || bot ? "" : mentionOf(message.sender));
    const answer = subjectOf(id, message).then(({ reference }) => reference);
    return this.#quotation.expect(answer.catch((error) => {
      if (room === this.room && !this.#edit) this.#address("");
      warn(`${t("Nothing was quoted.")} ${error.message}`);
    }));
  }

  // Puts `mention` into a field that is empty, or has only the mention for an earlier quotation. That mention must not turn a command into a text.
  #address(mention) {
    const typed = this.field.value.replace(AUTHOR, "");
    if (typed === "" || isCommand(typed)) this.field.value = typed || mention;
    this.field.focus();
    this.#changed();
  }

  // The line to send. Undefined if it is a command beside a quotation, or if that has no reference yet: `again` is called once it has.
  #line(again) {
    if (this.#follow()) return void warn(t("Another tab has changed this draft, so nothing was sent."));
    const [{ room, field: { value } }, { isEmpty, request }] = [this, this.#quotation];
    const line = this.#edit?.shown === value ? this.#edit.original : withoutEmptyItem(this.#mentions.wire);
    if (this.#edit || isEmpty) return line.trimEnd();
    if (request) {
      if (!chat.session.isOnline) warn(t("The quotation needs a connection. Your message stays in the field until then."));
      request.then(() => room === this.room && value === this.field.value && this.#quotation.reference && again());
      return undefined;
    }
    try {
      // A command that is typed after the author's mention must not be posted either.
      const [mention = ""] = AUTHOR.exec(line) ?? [];
      const text = textOnly(line.slice(mention.length).trimEnd(), t("A command cannot be sent with a quotation."));
      return mention ? mention + text : line.trimEnd();
    } catch ({ message }) {
      return void warn(message);
    }
  }

  // Adds `words` to the text, on a line of their own.
  append(words) {
    const text = [this.field.value.trimEnd(), withNames(words)].filter(Boolean).join("\n");
    this.#formatting.show({ text, from: text.length, to: text.length });
  }

  // The draft stays until the servers have the timer.
  sendLater() {
    this.#formatting.endTyping();
    const { user, room, field: { value } } = this;
    if (this.#line(() => this.sendLater()) === undefined) return;
    if (this.uploads.present.length > 0) warn(t("A message with files cannot be sent later."));
    else {
      // A card may arrive while the dialog is open.
      const written = () => JSON.stringify({ ...draftOf(user, room), link: undefined });
      const draft = written();
      const isOutdated = () => written() !== draft;
      // The user may type on in the dialog, so a last space or marker stays.
      editTimer({ room_id: room, text: value, typedSigns: this.#mentions.typed.signs, quote: this.#quotation.reference, link_preview: this.#link.preview, isOutdated }, () => {
        if (!isOutdated() && draftOf(user, room).text === value) this.#clear(room);
        this.#draw();
      });
    }
  }

  #showDraft() {
    const { text, typedSigns } = draftOf(this.user, this.room);
    this.#shown = text;
    this.#show(text, null, typedSigns);
  }

  #show(text, edit, typedSigns = []) {
    this.#edit = edit;
    this.field.value = text;
    this.#mentions.typed.restore(typedSigns);
    this.form.querySelector(".editing").hidden = !edit;
    this.#draw();
  }

  async #cancelEdit() {
    const edit = this.#edit;
    const mayEnd = this.field.value === edit.shown || (await confirmed(t("Discard your changes?"), t("Discard"), t("Keep editing")));
    if (mayEnd && edit === this.#edit) this.#showDraft();
    this.field.focus();
  }

  async #removeEdited() {
    const edit = this.#edit;
    if (!(await confirmed(t("Delete this message for everybody?"), t("Delete"))) || edit !== this.#edit) return;
    this.#showDraft();
    edit.remove();
  }

  #submit() {
    if (this.#wasRefused) clearWarning();
    const { value } = this.field;
    this.#send();
    this.#wasRefused = value !== "" && this.field.value === value;
  }

  #send() {
    this.#formatting.endTyping();
    if (this.#line(() => this.#send()) === undefined || !this.#hasClearNames()) return;
    const text = this.#line();
    const { room } = this;
    // A command may open a dialog, or another room.
    this.field.focus();
    const edit = this.#edit;
    const files = edit ? [] : this.uploads.present;
    const reference = edit ? undefined : this.#quotation.reference;
    if (text === "" && files.length === 0 && !reference) {
      if (edit?.remove) this.#removeEdited();
      return;
    }
    if (edit) this.#saveEdit(text);
    else if (this.hooks.say(text, { uploads: files, reference, preview: this.#link.preview ?? (this.#link.isSettled ? null : undefined) })) this.#clear(room);
    this.#changed();
  }

  // Whether it is known whom the typed names mean. If not, the text is sent once that is known.
  #hasClearNames() {
    const { room } = this;
    const answer = this.#edit?.shown === this.field.value || settleNames(this.#mentions);
    if (answer !== true) answer.then((isClear) => isClear && room === this.room && this.#send());
    return answer === true;
  }

  #saveEdit(line) {
    try {
      this.#edit.save(textOnly(line, t("A command cannot be the new text of a message.")));
      this.#showDraft();
    } catch ({ message }) {
      warn(message);
    }
  }

  #clear(room) {
    this.#keep(room, "");
    this.uploads.clear(room);
    this.#quotation.set(room, undefined);
    this.#link.clear(room);
    if (room === this.room) this.field.value = "";
  }

  #changed() {
    this.#draw();
    if (!this.#edit) this.#link.changed(this.field.value);
    if (!this.#edit) this.#keep(this.room, this.field.value);
  }

  // Makes the field as high as its text, in a browser whose style sheets cannot.
  #fit() {
    const { field, form } = this;
    if (CSS.supports("field-sizing", "content") || field.clientWidth === 0) return;
    // The form keeps its height meanwhile, or the messages above it would scroll.
    form.style.minHeight = `${form.offsetHeight}px`;
    field.style.height = "auto";
    field.style.height = `${field.scrollHeight}px`;
    form.style.minHeight = "";
  }

  #draw() {
    this.#fit();
    this.#mentions.draw();
    if (this.#preview.hidden) this.#preview.replaceChildren();
    else withEmoji(this.#mentions.wire).then((text) => this.#preview.replaceChildren(text.trim() ? drafted(text.trimEnd()) : element("small", {}, t("A preview of your message appears here."))));
  }

  #keep(room, text) {
    if (room === this.room) this.#shown = text;
    keepDraft(this.user, room, { text, typedSigns: text ? this.#mentions.typed.signs : [] });
  }

  // Whether the form has no control before the field, such as the button that removes a file.
  get #isFirstStop() {
    return [...this.form.querySelectorAll("a, button, textarea, [tabindex]")].find((node) => node.tabIndex >= 0 && node.checkVisibility()) === this.field;
  }

  #onKey(event) {
    if (isComposing(event)) return;
    // On a phone, Enter starts a new line, and the button sends.
    // So it does in a block of code that is not closed yet.
    const sends = event.key === "Enter" && !event.shiftKey && (event.ctrlKey || event.metaKey || this.field.value.split(/`{3,}/).length % 2 === 1);
    if (sends && !matchMedia("(pointer: coarse) and (hover: none)").matches) {
      event.preventDefault();
      this.#submit();
    }
    if (event.key === "ArrowUp" && !event.altKey && this.isIdle && this.hooks.editLast()) event.preventDefault();
    const direction = { PageUp: -1, PageDown: 1 }[event.key];
    // A long text scrolls by itself.
    if (direction && !event.ctrlKey && !event.shiftKey && this.field.scrollHeight <= this.field.clientHeight + 1) {
      event.preventDefault();
      this.hooks.page(direction);
    }
    // The browser would stop at each button and link between the field and that message.
    if (event.key === "Tab" && event.shiftKey && !event.defaultPrevented && this.#isFirstStop && this.hooks.focusNew()) event.preventDefault();
    if (event.key === "Escape" && this.#edit) {
      event.preventDefault();
      this.#cancelEdit();
    }
  }
}
