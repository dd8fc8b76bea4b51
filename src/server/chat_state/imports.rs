//! Applies IMPORT, and remembers what was imported, so that nothing is added twice.
//!
//! ```text
//!   source of a person ─▶ account, and the index at which that was made: a later owner of the name is somebody else
//!   source of a room   ─▶ name, and the runs of posts that it has got
//! ```
//!
//! An imported message has its original time, and its entry has the log time. Retention goes by the entry. So this is the only place where
//! a higher index can have a much earlier time: see [`Imports::last_before`], and the floors of a [room](super::messages).
//!
//! An imported message reaches no inbox, and is never unread.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use self::people::ImportedPeople;
use super::files::Files;
use super::messages::details::Details;
use super::people::former::RemovedAccounts;
use super::rooms::members::Rank;
use super::rooms::membership::MemberChange;
use super::store::{MessageStore, Needs, Read};
use super::upgrade::RulesVersion::{V0_4, V0_5, V0_6, V0_7, V0_8, V0_9};
use super::{
    Access, Account, Denial, Effect, MessageEditor, MessageStorage, Noted, Now, Overview, People,
    PeopleEditor, ReplicatedStorage, RoomEditor,
};
use crate::domain::ids::{Name, partners};
use crate::domain::{Index, RoomId, UserId};
use crate::protocol::content::audit::{Act, Record};
use crate::protocol::content::import::{
    EMOJI_UPLOADER, Fact, ImportItem, ImportedPerson, ImportedPost, ImportedRoom, Limit, Outline,
    PostKey, Readers, Runs, StoredFile, StoredPart, Survey,
};
use crate::protocol::content::{InboxItem, Role, SharedFile, Topic};
use crate::protocol::{Draft, Message, Post, TextKind};

mod extras;
mod later;
mod listing;
mod people;
mod slack_ids;

/// One of [`Imports::earliest`] covers this many indexes.
const SPAN: Index = 4096;

/// The most counts of posts in a survey, and the most roles, so that its last page fits into a frame.
const SUMMED_MAX: usize = 10_000;

/// What was imported.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Imports {
    people: ImportedPeople,
    /// By source.
    rooms: BTreeMap<String, KnownRoom>,
    /// For each [`SPAN`] with imported messages: the index of the last one, and the earliest time in milliseconds since 1970.
    earliest: Vec<(Index, u64)>,
    /// The limits that were applied, with the source of their person.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    limits: BTreeSet<(String, Limit)>,
    /// The names of the emoji.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    emoji: BTreeSet<String>,
    /// The groups, meeting services and timers, by their [keys](extras); and the ids of the late posts.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    extras: BTreeSet<String>,
    /// The ids at Slack, by `@user` and `#room`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    slack_ids: BTreeMap<String, String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct KnownRoom {
    name: RoomId,
    /// The index of the entry that has made it.
    since: Index,
    runs: Runs,
    /// The number of posts in them. Version 0.4 has not counted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    posts: Option<u64>,
    /// The last one that was applied. A snapshot shares it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    outline: Option<Arc<Outline>>,
}

impl Imports {
    pub(crate) fn is_empty(&self) -> bool {
        self.people.is_empty()
            && self.rooms.is_empty()
            && self.earliest.is_empty()
            && self.emoji.is_empty()
    }

    /// No imported message after this index has a time before `ms`.
    pub(crate) fn last_before(&self, ms: u64) -> Index {
        self.earliest.iter().rfind(|(_, earliest)| *earliest < ms).map_or(0, |(last, _)| *last)
    }

    /// Whether the account that the entry `since` has made is that of an imported person or bot.
    pub(crate) fn has_account(&self, since: Index) -> bool {
        self.people.has_account(since)
    }

    /// Whether the person with this `source` was imported before.
    pub(crate) fn has_person(&self, source: &str) -> bool {
        self.people.contains_key(source)
    }

    /// The name of the room `source`.
    pub(crate) fn room_name(&self, source: &str) -> Option<&RoomId> {
        self.rooms.get(source).map(|room| &room.name)
    }

    /// The room `room_id` is deleted. Its source stays known, so that another import skips it.
    pub(super) fn forget_outline(&mut self, room_id: &str) {
        for room in self.rooms.values_mut().filter(|room| room.name == room_id) {
            room.outline = None;
        }
    }

