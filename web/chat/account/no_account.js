// The dialog that tells a guest, or a visitor of a closed chat, how to get an account.

import { askAnyServer } from "../session/stranger.js";
import { Sheet, command, hint } from "../widgets/dialog.js";
import { $, element } from "../widgets/dom.js";
import { facts } from "../session/served.js";
import { t } from "../text/language.js";

/** @param {string} text */
const paragraph = (text) => element("p", {}, text);

async function view() {
  const { design, node, servers = [], sign_on: ways, operation } = await askAnyServer({ type: "STATUS" });
  const benefits = facts.guests === "no" ? [] : [paragraph(t("With an account you get an inbox, reminders, pins and a profile, and the same rooms on all your devices."))];
  if (design === "ring") {
    return [...benefits, paragraph(t("These servers run the design ring, which has no accounts. To try a chat with accounts, run this in Roundtable’s source folder:")), command("make chat")];
  }
  const ownWay = ways?.issuer
    ? t("On the login form, choose “Sign on”. Your first sign-on makes the account.")
    : operation?.is_registration_open && t("On the login form, type your name and a new password. That makes the account.");
  const steps = ownWay && !$("chat").hidden ? `${t("Log out.")} ${ownWay}` : ownWay;
  const { address = location.host } = servers.find((/** @type {{id: string}} */ { id }) => id === node) ?? {};
  return [
    ...benefits,
    paragraph(steps || t("Ask an admin of this chat for an invitation link. Open the link, and choose a password.")),
    element("h3", {}, t("Do you run this chat?")),
    hint(t("This command prints the link for an admin. If the cluster has a key, add --key-file.")),
    command(`roundtable user add "Your Name" --role admin --invite --connect ${address}`),
  ];
}

export function showHowToGetAccount() {
  new Sheet(t("Get an account")).show(t("Get an account"), view);
}
