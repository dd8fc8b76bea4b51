// What admins manage: people, bots, rooms, the team, its groups and emoji, webhooks, slash commands and the audit trail. The servers check each request.

import { previewsForm } from "./admin_previews.js";
import { askWithProof } from "../account/proof.js";
import { AdminPage } from "./admin_page.js";
import { auditView } from "./admin_audit.js";
import { newBotView } from "./admin_bots.js";
import { commandsView } from "./admin_commands.js";
import { emojiView } from "./admin_emoji.js";
import { groupsView } from "./admin_groups.js";
import { home } from "../model/home.js";
import { ask, chat } from "../model/state.js";
import { warn } from "../shell/notice.js";
import { paged, rowOf, searchField } from "../widgets/paged.js";
import { importView } from "./admin_import.js";
import { linkForm, namingForm, teamView } from "./admin_team.js";
import { invitationView, personView } from "./admin_people.js";
import { roomsView } from "./admin_rooms.js";
import { webhooksView } from "./admin_webhooks.js";
import { Sheet, button } from "../widgets/dialog.js";
import { labelOf, titles } from "../model/directory.js";
import { chatNow } from "../session/chat_time.js";
import { element } from "../widgets/dom.js";
import { isName } from "../text/text.js";
import { ENGLISH, language, t, tc } from "../text/language.js";

/**
 * @typedef {{id: string, expires_ms?: number, invites?: boolean}} Token
 * @typedef {{name: string, display_name?: string, role: string, restricted?: boolean, disabled?: boolean, bot?: boolean, login?: string, has_password?: boolean, tokens?: Token[], webhooks?: string[]}} Person `webhooks` has the ids of the tokens that are webhooks
 * @typedef {{title: string, note: string, open: () => void, person: string}} Row
 */

const ROLES = { restricted: tc("role", "restricted guest"), guest: tc("role", "guest"), member: tc("role", "member"), moderator: tc("role", "moderator"), admin: tc("role", "admin") };

/**
 * The menu of the page.
 * @type {(import("./admin_page.js").Section & {view: (admin: Administration) => Node[] | Promise<Node[]>})[]}
 */
const SECTIONS = [
  { name: "people", title: t("People"), sign: "people", view: (admin) => admin.peopleView() },
  { name: "team", title: t("Team"), sign: "sliders", view: teamView },
  { name: "rooms", title: t("Rooms"), sign: "bubble", view: roomsView },
  { name: "groups", title: t("Groups"), sign: "at", view: groupsView },
  { name: "emoji", title: t("Emoji"), sign: "react", view: (admin) => home.refresher.load().then(() => emojiView(admin)) },
  { name: "webhooks", title: t("Webhooks"), sign: "copy", view: webhooksView },
  { name: "commands", title: t("Commands"), sign: "code", view: commandsView },
  { name: "import", title: t("Import history"), sign: "tray", view: importView },
  { name: "audit", title: t("Audit"), sign: "list", view: (admin) => auditView(admin.ask) },
];

/** The administration that was last opened as a page. @type {Administration | undefined} */
let ofPage;

/** @param {string} [hash] the address of a section, or of a person in it */
export async function showAdministration(hash = "") {
  // After a reload, the page knows neither yet.
  const role = chat.role ?? (await ask("ACCOUNT", { kind: "own" }).catch(() => ({}))).role;
  if (role !== "admin") return warn(t("Only admins can open the administration."));
  if (home.version === 0) await home.refresher.load();
  if (!ofPage?.sheet.dialog.open) ofPage = new Administration(chat.session.name, new AdminPage(SECTIONS, (name) => ofPage.showSection(name)));
  const [, , section, user] = hash.split("/");
  if (!SECTIONS.some(({ name }) => name === section)) return ofPage.sheet.showMenu();
  await ofPage.showSection(section);
  const person = section === "people" && isName(user ?? "") && (await ofPage.ask("PEOPLE", { names: [user] }).catch(() => ({}))).people?.[0];
  return person && ofPage.showPerson(person);
}

export class Administration {
  /** @param {string} me @param {Sheet | AdminPage} [sheet] A single task, such as an invitation, needs only a dialog. */
  constructor(me, sheet = new Sheet(t("Administration"))) {
    this.me = me;
    this.sheet = sheet;
    this.ask = askWithProof(sheet.dialog);
    // A first step may be done now.
    this.sheet.dialog.addEventListener("close", () => chat.roster?.offered && home.refresher.now());
  }

  /** @returns {Promise<object[]>} The `field` of all pages of an answer. */
  async all(field, type, content) {
    const found = [];
    let after;
    do {
      const page = await this.ask(type, { ...content, after });
      found.push(...(page[field] ?? []));
      after = page.next;
    } while (after);
    return found;
  }

