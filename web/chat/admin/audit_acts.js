// The sentences of the audit trail. The servers store each act as an English phrase, which is translated when it is drawn.

import { tParts, tnParts } from "../text/language.js";

/** @typedef {import("../text/language.js").ValuesWithNodes} Values */

/**
 * The sentence for each stored phrase; the first match counts. A phrase has `{user}` and `{room}` literally, and a value in place of any other name in braces.
 * @type {Record<string, (values: Values) => (string | Node)[]>}
 */
const SENTENCES = {
  // Accounts
  "added the account {user} as restricted guest": (values) => tParts("{{actor}} added the account {{user}} as restricted guest", values),
  "added the account {user} as guest": (values) => tParts("{{actor}} added the account {{user}} as guest", values),
  "added the account {user} as member": (values) => tParts("{{actor}} added the account {{user}} as member", values),
  "added the account {user} as moderator": (values) => tParts("{{actor}} added the account {{user}} as moderator", values),
  "added the account {user} as admin": (values) => tParts("{{actor}} added the account {{user}} as admin", values),
  "added the account {user} as member with an invitation link": (values) => tParts("{{actor}} added the account {{user}} as member with an invitation link", values),
  "added the account {user} as member by registering": (values) => tParts("{{actor}} added the account {{user}} as member by registering", values),
  "added the account {user} as member by signing on": (values) => tParts("{{actor}} added the account {{user}} as member by signing on", values),
  "imported the account {user} as moderator": (values) => tParts("{{actor}} imported the account {{user}} as moderator", values),
  "imported the account {user} as admin": (values) => tParts("{{actor}} imported the account {{user}} as admin", values),
  "gave {user} the role restricted guest": (values) => tParts("{{actor}} gave {{user}} the role restricted guest", values),
  "gave {user} the role guest": (values) => tParts("{{actor}} gave {{user}} the role guest", values),
  "gave {user} the role member": (values) => tParts("{{actor}} gave {{user}} the role member", values),
  "gave {user} the role moderator": (values) => tParts("{{actor}} gave {{user}} the role moderator", values),
  "gave {user} the role admin": (values) => tParts("{{actor}} gave {{user}} the role admin", values),
  "disabled {user}": (values) => tParts("{{actor}} disabled {{user}}", values),
  "enabled {user}": (values) => tParts("{{actor}} enabled {{user}}", values),
  "removed the account {user}": (values) => tParts("{{actor}} removed the account {{user}}", values),
  "removed the account {user} with its messages": (values) => tParts("{{actor}} removed the account {{user}} with its messages", values),
  "changed the profile of {user}": (values) => tParts("{{actor}} changed the profile of {{user}}", values),
  "changed the password of {user}": (values) => tParts("{{actor}} changed the password of {{user}}", values),
  "chose the password of {user} with a link": (values) => tParts("{{actor}} chose the password of {{user}} with a link", values),
  "reset the password of {user}": (values) => tParts("{{actor}} reset the password of {{user}}", values),
  "asked for a link to reset the password of {user}": (values) => tParts("{{actor}} asked for a link to reset the password of {{user}}", values),
  "invited {user} by mail": (values) => tParts("{{actor}} invited {{user}} by mail", values),
  "set the e-mail address of {user}": (values) => tParts("{{actor}} set the e-mail address of {{user}}", values),
  "removed the e-mail address of {user}": (values) => tParts("{{actor}} removed the e-mail address of {{user}}", values),
  "made a token for {user}": (values) => tParts("{{actor}} made a token for {{user}}", values),
  "revoked a token of {user}": (values) => tParts("{{actor}} revoked a token of {{user}}", values),
  "revoked all tokens of {user}": (values) => tParts("{{actor}} revoked all tokens of {{user}}", values),
  "gave the old tokens of {user} the meaning of {version}": (values) => tParts("{{actor}} gave the old tokens of {{user}} the meaning of {{version}}", values),
  "gave the old tokens of all remaining accounts the meaning of {version}": (values) => tParts("{{actor}} gave the old tokens of all remaining accounts the meaning of {{version}}", values),
  "set a second factor for {user}": (values) => tParts("{{actor}} set a second factor for {{user}}", values),
  "removed the second factor of {user}": (values) => tParts("{{actor}} removed the second factor of {{user}}", values),
  "reset the second factor of {user}": (values) => tParts("{{actor}} reset the second factor of {{user}}", values),
  "required a second factor of {user}": (values) => tParts("{{actor}} required a second factor of {{user}}", values),
  "made the second factor of {user} optional": (values) => tParts("{{actor}} made the second factor of {{user}} optional", values),
  "linked {user} to the identity provider": (values) => tParts("{{actor}} linked {{user}} to the identity provider", values),
  "made a webhook for {user} in {room}": (values) => tParts("{{actor}} made a webhook for {{user}} in {{room}}", values),
  // Rooms
  "invited {user} to {room}": (values) => tParts("{{actor}} invited {{user}} to {{room}}", values),
  "removed {user} from {room}": (values) => tParts("{{actor}} removed {{user}} from {{room}}", values),
  "made {user} a moderator of {room}": (values) => tParts("{{actor}} made {{user}} a moderator of {{room}}", values),
  "made {user} an ordinary member of {room}": (values) => tParts("{{actor}} made {{user}} an ordinary member of {{room}}", values),
  "left {room} without a moderator, so {user} became one": (values) => tParts("{{actor}} left {{room}} without a moderator, so {{user}} became one", values),
  "read the private room {room} as an admin": (values) => tParts("{{actor}} read the private room {{room}} as an admin", values),
  "made {room} public": (values) => tParts("{{actor}} made {{room}} public", values),
  "made {room} private": (values) => tParts("{{actor}} made {{room}} private", values),
  "made {room} writable": (values) => tParts("{{actor}} made {{room}} writable", values),
  "made {room} read-only": (values) => tParts("{{actor}} made {{room}} read-only", values),
  "archived {room}": (values) => tParts("{{actor}} archived {{room}}", values),
  "set {room} to be public": (values) => tParts("{{actor}} set {{room}} to be public", values),
  "set {room} to be private": (values) => tParts("{{actor}} set {{room}} to be private", values),
  "set {room} to be not archived": (values) => tParts("{{actor}} set {{room}} to be not archived", values),
  "set {room} to be archived": (values) => tParts("{{actor}} set {{room}} to be archived", values),
  "set {room} to be no default room": (values) => tParts("{{actor}} set {{room}} to be no default room", values),
  "set {room} to be a default room": (values) => tParts("{{actor}} set {{room}} to be a default room", values),
  "locked the topic of {room}": (values) => tParts("{{actor}} locked the topic of {{room}}", values),
  "unlocked the topic of {room}": (values) => tParts("{{actor}} unlocked the topic of {{room}}", values),
  "set the rule invite-only in {room}": (values) => tParts("{{actor}} set the rule invite-only in {{room}}", values),
  "removed the rule invite-only in {room}": (values) => tParts("{{actor}} removed the rule invite-only in {{room}}", values),
  "set the rule moderated in {room}": (values) => tParts("{{actor}} set the rule moderated in {{room}}", values),
  "removed the rule moderated in {room}": (values) => tParts("{{actor}} removed the rule moderated in {{room}}", values),
  "set the rule secret in {room}": (values) => tParts("{{actor}} set the rule secret in {{room}}", values),
  "removed the rule secret in {room}": (values) => tParts("{{actor}} removed the rule secret in {{room}}", values),
  "set a key in {room}": (values) => tParts("{{actor}} set a key in {{room}}", values),
  "removed a key in {room}": (values) => tParts("{{actor}} removed a key in {{room}}", values),
  "set a limit of users in {room}": (values) => tParts("{{actor}} set a limit of users in {{room}}", values),
  "removed a limit of users in {room}": (values) => tParts("{{actor}} removed a limit of users in {{room}}", values),
  "set a ban of {user} in {room}": (values) => tParts("{{actor}} set a ban of {{user}} in {{room}}", values),
  "removed a ban of {user} in {room}": (values) => tParts("{{actor}} removed a ban of {{user}} in {{room}}", values),
  "set an exception from bans for {user} in {room}": (values) => tParts("{{actor}} set an exception from bans for {{user}} in {{room}}", values),
  "removed an exception from bans for {user} in {room}": (values) => tParts("{{actor}} removed an exception from bans for {{user}} in {{room}}", values),
  "set an exception from invite-only for {user} in {room}": (values) => tParts("{{actor}} set an exception from invite-only for {{user}} in {{room}}", values),
  "removed an exception from invite-only for {user} in {room}": (values) => tParts("{{actor}} removed an exception from invite-only for {{user}} in {{room}}", values),
  "set a voice for {user} in {room}": (values) => tParts("{{actor}} set a voice for {{user}} in {{room}}", values),
  "removed a voice for {user} in {room}": (values) => tParts("{{actor}} removed a voice for {{user}} in {{room}}", values),
  "set an invitation for {user} in {room}": (values) => tParts("{{actor}} set an invitation for {{user}} in {{room}}", values),
  "removed an invitation for {user} in {room}": (values) => tParts("{{actor}} removed an invitation for {{user}} in {{room}}", values),
  "deleted message {number} of {user} in {room}": (values) => tParts("{{actor}} deleted message {{number}} of {{user}} in {{room}}", values),
  "deleted {count} old message(s) by retention": (values) =>
    tnParts("{{actor}} deleted {{count}} old message by retention", "{{actor}} deleted {{count}} old messages by retention", { ...values, count: Number(values.count) }),
  "deleted {count} old message(s) in {room} by retention": (values) =>
    tnParts("{{actor}} deleted {{count}} old message in {{room}} by retention", "{{actor}} deleted {{count}} old messages in {{room}} by retention", { ...values, count: Number(values.count) }),
  // The team
  "named the team": (values) => tParts("{{actor}} named the team", values),
  "changed the team's language": (values) => tParts("{{actor}} changed the team’s language", values),
  "turned previews of links on": (values) => tParts("{{actor}} turned previews of links on", values),
  "turned previews of links off": (values) => tParts("{{actor}} turned previews of links off", values),
  "changed the team's logo": (values) => tParts("{{actor}} changed the team’s logo", values),
  "added the emoji {emoji}": (values) => tParts("{{actor}} added the emoji {{emoji}}", values),
  "removed the emoji {emoji}": (values) => tParts("{{actor}} removed the emoji {{emoji}}", values),
  "set the members of the group {group} ({number})": (values) => tParts("{{actor}} set the members of the group {{group}} ({{number}})", values),
  "removed the group {group}": (values) => tParts("{{actor}} removed the group {{group}}", values),
  "named the meeting service {url}": (values) => tParts("{{actor}} named the meeting service {{url}}", values),
  "removed the meeting service": (values) => tParts("{{actor}} removed the meeting service", values),
  "gave the command {command} to {user}": (values) => tParts("{{actor}} gave the command {{command}} to {{user}}", values),
  "removed the command {command}": (values) => tParts("{{actor}} removed the command {{command}}", values),
  "made an invitation for up to {number}": (values) => tParts("{{actor}} made an invitation for up to {{number}}", values),
  "revoked an invitation for many": (values) => tParts("{{actor}} revoked an invitation for many", values),
  // Servers and sites
  "added the server {server}": (values) => tParts("{{actor}} added the server {{server}}", values),
  "removed the server {server}": (values) => tParts("{{actor}} removed the server {{server}}", values),
  "made a token for a new server": (values) => tParts("{{actor}} made a token for a new server", values),
  "used a token to give the key to the server {server}": (values) => tParts("{{actor}} used a token to give the key to the server {{server}}", values),
  "changed the setting {setting} to {value}": (values) => tParts("{{actor}} changed the setting {{setting}} to {{value}}", values),
  "changed the setting {setting}": (values) => tParts("{{actor}} changed the setting {{setting}}", values),
  "unset the setting {setting}": (values) => tParts("{{actor}} unset the setting {{setting}}", values),
  "accepted the terms of {url} for the certificates of {domain}": (values) => tParts("{{actor}} accepted the terms of {{url}} for the certificates of {{domain}}", values),
  "took over the certificates of the chat {chat}": (values) => tParts("{{actor}} took over the certificates of the chat {{chat}}", values),
  "asked for new certificates": (values) => tParts("{{actor}} asked for new certificates", values),
  "confirmed the time after a jump of the clock": (values) => tParts("{{actor}} confirmed the time after a jump of the clock", values),
  "upgraded to {version}, and a new feature is now in use: the servers cannot go back to an earlier version": (values) => tParts("{{actor}} upgraded to {{version}}, and a new feature is now in use: the servers cannot go back to an earlier version", values),
  "accepted: {consequence}": (values) => tParts("{{actor}} accepted: {{consequence}}", values),
  "linked the site {site}": (values) => tParts("{{actor}} linked the site {{site}}", values),
  "kept the site {site}": (values) => tParts("{{actor}} kept the site {{site}}", values),
  "began to remove the site {site}": (values) => tParts("{{actor}} began to remove the site {{site}}", values),
  "removed the site {site}": (values) => tParts("{{actor}} removed the site {{site}}", values),
  "sent {user} to the site {site}": (values) => tParts("{{actor}} sent {{user}} to the site {{site}}", values),
  "sent {room} to the site {site}": (values) => tParts("{{actor}} sent {{room}} to the site {{site}}", values),
  "resumed the links after a restore": (values) => tParts("{{actor}} resumed the links after a restore", values),
};

/** @param {string} phrase a key of `SENTENCES` */
function patternOf(phrase) {
  const escaped = phrase.replace("(s)", "s?").replace(/[()]/g, "\\$&");
  return new RegExp(`^${escaped.replace(/\{(?!user|room)(\w+)\}/g, "(?<$1>.+?)")}$`, "s");
}

const PATTERNS = Object.entries(SENTENCES).map(([phrase, sentence]) => ({ pattern: patternOf(phrase), sentence }));

/**
 * The parts of the sentence for the stored phrase `act`. An act that this page does not know stays English.
 * @param {string} act
 * @param {Record<"actor" | "user" | "room", string | Node>} names
 * @returns {(string | Node)[]}
 */
export function sentenceOf(act, names) {
  for (const { pattern, sentence } of PATTERNS) {
    const match = pattern.exec(act);
    if (match) return sentence({ ...match.groups, ...names });
  }
  const parts = act.split(/\{(user|room)\}/).map((part, index) => (index % 2 === 0 ? part : part === "user" ? names.user : names.room));
  return [names.actor, " ", ...parts];
}
