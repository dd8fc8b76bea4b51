//! The sections of a sidebar, and the end of a status. `tests/operation/test_personal.py` has backups, archives and the logo.

use super::*;
use crate::protocol::content::personal::{SECTIONS_MAX, STATUS_MS_MAX};

const HOUR_MS: u64 = 3_600_000;
const YEAR_MS: u64 = 365 * 24 * HOUR_MS;

impl Team {
    fn arrange(&mut self, user: &End, change: Value) {
        self.done(user, "PROFILE", "", json!({ "section": change }));
    }

    fn sections(&mut self, user: &End) -> Value {
        self.done(user, "HOME", "", json!({}))["sections"].clone()
    }

    /// The status of bob, on which HOME, PEOPLE and PRESENCE must agree.
    fn status_of_bob(&mut self) -> Value {
        let ([alice, bob, _], names) = (self.users.clone(), json!({"names": ["bob"]}));
        let own = self.done(&bob, "HOME", "", json!({}))["card"]["status"].clone();
        assert_eq!(self.done(&alice, "PEOPLE", "", names.clone())["people"][0]["status"], own);
        self.cluster.advance(1100);
        assert_eq!(self.done(&alice, "PRESENCE", "", names)["cards"]["bob"]["status"], own);
        own
    }

    fn set_status(&mut self, status: &str, lasts_ms: u64) {
        let bob = self.users[1].clone();
        self.done(&bob, "PROFILE", "", json!({"status": status, "status_lasts_ms": lasts_ms}));
    }
}

#[test]
fn two_devices_change_sections_without_overwriting_each_other() {
    let mut team = Team::new();
    let ([alice, desk, _], phone) = (team.users.clone(), team.cluster.connect("n3"));
    team.log_in(&phone, "bob", json!({"password": "sesame"}));
    team.arrange(&desk, json!({"kind": "add", "id": "a", "name": " Tea\ttalk "}));
    team.arrange(&phone, json!({"kind": "add", "id": "b", "name": "People"}));
    team.arrange(&desk, json!({"kind": "put", "id": "b", "room_id": "lobby"}));
    team.arrange(&phone, json!({"kind": "put", "id": "a", "room_id": "lobby"}));
    team.arrange(&desk, json!({"kind": "put", "id": "b", "room_id": "alice+bob"}));
    team.arrange(&phone, json!({"kind": "rename", "id": "b", "name": "Friends"}));
    team.arrange(&desk, json!({"kind": "collapse", "id": "b", "collapsed": true}));
    team.arrange(&phone, json!({"kind": "move", "id": "b", "before": "a"}));
    let friends = json!({"id": "b", "name": "Friends", "collapsed": true, "rooms": ["alice+bob"]});
    let tea = json!({"id": "a", "name": "Tea talk", "rooms": ["lobby"]});
    assert_eq!(team.sections(&desk), json!([friends, tea]));
    assert_eq!(team.sections(&alice), json!([]));
    team.arrange(&desk, json!({"kind": "remove", "id": "a"}));
    for (change, code) in [
        (json!({"kind": "put", "id": "a", "room_id": "alice+bob"}), "NOT_ALLOWED"),
        (json!({"kind": "put", "id": "b", "room_id": "alice+carol"}), "NOT_ALLOWED"),
        (json!({"kind": "rename", "id": "b", "name": " "}), "INVALID_FIELD"),
        (json!({"kind": "add", "id": "c", "name": "x".repeat(101)}), "INVALID_FIELD"),
        (json!({"kind": "add", "id": "", "name": "x"}), "INVALID_FIELD"),
    ] {
        assert_eq!(
            team.refused(&phone, "PROFILE", "", json!({"section": change})),
            code,
            "{change}"
        );
    }
    assert_eq!(team.sections(&phone), json!([friends]));
    for number in 1..SECTIONS_MAX {
        team.arrange(&desk, json!({"kind": "add", "id": number.to_string(), "name": "More"}));
    }
    let another = json!({"section": {"kind": "add", "id": "c", "name": "More"}});
    assert_eq!(team.refused(&desk, "PROFILE", "", another), "NOT_ALLOWED");
    team.check_states();
}

#[test]
fn a_section_does_not_name_a_room_that_its_owner_may_no_longer_read() {
    let mut team = Team::new();
    let [alice, bob, _] = team.users.clone();
    team.done(&alice, "CREATE", "plans", json!({}));
    team.arrange(&bob, json!({"kind": "add", "id": "a", "name": "Work"}));
    let put = json!({"section": {"kind": "put", "id": "a", "room_id": "plans"}});
    assert_eq!(team.refused(&bob, "PROFILE", "", put.clone()), "NOT_ALLOWED");
    team.done(&alice, "INVITE", "plans", json!({"user": "bob"}));
    team.done(&bob, "PROFILE", "", put);
    assert_eq!(team.sections(&bob)[0]["rooms"], json!(["plans"]));
    team.done(&alice, "INVITE", "plans", json!({"user": "bob", "remove": true}));
    assert_eq!(team.sections(&bob), json!([{"id": "a", "name": "Work"}]));
}

#[test]
fn nobody_gets_a_status_after_its_end() {
    let mut team = Team::new();
    let bob = team.users[1].clone();
    team.set_status("lunch", 5000);
    assert_eq!(team.status_of_bob(), "lunch");
    team.cluster.advance(4000);
    assert_eq!(team.status_of_bob(), Value::Null);
    team.set_status("lunch", 2000);
    team.done(&bob, "PROFILE", "", json!({"status": "from an older client"}));
    team.cluster.advance(2000);
    assert_eq!(team.status_of_bob(), "from an older client");
    for change in [
        json!({"status_lasts_ms": 1}),
        json!({"status": "x", "status_lasts_ms": STATUS_MS_MAX + 1}),
    ] {
        assert_eq!(team.refused(&bob, "PROFILE", "", change), "INVALID_FIELD");
    }
    team.check_states();
}

#[test]
fn a_clock_that_was_ahead_neither_deletes_nor_prolongs_a_status() {
    let mut team = Team::new();
    let bob = team.users[1].clone();
    let set_clocks = |team: &mut Team, ms| {
        team.cluster.set_wall_unconfirmed(ms);
        team.cluster.advance(3000);
        team.say(&bob, "lobby", "the log has the time");
    };
    team.set_status("before", HOUR_MS);
    set_clocks(&mut team, YEAR_MS);
    set_clocks(&mut team, 0);
    assert_eq!(team.status_of_bob(), "before");
    set_clocks(&mut team, YEAR_MS);
    team.set_status("meanwhile", HOUR_MS);
    set_clocks(&mut team, 0);
    assert_eq!(team.status_of_bob(), "meanwhile");
    set_clocks(&mut team, HOUR_MS);
    assert_eq!(team.status_of_bob(), Value::Null);
    team.check_states();
}
