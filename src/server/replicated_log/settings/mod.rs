//! The settings in force on this server: the chat's own values, and the machine's wherever the chat has none.
//!
//! ```text
//!   SETTINGS ─▶ check ─▶ entry ─▶ state ─┐              ┌─▶ rules: the node follows them at once
//!        other sites: rules for logins ──┼─▶ follow ────┤
//!        flags, variables and files ─────┘              └─▶ the thread `settings`: provider, store and backups
//! ```
//!
//! Promise: while machines differ, nothing is deleted that one of them would keep. A server whose machine limits the history tells
//! that to each server that it meets. One that has told nothing counts as keeping everything.

use std::collections::BTreeMap;

use super::{LogEngine, refuse_all, sites};
use crate::domain::SecretText;
use crate::domain::{ClusterId, Index, NodeId};
use crate::protocol::content::mail::MailSettings;
use crate::protocol::content::settings::{
    NONE, PUSH, RETENTION, Report, Row, Source, Values, is_chat_wide_flag, is_of_provider,
    is_of_stores, is_secret, part_of,
};
use crate::protocol::{PeerMessage, RecordType};
use crate::server::chat_state::settings::Choices;
use crate::server::core::Core;
use crate::server::step::Step;

mod change;
mod consequences;
mod mail;
mod overruled;
pub(crate) mod protections;
pub(crate) mod push;
mod room_list;
mod rules;
pub(crate) mod table;
mod word_list;

pub(super) use change::{HANDLER, request};
pub(crate) use change::{Trial, Tried};
pub(crate) use rules::Rules;

/// The most entries that are read to find a change that is not applied yet.
const SEARCHED_MAX: Index = 256;

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct InForce {
    /// The chat's own values.
    pub(crate) values: Values,
    /// The version of the state that they come from.
    version: Index,
    /// The rules of this machine, once the chat's have replaced them in the core.
    own: Option<Rules>,
    /// What the other machines keep.
    heard: BTreeMap<NodeId, Values>,
    /// The checks that need a thread.
    pub(crate) trials: Vec<Trial>,
    pub(crate) provider: InUse,
    pub(crate) stores: InUse,
}

/// What the threads have made of a part of the values.
#[derive(Debug, Default)]
pub(crate) struct InUse {
    /// `None` before they have started.
    pub(crate) values: Option<Values>,
    pub(crate) fault: Option<String>,
}

/// The id of this cluster. With `--recover` the server has that of the former one for a moment.
fn cluster_of(engine: &LogEngine, core: &Core) -> Option<ClusterId> {
    engine.log.cluster_id().filter(|id| Some(*id) != core.config.recover)
}

/// The choices of this cluster, and the later ones of other sites.
pub(super) fn choices(engine: &LogEngine) -> Choices {
    let mut all = engine.storage.settings.choices().clone();
    for (name, choice) in sites::chosen_logins(engine) {
        if all.get(name) < Some(choice) {
            all.insert(name.clone(), choice.clone());
        }
    }
    all
}

/// The values that the `choices` give to `cluster`.
pub(crate) fn values_of(choices: Choices, cluster: Option<ClusterId>) -> Values {
    let own = choices.into_iter().filter(|(_, it)| it.of.is_none() || it.of == cluster);
    own.filter_map(|(name, it)| Some((name, it.text?))).collect()
}

/// [`follow`], if an entry or a snapshot has changed the state.
pub(super) fn follow_state(engine: &mut LogEngine, core: &mut Core, step: &Step) {
    if engine.services.settings.version != engine.storage.settings.version() {
        follow(engine, core, step);
    }
}

/// Puts the chat's values into force, and disconnects the clients that these keep out.
pub(crate) fn follow(engine: &mut LogEngine, core: &mut Core, step: &Step) {
    let values = values_of(choices(engine), cluster_of(engine, core));
    let settings = &mut engine.services.settings;
    settings.version = engine.storage.settings.version();
    if values == settings.values {
        return;
    }
    let rules = settings.own.get_or_insert_with(|| Rules::of(core)).clone().with(&values);
    core.settings.guests_of_chat = values.contains_key("guests").then_some(rules.takes_guests);
    rules.install(core);
    for [name, own, default] in settings.rows(core) {
        let new = values.get(&name).filter(|it| settings.values.get(&name) != Some(it));
        if own != default && new.is_some_and(|it| it.0 != own) {
            log::info!("the chat's {name} overrides this machine's; see roundtable settings");
        }
    }
    settings.values = values;
    if !core.takes_guests() {
        core.end_guests(step);
    }
    let outdated = core.conns_of(core.clients.keys().filter(|session| {
        let login = engine.storage.people.own_login(session);
        login
            .is_some_and(|(_, account, token)| !account.is_honoured(token, core.settings.passwords))
    }));
    refuse_all(core, outdated, "the rules for logins have changed; connect again", step);
}

