//! SETTINGS: an operator reads the settings, checks a change, or makes it. A change is always checked first.

use super::table::{tidy, turned_off};
use super::word_list::{self, WORD_LISTS};
use super::{
    Rules, choices, cluster_of, consequences, follow, overruled, push, report, room_list, values_of,
};
use crate::domain::ClusterId;
use crate::domain::SecretText;
use crate::domain::input::{keyword, trim};
use crate::domain::plural::counted;
use crate::protocol::checks::check_id;
use crate::protocol::content::ancestry::copies::CopyRank;
use crate::protocol::content::plan::Intent;
use crate::protocol::content::settings::{
    Checked, NONE, RETENTION, SettingsAnswer, SettingsRequest, Values, is_of_logins,
    is_of_one_chat, is_of_provider, is_of_stores,
};
use crate::protocol::{Event, Refusal};
use crate::server::chat_state::retention::end_by_setting;
use crate::server::chat_state::settings::{Choice, Choices, SettingsEntry};
use crate::server::core::{Core, Handled, Incoming};
use crate::server::replicated_log::LogEngine;
use crate::server::replicated_log::commands::{Handler, PLAIN};
use crate::server::replicated_log::pipeline::Answer;
use crate::server::replicated_log::upkeep::retention::Policy;
use crate::server::step::Step;

/// The size of the values for logins together, in bytes. They are in a site's record, which has to fit into a request.
const LOGINS_BYTES_MAX: usize = 4096;
/// The most trials that a server remembers.
const TRIALS_MAX: usize = 8;

pub(crate) const HANDLER: Handler =
    Handler { tell: |engine, core, done| follow(engine, core, done.step), answer, ..PLAIN };

/// A check that a thread makes, because it reaches a place or the provider.
#[derive(Clone, Debug)]
pub(crate) struct Trial {
    pub(crate) attempt: u64,
    /// The values that the chat would have.
    pub(crate) values: Values,
    /// The settings that would change on this server.
    pub(crate) changes: Vec<String>,
    /// The chat whose backups are listed.
    pub(crate) backups_of: Option<ClusterId>,
    pub(crate) has_begun: bool,
    /// The error says why the change is refused.
    pub(crate) outcome: Option<Result<Tried, String>>,
}

/// What a [`Trial`] adds to [`Checked`].
#[derive(Clone, Debug, Default)]
pub(crate) struct Tried {
    pub(crate) doubts: Vec<String>,
    /// The time in each backup's name, and its rank.
    pub(crate) backups: Vec<(u64, Option<CopyRank>)>,
}

impl Tried {
    fn add_to(self, checked: &mut Checked) {
        checked.doubts.extend(self.doubts);
        for (ms, rank) in self.backups {
            let ends = rank.map(|rank| (ms.to_string(), (rank.last_change.1, rank.end.1)));
            checked.backups_ms.push(ms);
            checked.backup_ends.extend(ends);
        }
    }
}

const SPARES_IMPORTED: &str = "Messages that were imported, or have moved here, stay for now: their age counts from their import, or from their move.";

pub(crate) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: SettingsRequest,
) -> Handled {
    let Incoming { conn, msg, step, .. } = request;
    let session = &core.author_of(request)?;

    if asked.values.is_empty() && (!asked.check || asked.backups_of.is_none()) {
        request.reply(core, Event::Settings(SettingsAnswer::Report(report(engine, core)).into()));
        return Ok(());
    }
    check_id(msg)?;
    engine.must_be_current(&conn.to_string(), msg)?;
    // That entry will change the version of the settings.
    if push::missing_choice(engine, core).is_some()
        && engine.log.leader().as_ref() == Some(&core.server_id)
    {
        request.reply(core, Event::Settings(SettingsAnswer::Working.into()));
        return Ok(());
    }
    follow(engine, core, step);
    let mut checked = Checked { version: engine.storage.settings.version(), ..Checked::default() };

    let chosen = choose(engine, core, request, &asked, &mut checked).map_err(Refusal::no_change)?;
    let mut all = choices(engine);
    all.extend(chosen.clone());
    let values = values_of(all, cluster_of(engine, core));
    compare(engine, core, &values, &mut checked).map_err(Refusal::no_change)?;
    let trials = &mut engine.services.settings.trials;
    let Some(outcome) = outcome_of(trials, &asked, &values, &checked.changes) else {
        request.reply(core, Event::Settings(SettingsAnswer::Working.into()));
        return Ok(());
    };
    outcome.map_err(Refusal::no_change)?.add_to(&mut checked);
    if asked.check {
        if let Some(from) =
            asked.count_from.filter(|_| RETENTION.iter().any(|it| chosen.contains_key(*it)))
        {
            count_deletions(engine, core, (&chosen, &values), (&from, step), &mut checked);
        }
        request.reply(core, Event::Settings(SettingsAnswer::Checked(checked).into()));
        return Ok(());
    }
    if let Some(original) = taken_over_by(&asked, engine, core) {
        core.must_displace_nothing(request, Intent::TakeOver { from: Some(original) })?;
        // The first backup follows these settings at once, and must know of the take-over.
        core.take_over_from(original, step);
    }
    let entry =
        SettingsEntry { version: asked.version.unwrap_or(checked.version), choices: chosen };
    let request = Incoming { session, ..request };
    engine.submit_change(core, request, session, request.entry(&entry))
}

