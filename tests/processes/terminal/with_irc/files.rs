//! Uploads and downloads.

use super::*;

#[test]
fn a_file_goes_from_terminal_to_terminal_past_a_dead_server_and_irc_gets_a_link() {
    let mut cluster = cluster_with(3, &["alice", "bob"]);
    let (folder, bytes) = (tempfile::tempdir().unwrap(), vec![7; 300_000]);
    let path = folder.path().join("my \u{8ba1}.mov");
    std::fs::write(&path, &bytes).unwrap();
    let (mut alice, mut bob_at_irc) =
        (terminal(&cluster, "alice"), irc(&cluster, "bob", "echo-message"));
    alice.types(&format!("/upload '{}'\r", path.display()));
    alice.shows("uploading");
    assert!(bob_at_irc.wait_for(" NOTICE #lobby :[file] http://").contains("/#lobby/"));
    let mut bob = Terminal::start(&cluster.connect_list(0), "bob", &[], PASSWORD, true);
    bob.shows("my \u{8ba1}.mov, 293 KiB; /download #1 saves it");
    cluster.servers[0].kill();
    bob.types(&format!("/download #1 {}\r", folder.path().display()));
    bob.shows("* saved ");
    assert!(std::fs::read(folder.path().join("2-my \u{8ba1}.mov")).unwrap() == bytes);
}
