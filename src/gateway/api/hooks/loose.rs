//! Bodies as scripts write them by hand. An alert with a wrong quote must still arrive.

use std::fmt::Write;

/// The characters of Windows-1252 from the byte 0x80 on. The later ones are those of Latin-1.
const WINDOWS: &str = "€�‚ƒ„…†‡ˆ‰Š‹Œ�Ž��‘’“”•–—˜™š›œ�žŸ";

/// The text in `bytes`. What is no UTF-8 is read as Windows-1252, which Windows PowerShell sends.
pub(super) fn text(bytes: &[u8]) -> String {
    let western =
        |byte: &u8| WINDOWS.chars().nth(usize::from(byte & 0x7f)).unwrap_or(char::from(*byte));
    bytes
        .utf8_chunks()
        .flat_map(|it| it.valid().chars().chain(it.invalid().iter().map(western)))
        .collect()
}

/// `rest` as JSON. It may have single quotes, names without quotes, a comma after the last value, and the constants of Python.
pub(super) fn strict(mut rest: &str) -> String {
    let mut json = String::with_capacity(rest.len());
    while let Some(first) = rest.chars().next() {
        let end = rest.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(rest.len());
        let token;
        (token, rest) = rest.split_at(end.max(first.len_utf8()));
        match token {
            "\"" | "'" => rest = string(rest, first, &mut json),
            "," if rest.trim_start().starts_with(['}', ']']) => {}
            _ if end > 0 && rest.trim_start().starts_with(':') => json.extend(["\"", token, "\""]),
            "True" | "False" => json.push_str(&token.to_lowercase()),
            "None" => json.push_str("null"),
            _ => json.push_str(token),
        }
    }
    json
}

/// Appends the string that `text` has before its `quote`, and returns what follows. A shell fills in bare line breaks and backslashes.
fn string<'a>(text: &'a str, quote: char, json: &mut String) -> &'a str {
    let mut chars = text.chars();
    json.push('"');
    while let Some(c) = chars.next().filter(|c| *c != quote) {
        let rest = chars.as_str();
        let is_unit = || rest.get(1..5).is_some_and(|it| it.bytes().all(|c| c.is_ascii_hexdigit()));
        match (c, rest.chars().next()) {
            ('\\', Some('\'')) => json.extend(chars.next()),
            ('\\', Some(next)) if "\"\\/bfnrt".contains(next) || next == 'u' && is_unit() => {
                json.extend([c].into_iter().chain(chars.next()));
            }
            ('\\' | '"', _) => json.extend(['\\', c]),
            ('\n', _) => json.push_str("\\n"),
            (..' ', _) => _ = write!(json, "\\u{:04x}", u32::from(c)),
            _ => json.push(c),
        }
    }
    json.push('"');
    chars.as_str()
}
