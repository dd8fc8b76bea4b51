// The form with which an admin gives the team a logo.

import { uploaded } from "../files/uploads.js";
import { ask } from "../model/state.js";
import { t } from "../text/language.js";
import { button, form, hint } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";

// The size that the manifest states, and the server's limit.
const LOGO_PIXELS = 512;
const LOGO_BYTES_MAX = 512 * 1024;
// Phones round the corners of an icon.
const MARGIN_PIXELS = 40;

// A picture whose visible parts are all brighter than this would vanish on white.
const BRIGHT = 225;
const DARK_GROUND = "#23211d";

/** @param {Uint8ClampedArray} pixels in RGBA */
const vanishesOnWhite = (pixels) => pixels.every((value, at) => at % 4 === 3 || value > BRIGHT || pixels[at - (at % 4) + 3] < 128);

/** The whole picture on a plain square, because a home screen shows transparent parts in black. @param {File} file @returns {Promise<Blob>} */
async function iconOf(file) {
  // Unlike createImageBitmap, an image also reads SVG. It runs no script of that file.
  const image = element("img", { src: URL.createObjectURL(file) });
  await image.decode().catch(() => Promise.reject(new Error(t("This browser cannot read that picture.")))).finally(() => URL.revokeObjectURL(image.src));
  const sides = [image.naturalWidth || LOGO_PIXELS, image.naturalHeight || LOGO_PIXELS];
  const scale = (LOGO_PIXELS - (sides[0] === sides[1] ? 0 : 2 * MARGIN_PIXELS)) / Math.max(...sides);
  const [width, height] = sides.map((side) => side * scale);
  const canvas = element("canvas", { width: LOGO_PIXELS, height: LOGO_PIXELS });
  const pen = Object.assign(/** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d")), { imageSmoothingQuality: "high" });
  pen.drawImage(image, (LOGO_PIXELS - width) / 2, (LOGO_PIXELS - height) / 2, width, height);
  try {
    pen.fillStyle = vanishesOnWhite(pen.getImageData(0, 0, LOGO_PIXELS, LOGO_PIXELS).data) ? DARK_GROUND : "white";
  } catch (cause) {
    // A browser keeps the pixels of an SVG with embedded HTML secret.
    throw new Error(t("This browser cannot read that picture."), { cause });
  }
  pen.globalCompositeOperation = "destination-over";
  pen.fillRect(0, 0, LOGO_PIXELS, LOGO_PIXELS);
  /** @type {(type: string) => Promise<Blob>} */
  const encoded = (type) => new Promise((resolve, reject) => canvas.toBlob((blob) => (blob ? resolve(blob) : reject(new Error(t("This browser cannot read that picture.")))), type, 0.9));
  const exact = await encoded("image/png");
  return exact.size <= LOGO_BYTES_MAX ? exact : encoded("image/jpeg");
}

/** @param {string} [path] of the present logo */
export function logoForm(path) {
  const preview = element("img", { className: "team-logo", alt: t("Logo of the team") });
  const chooser = element("input", { type: "file", accept: "image/*", hidden: true, onchange: () => made.requestSubmit() });
  const about = hint(t("The logo is shown on the login page, above the sidebar, and as the icon of the installed app."));
  const made = form({ name: "logo", verb: t("Remove") }, [preview, about, chooser, button(t("Choose a logo"), () => chooser.click())], async () => {
    const chosen = chooser.files?.[0];
    chooser.value = "";
    await ask("TEAM", { kind: "logo", file: chosen ? await uploaded("logo", await iconOf(chosen)) : 0 });
    show((await ask("HOME")).logo);
    return chosen ? t("The logo is saved.") : t("The logo is removed.");
  });
  const remove = /** @type {HTMLElement} */ (made.querySelector("button:not([type])"));
  /** @param {string} [logo] */
  const show = (logo) => {
    preview.hidden = remove.hidden = !logo;
    if (logo) preview.src = logo;
  };
  show(path);
  return made;
}
