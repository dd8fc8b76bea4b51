//! Changes inputs line by line: nearly all that the servers read is JSON, and few changed bytes leave it so.

use std::sync::LazyLock;

use fastrand::Rng;
use libfuzzer_sys::fuzzer_mutate;
use serde_json::{Value, json};

/// The program that fuzzes one function of `roundtable::fuzzing`.
#[macro_export]
macro_rules! target {
    ($name:ident) => {
        libfuzzer_sys::fuzz_target!(|data: &[u8]| roundtable::fuzzing::$name(data));
        libfuzzer_sys::fuzz_mutator!(|data: &mut [u8], size: usize, max_size: usize, seed: u32| {
            $crate::mutate(data, size, max_size, seed)
        });
    };
}

/// The examples of the protocol.
static EXAMPLES: LazyLock<Vec<Value>> = LazyLock::new(|| {
    let lines = include_str!("../../docs/reference/messages.md").lines();
    lines.filter_map(|line| serde_json::from_str(line).ok()).collect()
});

/// Changes the first `size` bytes of `data`, which holds `max_size`. Returns how many there are then.
pub fn mutate(data: &mut [u8], size: usize, max_size: usize, seed: u32) -> usize {
    let mut rng = Rng::with_seed(seed.into());
    if rng.u8(..) < 64 {
        return fuzzer_mutate(data, size, max_size);
    }
    let mut lines: Vec<Vec<u8>> =
        data[..size].split(|byte| *byte == b'\n').map(<[u8]>::to_vec).collect();
    for _ in 0..rng.usize(1..4) {
        change(&mut lines, &mut rng);
    }
    let text = lines.join(&b'\n');
    if text.len() > max_size {
        return fuzzer_mutate(data, size, max_size);
    }
    data[..text.len()].copy_from_slice(&text);
    text.len()
}

fn change(lines: &mut Vec<Vec<u8>>, rng: &mut Rng) {
    let at = rng.usize(..lines.len());
    match rng.u8(..16) {
        0 => drop(lines.remove(at)),
        1 => lines.insert(at, lines[at].clone()),
        2 => {
            let other = rng.usize(..lines.len());
            lines.swap(at, other);
        }
        // What these are: see `cluster` in `src/server/test_cluster/fuzzing.rs`.
        3 => lines.insert(at + 1, b"t".to_vec()),
        4 | 5 => {
            let (skipped, place) = (rng.u8(..20), rng.u8(..30));
            let line = format!("~{skipped} {place} {}", any_value(rng));
            lines.insert(at + 1, line.into_bytes());
        }
        6..=8 => {
            let speaker = *rng.choice(b"aspu").expect("not empty");
            let example = rng.choice(EXAMPLES.iter()).expect("not empty");
            lines.insert(at + 1, [&[speaker], example.to_string().as_bytes()].concat());
        }
        _ => change_line(&mut lines[at], rng),
    }
    if lines.is_empty() {
        lines.push(Vec::new());
    }
}

/// Changes a value of the JSON in `line`, or adds one.
fn change_line(line: &mut Vec<u8>, rng: &mut Rng) {
    let Some(start) = line.iter().position(|byte| b"{[".contains(byte)) else { return };
    let Ok(mut json) = serde_json::from_slice::<Value>(&line[start..]) else { return };
    change_value(&mut json, rng);
    line.truncate(start);
    line.extend_from_slice(json.to_string().as_bytes());
}

fn change_value(json: &mut Value, rng: &mut Rng) {
    match json {
        Value::Object(fields) if !fields.is_empty() && rng.u8(..8) > 0 => {
            let at = rng.usize(..fields.len());
            let (name, value) = fields.iter_mut().nth(at).expect("it is one of them");
            match rng.u8(..16) {
                0 => {
                    let name = name.clone();
                    fields.remove(&name);
                }
                1 => {
                    let value = value.clone();
                    fields.insert(any_text(rng), value);
                }
                _ => change_value(value, rng),
            }
        }
        Value::Array(items) if !items.is_empty() && rng.u8(..8) > 0 => {
            let at = rng.usize(..items.len());
            match rng.u8(..8) {
                0 => drop(items.remove(at)),
                1 => items.insert(at, items[at].clone()),
                _ => change_value(&mut items[at], rng),
            }
        }
        // Often a text holds a number, an id or another message.
        Value::String(text) if rng.bool() => change_text(text, rng),
        Value::Number(number) if rng.bool() => {
            let near = number.as_u64().unwrap_or(0);
            *json = json!(near.wrapping_add(rng.u64(..5)).wrapping_sub(2));
        }
        _ => *json = any_value(rng),
    }
}

fn change_text(text: &mut String, rng: &mut Rng) {
    if let Ok(mut inner) = serde_json::from_str::<Value>(text) {
        change_value(&mut inner, rng);
        *text = inner.to_string();
        return;
    }
    let at = (0..=text.len()).filter(|at| text.is_char_boundary(*at)).nth(rng.usize(..=text.len()));
    let at = at.unwrap_or(0);
    match rng.u8(..4) {
        0 => text.truncate(at),
        1 => text.insert_str(at, &any_text(rng)),
        2 => *text = text.repeat(2),
        _ => text.insert(at, *rng.choice(&['\0', '\n', 'A', '0', '-', '.', 'é', '\u{200b}']).expect("not empty")),
    }
}

/// A value that is hard to take, or one of the examples'.
fn any_value(rng: &mut Rng) -> Value {
    let numbers = [0, 1, 2, 255, 1 << 31, 1 << 32, 1 << 40, 1 << 53, (1 << 53) - 1, i64::MAX as u64, u64::MAX];
    match rng.u8(..10) {
        0 => Value::Null,
        1 => json!(rng.bool()),
        2..=4 => json!(*rng.choice(&numbers).expect("not empty")),
        5 => json!(any_text(rng)),
        6 => json!([]),
        7 => json!({}),
        _ => {
            let mut value = rng.choice(EXAMPLES.iter()).expect("not empty");
            for _ in 0..rng.usize(1..8) {
                value = match value {
                    Value::Object(fields) => rng.choice(fields.values()).unwrap_or(value),
                    Value::Array(items) => rng.choice(items).unwrap_or(value),
                    _ => break,
                };
            }
            value.clone()
        }
    }
}

fn any_text(rng: &mut Rng) -> String {
    let texts = ["", "n1", "n2", "n9", "n1.1-cb0f", "n2.1-c3cf", "n9.1-0000", "lobby", "alice", "127.0.0.1:7001", "-1", "\0"];
    (*rng.choice(&texts).expect("not empty")).into()
}
