//! The settings in which a chat has become safer between two of its states. A restore to the earlier state keeps them.

use std::collections::BTreeSet;
use std::time::Duration;

use super::{Rules, values_of};
use crate::domain::SecretText;
use crate::protocol::content::settings::Values;
use crate::server::chat_state::ReplicatedStorage;
use crate::server::settings::{Retain, RoomAge};

/// Each setting for logins, its strict value, and a value that is stricter still.
const STRICT: [(&str, &str, &str); 3] =
    [("guests", "no", ""), ("registration", "closed", ""), ("passwords", "with-code", "no")];

/// The values with which the `earlier` state admits nobody, and deletes nothing, that the `later` one would not.
pub(crate) fn added_protections(earlier: &ReplicatedStorage, later: &ReplicatedStorage) -> Values {
    let [old, new] =
        [earlier, later].map(|state| values_of(state.settings.choices().clone(), None));
    let mut kept = Values::new();
    for (name, strict, stricter) in STRICT {
        let [before, after] = [&old, &new].map(|values| values.get(name).map(|text| &*text.0));
        if after == Some(strict) && before != after && before != Some(stricter) {
            kept.insert(name.into(), SecretText(strict.into()));
        }
    }
    let [old, new] = [old, new].map(|values| Rules::default().with(&values));
    let mut longer = old.clone();
    longer.retain = match (old.retain, new.retain) {
        (Retain::Age(one), Retain::Age(other)) => Retain::Age(one.max(other)),
        (Retain::Bytes(one), Retain::Bytes(other)) => Retain::Bytes(one.max(other)),
        _ => Retain::Everything,
    };
    // A new value also replaces the retention that rooms have brought from other sites.
    if longer.retain != old.retain && !earlier.settings.retentions.is_empty() {
        longer.retain = Retain::Everything;
    }
    let named = old.retain_rooms.iter().chain(&new.retain_rooms).map(|named| &named.room_id);
    for room_id in BTreeSet::from_iter(named) {
        let [age, later_age] =
            [&longer, &new].map(|rules| rules.age_in(room_id).unwrap_or(Duration::MAX));
        let is_named = new.retain_rooms.iter().any(|named| named.room_id == *room_id);
        let escapes_size =
            is_named && matches!(longer.retain, Retain::Bytes(_)) && !longer.spares(room_id);
        if (later_age > age || escapes_size) && !earlier.rights().is_unused(room_id) {
            longer.retain_rooms.retain(|named| named.room_id != *room_id);
            longer.retain_rooms.push(RoomAge { room_id: room_id.clone(), age: later_age });
        }
    }
    let changed = longer.texts().into_iter().zip(old.texts()).filter(|(new, old)| new != old);
    kept.extend(changed.map(|((name, text), _)| (name.into(), SecretText(text))));
    kept
}
