// Shows a picture as large as the window allows. The arrow keys or a swipe lead to the others of its timeline, and a click shows its true size.

import { copyOf, loadInto } from "./addresses.js";
import { language, t } from "../text/language.js";
import { openDialog } from "../widgets/dialog.js";
import { element, icon } from "../widgets/dom.js";

// How long the browser gets to begin a download.
const SAVING_MS = 60_000;
const SWIPE_PIXELS = 60;

/** @param {import("./file_view.js").SharedFile[]} pictures @param {number} first */
export function showPictures(pictures, first) {
  let at = first;
  /** @type {(label: string, text: Node | string, onclick: () => unknown) => HTMLButtonElement} */
  const control = (label, text, onclick) => element("button", { type: "button", title: label, aria: { label }, onclick }, text);
  const title = element("p", { dir: "auto", role: "status" });
  const stage = element("div", { className: "stage", tabIndex: 0, autofocus: true });
  const fail = () => title.replaceChildren(t("This picture cannot be loaded now."));
  /** @param {number} step */
  const show = (step) => {
    at = (at + step + pictures.length) % pictures.length;
    const { file, name } = pictures[at];
    const image = element("img", { alt: name, onclick: () => image.classList.toggle("zoomed") });
    title.textContent = pictures.length > 1 ? t("{{number}} of {{total}} · {{file}}", { number: at + 1, total: pictures.length, file: name }) : name;
    stage.replaceChildren(image);
    loadInto(image, file, fail);
  };
  const download = async () => {
    const { file, name } = pictures[at];
    const href = await copyOf(file);
    element("a", { href, download: name }).click();
    setTimeout(URL.revokeObjectURL, SAVING_MS, href);
  };
  const [back, forth] = language.isRightToLeft ? "→←" : "←→";
  const arrows = pictures.length > 1 ? [control(t("Previous picture"), back, () => show(-1)), control(t("Next picture"), forth, () => show(1))] : [];
  const ends = [control(t("Download"), icon("download"), () => download().catch(fail)), control(t("Close"), "×", () => dialog.close())];
  const dialog = openDialog("viewer", t("Picture"), element("header", {}, title, ...arrows, ...ends), stage);
  stage.onclick = ({ target }) => target === stage && dialog.close();
  dialog.onkeydown = ({ key }) => {
    if (/^Arrow(Left|Right)$/.test(key) && !stage.querySelector(".zoomed")) show((key === "ArrowLeft") === language.isRightToLeft ? 1 : -1);
  };
  let touchedAt = 0;
  stage.addEventListener("touchstart", ({ touches }) => {
    touchedAt = touches.length === 1 ? touches[0].clientX : Number.NaN;
  }, { passive: true });
  stage.addEventListener("touchend", ({ changedTouches }) => {
    const distance = changedTouches[0].clientX - touchedAt;
    // In an enlarged picture, the finger moves that picture.
    const isEnlarged = stage.querySelector(".zoomed") || (visualViewport?.scale ?? 1) > 1;
    if (Math.abs(distance) > SWIPE_PIXELS && !isEnlarged) show(distance > 0 === language.isRightToLeft ? 1 : -1);
  });
  show(0);
}