    pub(super) fn note_time(&mut self, seq: Index, ms: u64) {
        let same = self.earliest.pop_if(|(last, _)| *last / SPAN == seq / SPAN);
        self.earliest.push((seq, same.map_or(ms, |(_, earliest)| earliest.min(ms))));
    }
}

/// The id of the message with this `key` in the room `source`.
fn id_of(source: &str, PostKey(ms, rank, part): PostKey) -> String {
    format!("{source}-{ms}.{rank}.{part}")
}

/// The fingerprint by which a quotation names that message.
pub(crate) fn fingerprint_of(source: &str, key: PostKey) -> u64 {
    super::quotations::fingerprint(source, &id_of(source, key))
}

impl Imports {
    /// Makes sure that the root is in memory, if `item` is a reply.
    pub(super) fn prepare_import(&self, messages: &MessageStorage, item: &ImportItem) -> Read<()> {
        let ImportItem::Post(post) = item else { return Ok(()) };
        let Some((room_id, root)) = self.root_of(messages, post)? else { return Ok(()) };
        messages.prepare(Some(room_id), Needs::Entry(root))
    }

    /// The room and the index of the message to which `post` replies.
    pub(crate) fn root_of(
        &self,
        messages: &MessageStorage,
        post: &ImportedPost,
    ) -> Read<Option<(&str, Index)>> {
        post.root.map_or(Ok(None), |key| self.find(messages, &post.room, key))
    }

    /// The room and the index of the message with this `key` in the room `source`.
    fn find(
        &self,
        messages: &MessageStorage,
        source: &str,
        key: PostKey,
    ) -> Read<Option<(&str, Index)>> {
        let Some(room) = self.rooms.get(source) else { return Ok(None) };
        let found = messages.find_at_time(&room.name, key.0, &id_of(source, key))?;
        Ok(found.map(|index| (&*room.name, index)))
    }

    /// The index of that message, unless it was deleted.
    pub(crate) fn find_kept(
        &self,
        messages: &MessageStorage,
        source: &str,
        key: PostKey,
    ) -> Read<Option<Index>> {
        let Some((room_id, index)) = self.find(messages, source, key)? else { return Ok(None) };
        Ok(messages.message(room_id, index)?.filter(Message::is_chat).map(|_| index))
    }

    /// The messages and tombstones of all parts of that post.
    pub(crate) fn parts_of(
        &self,
        (messages, known): (&MessageStorage, &Files),
        source: &str,
        key: PostKey,
    ) -> Read<Vec<StoredPart>> {
        let Some(room_id) = self.room_name(source) else { return Ok(Vec::new()) };
        let (first, mut parts) = (id_of(source, PostKey(key.0, key.1, 0)), Vec::new());
        let start = &first[..first.len() - 1];
        for index in messages.indexes_at(room_id, key.0)? {
            let Some(msg) = messages.message(room_id, index)? else { continue };
            let part = msg.message_id.strip_prefix(start).and_then(|end| end.parse().ok());
            let Some(part) = part.filter(|_| msg.session.as_deref() == Some(source)) else {
                continue;
            };
            let shared = messages.details(room_id, index)?.files.into_iter();
            let files = shared.map(|SharedFile { file, upload, .. }| {
                let hash = known.file(file).and_then(|file| file.hash);
                StoredFile { name: upload.name, size: upload.size, hash }
            });
            let files = files.collect();
            parts.push(StoredPart { part, is_deleted: !msg.is_chat(), files });
        }
        Ok(parts)
    }

    fn import_person(
        &mut self,
        editor: &mut PeopleEditor,
        person: ImportedPerson,
        seq: Index,
    ) -> Noted {
        let ImportedPerson {
            source,
            name,
            exists,
            display_name,
            language,
            role,
            disabled,
            unrestricted,
            ..
        } = person;
        if let Some((known, _)) = self.people.get(&source) {
            return if **known == *name { Ok(false) } else { Err(Denial::NameInUse) };
        }
        let since = match editor.people.account(&name) {
            Some(account) if exists => account.since,
            None if !exists && !editor.people.is_erasing(&name) => {
                let mut account = Account::new(seq, role);
                (account.is_disabled, account.display_name) = (disabled, display_name);
                if editor.now.has_rules(V0_8) {
                    account.language = language;
                }
                account.is_restricted =
                    role == Role::Guest && !unrestricted && editor.now.has_rules(V0_4);
                editor.add_account(&name, account, None);
                if role > Role::Member {
                    let act = if role == Role::Admin {
                        Act::ImportedAccountAsAdmin
                    } else {
                        Act::ImportedAccountAsModerator
                    };
                    editor.trail.note_always(Record::new(act, &name, ""));
                }
                seq
            }
            _ => return Err(Denial::NameInUse),
        };
        self.people.insert(source, name.into(), since);
        Ok(true)
    }

