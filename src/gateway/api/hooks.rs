//! Incoming [webhooks](crate::protocol::content::webhook) in Slack's format.
//!
//! ```text
//!   POST /hooks/NAME/SECRET    {"text":"*done*"}  or  payload=%7B%22text…    ──▶    200 ok
//! ```
//!
//! Tools compare the answer with Slack's words, so an error is one such word, too. The header `Roundtable-Reason` explains it.

use std::collections::BTreeSet;

use encoding_rs::{Encoding, UTF_8};
use percent_encoding::percent_decode_str;
use serde_json::Value;

use super::bot::Bot;
use super::call::Call;
use super::{Answer, ApiError, form, mentions, slack_ids};
use crate::domain::Token;
use crate::domain::input::json;
use crate::domain::mentions::exact::without_marks;
use crate::domain::shown_names::key_of;
use crate::gateway::slack_text;
use crate::gateway::slack_text::{Imported, SlackId};
use crate::gateway::web::response::Response;
use crate::protocol::content::reach::Missed;
use crate::protocol::content::webhook::PREFIX;
use crate::system::text::decode_as;

/// How many parts of a form are searched for the payload.
const FIELDS_MAX: usize = 100;

/// Answers a request whose path begins with [`PREFIX`].
pub(super) fn serve(call: &mut Call) -> Answer {
    let word = |status, word: &str| Response::new(status, "text/plain; charset=utf-8", word.into());
    let error = match post(call) {
        Ok(missed) => return mentions::with_header(word(200, "ok"), &missed).into(),
        Err(error) => error,
    };
    let response = match (error.code(), error.status()) {
        ("WAITING", _) => word(200, "ok"),
        ("INVALID_TOKEN", _) => word(404, "no_service"),
        ("NO_TEXT", _) => word(400, "no_text"),
        ("WRONG_CHANNEL", _) => word(404, "channel_not_found"),
        ("WRONG_METHOD", _) => word(405, "invalid_method").with_header("Allow", "POST"),
        (_, 403 | 404) => word(403, "action_prohibited"),
        (_, 413) => word(413, "msg_too_long"),
        (_, 429) => word(429, "rate_limited").with_header("Retry-After", "1"),
        (_, 500..) => word(503, "service_unavailable").with_header("Retry-After", "1"),
        (_, status) => word(status, "invalid_payload"),
    };
    let reason = error.reason().replace(|c: char| !c.is_ascii_graphic(), " ");
    response.with_header("Roundtable-Reason", &reason).into()
}

/// Returns the mentions that have missed somebody.
fn post(call: &mut Call) -> Result<Vec<Missed>, ApiError> {
    if call.head.method != "POST" {
        return Err(ApiError::new("WRONG_METHOD", "a webhook takes only POST"));
    }
    let (path, key) = (&call.head.request.path, call.key()?);
    let unknown = || ApiError::new("INVALID_TOKEN", "this webhook is unknown or revoked");
    let parts =
        path.strip_prefix(PREFIX).and_then(|rest| rest.trim_end_matches('/').split_once('/'));
    let (name, secret) = parts.ok_or_else(unknown)?;
    let secret = Token::parse(secret).ok_or_else(unknown)?;
    let mut found = call.client.server.webhook(name, &secret);
    if found.is_none() {
        call.client.await_accounts(&secret)?;
        found = call.client.server.webhook(name, &secret);
    }
    let (token, room) = found.ok_or_else(unknown)?;
    let content_type = call.content_type();
    let (mut bot, body) = call.bot_and_body(token)?;
    let most = bot.client.facts().frame_bytes_max;
    let Payload { text, channel, .. } = payload_with_names(&bot, body, content_type)?;
    if !is_own_room(&bot, &channel, &room) {
        let reason = "a webhook posts only into its own room; remove the field channel, or make a webhook there";
        return Err(ApiError::new("WRONG_CHANNEL", reason));
    }
    // Markdown can be several times as long as its source, and posting makes copies.
    if text.len() > most {
        let reason = format!("as Markdown, a text has at most {most} bytes (--frame-bytes-max)");
        return Err(ApiError::new("TOO_LARGE", reason));
    }
    // A repeat has the same key, even if its names have got other marks.
    let plain = without_marks(&text);
    let key = key.map(|key| bot.keyed(key, &["message", &room, plain.as_ref().unwrap_or(&text)]));
    bot.post(&room, &text.as_str().into(), key)?;
    Ok(bot.missed_by(&text, &room))
}

