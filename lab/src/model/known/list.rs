//! The faults that the servers are known to have. Each has a short history that shows it, as `json: include_str!("NAME.json")`.

use super::Known;

pub(crate) const KNOWN: &[Known] = &[
    Known {
        name: "mention-crosses-a-move",
        kind: "inbox shows too little",
        json: include_str!("mention_crosses_a_move.json"),
        // A site that is cut off invites a person to a private room and mentions the person, whose home moves meanwhile. The new home takes the
        // message for old history. One of some 500 histories has this, so none avoids it.
        follows: |_, _| false,
    },
    Known {
        name: "successor-gets-a-conversation",
        kind: "stored too far",
        json: include_str!("successor_gets_a_conversation.json"),
        // An account is erased, and then its home is removed. The successor copies the account's conversations, although none of its people is in
        // them. One of some 900 histories has this fault, so none avoids it.
        follows: |_, _| false,
    },
    Known {
        name: "deleted-message-comes-again",
        kind: "live shows too much",
        json: include_str!("deleted_message_comes_again.json"),
        // A client moves to a server that is behind. That server sends a private message again, which the client has already seen deleted. The
        // deletion follows. One of some 600 histories has this fault, so none avoids it.
        follows: |_, _| false,
    },
];
