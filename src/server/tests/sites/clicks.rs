//! The private replies of bots between sites.

use serde_json::json;

use super::people::{Person, orders_for};
use super::world::World;

#[test]
fn a_site_of_version_0_6_gets_no_packet_that_it_cannot_read() {
    let mut world = World::team(1, 1);
    world.without_clicks = Some(1);
    let [add, token] = orders_for("ci", "member");
    for order in [add, json!({"kind": "revoke", "name": "ci"}), token] {
        assert_eq!(world.order(0, "ACCOUNT", order), json!({"kind": "done"}));
    }
    world.people.insert("ci".into(), Person::new(0, "ci"));
    world.enter("ci", "lobby");
    let panel = json!({"controls": [{"id": "go", "label": "Go"}]});
    world.say("ci", "lobby", &format!("\u{1}TAGS +roundtable/panel={panel}\u{1}[Go]"));
    world.advance(2000);
    let reply = json!({"kind": "reply", "id": "bob.=.lobby.1", "text": "psst"});
    world.done("ci", "COMMAND", "", reply);
    world.advance(6000);
    world.agree();
}
