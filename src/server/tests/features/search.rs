//! SEARCH in the node. The tests play the part of the thread that has the index.

use super::*;
use crate::protocol::Message;
use crate::protocol::content::{SearchPage, SearchRequest};
use crate::server::replicated_log::LogEngine;
use crate::server::test_cluster::add_account;

fn search(cluster: &mut TestCluster, client: &End, query: &str) {
    let asked = SearchRequest { query: query.into(), ..SearchRequest::default() };
    cluster.say(client, Envelope::typed("SEARCH", "").with_id("s").with_content(&asked));
}

/// A server that queues searches.
fn serving() -> TestCluster {
    let (mut cluster, (wake, _)) = (open(), crossbeam_channel::bounded(1));
    cluster.step(&"n1".into(), |node, _| {
        node.parts::<LogEngine>().unwrap().0.services.search.serve(wake);
    });
    cluster
}

/// Lets the next search find `messages`. Returns the rooms in its query.
fn finish(cluster: &mut TestCluster, messages: Vec<Message>) -> Option<Vec<String>> {
    let marks = vec![Vec::new(); messages.len()];
    let page = SearchPage { messages, marks, ..SearchPage::default() };
    let rooms = cluster.step(&"n1".into(), |node, step| {
        let (engine, core) = node.parts::<LogEngine>()?;
        let job = engine.services.search.next_job()?;
        engine.services.search.searched(core, &job, (page, 1), step);
        Some(job.query.rooms)
    });
    cluster.advance(100);
    rooms
}

#[test]
fn a_server_without_an_index_says_so() {
    let mut cluster = open();
    let alice = cluster.member("n1", "alice", "lobby");
    search(&mut cluster, &alice, "tea");
    assert_eq!(got(&mut cluster, &alice), ["ERROR UNSUPPORTED"]);
}

#[test]
fn a_message_that_is_deleted_during_a_search_or_is_of_others_is_not_sent() {
    let mut cluster = serving();
    let alice = cluster.member("n1", "alice", "lobby");
    let eve = cluster.client("n1", "eve");
    for (room_id, id) in [("lobby", "a"), ("lobby", "b"), ("alice+alice", "c")] {
        cluster.chat(&alice, room_id, id);
    }
    let storage = &cluster.node("n1").log_engine().unwrap().storage;
    let found = ["lobby", "alice+alice"].into_iter().flat_map(|room_id| storage.messages(room_id));
    let found: Vec<Message> = found.map(|entry| Message::clone(&entry)).collect();
    assert_eq!(found.len(), 3);
    cluster.take(&eve);
    search(&mut cluster, &eve, "tea");
    delete(&mut cluster, &alice, "d", "a");
    finish(&mut cluster, found);
    let page: SearchPage = cluster.take(&eve)[0].content.parse().unwrap();
    let messages: Vec<_> = page.messages.iter().map(Message::to_envelope).collect();
    assert_eq!((codes(&messages), page.marks.len()), (vec!["CHAT b".into()], 1));
}

#[test]
fn users_take_turns_and_a_client_that_is_gone_loses_its_turn() {
    let mut cluster = serving();
    cluster
        .manage("n1", &add_account("alice", "open sesame", crate::protocol::content::Role::Member));
    let mut clients = Vec::new();
    for room_id in ["a", "b", "c"] {
        let guest = cluster.member("n1", room_id, room_id);
        cluster.chat(&guest, room_id, "m");
        clients.push((guest, format!("#{room_id}")));
    }
    let join = ClientJoin { password: Some("open sesame".into()), ..joining("laptop") };
    clients.push((hello(&mut cluster, "alice", &join), "#a #b".into()));
    cluster.advance(500);
    for (client, query) in &clients {
        search(&mut cluster, client, query);
    }
    cluster.hang_up(&clients[1].0);
    let order = std::iter::from_fn(|| finish(&mut cluster, Vec::new()).map(|rooms| rooms.concat()));
    assert_eq!(order.collect::<Vec<_>>(), ["a", "ab", "c"], "the guests have one address");
}
