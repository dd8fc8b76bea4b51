// The dialogs for the user's photo, name and status, and for the times without notifications.

import { Sheet, button, choice, form, hint, labelled } from "../widgets/dialog.js";
import { limitBytes } from "../widgets/byte_limit.js";
import { element } from "../widgets/dom.js";
import { dress } from "../widgets/faces.js";
import { home, statusTextOf } from "../model/home.js";
import { people } from "../model/people.js";
import { hoursForm } from "./quiet_hours.js";
import { endFields } from "./status_end.js";
import { displayNameIn } from "./user_name.js";
import { squareOf } from "../files/pictures.js";
import { ask, chat } from "../model/state.js";
import { withEmoji } from "../text/emoji.js";
import { shortTime } from "../text/times.js";
import { uploaded } from "../files/uploads.js";
import { chatNow } from "../session/chat_time.js";
import { t, tc } from "../text/language.js";

const PHOTO_PIXELS = 192;
// By their minutes.
const PAUSES = { 0: t("Do not pause"), 30: t("For 30 minutes"), 60: t("For an hour"), 240: t("For 4 hours"), 1440: t("For a day"), 10080: t("For a week") };

/** @param {HTMLCanvasElement} canvas @returns {Promise<number>} the number of its file */
const stored = (canvas) => new Promise((resolve) => canvas.toBlob(resolve, "image/jpeg", 0.88)).then((blob) => uploaded("photo.jpg", blob));

function photoForm() {
  const face = element("i", { className: "face" });
  const chooser = element("input", { type: "file", accept: "image/*", hidden: true, onchange: () => made.requestSubmit() });
  dress(face, chat.session?.name);
  const made = form({ name: "photo", verb: t("Remove") }, [face, chooser, button(t("Choose a photo"), () => chooser.click())], async () => {
    const file = chooser.files?.[0];
    chooser.value = "";
    const square = file && (await squareOf(file, PHOTO_PIXELS).catch(() => Promise.reject(new Error(t("This browser cannot read that picture.")))));
    const photo = square ? await stored(square) : 0;
    await ask("PROFILE", { photo });
    home.card.photo = photo;
    dress(face, chat.session?.name);
    face.replaceChildren(square ?? "");
    return photo ? t("The photo is saved.") : t("The photo is removed.");
  });
  return made;
}

/** @param {string} me */
function profileForm(me) {
  const display = element("input", { name: "display", dir: "auto", autocomplete: "off", value: people.accounts.get(me)?.display_name ?? "", placeholder: me });
  const status = element("input", { name: "status", dir: "auto", autocomplete: "off", value: statusTextOf(me), placeholder: t("What are you doing?") });
  limitBytes(status, 200);
  let savedName = display.value;
  const end = home.sections && endFields(status.value ? home.card.status_until : undefined);
  const fields = [labelled(t("Display name of {{user}}", { user: `@${me}` }), display), home.isKept ? labelled(t("Status"), status) : "", ...(end?.fields ?? [])];
  return form({ name: "profile", verb: t("Save"), className: "primary" }, fields, async () => {
    const name = displayNameIn(display);
    const lastsMs = status.value.trim() ? end?.lastsMs() : 0;
    if (name !== savedName) await ask("PERSON", { user: me, display_name: name });
    savedName = name;
    if (home.isKept) await ask("PROFILE", { status: await withEmoji(status.value), status_lasts_ms: lastsMs });
    return t("Your profile is saved.");
  });
}

export function showProfile() {
  const me = chat.session?.name;
  new Sheet(t("Your profile")).show(t("Your profile"), () => people.learn([me]).then(() => [home.isKept ? photoForm() : "", profileForm(me)]));
}

function pauseForm() {
  /** @type {(until?: number) => string} */
  const inWords = (until = 0) => (until > chatNow() ? t("Paused until {{time}}.", { time: shortTime(until) }) : "");
  const pause = choice("pause", PAUSES, inWords(home.card.quiet_until) ? "0" : "60");
  const made = form({ name: "pause", verb: tc("start a pause", "Set") }, [labelled(t("Pause notifications"), pause)], async () => {
    const until = Number(pause.value) && chatNow() + Number(pause.value) * 60_000;
    await ask("PROFILE", { quiet_until: until });
    return inWords(until) || t("The pause has ended.");
  });
  made.lastElementChild?.append(inWords(home.card.quiet_until));
  return made;
}

export function showQuietTimes() {
  const about = hint(t("None of your devices notifies you in these times. Mentions wait in your inbox."));
  new Sheet(t("Do not disturb")).show(t("Do not disturb"), () => [about, pauseForm(), hoursForm()]);
}
