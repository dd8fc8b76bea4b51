//! The extensions of IRC that a client can request: <https://ircv3.net/irc/>.

/// A set of capabilities.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Capabilities(u32);

/// Each capability: its name, and its value in `CAP LS 302`.
const KNOWN: &[(&str, &str)] = &[
    ("account-notify", ""),
    ("away-notify", ""),
    ("batch", ""),
    ("cap-notify", ""),
    ("chghost", ""),
    ("draft/chathistory", ""),
    ("draft/event-playback", ""),
    ("draft/message-redaction", ""),
    ("draft/read-marker", ""),
    ("echo-message", ""),
    ("extended-join", ""),
    ("extended-monitor", ""),
    ("invite-notify", ""),
    ("labeled-response", ""),
    ("message-tags", ""),
    ("multi-prefix", ""),
    ("sasl", "PLAIN"),
    ("server-time", ""),
    ("setname", ""),
    ("standard-replies", ""),
    ("userhost-in-names", ""),
];

impl Capabilities {
    /// All known capabilities.
    pub(super) const ALL: Self = Self((1 << KNOWN.len()) - 1);

    /// Those that a server can offer. Most features need a replicated log, and a login needs passwords.
    pub(super) fn of_server(has_log: bool, has_passwords: bool) -> Self {
        let is_missing = |name: &str| match name {
            "sasl" => !has_passwords,
            "away-notify"
            | "draft/chathistory"
            | "draft/event-playback"
            | "draft/message-redaction"
            | "draft/read-marker"
            | "invite-notify" => !has_log,
            _ => false,
        };
        let names = KNOWN.iter().map(|(name, _)| *name).filter(|name| !is_missing(name));
        Self(names.filter_map(bit_of).sum())
    }

    /// Whether the set has all of `other`.
    pub(super) fn includes(self, other: Self) -> bool {
        other.0 & !self.0 == 0
    }

    /// A number that is the same for the same set.
    pub(super) fn bits(self) -> u32 {
        self.0
    }

    /// Whether the capability `name` is in the set.
    pub(super) fn has(self, name: &str) -> bool {
        bit_of(name).is_some_and(|bit| self.0 & bit != 0)
    }

    /// The capabilities in the set that change the lines for a CHAT or a DELETE.
    pub(super) fn for_chats(self) -> Self {
        let names = ["draft/message-redaction", "message-tags", "server-time"];
        Self(self.0 & names.into_iter().filter_map(bit_of).sum::<u32>())
    }

    /// The set after the client has requested `changes`: names, or names after a `-`. `None` if one of them is unknown.
    pub(super) fn after(self, changes: &str) -> Option<Self> {
        changes.split_ascii_whitespace().try_fold(self, |Self(bits), change| {
            Some(Self(match change.strip_prefix('-') {
                None => bits | bit_of(change)?,
                Some(name) => bits & !bit_of(name)?,
            }))
        })
    }

    /// The names in the set, with their values if `with_values`.
    pub(super) fn names(self, with_values: bool) -> String {
        let all = KNOWN.iter().filter(|(name, _)| self.has(name)).map(|(name, value)| {
            if value.is_empty() || !with_values {
                (*name).into()
            } else {
                format!("{name}={value}")
            }
        });
        all.collect::<Vec<_>>().join(" ")
    }
}

fn bit_of(name: &str) -> Option<u32> {
    KNOWN.binary_search_by_key(&name, |(known, _)| *known).ok().map(|index| 1 << index)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_known_capability_can_be_requested_and_removed() {
        let all = Capabilities::default().after(&Capabilities::ALL.names(false)).unwrap();
        assert_eq!((all, all), (Capabilities::ALL, Capabilities::of_server(true, true)));
        assert!(all.has("sasl") && all.names(true).contains("sasl=PLAIN"));
        let fewer = all.after("-sasl batch").unwrap();
        assert!(!fewer.has("sasl") && fewer.has("batch"));
        assert_eq!(all.after("batch unknown"), None);
    }
}
