//! The versions of the rules by which entries are applied.

/// The version whose rules decide what an entry does. Each version includes the rules of the earlier ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RulesVersion {
    #[default]
    /// The number of each is the minor number of its release.
    V0_2 = 2,
    /// Details of messages, and the rooms of accounts. They begin with the first conversion.
    V0_3,
    V0_4,
    V0_5,
    V0_6,
    V0_7,
    V0_8,
    V0_9,
    V0_10,
}