/// Whether `channel` is empty, or names the webhook's `own` room.
fn is_own_room(bot: &Bot, channel: &str, own: &str) -> bool {
    let (server, name) = (bot.client.server, channel.trim_start_matches('#'));
    let key = key_of(name);
    name.is_empty()
        || !key.is_empty() && key == key_of(&server.title_of(own).0) && !name.starts_with('@')
        || name.eq_ignore_ascii_case(own) && server.is_plain_room(own)
        || slack_ids::destination_of(server, name, &bot.name).is_some_and(|room| room == own)
}

/// What a body asks for.
#[derive(Debug)]
pub(super) struct Payload {
    text: String,
    /// May be empty.
    channel: String,
    /// The ids in the text for which no name was given.
    unknown: BTreeSet<SlackId>,
}

/// The payload in `body`, with the names for its ids. No server is asked while a body is parsed, so that may happen twice.
fn payload_with_names(bot: &Bot, body: Vec<u8>, content_type: &str) -> Result<Payload, ApiError> {
    let parse = |imported| {
        bot.client.seats.parse(&body, |body| parse_payload((body, content_type), &imported))
    };
    let mut payload = parse(Imported::new())?;
    let imported = slack_ids::names_of(bot.client.server, std::mem::take(&mut payload.unknown));
    if imported.is_empty() { Ok(payload) } else { parse(imported) }
}

/// The payload in `body`. Of its media type only the parameters count: `curl -d` calls JSON a form.
pub(super) fn parse_payload(
    (body, content_type): (&[u8], &str),
    imported: &Imported,
) -> Result<Payload, ApiError> {
    let charset = form::parameter(content_type, "charset");
    let encoding = charset.and_then(|label| Encoding::for_label(label.as_bytes())).unwrap_or(UTF_8);
    let body = text_in(encoding, body)?;
    let fields = form::fields(&body, content_type, FIELDS_MAX).unwrap_or_default();
    let part = fields.iter().find(|(name, _)| name == "payload").map(|(_, payload)| &**payload);
    // Scripts do not always encode their form.
    let unencoded = parse(body.strip_prefix("payload=").or(part).unwrap_or(&body));
    let payload = unencoded.or_else(|error| {
        let value = body.split('&').find_map(|it| it.strip_prefix("payload=")).ok_or(error)?;
        let bytes: Vec<u8> = percent_decode_str(&value.replace('+', " ")).collect();
        parse(&text_in(encoding.output_encoding(), &bytes)?)
    })?;
    if !payload["thread_ts"].is_null() && payload["thread_ts"] != "" {
        return Err(ApiError::invalid("a webhook cannot post into a thread; use chat.postMessage"));
    }
    let (text, unknown) = slack_text::of_webhook(&payload, imported);
    if text.trim().is_empty() {
        return Err(ApiError::new(
            "NO_TEXT",
            "the message is empty: text, blocks and attachments have nothing to show",
        ));
    }
    let channel = payload["channel"].as_str().unwrap_or_default().trim().into();
    Ok(Payload { text, channel, unknown })
}

fn text_in(encoding: &'static Encoding, bytes: &[u8]) -> Result<String, ApiError> {
    decode_as(encoding, bytes).map_err(|_| {
        let remedy = "send UTF-8, or name the charset in Content-Type";
        ApiError::invalid(format!("the body is no text in {}; {remedy}", encoding.name()))
    })
}