/// Notes in `checked` what retention would delete after the `chosen` change to these `values`, in some rooms `from` this name on.
fn count_deletions(
    engine: &LogEngine,
    core: &Core,
    (chosen, values): (&Choices, &Values),
    (from, step): (&str, &Step),
    checked: &mut Checked,
) {
    let mut remaining = engine.storage.settings.retentions.clone();
    for (name, choice) in chosen {
        choice
            .text
            .iter()
            .for_each(|SecretText(value)| end_by_setting(&mut remaining, name, value));
    }
    let old = Policy::current(engine, core);
    let new = Policy::planned(engine, core, values, &remaining);
    let now_ms = engine.clocks.earliest_ms(step);
    (checked.deletes, checked.count_from) = old.count_dropped(&new, from, now_ms);
    if let count @ 1.. = old.count_shortened_moved(&new) {
        let rooms = counted(count, "room");
        checked
            .doubts
            .push(format!("This shortens the retention that {rooms} had at another site."));
    }
    checked.notes.extend(new.spares_imported(now_ms).then(|| SPARES_IMPORTED.into()));
}

/// The original of this restored chat, if `asked` is the step of `backups take-over` that enables all inherited settings.
///
/// The request does not say so. But only that step has an `attempt` without a `version`, because it follows no check.
fn taken_over_by(asked: &SettingsRequest, engine: &LogEngine, core: &Core) -> Option<ClusterId> {
    if asked.attempt == 0 || asked.version.is_some() || asked.of.is_some() {
        return None;
    }
    let mut inherited =
        report(engine, core).rows.into_iter().filter(|row| is_of_one_chat(&row.name));
    inherited.find_map(|row| {
        let (value, original) = row.waits?;
        (asked.values.get(&row.name) == Some(&Some(SecretText(value)))).then_some(original)
    })
}

/// Checks each value of `asked` by itself.
fn choose(
    engine: &LogEngine,
    core: &Core,
    request: Incoming,
    asked: &SettingsRequest,
    checked: &mut Checked,
) -> Result<Choices, String> {
    let (known, rows) = (choices(engine), engine.services.settings.rows(core));
    let now_ms = engine.clocks.corrected(request.step).wall_ms;
    let (mut chosen, settings) = (Choices::new(), &engine.services.settings);
    let present = settings.effective(core, &settings.values);
    // The groups of one provider mean nothing at another.
    let has_new_provider = asked.values.get("oidc-issuer").is_some_and(|issuer| {
        issuer.as_ref().map(|SecretText(issuer)| trim(issuer))
            != present.get("oidc-issuer").map(|text| &*text.0)
    });
    for (name, typed) in &asked.values {
        let Some([_, _, default]) = rows.iter().find(|[known, ..]| known == name) else {
            return Err(format!(
                "the chat has no setting {name:?}; roundtable settings lists them"
            ));
        };
        let read = |SecretText(typed): &SecretText| {
            let is_by_item = asked.of.is_none()
                && !trim(typed).is_empty()
                && keyword(typed) != NONE
                && turned_off(name, default, typed).is_none();
            let whole = match &**name {
                "retain-room" if is_by_item => {
                    room_list::changed(engine, core, request, typed, &mut checked.doubts)?
                }
                list if is_by_item && WORD_LISTS.contains(&list) => {
                    let old =
                        present.get(name).filter(|_| !(has_new_provider && is_of_provider(name)));
                    let old = old.map_or(NONE, |text| &*text.0);
                    word_list::changed(name, (old, typed), &mut checked.notes)?
                }
                _ => typed.clone(),
            };
            let outside = |text: &str| {
                let outside = core.settings.outside.as_ref();
                outside.map_or(Ok(text.into()), |outside| outside.tidy(name, text))
            };
            tidy((name, default), &whole, outside).map(SecretText)
        };
        let text = typed.as_ref().map(read).transpose()?;
        let is_place = is_of_one_chat(name) && text.as_ref().is_some_and(|it| it.0 != NONE);
        let of = asked.of.or(engine.log.cluster_id().filter(|_| is_place));
        let stamp = known.get(name).map_or(0, |it| it.stamp + 1).max(now_ms);
        chosen.insert(name.clone(), Choice { stamp, text, of });
    }
    Ok(chosen)
}