    /// The name of the account of the person `source`, unless that was removed.
    pub(super) fn imported_name(&self, people: &People, source: &str) -> Option<&UserId> {
        let (name, since) = self.people.get(source)?;
        people.account(name).filter(|account| account.since == *since).map(|_| name)
    }

    pub(crate) fn import_room(
        &mut self,
        editor: &mut RoomEditor,
        room: ImportedRoom,
        seq: Index,
    ) -> Noted {
        let ImportedRoom { source, name, readers, members, topic, archived, default, .. } = room;
        if let Some(known) = self.rooms.get(&source) {
            return if known.name == name { Ok(false) } else { Err(Denial::NameInUse) };
        }
        let members: BTreeSet<UserId> = members
            .iter()
            .filter_map(|it| self.imported_name(editor.people, it))
            .cloned()
            .collect();
        if readers == Readers::Partners {
            let users = partners(&name).map(<[&str; 2]>::from).ok_or(Denial::NotAllowed)?;
            if !users.iter().all(|user| members.contains(*user)) {
                return Err(Denial::NoAccount);
            }
        } else {
            if !Name::is_valid(&name) || !editor.rights().is_unused(&name) {
                return Err(Denial::NameInUse);
            }

            let mut access = Access::imported(readers, archived);
            access.about.is_default = default && editor.now.has_rules(V0_4);
            editor.found_room(&name, access, None);
            for user in &members {
                if editor.rights().needs_invitation(user, &name) {
                    editor.change_member(user, &name, MemberChange::Admit(Rank::Invited));
                }
            }
            editor.rooms.prune_access(&name);
            let topic = Topic { text: topic, by: "import".into(), at_ms: editor.now.ms };
            editor.rooms.change_rules(&name, |rules| {
                rules.topic = Some(topic).filter(|topic| !topic.text.is_empty());
            });
            if !archived || editor.now.has_rules(V0_5) {
                members.iter().for_each(|it| editor.enter(it, &name));
            }
        }
        self.rooms.insert(
            source,
            KnownRoom {
                name: name.into(),
                since: seq,
                runs: Runs::default(),
                posts: editor.now.has_rules(V0_5).then_some(0),
                outline: None,
            },
        );
        Ok(true)
    }

    fn import_emoji(&mut self, editor: &mut PeopleEditor, name: String, file: Index) -> Noted {
        if self.emoji.contains(&name) || editor.files.emoji_named(&name).is_some() {
            return Ok(false);
        }
        editor.files.add_emoji(editor.people, EMOJI_UPLOADER, &name, file)?;
        Ok(self.emoji.insert(name))
    }

