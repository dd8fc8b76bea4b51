//! Counts the frames that each action sends to a page which shares no room with its sender, and knows nobody.

use super::actions::{Round, actions, page_greeting};
use super::*;

#[test]
fn a_bystander_gets_only_what_is_meant_for_all() {
    let mut team = Team::for_rounds();
    team.cluster.account("n1", "dora", "sesame");
    let (dora, mut join) = (team.cluster.connect("n2"), page_greeting());
    join["password"] = "sesame".into();
    team.cluster.say(&dora, Envelope::typed("CLIENT_JOIN", "dora").with_content(&join));
    team.cluster.advance(300);
    for kind in ["JOIN_ROOM", "FOLLOW", "ROSTER"] {
        team.done(&dora, kind, "garden", json!({}));
    }
    let frames = |team: &mut Team| {
        team.cluster.advance(1200);
        team.cluster.take(&dora).iter().map(Envelope::type_name).collect::<Vec<_>>()
    };
    frames(&mut team);

    let mut round = Round::new(0);
    for action in actions() {
        round.play(&mut team, &action);
        let wanted = Vec::from_iter((action.kind == "TEAM").then_some("HOME"));
        let frames = frames(&mut team);
        round.take_answers(&mut team, &action);
        assert_eq!(frames, wanted, "{}", action.line);
    }
}