/// Whether the log may have a change up to the index `end` that this server has not applied.
pub(crate) fn may_be_outdated(engine: &LogEngine, end: Index) -> bool {
    let (applied, end) = (engine.storage.applied(), end.min(engine.log.last()));
    let may_change =
        |seq| engine.log.log().read(seq).is_none_or(|it| it.record_type() == RecordType::Settings);
    end.saturating_sub(applied) > SEARCHED_MAX || (applied + 1..=end).any(may_change)
}

/// The flag by which a server tells the others that its `backup-to` may be only a default.
const LOCAL_BACKUPS: &str = "local-backups";

/// The server `id` has connected, perhaps with other flags than before.
pub(super) fn meet(engine: &mut LogEngine, core: &Core, id: &NodeId, step: &Step) {
    let settings = &mut engine.services.settings;
    settings.heard.retain(|known, _| core.servers.contains_key(known));
    settings.heard.insert(id.clone(), Values::new());
    let limits = settings.rows(core).into_iter().filter(|[name, own, default]| {
        name == "backup-keep"
            || name == "backup-to"
            || RETENTION.contains(&&**name) && own != default
    });
    let mut own = Values::new();
    for [name, value, default] in limits {
        if name == "backup-to" && default != NONE {
            own.insert(LOCAL_BACKUPS.into(), SecretText(default));
        }
        own.insert(name, SecretText(value));
    }
    if !own.is_empty() {
        step.cm.send_to_node(id, &core.to_peer(PeerMessage::Settings(own)));
    }
}

/// The rules by which each member would delete messages, if the chat had these `values`.
pub(super) fn keepers(engine: &LogEngine, core: &Core, values: &Values) -> Vec<Rules> {
    let (settings, members) = (&engine.services.settings, engine.log.status());
    let learners = members.learners.iter().filter(|id| settings.heard.contains_key(*id));
    let others = members.voters.iter().chain(learners).filter(|id| **id != core.server_id);
    let others =
        others.map(|id| settings.heard.get(id).into_iter().fold(Rules::default(), Rules::with));
    let mut all: Vec<Rules> =
        others.chain([settings.own(core)]).map(|own| own.with(values)).collect();
    // `settings set` stores ids. A machine's flag has what was typed.
    for rules in all.iter_mut().filter(|_| !values.contains_key("retain-room")) {
        room_list::resolve_titles(engine, core, rules);
    }
    all
}

/// The greatest `--backup-keep` of the other voters that back up to the same place. 0 if the chat has a value of its own.
pub(crate) fn backups_kept_by_others(engine: &LogEngine, core: &Core) -> usize {
    let settings = &engine.services.settings;
    let place = settings.effective(core, &settings.values).remove("backup-to");
    let kept = engine.log.voters().into_iter().filter_map(|id| {
        let told =
            settings.heard.get(&id).filter(|_| !settings.values.contains_key("backup-keep"))?;
        let is_shared =
            settings.values.get("backup-to").or(told.get("backup-to")) == place.as_ref();
        told.get("backup-keep").filter(|_| is_shared)?.0.parse().ok()
    });
    kept.max().unwrap_or(0)
}

/// Whether the chat or this machine has had a `backup-to`, which neither an operator's `none` nor another machine's flag replaces.
fn expects_backups(engine: &LogEngine) -> bool {
    let chosen = engine.storage.settings.choices().get("backup-to");
    let mut of_others = engine.services.settings.heard.values().filter_map(|flags| {
        flags.get("backup-to").filter(|place| flags.get(LOCAL_BACKUPS) != Some(place))
    });
    chosen.map_or_else(
        || engine.log.membership.has_had_backups() && of_others.all(|place| place.0 == NONE),
        |choice| choice.text.as_ref().is_none_or(|text| text.0 != NONE),
    )
}