    fn import_post(&mut self, editor: &mut MessageEditor, post: ImportedPost, seq: Index) -> Noted {
        let room = self.rooms.get(&post.room).ok_or(Denial::NotFound)?;
        let (id, is_late) = (id_of(&post.room, post.key), post.late && editor.now.has_rules(V0_8));
        let is_known =
            if is_late { self.extras.contains(&id) } else { room.runs.contain(post.key) };
        if is_known || editor.rooms.is_deleted(&room.name) {
            return Ok(false);
        }
        let is_same = |user| editor.people.is_still_owned(user, room.since);
        if partners(&room.name).is_some_and(|(one, other)| !is_same(one) || !is_same(other))
            || !editor.people.has_account(&post.by)
        {
            return Err(Denial::NoAccount);
        }
        let (mut runs, ms) = (room.runs.clone(), post.key.0.min(editor.now.ms));
        if !runs.add(post.key, post.after) {
            return Err(Denial::NotFound);
        }
        // Only the block of the root is pinned.
        let root = editor
            .messages
            .cache()
            .patiently(|| self.root_of(editor.messages, &post))
            .unwrap_or_default();
        let said = Message {
            session: Some(post.room.clone()),
            seq: Some(seq),
            ..Message::chat(&*post.by, content_of(&post, root.map(|(_, index)| index), editor.now))
        };
        let said = said.with_id(&id).in_room(&room.name);
        let (files, thread) =
            (editor.files.attach(editor.people, &said, seq)?, editor.join_thread(&said, seq, ms));
        let extras = post.extras.valid().known_to(editor.now.rules.max(V0_7).since());
        let details = Details {
            files,
            thread: thread.as_ref().map(|it| it.root),
            counts_as_reply: thread.as_ref().is_some_and(|thread| thread.counts_as_reply),
            in_room: thread.is_some_and(|it| it.in_room),
            pinned: post.pinned
                && editor.now.has_rules(V0_4)
                && editor.messages.list_pin(editor.people, &said.room_id, seq).is_ok(),
            edited_ms: Some(post.edited_ms).filter(|ms| *ms > 0),
            reactions: post.reactions,
            extras: editor.files.attach_picture(editor.people, (&said, seq), extras),
            imported: true,
            ..Details::default()
        };
        editor.messages.store_imported(seq, &said, (ms, editor.now.ms), &details);
        let mut marks = editor.edit_marks();
        let item = InboxItem { ms, ..marks.item_of(&said, details.only_in_thread()) };
        marks.import_unread(&post.first_unread_of, &post.unread_in_inbox_of, &item);
        if is_late {
            self.extras.insert(id);
        } else if let Some(room) = self.rooms.get_mut(&post.room) {
            (room.runs, room.posts) = (runs, room.posts.map(|count| count + 1));
        }
        self.note_time(seq, ms);
        Ok(true)
    }
}

impl Overview<'_> {
    /// What only the last page of a survey has.
    pub(crate) fn end_of_survey(self) -> Survey {
        let imports = &self.0.imports;
        let posts =
            imports.rooms.iter().filter_map(|(source, it)| Some((source.clone(), it.posts?)));
        let others = self.0.people.accounts().iter().filter(|it| it.1.role != Role::Member);
        Survey {
            emoji: self.0.files.emoji().map(|it| it.0).chain(&imports.emoji).cloned().collect(),
            groups: self.0.people.groups().keys().cloned().collect(),
            posts: posts.take(SUMMED_MAX).collect(),
            roles: others.take(SUMMED_MAX).map(|(name, it)| (name.clone(), it.role)).collect(),
            ..Survey::default()
        }
    }

    /// Who would read the messages that another import adds.
    pub(crate) fn access_facts(self) -> impl Iterator<Item = Fact> {
        let rooms = self.0.imports.rooms.values().map(|room| &room.name);
        let private =
            rooms.filter(|room| self.0.rooms.access_of(room).private).flat_map(move |room| {
                let reads_anyway = move |user: &UserId| {
                    self.0.rooms.group_members(room).is_none()
                        && self.0.people.account(user).is_some_and(|it| it.role == Role::Admin)
                };
                let invited = self
                    .0
                    .rooms
                    .with_rank(room, Rank::Invited)
                    .into_iter()
                    .filter(move |it| !reads_anyway(it));
                invited
                    .map(|user| Fact::Invited(room.into(), user.into()))
                    .chain([Fact::Private(room.into())])
            });
        let disabled = self.0.people.accounts().iter().filter(|(_, account)| account.is_disabled);
        let restricted = self
            .0
            .people
            .accounts()
            .keys()
            .filter(|name| self.0.people.is_restricted(name))
            .cloned();
        private
            .chain(restricted.map(|name| Fact::Restricted(name.into())))
            .chain(disabled.map(|(name, _)| Fact::Disabled(name.into())))
    }

    /// The names that are taken, and what was imported.
    pub(crate) fn import_facts(self) -> impl Iterator<Item = Fact> {
        let accounts = self.0.people.accounts().iter().map(|(name, account)| {
            Fact::Account(name.into(), !account.is_disabled && !account.has_owner())
        });
        let RemovedAccounts { former, erasures, .. } = self.0.people.removed();
        let erased =
            erasures.iter().map(|erasure| &erasure.user).filter(|name| !former.contains_key(*name));
        let retired = former.keys().filter(|name| self.0.people.is_retired(name));
        let removed = retired.chain(erased).map(|name| Fact::Account(name.into(), false));
        let rooms =
            self.0.rooms().chain(self.0.rooms.access().keys()).filter(|it| partners(it).is_none());
        let people = self.0.imports.people.keys();
        let imported = self.0.imports.rooms.iter();
        accounts
            .chain(removed)
            .chain(rooms.map(|name| Fact::Room(name.into(), false)))
            .chain(people.map(|it| {
                Fact::ImportedPerson(
                    it.clone(),
                    self.0.imports.imported_name(&self.0.people, it).map(String::from),
                )
            }))
            .chain(imported.map(|(source, room)| {
                Fact::ImportedRoom(source.clone(), room.name.to_string(), room.runs.clone())
            }))
    }
}

