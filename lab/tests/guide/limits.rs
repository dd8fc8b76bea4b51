//! The numbers in `docs/reference/limits.md` are [generated](crate::generated) from constants, in Rust and in the page's scripts.
//!
//! A person writes each row: what is limited, the value with its unit, and a link to the constant. The test replaces only the number.

use crate::generated::assert_current;
use crate::page::{files, read};

const PAGE: &str = "docs/reference/limits.md";
const DAY_MS: u64 = 24 * 3_600_000;
/// Each unit of the page in bytes or milliseconds, and the word for it in the names of constants and of `Duration`'s functions.
const UNITS: [(&str, u64, &str); 11] = [
    ("KiB", 1 << 10, "kib"),
    ("MiB", 1 << 20, "mib"),
    ("GiB", 1 << 30, "gib"),
    ("TiB", 1 << 40, "tib"),
    ("kB", 1000, "kb"),
    ("ms", 1, "millis"),
    ("second", 1000, "secs"),
    ("minute", 60_000, "mins"),
    ("hour", 3_600_000, "hours"),
    ("day", DAY_MS, "days"),
    ("year", 365 * DAY_MS, "years"),
];

type Operation = fn(u64, u64) -> u64;

/// The right side of the definition of `name` in `source`.
fn definition<'a>(source: &'a str, name: &str) -> Option<&'a str> {
    let start = [':', ' '].iter().find_map(|end| source.find(&format!("const {name}{end}")))?;
    Some(source[start..].split_once('=')?.1.split_once(';')?.0.trim())
}

/// The value of `expression`, which has no parentheses except those of a `Duration`. A duration is in milliseconds.
fn value_of(expression: &str, source: &str) -> u64 {
    let value = |part: &str| value_of(part.trim(), source);
    if let Some((unit, count)) =
        expression.strip_prefix("Duration::from_").and_then(|call| call.split_once('('))
    {
        let (_, factor, _) = UNITS.iter().find(|(.., word)| *word == unit).expect(expression);
        return factor * value(count.trim_end_matches(')'));
    }
    // The operators that bind least come first.
    let operators: [(&str, Operation); 5] = [
        ("<<", |left, right| left << right),
        ("+", |left, right| left + right),
        ("-", |left, right| left - right),
        ("/", |left, right| left / right),
        ("*", |left, right| left * right),
    ];
    for (sign, operation) in operators {
        if let Some((left, right)) = expression.rsplit_once(sign) {
            assert!(sign != "/" || !right.contains('*'), "{expression}: multiply first");
            return operation(value(left), value(right));
        }
    }
    expression.replace('_', "").parse().unwrap_or_else(|_| constant(expression, source))
}

/// The value of the constant `name`: that of `source`, or else the one on which all files of the server agree.
fn constant(name: &str, source: &str) -> u64 {
    let name = name.rsplit("::").next().unwrap();
    let value_in = |source: &str| Some(value_of(definition(source, name)?, source));
    value_in(source).unwrap_or_else(|| {
        let paths = files("src")
            .into_iter()
            .filter(|path| path.extension().is_some_and(|ending| ending == "rs"));
        let mut values: Vec<u64> = paths.filter_map(|path| value_in(&read(path))).collect();
        values.dedup();
        assert_eq!(values.len(), 1, "{name} is no constant with one value");
        values[0]
    })
}

fn with_commas(number: u64) -> String {
    if number < 1000 {
        number.to_string()
    } else {
        format!("{},{:03}", with_commas(number / 1000), number % 1000)
    }
}

/// `line` with the current number, if it is a row whose last cell links to a constant.
fn renewed(line: &str) -> Option<String> {
    let [_, what, shown, link, _] = line.split('|').collect::<Vec<_>>().try_into().ok()?;
    let (name, path) =
        link.trim().strip_prefix("[`")?.strip_suffix(')')?.split_once("`](../../")?;
    let source = read(path);
    let expression = definition(&source, name).unwrap_or_else(|| panic!("{path} has no {name}"));
    let unit = shown.trim_start().trim_start_matches(|c: char| c.is_ascii_digit() || c == ',');
    let is_named = |word: &str| name.to_lowercase().split('_').any(|part| part == word);
    let stored_in =
        UNITS.iter().find(|(.., word)| is_named(word)).map_or(1, |(_, factor, _)| *factor);
    let shown_in = UNITS
        .iter()
        .find(|(word, ..)| unit.trim().starts_with(word))
        .map_or(stored_in, |(_, factor, _)| *factor);
    let value = value_of(expression, &source) * stored_in;
    assert_eq!(value % shown_in, 0, "{name} needs a smaller unit than{unit}");
    Some(format!("|{what}| {}{unit}|{link}|", with_commas(value / shown_in)))
}

#[test]
fn the_generated_page_has_the_value_of_each_limit() {
    let page = read(PAGE);
    let lines = page.lines().map(|line| {
        let is_row = line.starts_with("| ") && !line.ends_with("| constant |");
        let line = if is_row { renewed(line).expect(line) } else { line.into() };
        line + "\n"
    });
    assert_current(PAGE, &lines.collect::<String>());
}

#[test]
fn a_number_follows_its_constant_in_the_unit_of_its_row() {
    let source =
        "const A: Duration = Duration::from_mins(2 * B);\nexport const B = 1_000 + 8 * 64 / 2;";
    assert_eq!(constant("A", source), 2 * 1256 * 60_000);
    let row = |value| {
        format!("| a head | {value} KiB | [`HEAD_BYTES_MAX`](../../src/gateway/web/request.rs) |")
    };
    let right = roundtable::gateway::web::request::HEAD_BYTES_MAX / 1024;
    assert_eq!(renewed(&row(right + 1)), Some(row(right)));
}
