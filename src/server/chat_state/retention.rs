//! The retention that a room or a conversation has brought from another site.
//!
//! Each site has its own `retain` and `retain-room`. If they differ between a room's former home and its next one, the next home keeps the
//! former rule for that room, and a FORGET spares the room. That ends when an operator sets `retain` there, or names the room in `retain-room`.

pub(crate) use crate::protocol::entry::settings::{Retention, Retentions};

/// Removes from `retentions` those that end when the setting `name` gets this `value`.
pub(crate) fn end_by_setting(retentions: &mut Retentions, name: &str, value: &str) {
    match name {
        "retain" => retentions.clear(),
        "retain-room" => {
            for (room_id, _) in value.split(',').filter_map(|item| item.split_once('=')) {
                retentions.remove(room_id);
            }
        }
        _ => {}
    }
}