/// The object in `json`. Scripts write it by hand, so it may be JSON5.
fn parse(json: &str) -> Result<Value, ApiError> {
    match json::parse_json5(json.as_bytes()) {
        Ok(object @ Value::Object(_)) => Ok(object),
        Ok(_) => Err(ApiError::invalid("the payload is no object")),
        Err(error) => {
            Err(ApiError::invalid(format!("the payload cannot be read as JSON: {error}")))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text_of(body: &[u8]) -> Result<String, ApiError> {
        Ok(parse_payload((body, ""), &Imported::new())?.text)
    }
    use crate::system::text::tests::{as_saved, as_utf16};

    #[test]
    fn half_an_emoji_is_replaced() {
        assert_eq!(text_of(br#"{"text": "cut \ud83d"}"#).unwrap(), "cut \u{fffd}");
    }

    #[test]
    fn what_scripts_make_of_json_is_read() {
        let table: [(&[u8], &str); 4] = [
            (br#"{'text': 'it\'s "done"', 'mrkdwn': true, 'icon': null}"#, "it's \"done\""),
            (br#"{text: "it's, }", n: -1e3, blocks: [],}"#, "it's, }"),
            (br#"{"text": "C:\\Data\/\u00e9 \ud83d\ude42"}"#, "C:\\Data/é 🙂"),
            (b"{\"text\": \"\x1b[31mred\"}", "\x1b[31mred"),
        ];
        for (body, text) in table {
            assert_eq!(text_of(body).unwrap(), text);
        }
    }

    #[test]
    fn what_is_no_json5_is_refused() {
        for body in [
            "{'text': 'a', 'mrkdwn': True}",
            "{'text': 'a', 'icon': None}",
            r#"{"text": "C:\Data\users"}"#,
            "{\"text\": \"a\nb\"}",
        ] {
            let refusal = text_of(body.as_bytes()).unwrap_err();
            assert_eq!(refusal.status(), 400, "{body}");
            assert!(refusal.reason().starts_with("the payload cannot be read as JSON"), "{body}");
        }
    }

    #[test]
    fn another_encoding_than_utf_8_must_be_declared() {
        let [unmarked, _] = as_utf16(r#"{"text": "für 5 €"}"#);
        let table: [(&[u8], &str); 3] = [
            (b"{\"text\": \"f\xfcr 5 \x80\"}", "application/json; charset=windows-1252"),
            (b"payload=%7B%22text%22%3A%22f%FCr+5+%80%22%7D", "a/b;Charset=\"ISO-8859-1\""),
            (&unmarked, "application/json; charset=utf-16le"),
        ];
        for (body, content_type) in table {
            let payload = parse_payload((body, content_type), &Imported::new()).unwrap();
            assert_eq!(payload.text, "für 5 €");
            let refusal = text_of(body).unwrap_err();
            assert_eq!(refusal.status(), 400, "{content_type}");
            assert!(refusal.reason().starts_with("the body is no text in UTF-8"), "{content_type}");
        }
    }

    #[test]
    fn a_payload_is_json_or_a_form() {
        let bodies = [
            "{\n\t\"text\": \"*a* + b & \\\"100%\\\"\\n\\u0001c\", \"channel\": \"#other\"}\n",
            r#"payload={"text": "*a* + b & \"100%\"\nc"}"#,
            "x=1&payload=%7B%22text%22%3A+%22*a*+%2B+b+%26+%5C%22100%25%5C%22%5Cnc%22%7D",
        ];
        for body in bodies.into_iter().flat_map(as_saved) {
            assert_eq!(text_of(&body).unwrap(), "**a** + b & \"100%\"\nc");
        }
        for (body, code) in
            [("", "INVALID_FIELD"), ("[]", "INVALID_FIELD"), ("{\"text\":null}", "NO_TEXT")]
        {
            assert_eq!(text_of(body.as_bytes()).unwrap_err().code(), code, "{body}");
        }
    }
}
