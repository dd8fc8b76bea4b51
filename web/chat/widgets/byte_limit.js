// The servers limit a text in bytes of UTF-8, and a field's `maxLength` counts characters.

import { t } from "../text/language.js";

/** Keeps the form of `field` from being submitted with more than `limit` bytes, and says where the text has to end. @param {HTMLInputElement} field @param {number} limit */
export function limitBytes(field, limit) {
  field.addEventListener("input", () => {
    const text = field.value.trim();
    const { read } = new TextEncoder().encodeInto(text, new Uint8Array(limit));
    field.setCustomValidity(read < text.length ? t("This text is too long. There is room up to “{{end}}”.", { end: `…${[...text.slice(0, read)].slice(-20).join("")}` }) : "");
  });
}