/// Notes in `checked` what would change on this server if the chat had these `values`.
fn compare(
    engine: &LogEngine,
    core: &Core,
    values: &Values,
    checked: &mut Checked,
) -> Result<(), String> {
    let settings = &engine.services.settings;
    let [old, new] = [&settings.values, values].map(|it| settings.effective(core, it));
    checked.changes = new.keys().filter(|it| old.get(*it) != new.get(*it)).cloned().collect();
    if values.iter().filter(|it| is_of_logins(it.0)).map(|(_, it)| it.0.len()).sum::<usize>()
        > LOGINS_BYTES_MAX
    {
        return Err(format!("the values for logins have more than {LOGINS_BYTES_MAX} bytes"));
    }
    if let Err(fault) = Rules::default().with(&new).mail()
        && settings.mail(core).as_ref() != Err(&fault)
    {
        return Err(fault);
    }
    if Rules::default().with(&new).takes_guests
        && !core.takes_guests()
        && !engine.storage.sites.is_empty()
    {
        return Err("a chat with sites takes no guests".into());
    }
    consequences::add(&old, &new, checked)?;
    let is_local = |[name, _, default]: &[String; 3]| {
        name == "backup-to"
            && default != NONE
            && new[name].0 == *default
            && ![NONE, default].contains(&&*old[name].0)
    };
    if settings.rows(core).iter().any(is_local) {
        checked.doubts.push("This ends the backups to the present place. Each server then backs up only to its own machine.".into());
    }
    let known = overruled::reasons(engine, core, &settings.values);
    for (name, reason) in overruled::reasons(engine, core, values) {
        // The command's table shows that for the settings that it names.
        if !known.contains_key(&name) && !checked.changes.contains(&name) {
            checked.notes.push(format!("{name} is then not in force, because {reason}."));
        }
    }
    if !engine.storage.sites.is_empty() && checked.changes.iter().any(|name| is_of_logins(name)) {
        checked.notes.push("Rules for logins apply at all sites.".into());
    }
    Ok(())
}

/// The outcome of the trial of `values`, which begins with the first call. `None` while it runs.
fn outcome_of(
    trials: &mut Vec<Trial>,
    &SettingsRequest { attempt, backups_of, .. }: &SettingsRequest,
    values: &Values,
    changes: &[String],
) -> Option<Result<Tried, String>> {
    if backups_of.is_none() && !changes.iter().any(|it| is_of_provider(it) || is_of_stores(it)) {
        return Some(Ok(Tried::default()));
    }
    if let Some(known) = trials.iter().find(|it| it.attempt == attempt && it.values == *values) {
        return known.outcome.clone();
    }
    if trials.len() >= TRIALS_MAX {
        trials.remove(trials.iter().position(|it| it.outcome.is_some())?);
    }
    let (values, changes) = (values.clone(), changes.into());
    trials.push(Trial { attempt, values, changes, backups_of, has_begun: false, outcome: None });
    None
}

fn answer(engine: &mut LogEngine, core: &mut Core, answer: &Answer, step: &Step) {
    let Answer { conn, entry, applied } = answer;
    if applied.refusal().is_some() {
        let reason = "the settings were changed meanwhile; look at them, and repeat the command";
        core.refuse(*conn, &entry.message_id, &Refusal::no_change(reason), step);
        return;
    }
    let told = SettingsAnswer::Report(report(engine, core));
    core.answer(*conn, &entry.message_id, Event::Settings(told.into()), step);
}