impl ReplicatedStorage {
    /// Whether only programs use `account`. An imported person may have a token before an invitation.
    pub(crate) fn is_bot(&self, account: &Account) -> bool {
        account.is_bot() && (account.came_as_bot || !self.imports.has_account(account.since))
    }

    /// Applies an operator's IMPORT at `seq`.
    pub(super) fn import(&mut self, entry: &Message, item: ImportItem, seq: Index) -> Effect {
        use ImportItem as I;
        let item = Some(item)
            .filter(|it| self.now.has_rules(V0_4) || !matches!(it, I::Outline(..) | I::Limit(..)))
            .filter(|item| self.now.has_rules(V0_5) || !item.needs_migration())
            .filter(|item| {
                self.now.has_rules(V0_8)
                    || !matches!(item, I::Change(change) if change.needs_rules_0_8())
            });
        let Some(item) = item else { return Effect::Nothing };
        self.trail.advance(self.now);
        let mut imports = std::mem::take(&mut self.imports);
        let slack_id = item.slack_id().filter(|_| self.now.has_rules(V0_6));
        let (noted, news) = match item {
            I::Outline(room, it) => {
                (imports.follow_outline(&mut self.edit_rooms(), &room, it), Effect::Managed)
            }
            I::Limit(person, it) => {
                (Ok(imports.limit(&mut self.edit_people(), person, it)), Effect::Managed)
            }
            I::Person(it) => {
                (imports.import_person(&mut self.edit_people(), it, seq), Effect::Managed)
            }
            I::Room(it) => (imports.import_room(&mut self.edit_rooms(), it, seq), Effect::Managed),
            I::File(user, upload) => {
                self.files.reserve_imported(self.now, entry, seq, (&user, upload));
                (Ok(true), Effect::Noted)
            }
            I::Team(name) => {
                let is_news = self.people.team_name().is_empty();
                if is_news {
                    self.people.name_team(name);
                }
                (Ok(is_news), Effect::Noted)
            }
            I::Emoji(name, file) => {
                (imports.import_emoji(&mut self.edit_people(), name, file), Effect::Noted)
            }
            I::Change(it) => (Ok(imports.import_change(&mut self.people, it)), Effect::Noted),
            I::Timer(user, it) => {
                (Ok(imports.import_timer(&mut self.edit_marks(), &user, it)), Effect::Noted)
            }
            I::Personal(user, personal) => {
                (imports.import_personal(&mut self.edit_people(), &user, personal), Effect::Noted)
            }
            I::Post(it) => {
                (imports.import_post(&mut self.edit_messages(), it, seq), Effect::Stored)
            }
        };
        imports.slack_ids.extend(slack_id.filter(|_| noted == Ok(true)));
        self.imports = imports;
        noted.map_or_else(Effect::Refused, |is_news| if is_news { news } else { Effect::Duplicate })
    }
}

/// The content of the CHAT that `post` becomes, with the tags that a client would have sent.
fn content_of(post: &ImportedPost, root: Option<Index>, now: Now) -> Post {
    let mut draft =
        Draft::new(if post.action { TextKind::Action } else { TextKind::Words }, &post.text);
    if let Some(root) = root {
        draft = draft.replying_to(root, post.in_room && now.has_rules(V0_4));
    }
    let poll = post.poll.filter(|_| now.has_rules(V0_9));
    draft.with_files(&post.files).quoting_if(post.extras.quote.is_some()).with_poll(poll).post()
}
