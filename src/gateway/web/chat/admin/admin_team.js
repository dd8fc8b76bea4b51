// The view in which an admin names the team and its meeting service, and manages the invitation links for many.

import { chatUrl } from "../model/chat_url.js";
import { choice, confirmed, copyForm, form, hint, labelled } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { newToken } from "../session/errands.js";
import { ask } from "../model/state.js";
import { shortTime } from "../text/times.js";

const DAYS = { 1: "1 day", 7: "7 days", 30: "30 days", 90: "90 days" };

/** @param {import("./admin.js").Administration} admin */
function linkForm(admin) {
  const days = choice("days", DAYS, "7");
  const uses = element("input", { name: "uses", type: "number", min: 1, max: 10_000, value: 50, required: true });
  return form({ name: "invite-many", verb: "Make the link", className: "primary" }, [labelled("It works for", days), labelled("Number of people", uses)], async () => {
    const token = await newToken();
    if (!token) throw new Error("Invitations need a page with https.");
    await admin.ask("TEAM", { kind: "invite", id: token.id, lasts_ms: Number(days.value) * 86_400_000, uses: uses.valueAsNumber });
    const copy = copyForm("The link for your team", `${chatUrl()}#invitation=:${token.text}`);
    admin.sheet.show("Send this link", () => [copy, hint("Anybody who has it can become a member. It is shown only now.")], () => admin.showTeam());
    return undefined;
  });
}

/** @param {import("./admin.js").Administration} admin */
export async function teamView(admin) {
  const { team, meeting = "", invitations = {} } = await ask("HOME");
  const name = element("input", { name: "team", dir: "auto", autocomplete: "off", maxLength: 100, value: team, placeholder: "Roundtable" });
  const url = element("input", { name: "url", inputMode: "url", autocapitalize: "none", autocomplete: "off", value: meeting, placeholder: "https://meet.example.org/" });
  const saveMeeting = () => ask("TEAM", { kind: "meeting", url: url.value }).then(() => (url.value ? "Rooms now have a button for calls." : "Calls are turned off."));
  const rows = Object.entries(invitations).map(([id, { expires_ms: end, uses, used, by }]) => {
    const about = element("p", {}, `Used by ${used} of ${uses}`, element("small", {}, `Until ${shortTime(end)}${by ? ` · made by @${by}` : ""}`));
    return element("li", {}, form({ name: "revoke", verb: "Revoke" }, [about], async () => {
      if (await confirmed("Revoke this link? Those who have used it keep their accounts.", "Revoke")) await ask("TEAM", { kind: "revoke", id }).then(() => admin.showTeam());
      return undefined;
    }));
  });
  return [
    form({ name: "team", verb: "Save" }, [labelled("Name of the team", name)], () => ask("TEAM", { kind: "name", name: name.value }).then(() => "The name is saved.")),
    form({ name: "meeting", verb: "Save" }, [labelled("Meeting service for calls", url)], saveMeeting),
    element("h3", {}, "One invitation link for many"),
    linkForm(admin),
    element("ul", { className: "rows" }, ...rows),
  ];
}
