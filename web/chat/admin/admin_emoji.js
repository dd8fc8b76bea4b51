// The view in which an admin adds and removes the team's own emoji.

import { uploaded } from "../files/uploads.js";
import { home } from "../model/home.js";
import { ask } from "../model/state.js";
import { confirmed, form, hint, labelled } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { pictureOf } from "../widgets/own_emoji.js";
import { t, tc } from "../text/language.js";

const PIXELS = 128;
const BYTES_MAX = 512 * 1024;

/** A large picture is scaled down, unless it may move. @param {File} file @returns {Promise<Blob>} */
async function small(file) {
  const bitmap = await createImageBitmap(file).catch(() => Promise.reject(new Error(t("Choose a PNG, GIF, JPEG or WebP picture."))));
  if (["image/gif", "image/webp"].includes(file.type) && file.size <= BYTES_MAX) return file;
  if (file.type === "image/gif") throw new Error(t("A GIF may have at most 512 KiB."));
  const scale = Math.min(1, PIXELS / Math.max(bitmap.width, bitmap.height));
  const canvas = new OffscreenCanvas(Math.ceil(bitmap.width * scale), Math.ceil(bitmap.height * scale));
  const pen = /** @type {OffscreenCanvasRenderingContext2D} */ (canvas.getContext("2d"));
  pen.imageSmoothingQuality = "high";
  pen.drawImage(bitmap, 0, 0, canvas.width, canvas.height);
  return canvas.convertToBlob();
}

/** @param {import("./admin.js").Administration} admin */
export function emojiView(admin) {
  /** @type {(name: string, file: number) => Promise<void>} */
  const change = (name, file) => ask("TEAM", { kind: "emoji", name, file }).then(() => admin.showSection("emoji"));
  const name = element("input", { name: "emoji-name", required: true, autocomplete: "off", autocapitalize: "none", maxLength: 100, placeholder: tc("example of an emoji's name", "our-logo") });
  const picture = element("input", { name: "picture", type: "file", accept: "image/png,image/gif,image/jpeg,image/webp", required: true });
  picture.onchange = () => {
    const words = picture.files?.[0]?.name.replace(/\.\w+$/, "").match(/[\p{Alphabetic}\p{M}\p{N}_+'-]+/gu) ?? [];
    name.value ||= words.join("-");
  };
  const add = form({ name: "add-emoji", verb: t("Add"), className: "primary" }, [labelled(t("Picture"), picture), labelled(t("Name"), name)], async () => {
    const [file] = picture.files ?? [];
    const emoji = `:${name.value.trim().normalize().toLowerCase().replace(/^:|:$/g, "").replace(/\s+/g, "-")}:`;
    if (!home.emoji.has(emoji) || (await confirmed(t("Replace the picture of {{emoji}}?", { emoji }), t("Replace")))) await change(emoji, await uploaded("emoji", await small(file)));
    return undefined;
  });
  const rows = [...home.emoji.keys()].map((emoji) => element("li", {}, form({ name: "remove-emoji", verb: t("Remove") }, [element("p", {}, pictureOf(emoji, true), ` ${emoji}`)], async () => {
    if (await confirmed(t("Remove {{emoji}}? Messages and reactions then show its name.", { emoji }), t("Remove"))) await change(emoji, 0);
    return undefined;
  })));
  return [add, hint(t("Everybody can use these in messages and reactions.")), element("ul", { className: "rows" }, ...rows)];
}
