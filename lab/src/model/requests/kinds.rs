//! Says for each type of message which actions cover it, or why none does. There is no default: a new type fails the test until it has a row.

use std::collections::BTreeSet;

use roundtable::protocol::Envelope;
use serde_json::Value;

use crate::model::chat::deed::Verb;
use crate::model::chat::rules::Verdict;
use crate::model::generate::draw;
use crate::model::situation::Situation;
use crate::model::story::{Action, EventKind, Stage};
use Cover::{Deeds, Events, Implied, Left, NoChange};
use {EventKind as E, Verb as V};

enum Cover {
    /// These deeds send it.
    Deeds(&'static [Verb]),
    /// These events cause it.
    Events(&'static [EventKind]),
    /// Histories cause it on their way.
    Implied(&'static str),
    /// It changes the state, and no action covers it, for this reason.
    Left(&'static str),
    /// A question, an answer, a hint, or a message between servers that is no entry of the log.
    NoChange,
}

#[rustfmt::skip]
const TABLE: &[(&[&str], Cover)] = &[
    (&["CHAT"], Deeds(&[V::Post, V::PostByTitle, V::Mention, V::Upload, V::Reply, V::Quote, V::ForwardCopy, V::PostLink, V::PostBareLink, V::PostPoll, V::MentionGroup])),
    (&["TIMER"], Deeds(&[V::SetTimer, V::CancelTimer, V::RepeatTimer, V::FireTimer])),
    (&["EDIT"], Deeds(&[V::Edit, V::AddPreview, V::ClosePoll])),
    (&["DELETE"], Deeds(&[V::Delete])),
    (&["REACT"], Deeds(&[V::React, V::Vote])),
    (&["PIN"], Deeds(&[V::Pin])),
    (&["MARK"], Deeds(&[V::Save])),
    (&["READ"], Deeds(&[V::MarkRead])),
    (&["PROFILE"], Deeds(&[V::SetStatus, V::SetTimedStatus, V::SetLanguage, V::SetQuietWeek, V::PutInSection])),
    (&["ROOM"], Deeds(&[V::MakeRoom, V::Leave, V::Rename, V::Archive, V::MakePrivate])),
    (&["FOLLOW"], Deeds(&[V::Join])),
    (&["INVITE"], Deeds(&[V::Invite, V::Uninvite])),
    (&["KICK"], Deeds(&[V::Kick])),
    (&["MODE"], Deeds(&[V::Promote])),
    (&["ACCOUNT"], Deeds(&[V::SetRole, V::Disable, V::Erase, V::DeleteRoom])),
    (&["CLIENT_JOIN", "CLIENT_LEAVE", "JOIN_ROOM"], Events(&[E::AddAccount, E::Reconnect])),
    (&["MEMBER", "MEMBERS", "JOIN", "NOOP"], Events(&[E::Strike, E::Restore])),
    (&["SITE"], Events(&[E::Resume, E::RemoveSite, E::LoseSite])),
    (&["SETTINGS"], Events(&[E::Configure])),
    (&["IMPORT"], Events(&[E::Move])),
    (&["UPLOAD", "FILE_SYNCED"], Implied("the HTTP API sends them for the deed Upload")),
    (&["ERASE"], Implied("real servers erase deleted texts within seconds")),
    (&["UPGRADE", "MIGRATE", "RULES_0_6"], Implied("each new cluster announces its version")),
    (&["RULES_0_7"], Implied("it takes the place of RULES_0_6 in a chat with earlier tokens")),
    (&["RULES_0_8"], Implied("it begins a real cluster, and precedes a jump of the clock that lets a token expire")),
    (&["RULES_0_9"], Implied("it ends the rules of older data")),
    (&["RULES_0_10", "FINISH_UPGRADE"], Events(&[E::FinishUpgrade])),
    (&["LEAVE_ROOM"], Left("it ends a subscription and no right; the people of `make sim` send it")),
    (&["FORGET"], Left("the model has no time; `make sim` and `make year` check retention")),
    (&["RENAME"], Left("only guests without an account change their names, and the model has none")),
    (&["CREATE"], Left("MakeRoom and Invite give the same private room; the model has no groups")),
    (&["CANCEL_UPLOAD"], Left("nobody can read a file that has no message")),
    (&["TOPIC", "AWAY", "PERSON"], Left("these texts have the readers of their room or person, and give no right")),
    (&["READ_THREAD"], Implied("the stage `unread` sends it")),
    (&["AUDIT"], Left("the model has no audit trail")),
    (&["PUSH"], Left("it needs a push service; `make push-test` has one")),
    (&["MAIL"], Deeds(&[V::InviteByMail, V::RemoveAddress])),
    (&["CERTIFICATE"], Left("it concerns TLS, which the simulator lacks; `make acme-test` sends it")),
    (&["LOGIN"], Deeds(&[V::RequireFactor])),
    (&["TEAM"], Deeds(&[V::AddEmoji, V::SetGroup, V::SetMeeting, V::EnablePreviews])),
    (&["ENROL"], Left("it admits a machine, and changes nothing for people; `make operation-test` sends it")),
    (&["DELIVERED"], Left("it is a position, and gives no right; `make bots-test` sends it")),
    (&["EVENTS", "COMMAND", "QUOTATION", "LINK_PREVIEW"], NoChange),
    (&["HISTORY", "SEARCH", "STATS", "USERS", "THREAD", "ROOMS", "INBOX", "DIRECTORY", "ROSTER"], NoChange),
    (&["PRESENCE", "RESUME", "PEOPLE", "MARKED", "HOME", "DOWNLOAD", "STATUS", "RESOLVE"], NoChange),
    (&["ACK", "ERROR", "UPDATE", "TYPING", "HEARTBEAT", "DISCOVERY", "HELLO"], NoChange),
    (&["ELECTION", "ELECTION_OK", "COORDINATOR", "SYNC", "METADATA_UPDATE"], NoChange),
    (&["REQUEST_VOTE", "APPEND_ENTRIES", "INSTALL_SNAPSHOT", "TIMEOUT_NOW", "READ_INDEX"], NoChange),
];

#[test]
fn each_type_of_message_has_one_row() {
    for kind in Envelope::type_names() {
        let rows: Vec<_> = TABLE.iter().filter(|row| row.0.contains(&kind)).collect();
        let [(_, cover)] = rows[..] else { panic!("{kind} has {} rows", rows.len()) };
        assert!(!matches!(cover, Deeds([]) | Events([]) | Implied("") | Left("")), "{kind}");
    }
    for kind in TABLE.iter().flat_map(|row| row.0) {
        assert!(Envelope::type_names().any(|name| name == *kind), "{kind} is no type");
    }
}

#[test]
fn the_generated_deeds_send_what_the_table_says() {
    let mut sent = BTreeSet::new();
    for seed in 0..30 {
        let mut situation = Situation::new(Stage::Torture);
        for action in draw(Stage::Torture, seed, &[]).actions {
            match &action {
                Action::Event(event) => situation.apply(event),
                Action::Deed(who, deed)
                    if ![Verdict::Refused, Verdict::Undefined]
                        .contains(&situation.chat.allows(who, deed)) =>
                {
                    let frame = super::request(&situation.chat, who, deed, &Value::Null);
                    sent.insert((action.name(), frame["type"].as_str().unwrap().to_string()));
                    situation.chat.apply(who, deed);
                }
                Action::Deed(..)
                | Action::Theft(_)
                | Action::Clock(_)
                | Action::Reading(_)
                | Action::Keeping(_) => {}
            }
        }
    }
    let mut listed = BTreeSet::new();
    for (kinds, cover) in TABLE {
        if let Deeds(verbs) = cover {
            listed.extend(verbs.iter().map(|verb| (verb.into(), kinds[0].to_string())));
        }
    }
    assert_eq!(sent, listed);
}
