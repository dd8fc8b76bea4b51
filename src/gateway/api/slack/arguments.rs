//! The arguments of a method. They come in the query, or in a body that is JSON, a form, or a form in several parts.

use serde_json::{Map, Value};

use super::failure::{Failure, Outcome};
use crate::domain::input::json::{BODY_VALUES_MAX, parse};
use crate::gateway::api::call::{decoded, media_type_in};
use crate::gateway::api::form::fields;
use crate::system::text::decode;

/// The most fields of a form or a query.
const FIELDS_MAX: usize = 100;
/// The most items of a page.
const LIMIT_MAX: usize = 1000;

#[derive(Debug)]
pub(super) struct Arguments(Map<String, Value>);

fn bad_form(reason: &str) -> Failure {
    Failure::new("invalid_form_data", reason)
}

fn limited(fields: impl Iterator<Item = Outcome<(String, Value)>>) -> Outcome<Map<String, Value>> {
    let fields: Vec<_> = fields.take(FIELDS_MAX + 1).collect::<Outcome<_>>()?;
    if fields.len() > FIELDS_MAX {
        return Err(bad_form(&format!("a form has at most {FIELDS_MAX} fields")));
    }
    Ok(fields.into_iter().collect())
}

fn form(text: &str) -> Outcome<Map<String, Value>> {
    let plain =
        |text: &str| decoded(&text.replace('+', " ")).map_err(|error| bad_form(error.reason()));
    let pairs = text.split('&').filter(|pair| !pair.is_empty());
    limited(pairs.map(|pair| {
        let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
        Ok((plain(name)?, plain(value)?.into()))
    }))
}

fn parts(text: &str, content_type: &str) -> Outcome<Map<String, Value>> {
    let fields = fields(text, content_type, FIELDS_MAX + 1);
    let fields = fields.map_err(|error| bad_form(&error.to_string()))?;
    limited(fields.into_iter().map(|(name, value)| Ok((name, value.into()))))
}

/// The object in `text`.
pub(super) fn object(text: &[u8]) -> Outcome<Map<String, Value>> {
    match parse(text, BODY_VALUES_MAX) {
        Ok(Value::Object(fields)) => Ok(fields),
        Ok(_) => Err(Failure::new("json_not_object", "the body must be an object")),
        Err(error) => Err(Failure::new("invalid_json", error.to_string())),
    }
}

impl Arguments {
    /// A token in the `query` does not count: proxies write URLs into their logs.
    pub(super) fn parse(query: &str, content_type: &str, body: &[u8]) -> Outcome<Self> {
        let body = decode(body).map_err(|_| Failure::new("invalid_charset", "use UTF-8"))?;
        let mut all = form(query)?;
        all.remove("token");
        let media_type = media_type_in(content_type);
        all.extend(match &*media_type {
            _ if body.trim().is_empty() => Map::new(),
            "multipart/form-data" => parts(&body, content_type)?,
            // `curl -d` calls JSON a form.
            _ if media_type == "application/json" || body.starts_with('{') => {
                object(body.as_bytes())?
            }
            _ => form(&body)?,
        });
        Ok(Self(all))
    }

    /// Takes from `former` each of `names` that is absent here.
    pub(super) fn complete(&mut self, former: &Self, names: &[&str]) {
        for name in names {
            if let Some(value) = former.0.get(*name).filter(|_| self.text(name).is_none()) {
                self.0.insert((*name).into(), value.clone());
            }
        }
    }

    /// An empty argument counts as absent.
    pub(super) fn text(&self, name: &str) -> Option<String> {
        match self.0.get(name)? {
            Value::Null => None,
            Value::String(text) => Some(text.clone()).filter(|text| !text.is_empty()),
            other => Some(other.to_string()),
        }
    }

    pub(super) fn required(&self, name: &str) -> Outcome<String> {
        let missing =
            || Failure::new("invalid_arguments", format!("missing required field: {name}"));
        self.text(name).ok_or_else(missing)
    }

    pub(super) fn flag(&self, name: &str) -> Option<bool> {
        self.text(name).map(|text| text == "1" || text.eq_ignore_ascii_case("true"))
    }

    /// A list, which may be given as a string of JSON.
    pub(super) fn list(&self, name: &str) -> Outcome<Vec<Value>> {
        let value = match self.0.get(name) {
            None | Some(Value::Null) => return Ok(Vec::new()),
            Some(Value::String(text)) if text.is_empty() => return Ok(Vec::new()),
            Some(Value::String(text)) => parse(text.as_bytes(), BODY_VALUES_MAX).ok(),
            other => other.cloned(),
        };
        match value {
            Some(Value::Array(items)) => Ok(items),
            _ => Err(Failure::new("invalid_arguments", format!("{name} must be a list in JSON"))),
        }
    }

    /// The words of an argument with commas, or of a list.
    pub(super) fn words(&self, name: &str) -> Vec<String> {
        let text = self.text(name).unwrap_or_default();
        let words = text.split(',').map(|word| word.trim_matches([' ', '[', ']', '"']));
        words.filter(|word| !word.is_empty()).map(String::from).collect()
    }

    /// How many items a page should have.
    pub(super) fn limit(&self, default: usize) -> Outcome<usize> {
        let limit = self.text("limit").map_or(Ok(0), |text| text.parse::<usize>());
        let limit =
            limit.map_err(|_| Failure::new("invalid_limit", "limit must be a whole number"))?;
        Ok(if limit == 0 { default } else { limit.min(LIMIT_MAX) })
    }
}

impl From<Map<String, Value>> for Arguments {
    fn from(fields: Map<String, Value>) -> Self {
        Self(fields)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_form_of_a_request_gives_the_same_arguments() {
        let parts = "--b\r\nContent-Disposition: form-data; name=\"text\"\r\n\r\na + ü\r\n--b\r\n\
            Content-Disposition: form-data; name=\"blocks\"\r\n\r\n[1]\r\n--b--\r\n";
        for (query, media_type, body) in [
            ("text=a+%2B+%C3%BC&blocks=[1]&token=x", "", ""),
            ("", "application/x-www-form-urlencoded", "text=a+%2B+ü&blocks=%5B1%5D"),
            ("", "application/json", r#"{"text": "a + ü", "blocks": [1], "token": null}"#),
            ("text=b", "", r#"{"text": "a + ü", "blocks": "[1]"}"#),
            ("", "multipart/form-data", parts),
        ] {
            let args = Arguments::parse(query, media_type, body.as_bytes()).unwrap();
            assert_eq!((args.text("text"), args.text("token")), (Some("a + ü".into()), None));
            assert_eq!(args.list("blocks").unwrap(), [1]);
        }
        let many = "a=1&".repeat(FIELDS_MAX + 1);
        assert_eq!(Arguments::parse(&many, "", b"").unwrap_err().word, "invalid_form_data");
    }
}