  /** @returns {Promise<Map<string, import("../model/directory.js").Entry>>} by id, in the order of their titles */
  async rooms() {
    const rooms = (await this.all("rooms", "DIRECTORY")).filter((room) => !room.group && isName(room.room_id));
    for (const { room_id: id, title } of rooms) titles.set(id, title);
    return new Map(rooms.map((room) => [room.room_id, room]).sort(([a], [b]) => labelOf(a).localeCompare(labelOf(b), language.locale)));
  }

  /** One page of accounts, which begins with `name` if there is such an account. @param {string} name @returns {Promise<Person[]>} */
  async accountsFrom(name) {
    const { accounts = [], logins = {}, webhooks = [] } = await this.ask("ACCOUNT", { kind: "list", after: nameBefore(name) });
    const webhooksOf = (owner) => webhooks.filter((webhook) => webhook.name === owner).map(({ id }) => id);
    return accounts.map((one) => ({ ...one, login: Object.hasOwn(logins, one.name) ? logins[one.name] : undefined, webhooks: webhooksOf(one.name) }));
  }

  /** @param {string} name @returns {Promise<Person | undefined>} */
  async account(name) {
    return (await this.accountsFrom(name)).find((one) => one.name === name);
  }

  /** @param {Person} person @returns {Row} */
  #rowOf(person) {
    const title = person.display_name ?? person.name;
    const open = () => this.showPerson(person);
    return { title, note: [`@${person.name}`, ROLES[person.restricted ? "restricted" : person.role] ?? person.role, person.state].filter(Boolean).join(" · "), open, person: person.name };
  }

  // The matches of a search may be far apart. Only the first ones get their state then.
  async #pageOfPeople(query, after) {
    const { people = [], next } = await this.ask("ROSTER", { query: query.trim().replace(/^@/, ""), after });
    const states = new Map((people[0] ? await this.accountsFrom(people[0].name) : []).map((one) => [one.name, stateOf(one)]));
    return { rows: people.map((one) => rowOf(this.#rowOf({ ...one, state: one.disabled ? tc("account", "disabled") : one.bot ? t("bot") : states.get(one.name) }))), next };
  }

  async peopleView() {
    const invite = button(t("Invite a person"), () => this.showInvitation(), "primary");
    const makeBot = button(t("Make a bot"), () => this.sheet.show(t("Make a bot"), () => newBotView(this), this.backTo("people")));
    const field = searchField(t("Find a person"));
    const list = await paged(t("Nothing found."), (after) => this.#pageOfPeople(field.value, after), field);
    return [element("div", { className: "bar" }, field, invite, makeBot), ...list];
  }

  /** @param {Person} person */
  showPerson(person) {
    const view = async () => personView(this, { ...person, ...(await this.account(person.name)) });
    this.sheet.show(person.display_name ?? person.name, view, this.backTo("people"), person.name);
  }

  /** @param {string} [realName] @param {import("../model/rooms.js").Room} [room] to which the new person is invited, too */
  showInvitation(realName = "", room = undefined) {
    this.sheet.show(t("Invite a person"), () => invitationView(this, realName, room), this.backTo("people"));
  }

  showLinkForMany() {
    this.sheet.show(t("One link for many people"), () => [linkForm(this)], () => this.showInvitation());
  }

  offerPreviews() {
    this.sheet.show(t("Previews of links"), () => [previewsForm(true, () => this.sheet.dialog.close())]);
  }

  showNaming() {
    this.sheet.show(t("Name your team"), async () => {
      // An admin who reads another language than English would not expect English invitations.
      const tag = language.tag === ENGLISH ? undefined : ((await this.ask("HOME")).team_language ?? language.tag);
      return [namingForm(home.team, () => this.sheet.dialog.close(), tag)];
    });
  }

  /** @param {string} name of one of SECTIONS */
  showSection(name) {
    const section = SECTIONS.find((one) => one.name === name);
    const view = () => section.view(this);
    return this.sheet instanceof AdminPage ? this.sheet.showSection(section, view) : this.sheet.show(section.title, view);
  }

  /** The way from a view back to its section. A dialog for a single task has none. @param {string} name */
  backTo(name) {
    return this.sheet instanceof AdminPage ? () => this.showSection(name) : undefined;
  }
}

/** The last valid user name before `name`, if there is one. @param {string} name */
function nameBefore(name) {
  const letters = "-0123456789_abcdefghijklmnopqrstuvwxyz";
  const letter = letters[letters.indexOf(name.at(-1)) - 1];
  return [letter ? (name.slice(0, -1) + letter).padEnd(32, "z") : name.slice(0, -1)].find(isName);
}

/** @param {Person} person */
function stateOf({ disabled, login, has_password: hasPassword, tokens = [] }) {
  if (disabled) return tc("account", "disabled");
  if (login) return login === "sign-on" ? t("single sign-on") : t("second factor");
  if (hasPassword) return "";
  return tokens.some((token) => token.invites && !(token.expires_ms < chatNow())) ? tc("account", "invited") : t("no password");
}
