//! Faults on purpose, which the simulation of sites must find. Only unit tests have them.

/// The released [`Planted`](crate::server::planted::Planted) cannot grow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    /// A message counts as stored when it enters the outbox, so its repeat is acknowledged.
    EarlyAck,
    /// A late message keeps the time of its home, which may be before a read marker.
    BornRead,
    /// A row does not wait for the accounts that it names.
    UnknownSender,
    /// A new link does not compare the rooms.
    LostLastMessage,
}

thread_local! {
    pub(crate) static PLANTED: std::cell::Cell<Option<Fault>> = const { std::cell::Cell::new(None) };
}

impl Fault {
    pub(crate) fn is_planted(self) -> bool {
        cfg!(test) && PLANTED.get() == Some(self)
    }
}
