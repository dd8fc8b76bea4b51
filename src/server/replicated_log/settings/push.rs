//! The setting `push`, which a restored chat inherits like `smtp-server`: it stays disabled until the take-over.
//!
//! Push needs no setup, so most backups have no choice that names their cluster. The server that has restored the backup appends that choice.

use super::{LogEngine, cluster_of};
use crate::domain::ClusterId;
use crate::domain::SecretText;
use crate::protocol::Message;
use crate::protocol::content::settings::PUSH;
use crate::server::chat_state::settings::{Choice, SettingsEntry};
use crate::server::core::Core;
use crate::server::step::Step;

/// The choice that the log still lacks, if the backup has brought subscriptions.
pub(super) fn missing_choice(engine: &LogEngine, core: &Core) -> Option<Choice> {
    let original = core.cluster.original.as_ref().filter(|original| original.disables_push)?;
    let known = engine.storage.settings.choices().get(PUSH);
    let is_missing = known
        .is_none_or(|choice| choice.text.is_none() && choice.stamp < original.restored_ms)
        && engine.storage.pushes.subscribed.range(..=original.last).next().is_some();
    is_missing.then(|| Choice {
        stamp: original.restored_ms,
        text: Some(SecretText("yes".into())),
        of: Some(original.cluster),
    })
}

/// The original's value and id, while the setting is disabled.
pub(super) fn inherited(engine: &LogEngine, core: &Core) -> Option<(String, ClusterId)> {
    let known = || engine.storage.settings.choices().get(PUSH).cloned();
    let Choice { text, of, .. } = missing_choice(engine, core).or_else(known)?;
    Some((text?.0, of.filter(|_| of != cluster_of(engine, core))?))
}

pub(crate) fn is_enabled(engine: &LogEngine, core: &Core) -> bool {
    inherited(engine, core).is_none()
        && engine.services.settings.values.get(PUSH).is_none_or(|text| text.0 == "yes")
}

/// Leader: appends the [`missing_choice`], so that later leaders know it, too.
pub(crate) fn append_missing_choice(engine: &mut LogEngine, core: &Core, step: &Step) {
    let is_current = engine.storage.applied() == engine.log.last();
    if let Some(choice) = missing_choice(engine, core).filter(|_| is_current) {
        let change = SettingsEntry {
            version: engine.storage.settings.version(),
            choices: [(PUSH.into(), choice)].into(),
        };
        let entry = Message::entry("", &change).with_id(format!("push-{}", engine.log.last()));
        engine.appender().append_own(Message { session: Some("operator".into()), ..entry }, step);
    }
}
