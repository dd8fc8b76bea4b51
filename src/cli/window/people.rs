//! The users that the terminal client knows, and what they are called.

use std::collections::{BTreeMap, BTreeSet};

use super::listing::{Listing, Progress};
use super::{NAMES_MAX, Window};
use crate::cli::args::user::RESTRICTED;
use crate::cli::render::{columns, plain};
use crate::domain::UserId;
use crate::domain::ids::Name;
use crate::domain::mentions::{CHANNEL, HERE, exact, shown_mentions};
use crate::domain::shown_names::{ShownNames, key_of};
use crate::domain::spelling::{folded, spellings};
use crate::protocol::content::resolve::only;
use crate::protocol::content::{People, PeopleRequest, Person};
use crate::protocol::{Message, Request};

/// The most names in one request.
const ASKED_MAX: usize = 200;
/// The most people who are offered for a part of a name.
const OFFERED_MAX: usize = 10;

/// The users who have appeared, and the accounts.
#[derive(Debug, Default)]
pub(super) struct Directory {
    met: BTreeSet<UserId>,
    /// The display name of each account; empty if it has none.
    accounts: BTreeMap<UserId, String>,
    shown: ShownNames,
    pub(super) listing: Listing<Person>,
    /// For a guest, who may not list the accounts: the names that are still to be asked for.
    unasked: Option<Vec<UserId>>,
    /// Whether a server has answered, so that the cluster has the features for teams.
    pub(super) is_answered: bool,
}

impl Directory {
    pub(super) fn meet(&mut self, name: &str) {
        if self.met.len() < NAMES_MAX && self.met.insert(name.into()) {
            self.unasked.iter_mut().for_each(|unasked| unasked.push(name.into()));
        }
    }

    /// All known user names.
    pub(super) fn names(&self) -> BTreeSet<&UserId> {
        self.met.iter().chain(self.accounts.keys()).collect()
    }

    /// What `user` is called, safe to print: the display name, with the user name wherever it could be taken for another user.
    pub(super) fn called(&self, user: &str) -> String {
        let Some(display) = self.accounts.get(user).filter(|it| !it.is_empty()) else {
            return plain(user);
        };
        let small = display.to_lowercase();
        let is_shared =
            self.shown.bearers(display).count() > 1 || self.is_user(&small) && small != user;
        if is_shared || display.contains(['(', ':']) {
            return plain(&format!("{display} ({user})"));
        }
        plain(display)
    }

    fn learn(&mut self, people: Vec<Person>) {
        self.accounts.extend(people.into_iter().map(|it| (it.name, it.display_name)));
        self.shown = ShownNames::of(&self.accounts);
    }

    fn is_user(&self, name: &str) -> bool {
        self.met.contains(name) || self.accounts.contains_key(name)
    }

    /// Fails if `words` begin with a first or last name that is no user name. The error names the people who have it.
    fn must_be_no_part(&self, words: &str) -> Result<(), String> {
        let first = words.split_whitespace().next().unwrap_or_default();
        if Name::is_valid(first) || self.is_user(&first.to_lowercase()) {
            return Ok(());
        }
        let users = self.shown.with_word(first, |_| true).into_iter().take(OFFERED_MAX);
        let offered: Vec<_> =
            users.map(|user| format!("@{user} ({})", self.accounts[user])).collect();
        if offered.is_empty() {
            return Ok(());
        }
        Err(plain(&format!("{first:?} is only a part of a name; give {}", offered.join(" or "))))
    }

    /// The mentions in `text` that call for `user`.
    pub(super) fn mentions_of(&self, user: &str, text: &str) -> Vec<UserId> {
        let is_user = |name: &str| name == user || self.is_user(name);
        let mut names = shown_mentions(text, is_user, |rest| {
            let name = self.shown.leading(rest, is_user)?;
            Some((name.len(), self.shown.bearers(name).find(|it| *it == user)))
        });
        names.retain(|name| [user, CHANNEL, HERE].contains(&name.as_str()));
        names
    }

    /// Where the last mention in `typed` starts, and the exact mentions that it may become. It is the beginning of a user name or of a
    /// display name. A whole user name means that user.
    pub(super) fn complete_mention(&self, typed: &str) -> Option<(usize, Vec<String>)> {
        let (before, begun) = typed.rsplit_once('@').filter(|_| self.is_answered)?;
        let (name, key) = (begun.to_lowercase(), folded(&key_of(begun)));
        let is_shown = |user: &UserId| {
            let all = self.accounts.get(user).map(|shown| spellings(&key_of(shown)));
            all.iter().flatten().any(|spelling| spelling.starts_with(&key))
        };
        let is_whole = self.is_user(&name);
        let users = self.names().into_iter().filter(|user| {
            if is_whole { **user == name } else { user.starts_with(&name) || is_shown(user) }
        });
        let mentions: Vec<String> = users.map(|user| format!("@{user}{}", exact::SPACE)).collect();
        let starts_word = !before.ends_with(char::is_alphanumeric);
        (starts_word && !mentions.is_empty()).then_some((before.len(), mentions))
    }

    /// The requests that are due.
    pub(super) fn requests(&mut self) -> Vec<Message<Request>> {
        let unasked = self.unasked.as_mut().map_or_default(std::mem::take);
        let named = unasked.chunks(ASKED_MAX).map(|names| request(Some(names.into()), None));
        named.chain(self.listing.begins().then(|| request(None, None))).collect()
    }
}

