//! The parsers of [`input`](super) in the form that the command line needs.

use std::ffi::OsStr;
use std::ops::RangeInclusive;

use clap::builder::{EnumValueParser, PossibleValue, TypedValueParser};
use clap::{Arg, Command, ValueEnum};

use crate::domain::checked::NUMBER_MAX;
use crate::domain::input::{Quantity, count, keyword, size};

/// What a parser may return.
pub(crate) trait Value: Clone + Send + Sync + 'static {}
impl<T: Clone + Send + Sync + 'static> Value for T {}

/// Accepts what `parse` reads, if it is within `range` and fits into `T`.
pub(crate) fn within<T: TryFrom<u64> + Value>(
    parse: fn(&str) -> Result<u64, String>,
    range: RangeInclusive<u64>,
) -> impl TypedValueParser<Value = T> {
    move |text: &str| match parse(text)? {
        number if !range.contains(&number) => Err(format!("{number} is not in {range:?}")),
        number => T::try_from(number).map_err(|_| format!("{number} is too large")),
    }
}

/// Accepts whole numbers from `least` up to the greatest one that every program can read in a status.
pub(crate) fn number<T: TryFrom<u64> + Value>(least: u64) -> impl TypedValueParser<Value = T> {
    within(count, least..=NUMBER_MAX)
}

/// The same for a size in bytes.
pub(crate) fn bytes<T: TryFrom<u64> + Value>(least: u64) -> impl TypedValueParser<Value = T> {
    within(size, least..=NUMBER_MAX)
}

/// The same for a time in milliseconds, which may have a unit instead.
pub(crate) fn millis(least: u64) -> impl TypedValueParser<Value = u64> {
    let parse = |text: &str| match Quantity::parse(text)? {
        Some(Quantity::Count(ms)) => Ok(ms),
        Some(Quantity::Time(time)) => Ok(time.as_millis() as u64),
        _ => Err("is neither milliseconds such as 800 nor a duration such as 2s".into()),
    };
    within(parse, least..=NUMBER_MAX)
}

/// Accepts the name of a variant of `T`.
pub(crate) fn choice<T: ValueEnum + Value>() -> impl TypedValueParser<Value = T> {
    Keyword(EnumValueParser::new())
}

/// Hands the value to another parser as a [`keyword`].
#[derive(Clone)]
pub(crate) struct Keyword<P>(pub(crate) P);

impl<P: TypedValueParser> TypedValueParser for Keyword<P> {
    type Value = P::Value;

    fn parse_ref(
        &self,
        command: &Command,
        arg: Option<&Arg>,
        value: &OsStr,
    ) -> Result<P::Value, clap::Error> {
        self.0.parse_ref(command, arg, keyword(&value.to_string_lossy()).as_ref())
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        self.0.possible_values()
    }
}
