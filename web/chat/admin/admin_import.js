// The steps with which a team brings its history from another chat. An import runs on the command line: src/cli/import.rs.

import { ofAll } from "../model/memory.js";
import { chat } from "../model/state.js";
import { t } from "../text/language.js";
import { command, hint } from "../widgets/dialog.js";
import { element } from "../widgets/dom.js";
import { isLocal } from "./admin_team.js";

/** @type {(title: string, text: string) => HTMLElement} */
const step = (title, text) => element("li", {}, element("b", {}, title), hint(text));

function operatorsPart() {
  const [{ address = location.host } = {}] = ofAll().servers?.filter((/** @type {{id: string}} */ { id }) => id === chat.session?.server) ?? [];
  return element(
    "details",
    {},
    element("summary", {}, t("The command for the operator")),
    command(`roundtable import slack export.zip --connect ${address} --dry-run`),
    hint(`${t("For Mattermost, write mattermost in place of slack.")} ${isLocal() ? t("After “make chat”, write target/debug/roundtable in place of roundtable.") : t("If the cluster has a key, add --key-file.")}`),
    hint(t("Read the report, and repeat the command with --invitations links.csv in place of --dry-run. That file then has a link for each person. Add --fetch-files for Slack’s files. If you are anna in the export and admin here, add --same anna=admin, and likewise for others who already have an account.")),
  );
}

export function importView() {
  const steps = [
    step(t("Export your history"), t("In Slack, an owner opens the workspace’s settings, and chooses “Import/Export Data”. In Mattermost, an admin runs “mmctl export create”.")),
    step(t("Give the export to your operator"), t("The person who runs this chat’s servers imports it with one command. Tell that person who already has an account here, so that nobody gets a second one.")),
    step(t("Send the invitations"), t("The import makes a link for each colleague. With it, they choose a password, and find their rooms and messages.")),
  ];
  return [element("p", {}, t("An import brings your people, rooms, messages and files. Skip this step if your team begins here.")), element("ol", { className: "stages" }, ...steps), operatorsPart()];
}