/// Each setting, and where its value comes from.
pub(super) fn report(engine: &LogEngine, core: &Core) -> Report {
    let settings = &engine.services.settings;
    let overruled = overruled::reasons(engine, core, &settings.values);
    let row = |[name, own, default]: [String; 3]| {
        if name == PUSH
            && let waits @ Some(_) = push::inherited(engine, core)
        {
            return Row {
                name,
                value: "no".into(),
                source: Source::Default,
                overrides: None,
                overruled: None,
                waits,
            };
        }
        let shown = |text: &str| {
            if is_secret(&name) && text != NONE { "(secret)" } else { text }.to_string()
        };
        let (value, source) = match settings.values.get(&name) {
            Some(text) => (&text.0, Source::Chat),
            None if own == default => (&own, Source::Default),
            None => (&own, Source::Machine),
        };
        let waiting =
            engine.storage.settings.choices().get(&name).filter(|_| source != Source::Chat);
        let waiting = waiting.and_then(|it| it.text.as_ref().filter(|it| it.0 != own).zip(it.of));
        let waits = waiting.map(|(text, of)| (shown(&text.0), of));
        let overrides = (own != default && own != *value).then(|| shown(&own));
        let overruled = overruled.get(&name).cloned();
        Row { value: shown(value), source, overrides, overruled, waits, name }
    };
    let rows: Vec<Row> = settings.rows(core).into_iter().map(row).collect();
    let needs_others = engine.log.leader().as_ref() == Some(&core.server_id)
        && rows.iter().any(|it| it.source == Source::Machine && RETENTION.contains(&&*it.name));
    let mut unheard = engine.log.voters();
    unheard.retain(|id| needs_others && *id != core.server_id && !settings.heard.contains_key(id));
    // The machine's local folder replaces a place only if an operator has unset that.
    let choice = engine.storage.settings.choices().get("backup-to");
    let is_unset = choice.is_some_and(|choice| choice.text.is_none());
    let is_lost = |row: &Row| {
        row.name == "backup-to" && row.source == Source::Default && (row.value == NONE || !is_unset)
    };
    let has_lost_backups = expects_backups(engine) && rows.iter().any(is_lost);
    Report {
        has_lost_backups,
        moved_retentions: engine.storage.settings.retentions.len() as u64,
        version: settings.version,
        rows,
        is_switching: core.settings.outside.is_some()
            && (settings.new_for_provider().is_some() || settings.new_for_stores().is_some()),
        faults: settings
            .provider
            .fault
            .iter()
            .chain(&settings.stores.fault)
            .cloned()
            .chain(Rules::ignored(&settings.values))
            .chain(settings.mail(core).err())
            .chain(engine.retention_fault(core))
            .collect(),
        unheard,
        mail: super::services::mail::status(engine, core).map(Box::new),
    }
}

/// The [`report`] for a status, without the defaults.
pub(super) fn describe(engine: &LogEngine, core: &Core) -> Option<Report> {
    let mut report = core.settings.outside.is_some().then(|| report(engine, core))?;
    report.rows.retain(|it| it.is_chosen() || it.waits.is_some());
    Some(report)
}

impl InForce {
    pub(super) fn hear(&mut self, from: &NodeId, values: Values) {
        self.heard.insert(from.clone(), values);
    }

    /// The values for the provider, unless the threads use them already.
    pub(crate) fn new_for_provider(&self) -> Option<Values> {
        Some(part_of(&self.values, is_of_provider))
            .filter(|it| self.provider.values.as_ref() != Some(it))
    }

    /// The same for the store and the backups.
    pub(crate) fn new_for_stores(&self) -> Option<Values> {
        Some(part_of(&self.values, is_of_stores))
            .filter(|it| self.stores.values.as_ref() != Some(it))
    }

    /// What this machine has been given for the settings that the chat leaves to it.
    pub(crate) fn of_machine(&self, core: &Core) -> Values {
        let given = self.rows(core).into_iter();
        let given =
            given.filter(|[name, own, default]| own != default && !self.values.contains_key(name));
        given.map(|[name, own, _]| (name, SecretText(own))).collect()
    }

    /// The chat-wide flags that this machine has been given, without secrets, and the rooms that a restore must spare.
    pub(crate) fn chat_wide_flags(&self, core: &Core) -> Values {
        let mut rows = self.rows(core);
        rows.retain(|[name, own, default]| {
            own != default && (is_chat_wide_flag(name) || name == "retain-room") && !is_secret(name)
        });
        rows.into_iter().map(|[name, own, _]| (name, SecretText(own))).collect()
    }

    /// `None` if the chat sends no mail. The error says what this server lacks for it.
    pub(crate) fn mail(&self, core: &Core) -> Result<Option<MailSettings>, String> {
        self.own(core).with(&self.values).mail()
    }

    /// From where the chat fetches no previews.
    #[cfg(feature = "previews")]
    pub(crate) fn previews_except(&self) -> crate::domain::excluded::Excluded {
        Rules::default().with(&self.values).previews_except
    }

    fn own(&self, core: &Core) -> Rules {
        self.own.clone().unwrap_or_else(|| Rules::of(core))
    }

    /// For each setting: its name, its value on this machine, and its default.
    fn rows(&self, core: &Core) -> Vec<[String; 3]> {
        let rules = self.own(core).texts().into_iter().zip(Rules::default().texts());
        let rules = rules.map(|((name, own), (_, default))| [name.into(), own, default]);
        rules.chain(core.settings.outside.iter().flat_map(|it| it.rows()).cloned()).collect()
    }

    /// All values on this server, if the chat had these `values`.
    fn effective(&self, core: &Core, values: &Values) -> Values {
        let mut all: Values =
            self.rows(core).into_iter().map(|[name, own, _]| (name, SecretText(own))).collect();
        all.extend(values.clone());
        all
    }
}
