// The sentences of the audit trail. A record has the keys of its acts and their values. Before the rules of 0.9, it has only an English phrase.

import { tParts, tnParts } from "../text/language.js";

/** @typedef {import("../text/language.js").ValuesWithNodes} Values */

/**
 * The phrase and the sentence for each key. A test in src/protocol/content/audit/act.rs compares the keys and phrases with those of the server.
 * A stored phrase has `{user}` and `{room}` literally, and a value in place of any other name in braces. The first match counts.
 * @type {Record<string, [string, (values: Values) => (string | Node)[]]>}
 */
const ACTS = {
  // Accounts
  added_account_as_restricted_guest: ["added the account {user} as restricted guest", (values) => tParts("{{actor}} added the account {{user}} as restricted guest", values)],
  added_account_as_guest: ["added the account {user} as guest", (values) => tParts("{{actor}} added the account {{user}} as guest", values)],
  added_account_as_member: ["added the account {user} as member", (values) => tParts("{{actor}} added the account {{user}} as member", values)],
  added_account_as_moderator: ["added the account {user} as moderator", (values) => tParts("{{actor}} added the account {{user}} as moderator", values)],
  added_account_as_admin: ["added the account {user} as admin", (values) => tParts("{{actor}} added the account {{user}} as admin", values)],
  added_account_by_invitation: ["added the account {user} as member with an invitation link", (values) => tParts("{{actor}} added the account {{user}} as member with an invitation link", values)],
  added_account_by_registering: ["added the account {user} as member by registering", (values) => tParts("{{actor}} added the account {{user}} as member by registering", values)],
  added_account_by_signing_on: ["added the account {user} as member by signing on", (values) => tParts("{{actor}} added the account {{user}} as member by signing on", values)],
  imported_account_as_moderator: ["imported the account {user} as moderator", (values) => tParts("{{actor}} imported the account {{user}} as moderator", values)],
  imported_account_as_admin: ["imported the account {user} as admin", (values) => tParts("{{actor}} imported the account {{user}} as admin", values)],
  gave_role_restricted_guest: ["gave {user} the role restricted guest", (values) => tParts("{{actor}} gave {{user}} the role restricted guest", values)],
  gave_role_guest: ["gave {user} the role guest", (values) => tParts("{{actor}} gave {{user}} the role guest", values)],
  gave_role_member: ["gave {user} the role member", (values) => tParts("{{actor}} gave {{user}} the role member", values)],
  gave_role_moderator: ["gave {user} the role moderator", (values) => tParts("{{actor}} gave {{user}} the role moderator", values)],
  gave_role_admin: ["gave {user} the role admin", (values) => tParts("{{actor}} gave {{user}} the role admin", values)],
  disabled_account: ["disabled {user}", (values) => tParts("{{actor}} disabled {{user}}", values)],
  enabled_account: ["enabled {user}", (values) => tParts("{{actor}} enabled {{user}}", values)],
  removed_account: ["removed the account {user}", (values) => tParts("{{actor}} removed the account {{user}}", values)],
  erased_account: ["removed the account {user} with its messages", (values) => tParts("{{actor}} removed the account {{user}} with its messages", values)],
  erased_former_account: ["erased the messages of an earlier {user}", (values) => tParts("{{actor}} erased the messages of an earlier {{user}}", values)],
  changed_profile: ["changed the profile of {user}", (values) => tParts("{{actor}} changed the profile of {{user}}", values)],
  changed_password: ["changed the password of {user}", (values) => tParts("{{actor}} changed the password of {{user}}", values)],
  chose_password_with_link: ["chose the password of {user} with a link", (values) => tParts("{{actor}} chose the password of {{user}} with a link", values)],
  reset_password: ["reset the password of {user}", (values) => tParts("{{actor}} reset the password of {{user}}", values)],
  asked_for_reset_link: ["asked for a link to reset the password of {user}", (values) => tParts("{{actor}} asked for a link to reset the password of {{user}}", values)],
  invited_by_mail: ["invited {user} by mail", (values) => tParts("{{actor}} invited {{user}} by mail", values)],
  set_email_address: ["set the e-mail address of {user}", (values) => tParts("{{actor}} set the e-mail address of {{user}}", values)],
  removed_email_address: ["removed the e-mail address of {user}", (values) => tParts("{{actor}} removed the e-mail address of {{user}}", values)],
  made_token: ["made a token for {user}", (values) => tParts("{{actor}} made a token for {{user}}", values)],
  revoked_token: ["revoked a token of {user}", (values) => tParts("{{actor}} revoked a token of {{user}}", values)],
  revoked_all_tokens: ["revoked all tokens of {user}", (values) => tParts("{{actor}} revoked all tokens of {{user}}", values)],
  settled_old_tokens: ["gave the old tokens of {user} the meaning of {version}", (values) => tParts("{{actor}} gave the old tokens of {{user}} the meaning of {{version}}", values)],
  settled_all_old_tokens: ["gave the old tokens of all remaining accounts the meaning of {version}", (values) => tParts("{{actor}} gave the old tokens of all remaining accounts the meaning of {{version}}", values)],
  set_second_factor: ["set a second factor for {user}", (values) => tParts("{{actor}} set a second factor for {{user}}", values)],
  removed_second_factor: ["removed the second factor of {user}", (values) => tParts("{{actor}} removed the second factor of {{user}}", values)],
  reset_second_factor: ["reset the second factor of {user}", (values) => tParts("{{actor}} reset the second factor of {{user}}", values)],
  required_second_factor: ["required a second factor of {user}", (values) => tParts("{{actor}} required a second factor of {{user}}", values)],
  made_second_factor_optional: ["made the second factor of {user} optional", (values) => tParts("{{actor}} made the second factor of {{user}} optional", values)],
  linked_identity_provider: ["linked {user} to the identity provider", (values) => tParts("{{actor}} linked {{user}} to the identity provider", values)],
  made_webhook: ["made a webhook for {user} in {room}", (values) => tParts("{{actor}} made a webhook for {{user}} in {{room}}", values)],
  // Rooms
  invited_to_room: ["invited {user} to {room}", (values) => tParts("{{actor}} invited {{user}} to {{room}}", values)],
  removed_from_room: ["removed {user} from {room}", (values) => tParts("{{actor}} removed {{user}} from {{room}}", values)],
  made_moderator: ["made {user} a moderator of {room}", (values) => tParts("{{actor}} made {{user}} a moderator of {{room}}", values)],
  made_ordinary_member: ["made {user} an ordinary member of {room}", (values) => tParts("{{actor}} made {{user}} an ordinary member of {{room}}", values)],
  left_without_moderator: ["left {room} without a moderator, so {user} became one", (values) => tParts("{{actor}} left {{room}} without a moderator, so {{user}} became one", values)],
  read_private_room: ["read the private room {room} as an admin", (values) => tParts("{{actor}} read the private room {{room}} as an admin", values)],
  made_public: ["made {room} public", (values) => tParts("{{actor}} made {{room}} public", values)],
  made_private: ["made {room} private", (values) => tParts("{{actor}} made {{room}} private", values)],
  made_writable: ["made {room} writable", (values) => tParts("{{actor}} made {{room}} writable", values)],
  made_read_only: ["made {room} read-only", (values) => tParts("{{actor}} made {{room}} read-only", values)],
  archived_room: ["archived {room}", (values) => tParts("{{actor}} archived {{room}}", values)],
  deleted_room: ["deleted {room} for good", (values) => tParts("{{actor}} deleted {{room}} for good", values)],
  set_public: ["set {room} to be public", (values) => tParts("{{actor}} set {{room}} to be public", values)],
  set_private: ["set {room} to be private", (values) => tParts("{{actor}} set {{room}} to be private", values)],
  set_not_archived: ["set {room} to be not archived", (values) => tParts("{{actor}} set {{room}} to be not archived", values)],
  set_archived: ["set {room} to be archived", (values) => tParts("{{actor}} set {{room}} to be archived", values)],
  set_no_default_room: ["set {room} to be no default room", (values) => tParts("{{actor}} set {{room}} to be no default room", values)],
  set_default_room: ["set {room} to be a default room", (values) => tParts("{{actor}} set {{room}} to be a default room", values)],
  locked_topic: ["locked the topic of {room}", (values) => tParts("{{actor}} locked the topic of {{room}}", values)],
  unlocked_topic: ["unlocked the topic of {room}", (values) => tParts("{{actor}} unlocked the topic of {{room}}", values)],
  set_rule_invite_only: ["set the rule invite-only in {room}", (values) => tParts("{{actor}} set the rule invite-only in {{room}}", values)],
  removed_rule_invite_only: ["removed the rule invite-only in {room}", (values) => tParts("{{actor}} removed the rule invite-only in {{room}}", values)],
  set_rule_moderated: ["set the rule moderated in {room}", (values) => tParts("{{actor}} set the rule moderated in {{room}}", values)],
  removed_rule_moderated: ["removed the rule moderated in {room}", (values) => tParts("{{actor}} removed the rule moderated in {{room}}", values)],
  set_rule_secret: ["set the rule secret in {room}", (values) => tParts("{{actor}} set the rule secret in {{room}}", values)],
  removed_rule_secret: ["removed the rule secret in {room}", (values) => tParts("{{actor}} removed the rule secret in {{room}}", values)],
  set_key: ["set a key in {room}", (values) => tParts("{{actor}} set a key in {{room}}", values)],
  removed_key: ["removed a key in {room}", (values) => tParts("{{actor}} removed a key in {{room}}", values)],
  set_limit_users: ["set a limit of users in {room}", (values) => tParts("{{actor}} set a limit of users in {{room}}", values)],
  removed_limit_users: ["removed a limit of users in {room}", (values) => tParts("{{actor}} removed a limit of users in {{room}}", values)],
  set_ban: ["set a ban of {user} in {room}", (values) => tParts("{{actor}} set a ban of {{user}} in {{room}}", values)],
  removed_ban: ["removed a ban of {user} in {room}", (values) => tParts("{{actor}} removed a ban of {{user}} in {{room}}", values)],
  set_exception_from_bans: ["set an exception from bans for {user} in {room}", (values) => tParts("{{actor}} set an exception from bans for {{user}} in {{room}}", values)],
  removed_exception_from_bans: ["removed an exception from bans for {user} in {room}", (values) => tParts("{{actor}} removed an exception from bans for {{user}} in {{room}}", values)],
  set_exception_from_invite_only: ["set an exception from invite-only for {user} in {room}", (values) => tParts("{{actor}} set an exception from invite-only for {{user}} in {{room}}", values)],
  removed_exception_from_invite_only: ["removed an exception from invite-only for {user} in {room}", (values) => tParts("{{actor}} removed an exception from invite-only for {{user}} in {{room}}", values)],
  set_voice: ["set a voice for {user} in {room}", (values) => tParts("{{actor}} set a voice for {{user}} in {{room}}", values)],
  removed_voice: ["removed a voice for {user} in {room}", (values) => tParts("{{actor}} removed a voice for {{user}} in {{room}}", values)],
  set_invitation: ["set an invitation for {user} in {room}", (values) => tParts("{{actor}} set an invitation for {{user}} in {{room}}", values)],
  removed_invitation: ["removed an invitation for {user} in {room}", (values) => tParts("{{actor}} removed an invitation for {{user}} in {{room}}", values)],
  deleted_message: ["deleted message {number} of {user} in {room}", (values) => tParts("{{actor}} deleted message {{number}} of {{user}} in {{room}}", values)],
  deleted_by_retention: ["deleted {count} old message(s) by retention", (values) =>
    tnParts("{{actor}} deleted {{count}} old message by retention", "{{actor}} deleted {{count}} old messages by retention", { ...values, count: Number(values.count) })],
  deleted_in_room_by_retention: ["deleted {count} old message(s) in {room} by retention", (values) =>
    tnParts("{{actor}} deleted {{count}} old message in {{room}} by retention", "{{actor}} deleted {{count}} old messages in {{room}} by retention", { ...values, count: Number(values.count) })],
  // The team
  named_team: ["named the team", (values) => tParts("{{actor}} named the team", values)],
  changed_team_language: ["changed the team's language", (values) => tParts("{{actor}} changed the team’s language", values)],
  turned_previews_links_on: ["turned previews of links on", (values) => tParts("{{actor}} turned previews of links on", values)],
  turned_previews_links_off: ["turned previews of links off", (values) => tParts("{{actor}} turned previews of links off", values)],
  changed_team_logo: ["changed the team's logo", (values) => tParts("{{actor}} changed the team’s logo", values)],
  added_emoji: ["added the emoji {emoji}", (values) => tParts("{{actor}} added the emoji {{emoji}}", values)],
  removed_emoji: ["removed the emoji {emoji}", (values) => tParts("{{actor}} removed the emoji {{emoji}}", values)],
  set_members_group: ["set the members of the group {group} ({number})", (values) => tParts("{{actor}} set the members of the group {{group}} ({{number}})", values)],
  removed_group: ["removed the group {group}", (values) => tParts("{{actor}} removed the group {{group}}", values)],
  named_meeting_service: ["named the meeting service {url}", (values) => tParts("{{actor}} named the meeting service {{url}}", values)],
  removed_meeting_service: ["removed the meeting service", (values) => tParts("{{actor}} removed the meeting service", values)],
  gave_command: ["gave the command {command} to {user}", (values) => tParts("{{actor}} gave the command {{command}} to {{user}}", values)],
  removed_command: ["removed the command {command}", (values) => tParts("{{actor}} removed the command {{command}}", values)],
  made_invitation_for_many: ["made an invitation for up to {number}", (values) => tParts("{{actor}} made an invitation for up to {{number}}", values)],
  revoked_invitation_for_many: ["revoked an invitation for many", (values) => tParts("{{actor}} revoked an invitation for many", values)],
  // Servers and sites
  added_server: ["added the server {server}", (values) => tParts("{{actor}} added the server {{server}}", values)],
  removed_server: ["removed the server {server}", (values) => tParts("{{actor}} removed the server {{server}}", values)],
  made_server_token: ["made a token for a new server", (values) => tParts("{{actor}} made a token for a new server", values)],
  used_server_token: ["used a token to give the key to the server {server}", (values) => tParts("{{actor}} used a token to give the key to the server {{server}}", values)],
  changed_setting: ["changed the setting {setting} to {value}", (values) => tParts("{{actor}} changed the setting {{setting}} to {{value}}", values)],
  changed_secret_setting: ["changed the setting {setting}", (values) => tParts("{{actor}} changed the setting {{setting}}", values)],
  unset_setting: ["unset the setting {setting}", (values) => tParts("{{actor}} unset the setting {{setting}}", values)],
  started_ordering_certificates: ["accepted the terms of {url} for the certificates of {domain}", (values) => tParts("{{actor}} accepted the terms of {{url}} for the certificates of {{domain}}", values)],
  took_over_certificates: ["took over the certificates of the chat {chat}", (values) => tParts("{{actor}} took over the certificates of the chat {{chat}}", values)],
  asked_new_certificates: ["asked for new certificates", (values) => tParts("{{actor}} asked for new certificates", values)],
  stopped_ordering_certificates: ["stopped ordering certificates", (values) => tParts("{{actor}} stopped ordering certificates", values)],
  confirmed_time: ["confirmed the time after a jump of the clock", (values) => tParts("{{actor}} confirmed the time after a jump of the clock", values)],
  used_new_feature: ["upgraded to {version}, and a new feature is now in use: the servers cannot go back to an earlier version", (values) => tParts("{{actor}} upgraded to {{version}}, and a new feature is now in use: the servers cannot go back to an earlier version", values)],
  let_trial_end: ["let the trial of {version} end: the servers cannot go back to an earlier version", (values) => tParts("{{actor}} let the trial of {{version}} end: the servers cannot go back to an earlier version", values)],
  finished_upgrade: ["finished the upgrade to {version}: the servers cannot go back to an earlier version", (values) => tParts("{{actor}} finished the upgrade to {{version}}: the servers cannot go back to an earlier version", values)],
  accepted_consequence: ["accepted: {consequence}", (values) => tParts("{{actor}} accepted: {{consequence}}", values)],
  linked_site: ["linked the site {site}", (values) => tParts("{{actor}} linked the site {{site}}", values)],
  kept_site: ["kept the site {site}", (values) => tParts("{{actor}} kept the site {{site}}", values)],
  began_removing_site: ["began to remove the site {site}", (values) => tParts("{{actor}} began to remove the site {{site}}", values)],
  removed_site: ["removed the site {site}", (values) => tParts("{{actor}} removed the site {{site}}", values)],
  moved_account: ["sent {user} to the site {site}", (values) => tParts("{{actor}} sent {{user}} to the site {{site}}", values)],
  moved_room: ["sent {room} to the site {site}", (values) => tParts("{{actor}} sent {{room}} to the site {{site}}", values)],
  resumed_links: ["resumed the links after a restore", (values) => tParts("{{actor}} resumed the links after a restore", values)],
};

/** @param {string} phrase one of `ACTS` */
function patternOf(phrase) {
  const escaped = phrase.replace("(s)", "s?").replace(/[()]/g, "\\$&");
  return new RegExp(`^${escaped.replace(/\{(?!user|room)(\w+)\}/g, "(?<$1>.+?)")}$`, "s");
}

const PATTERNS = Object.values(ACTS).map(([phrase, sentence]) => ({ pattern: patternOf(phrase), sentence }));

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

/**
 * The parts of the sentences for a record. One change of a room may set several states, and each gets its own sentence.
 * @param {{act: string, keys?: string[], values?: Record<string, string>}} record
 * @param {() => Record<"actor" | "user" | "room", string | Node>} names makes new nodes for each sentence
 * @returns {(string | Node)[][]}
 */
export function sentencesOf({ act, keys, values }, names) {
  if (keys?.every((key) => Object.hasOwn(ACTS, key))) return keys.map((key) => ACTS[key][1]({ ...values, ...names() }));
  const [, start, states] = /^(set \{room\} to be )(.+)/.exec(act) ?? [];
  return (states?.split(", ").map((state) => start + state) ?? [act]).map((phrase) => sentenceOf(phrase, names()));
}
