//! The words of refusals that must not change, although no decision of this version depends on them.

use std::fs;
use std::path::Path;

/// The refusals that a CHAT can meet. A refused scheduled message returns to its owner with the words of its refusal, so these are part
/// of the replicated state, which must be equal on servers of different versions.
const IN_THE_REPLICATED_STATE: [&str; 28] = [
    "this room is not open to you; one of its moderators or an admin can invite you",
    "this room is archived; a moderator or an admin can restore it",
    "this room is read-only; an account with the role moderator or admin can let you write",
    "this room is moderated; one of its moderators can give you a voice",
    "you are banned from this room; one of its moderators can lift the ban",
    "you are banned from {room_id:?}",
    "this conversation belongs to two other people",
    "your role, the access list or the rules of the room do not allow this; ask an admin",
    "this needs an account; an admin can invite you",
    "guests may not do this; ask a member, or an admin for that role",
    "only an account with the role moderator or admin may do this; ask one",
    "this session has expired; start a new one",
    "this session is now connected to {node}",
    "the name {name:?} needs a password here; give it, or choose another name",
    "there is no user with this name",
    "there is no account with this name",
    "you have no message {target:?} in this room, or it was deleted",
    "there is no such file, or it has expired; a message takes 10",
    "another message has this key",
    "another change came while this one waited",
    "this is moving to another site; try again later",
    "too much waits for another site; try again later",
    "a new name needs the first site, which cannot be reached now; try again later",
    "the site that decides this cannot be reached now; try again later",
    "the site of this room was removed",
    "this name belongs to another site; its logins are managed there",
    "this site was restored, or replaced by a restored copy, and takes no changes until an operator runs: roundtable site resume",
    "this site was removed from the chat, and can only be read",
];

/// The Rust source at `path`, without tests.
fn source(path: &Path) -> String {
    let name = path.file_name().unwrap().to_string_lossy();
    if name.contains("test") {
        String::new()
    } else if path.is_dir() {
        fs::read_dir(path).unwrap().map(|entry| source(&entry.unwrap().path())).collect()
    } else if path.extension().is_some_and(|extension| extension == "rs") {
        let text = fs::read_to_string(path).unwrap();
        text.split("#[cfg(test)]\nmod tests {").next().unwrap().into()
    } else {
        String::new()
    }
}

fn assert_servers_say(phrases: impl IntoIterator<Item = String>) {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let source = ["domain", "protocol", "server"].map(|folder| source(&root.join(folder))).concat();
    let missing: Vec<String> =
        phrases.into_iter().filter(|phrase| !source.contains(phrase)).collect();
    assert!(missing.is_empty(), "these words have changed: {missing:#?}");
}

#[test]
fn the_refusals_that_enter_the_replicated_state_keep_their_words() {
    assert_servers_say(IN_THE_REPLICATED_STATE.map(|words| format!("\"{words}\"")));
}
