//! A site of a release before 0.9.

use super::world::World;

#[test]
fn a_site_whose_beats_name_no_version_gets_no_messages() {
    let mut world = World::team(1, 1);
    world.too_old = Some(1);
    world.advance(2000);
    world.say("ann", "lobby", "unheard");
    world.advance(6000);
    let has_it = |world: &World| {
        world.state(1).messages("lobby").iter().any(|message| message.content.text() == "unheard")
    };
    assert!(!has_it(&world));
    world.too_old = None;
    world.advance(10_000);
    assert!(has_it(&world));
}