fn request(names: Option<Vec<UserId>>, after: Option<String>) -> Message<Request> {
    Request::People(PeopleRequest { names, after }).into()
}

impl Window {
    /// `words` with the user name in place of a display name at their start. Anybody can choose a display name, so it never takes a text
    /// that may be meant for a user name.
    pub(in crate::cli) fn with_user_name(&self, words: &str) -> Result<String, String> {
        let (people, bare) = (&self.people, words.trim_start_matches('@'));
        let Some(name) = people.shown.leading(bare, |it| people.is_user(it)) else {
            return people.must_be_no_part(bare).map(|()| words.into());
        };
        let (rest, first) = (&bare[name.len()..], name.split(' ').next().map(str::to_lowercase));
        let rival = first.filter(|it| rest.starts_with(' ') && people.is_user(it));
        let users: BTreeSet<_> =
            people.shown.bearers(name).cloned().chain(rival.map(UserId::from)).collect();
        Ok(only(name, Vec::from_iter(users))?.map_or_default(String::from) + rest)
    }

    /// [`with_user_name`](Self::with_user_name) for a name that a free text follows. That text could be the mistyped rest of another
    /// person's display name. Then only the exact user name counts, and if `needs_sign`, only with its `@`.
    pub(in crate::cli) fn with_addressee(
        &self,
        words: &str,
        needs_sign: bool,
    ) -> Result<String, String> {
        let named = self.with_user_name(words)?;
        let Some((user, text)) = named.split_once(char::is_whitespace) else { return Ok(named) };
        let user = user.trim_start_matches('@').to_lowercase();
        let typed = words.strip_suffix(text).unwrap_or(words).trim_end().trim_start_matches('@');
        // In `carol may I call?`, the second word may be a last name or a part of the text.
        let is_shown = self.people.accounts.get(&*user).is_some_and(|shown| shown == typed);
        if !is_shown && typed.split_once(' ').is_some_and(|(first, _)| first == user) {
            return if words.starts_with('@') {
                Ok(words.into())
            } else {
                Err(format!(
                    "{typed:?} can be a name, or {user} and a part of the text; write @{user} and then the whole text"
                ))
            };
        }
        let is_exact = typed == user && (!needs_sign || words.starts_with('@'));
        let start = key_of(&format!("{typed} "));
        let mut others = self.people.accounts.iter().filter(|it| !is_exact && *it.0 != user);
        match others.find(|it| key_of(it.1).starts_with(&start)) {
            Some((other, _)) if self.people.is_user(&user) => {
                Err(format!("{typed:?} can mean @{user} or @{other}; give one of these"))
            }
            _ => Ok(named),
        }
    }

    /// Handles the answer to `asked`. The error is the reason of a refusal.
    pub(super) fn on_people(
        &mut self,
        asked: PeopleRequest,
        page: Result<People, String>,
    ) -> String {
        let people = &mut self.people;
        people.is_answered |= page.is_ok();
        match page {
            Ok(page) if asked.names.is_some() => people.learn(page.people),
            Ok(page) => match people.listing.add(page.people, page.next) {
                Progress::After(after) => self.ask(request(None, Some(after))),
                Progress::Complete(all) => {
                    let text = if people.listing.shows() { table(&all) } else { String::new() };
                    people.accounts.clear();
                    people.learn(all);
                    return text;
                }
            },
            Err(_) if asked.names.is_some() => {}
            Err(reason) => {
                people.listing.refused();
                people.unasked = Some(
                    people.met.iter().chain([&UserId::from(&self.username)]).cloned().collect(),
                );
                if people.listing.shows() {
                    return self.remark(&reason);
                }
            }
        }
        String::new()
    }

    /// `/people`: shows the accounts, once they are listed again.
    pub(in crate::cli) fn show_people(&mut self) {
        (self.people.listing.is_stale, self.people.listing.is_wanted) = (true, true);
    }
}

fn table(people: &[Person]) -> String {
    let rows = people.iter().filter(|person| !person.disabled).map(|person| {
        let role = person.role.map_or_default(|role| role.to_string());
        let role = if person.restricted { RESTRICTED.into() } else { role };
        let online = if person.online { "online" } else { "" };
        [
            person.name.to_string(),
            person.display_name.clone(),
            role,
            online.into(),
            person.status.clone(),
        ]
    });
    let titles = ["USER", "NAME", "ROLE", "", ""].map(String::from);
    columns(&[titles].into_iter().chain(rows).collect::<Vec<_>>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tab_chooses_a_whole_user_name_and_completes_display_names() {
        let mut directory = Directory { is_answered: true, ..Directory::default() };
        for (name, shown) in [("max", ""), ("max-power", "Max Power"), ("berg", "Anna Berg")] {
            directory.accounts.insert(name.into(), shown.into());
        }
        let completed = |typed| {
            let (start, mentions) = directory.complete_mention(typed)?;
            Some((start, mentions.concat().replace(exact::SPACE, "|")))
        };
        assert_eq!(completed("@max"), Some((0, "@max|".into())));
        assert_eq!(completed("@ma"), Some((0, "@max|@max-power|".into())));
        assert_eq!(completed("ask @Anna B"), Some((4, "@berg|".into())));
        assert_eq!([completed("@max, ask b"), completed("mail to x@ma")], [None, None]);
    }
}
