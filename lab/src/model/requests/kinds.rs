//! Says for each type of message which actions cover it, or why none does. There is no default: a new type fails the test until it has a row.

use std::collections::BTreeSet;

use roundtable::domain::Kind;
use serde_json::Value;

use crate::model::chat::deed::Verb;
use crate::model::chat::rules::Verdict;
use crate::model::generate::draw;
use crate::model::situation::Situation;
use crate::model::story::{Action, EventKind, Stage};
use Cover::{Deeds, Events, Implied, Left, NoChange};
use {EventKind as E, Kind as K, Verb as V};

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
const TABLE: &[(&[Kind], Cover)] = &[
    (&[K::Chat], Deeds(&[V::Post, V::PostByTitle, V::Mention, V::Upload, V::Reply, V::Quote, V::ForwardCopy, V::PostLink, V::PostBareLink, V::MentionGroup])),
    (&[K::Timer], Deeds(&[V::SetTimer, V::CancelTimer, V::RepeatTimer, V::FireTimer])),
    (&[K::Edit], Deeds(&[V::Edit, V::AddPreview])),
    (&[K::Delete], Deeds(&[V::Delete])),
    (&[K::React], Deeds(&[V::React])),
    (&[K::Pin], Deeds(&[V::Pin])),
    (&[K::Mark], Deeds(&[V::Save])),
    (&[K::Read], Deeds(&[V::MarkRead])),
    (&[K::Profile], Deeds(&[V::SetStatus, V::SetTimedStatus, V::SetLanguage, V::SetQuietWeek, V::PutInSection])),
    (&[K::Room], Deeds(&[V::MakeRoom, V::Leave, V::Rename, V::Archive, V::MakePrivate])),
    (&[K::Follow], Deeds(&[V::Join])),
    (&[K::Invite], Deeds(&[V::Invite, V::Uninvite])),
    (&[K::Kick], Deeds(&[V::Kick])),
    (&[K::Mode], Deeds(&[V::Promote])),
    (&[K::Account], Deeds(&[V::SetRole, V::Disable, V::Erase])),
    (&[K::ClientJoin, K::ClientLeave, K::JoinRoom], Events(&[E::AddAccount, E::Reconnect])),
    (&[K::Member, K::Members, K::Join, K::Noop], Events(&[E::Strike, E::Restore])),
    (&[K::Site], Events(&[E::Resume, E::RemoveSite, E::LoseSite])),
    (&[K::Settings], Events(&[E::Configure])),
    (&[K::Import], Events(&[E::Move])),
    (&[K::Upload, K::FileSynced], Implied("the HTTP API sends them for the deed Upload")),
    (&[K::Erase], Implied("real servers erase deleted texts within seconds")),
    (&[K::Upgrade, K::Migrate, K::Rules0_6], Implied("each new cluster announces its version")),
    (&[K::Rules0_7], Implied("it takes the place of RULES_0_6 in a chat with earlier tokens")),
    (&[K::Rules0_8], Implied("it begins a real cluster, and precedes a jump of the clock that lets a token expire")),
    (&[K::Rules0_9, K::FinishUpgrade], Events(&[E::FinishUpgrade])),
    (&[K::LeaveRoom], Left("it ends a subscription and no right; the people of `make sim` send it")),
    (&[K::Forget], Left("the model has no time; `make sim` and `make year` check retention")),
    (&[K::Rename], Left("only guests without an account change their names, and the model has none")),
    (&[K::Create], Left("MakeRoom and Invite give the same private room; the model has no groups")),
    (&[K::CancelUpload], Left("nobody can read a file that has no message")),
    (&[K::Topic, K::Away, K::Person], Left("these texts have the readers of their room or person, and give no right")),
    (&[K::ReadThread], Left("the stage `unread` has no threads")),
    (&[K::Audit], Left("the model has no audit trail")),
    (&[K::Push], Left("it needs a push service; `make push-test` has one")),
    (&[K::Mail], Deeds(&[V::InviteByMail, V::RemoveAddress])),
    (&[K::Certificate], Left("it concerns TLS, which the simulator lacks; `make acme-test` sends it")),
    (&[K::Login], Deeds(&[V::RequireFactor])),
    (&[K::Team], Deeds(&[V::AddEmoji, V::SetGroup, V::SetMeeting, V::EnablePreviews])),
    (&[K::Enrol], Left("it admits a machine, and changes nothing for people; `make operation-test` sends it")),
    (&[K::Delivered], Left("it is a position, and gives no right; `make bots-test` sends it")),
    (&[K::Events, K::Command, K::Quotation, K::LinkPreview], NoChange),
    (&[K::History, K::Search, K::Stats, K::Users, K::Thread, K::Rooms, K::Inbox, K::Directory, K::Roster], NoChange),
    (&[K::Presence, K::Resume, K::People, K::Marked, K::Home, K::Download, K::Status, K::Resolve], NoChange),
    (&[K::Ack, K::Error, K::Update, K::Typing, K::Heartbeat, K::Discovery, K::Hello], NoChange),
    (&[K::Election, K::ElectionOk, K::Coordinator, K::Sync, K::MetadataUpdate], NoChange),
    (&[K::RequestVote, K::AppendEntries, K::InstallSnapshot, K::TimeoutNow, K::ReadIndex], NoChange),
];

#[test]
fn each_type_of_message_has_one_row() {
    for kind in Kind::ALL {
        let rows: Vec<_> = TABLE.iter().filter(|row| row.0.contains(kind)).collect();
        let [(_, cover)] = rows[..] else { panic!("{kind} has {} rows", rows.len()) };
        assert!(!matches!(cover, Deeds([]) | Events([]) | Implied("") | Left("")), "{kind}");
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
