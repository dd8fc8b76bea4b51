//! The parts of a request: its token, its parameters and its body.

use std::io::{self, Read};

use percent_encoding::percent_decode_str;

use super::ApiError;
use super::bot::{Bot, Client};
use crate::domain::checked::NUMBER_MAX;
use crate::domain::{Index, Token};
use crate::gateway::web::body::Body;
use crate::gateway::web::request::{Head, Length};

/// The longest Idempotency-Key, in bytes.
const KEY_BYTES_MAX: usize = 1024;
/// How much of an unknown name an error repeats, in bytes.
const NAME_BYTES_SHOWN: usize = 64;

/// A request that is being answered.
pub(super) struct Call<'a, 'b, 'c> {
    pub(super) head: &'b Head,
    pub(super) body: &'b mut Body<'c>,
    pub(super) client: &'b mut Client<'a>,
}

/// The media type in the header `content_type`, in lower case and without parameters.
pub(super) fn media_type_in(content_type: &str) -> String {
    content_type.split(';').next().unwrap_or_default().trim().to_ascii_lowercase()
}

impl<'a, 'b> Call<'a, 'b, '_> {
    /// The token in the header Authorization, or the one that stands for the JWT there.
    pub(super) fn token(&self) -> Result<Token, ApiError> {
        let of_jwt = || self.client.jwt.as_ref()?.token();
        token_in(self.bearer()?).or_else(of_jwt).ok_or_else(ApiError::invalid_token)
    }

    /// The text in that header.
    pub(super) fn bearer(&self) -> Result<&'b str, ApiError> {
        let parts = self.head.header("authorization").and_then(|value| value.split_once(' '));
        let (_, token) = parts
            .filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"))
            .ok_or_else(|| ApiError::new("TOKEN_NEEDED", "the request has no token"))?;
        Ok(token)
    }

    /// The bot whose token the request has.
    pub(super) fn bot(&mut self) -> Result<Bot<'a, '_>, ApiError> {
        let token = self.token()?;
        self.client.bot(token)
    }

    /// The bot that has `token`, and the body. That is read only if the token is valid. The bot has its seat.
    pub(super) fn bot_and_body(
        &mut self,
        token: Token,
    ) -> Result<(Bot<'a, '_>, Vec<u8>), ApiError> {
        let mut bot = self.client.bot(token)?;
        let (most, mut bytes) = (bot.client.facts().frame_bytes_max as u64, Vec::new());
        let too_large = || {
            ApiError::new(
                "TOO_LARGE",
                format!("a body has at most {most} bytes (--frame-bytes-max)"),
            )
        };
        if matches!(self.head.length, Length::Bytes(length) if length > most) {
            return Err(too_large());
        }
        let count = self.body.take(most + 1).read_to_end(&mut bytes).map_err(unread)?;
        bytes.shrink_to_fit();
        if count as u64 > most { Err(too_large()) } else { bot.sit_down().map(|_| (bot, bytes)) }
    }

    /// The header Content-Type, or an empty text.
    pub(super) fn content_type(&self) -> &'b str {
        self.head.header("content-type").unwrap_or_default()
    }

    /// The media type of the body.
    pub(super) fn media_type(&self) -> String {
        media_type_in(self.content_type())
    }

    /// The header Idempotency-Key. An empty one is an error: a script has not set its variable.
    pub(super) fn key(&self) -> Result<Option<&'b str>, ApiError> {
        let key = self.head.header("idempotency-key");
        if key.is_some_and(|key| key.is_empty() || key.len() > KEY_BYTES_MAX) {
            let reason = format!("an Idempotency-Key has 1 to {KEY_BYTES_MAX} ASCII characters");
            return Err(ApiError::invalid(reason));
        }
        Ok(key)
    }

    /// Refuses a query with a parameter that is not `known`.
    pub(super) fn must_have_only(&self, known: &[&str]) -> Result<(), ApiError> {
        let pairs = self.head.query.split('&').filter(|pair| !pair.is_empty());
        let names = pairs.map(|pair| pair.split_once('=').map_or(pair, |(name, _)| name));
        must_be_among("parameter", names, known)
    }

    /// The parameter `name` of the query.
    pub(super) fn text(&self, name: &str) -> Result<Option<String>, ApiError> {
        form_value(&self.head.query, name)
    }

    /// The same for a number.
    pub(super) fn number(&self, name: &str) -> Result<Option<Index>, ApiError> {
        self.text(name)?.map(|text| number_of(name, &text)).transpose()
    }

    /// The parameter `name`, which is `true` or `false`. An empty one counts as absent.
    pub(super) fn flag(&self, name: &str) -> Result<Option<bool>, ApiError> {
        let text = self.text(name)?.filter(|text| !text.is_empty());
        let invalid = |_| ApiError::invalid(format!("{name} must be true or false"));
        text.map(|text| text.parse().map_err(invalid)).transpose()
    }
}

/// The token in `text`. Some programs for Slack insist on its prefixes, so these may stand in front.
pub(super) fn token_in(text: &str) -> Option<Token> {
    Token::parse(
        ["xoxb-", "xapp-"].iter().find_map(|prefix| text.strip_prefix(prefix)).unwrap_or(text),
    )
}

/// Refuses the first of `names` that is not `known`. `what` is a noun, such as "field".
pub(super) fn must_be_among<'n>(
    what: &str,
    mut names: impl Iterator<Item = &'n str>,
    known: &[&str],
) -> Result<(), ApiError> {
    let Some(name) = names.find(|name| !known.contains(name)) else { return Ok(()) };
    let known = if known.is_empty() { "none".into() } else { known.join(", ") };
    let name = &name[..name.floor_char_boundary(NAME_BYTES_SHOWN)];
    Err(ApiError::invalid(format!("there is no {what} {name:?}; this request takes {known}")))
}

/// Refuses the body that `curl -F` sends.
pub(super) fn must_be_single(media_type: &str) -> Result<(), ApiError> {
    if media_type.starts_with("multipart/") {
        return Err(ApiError::new("WRONG_MEDIA_TYPE", "the API takes no body with several parts"));
    }
    Ok(())
}

/// The error for a body that did not arrive.
pub(super) fn unread(error: io::Error) -> ApiError {
    ApiError::new("INVALID_BODY", format!("the body cannot be read: {error}"))
}

/// `text` without its percent-encoding.
pub(super) fn decoded(text: &str) -> Result<String, ApiError> {
    let decoded = percent_decode_str(text).decode_utf8();
    Ok(decoded.map_err(|_| ApiError::invalid("a percent-encoded text is not UTF-8"))?.into())
}

/// The value of `name` in a query or a form. Several values are joined by commas.
pub(super) fn form_value(form: &str, name: &str) -> Result<Option<String>, ApiError> {
    let pairs = form.split('&').map(|pair| pair.split_once('=').unwrap_or((pair, "")));
    let values: Vec<&str> = pairs.filter(|(its, _)| *its == name).map(|(_, value)| value).collect();
    (!values.is_empty()).then(|| decoded(&values.join(",").replace('+', " "))).transpose()
}

/// The number in `text`, which is the value of `name`.
pub(super) fn number_of(name: &str, text: &str) -> Result<Index, ApiError> {
    let number = text.parse().ok().filter(|number| *number < NUMBER_MAX && !text.starts_with('+'));
    number.ok_or_else(|| ApiError::invalid(format!("{name} must be a whole number below 2^53")))
}
