// The view in which an admin names the team and its meeting service, and manages the invitation links for many.

import { languageOptions } from "../account/language_choice.js";
import { logoForm } from "./admin_logo.js";
import { chatUrl } from "../model/chat_url.js";
import { previewsForm } from "./admin_previews.js";
import { upgradeForm } from "./admin_upgrade.js";
import { choice, confirmed, copyForm, form, hint, labelled } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { newToken } from "../session/errands.js";
import { ask } from "../model/state.js";
import { shortTime } from "../text/times.js";
import { t, tc, tn } from "../text/language.js";

const DAYS = Object.fromEntries([1, 7, 30, 90].map((count) => [count, tn("{{count}} day", "{{count}} days", { count })]));

export const isLocal = () => /^(127\.[\d.]+|localhost|\[::1\])$/.test(new URL(chatUrl()).hostname);

/** A further sentence below a link, if no other computer can open that link. */
export const localAdvice = () => (isLocal() ? ` ${t("This chat can be reached only from this computer: open the link in another browser, or in a private window.")}` : "");

/** @param {import("./admin.js").Administration} admin */
export function linkForm(admin) {
  const days = choice("days", DAYS, "7");
  const uses = element("input", { name: "uses", type: "number", min: 1, max: 10_000, value: 50, required: true });
  return form({ name: "invite-many", verb: t("Make the link"), className: "primary" }, [labelled(t("It works for"), days), labelled(t("Number of people"), uses)], async () => {
    const token = await newToken();
    if (!token) throw new Error(t("Invitations need a page with https."));
    await admin.ask("TEAM", { kind: "invite", id: token.id, lasts_ms: Number(days.value) * 86_400_000, uses: uses.valueAsNumber });
    const copy = copyForm(t("The link for your team"), `${chatUrl()}#invitation=:${token.text}`);
    admin.sheet.show(t("Send this link"), () => [copy, hint(t("Anybody who has it can become a member. It is shown only now.") + localAdvice())], admin.backTo("team"));
    return undefined;
  });
}

/** @param {string} [tag] the language that is selected */
const languageSelect = (tag) => element("select", { name: "language" }, ...languageOptions(tc("the team's language", "Not set"), tag));

/**
 * @param {string} team its present name @param {() => void} [done] for a dialog that has only this form
 * @param {string} [tag] With it, the form also sets the team's language, and proposes this one.
 */
export function namingForm(team, done, tag) {
  const name = element("input", { name: "team", dir: "auto", autocomplete: "off", autofocus: Boolean(done), maxLength: 100, value: team, placeholder: "Roundtable" });
  const select = tag && languageSelect(tag);
  /** @type {() => unknown} */
  const saveLanguage = () => select && ask("TEAM", { kind: "language", language: select.value });
  const save = () => ask("TEAM", { kind: "name", name: name.value }).then(saveLanguage).then(done).then(() => t("The name is saved."));
  const fields = [labelled(t("Name of the team"), name), ...(select ? [labelled(t("Language of the team, for invitation mails"), select)] : [])];
  return form({ name: "team", verb: t("Save"), className: done ? "primary" : "plain" }, fields, save);
}

/** @param {string} [tag] the team's present language */
function languageForm(tag) {
  const select = languageSelect(tag);
  const save = () => ask("TEAM", { kind: "language", language: select.value }).then(() => t("The language is saved."));
  return form({ name: "team-language", verb: t("Save") }, [labelled(t("Language of the team, for invitation mails"), select)], save);
}

/** @param {import("./admin.js").Administration} admin */
export async function teamView(admin) {
  const { team, logo, meeting = "", invitations = {}, team_language: teamLanguage, link_previews: hasPreviews, upgrade } = await ask("HOME");
  const url = element("input", { name: "url", inputMode: "url", autocapitalize: "none", autocomplete: "off", value: meeting, placeholder: "https://meet.example.org/" });
  const saveMeeting = () => ask("TEAM", { kind: "meeting", url: url.value }).then(() => (url.value ? t("Rooms now have a button for calls.") : t("Calls are turned off.")));
  const rows = Object.entries(invitations).map(([id, { expires_ms: end, uses, used, by }]) => {
    const time = shortTime(end);
    const note = by ? t("Until {{time}} · made by {{user}}", { time, user: `@${by}` }) : t("Until {{time}}", { time });
    const about = element("p", {}, t("Used by {{used}} of {{limit}}", { used, limit: uses }), element("small", {}, note));
    return element("li", {}, form({ name: "revoke", verb: t("Revoke") }, [about], async () => {
      if (await confirmed(t("Revoke this link? Those who have used it keep their accounts."), t("Revoke"))) await ask("TEAM", { kind: "revoke", id }).then(() => admin.showSection("team"));
      return undefined;
    }));
  });
  return [
    ...(upgrade ? [upgradeForm(admin, upgrade)] : []),
    namingForm(team),
    logoForm(logo),
    languageForm(teamLanguage),
    form({ name: "meeting", verb: t("Save") }, [labelled(t("Meeting service for calls"), url)], saveMeeting),
    ...(hasPreviews === undefined ? [] : [previewsForm(hasPreviews)]),
    element("h3", {}, t("One invitation link for many")),
    linkForm(admin),
    element("ul", { className: "rows" }, ...rows),
  ];
}
