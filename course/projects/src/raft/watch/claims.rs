//! Verifies the claims of a story, such as `= n2>n5: refused`, on the steps of a student's run.

use std::collections::BTreeMap;

use serde_json::Value;

/// What the lecture view draws after the steps so far.
#[derive(Default)]
pub(super) struct Picture {
    states: BTreeMap<String, Value>,
    /// The messages on their way, and those that were lost since the last caption, by their numbers.
    messages: BTreeMap<u64, Value>,
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

impl Picture {
    pub(super) fn begin_caption(&mut self) {
        self.messages.retain(|_, message| message["lost"] != true);
    }

    pub(super) fn follow(&mut self, report: &Value) {
        for step in items(&report["steps"]) {
            self.states.extend(step["states"].as_object().cloned().unwrap_or_default());
            for number in items(&step["ends"]).filter_map(Value::as_u64) {
                match self.messages.get_mut(&number) {
                    Some(message) if step["lost"] == true => message["lost"] = true.into(),
                    _ => drop(self.messages.remove(&number)),
                }
            }
            for message in items(&step["sends"]) {
                self.messages.insert(message["id"].as_u64().unwrap_or(0), message.clone());
            }
        }
    }

    /// A sentence for the student, if the picture contradicts `claim`.
    ///
    /// The story itself cuts the links and chooses the timer that expires. Rule 1.3 covers the other timers.
    pub(super) fn contradiction(&self, claim: &str) -> Option<String> {
        let (part, wanted) = claim.split_once(": ")?;
        if part == "partition" || wanted.starts_with("timer") {
            return None;
        }
        let (subject, shown) = match (part.split_once('>'), part.strip_suffix(" log")) {
            (Some((from, to)), _) => (format!("what {from} sends to {to}"), self.link(from, to)),
            (_, Some(node)) => (format!("the log of {node}"), self.log(node)),
            _ => (part.to_string(), self.node(part)),
        };
        let (article, wanted) =
            wanted.strip_prefix("no ").map_or(("", wanted), |rest| ("no ", rest));
        let is_shown = shown.iter().any(|line| line.contains(wanted));
        let own = if shown.is_empty() { "nothing".into() } else { shown.join("; ") };
        (is_shown != article.is_empty()).then(|| {
            format!(
                "For {subject}, the caption expects {article}“{wanted}”. Your Raft has {own:.120}."
            )
        })
    }

    fn link(&self, from: &str, to: &str) -> Vec<String> {
        let messages = self.messages.values();
        let on_link = messages.filter(|message| message["from"] == from && message["to"] == to);
        let describe = |message: &Value| {
            let fate = if message["lost"] == true { ", lost" } else { "" };
            let label = text(&message["label"]).replace('\n', " ");
            format!("{label} ({}{fate})", text(&message["text"]))
        };
        on_link.map(describe).collect()
    }

    fn log(&self, node: &str) -> Vec<String> {
        let state = &self.states[node];
        let number = |field: &str| state[field].as_u64().unwrap_or(0);
        let snapshot = state["snapshot"].as_u64().map(|index| format!("{index} snap committed"));
        let entries = (number("skipped").saturating_add(1)..u64::MAX).zip(items(&state["log"]));
        let entries = entries.map(|(index, entry)| {
            let prefix = if index <= number("commit") { "" } else { "un" };
            format!("{index} {} {prefix}committed", text(&entry["text"]))
        });
        let leaders = self.states.values().filter(|other| other["role"] == "leader");
        let matched = leaders.filter_map(|leader| leader["matched"][node].as_u64());
        let matched = matched.map(|index| format!("match index {index}"));
        snapshot.into_iter().chain(entries).chain(matched).collect()
    }

    fn node(&self, node: &str) -> Vec<String> {
        let state = &self.states[node];
        let role = text(&state["role"]).replace("leader", "★ leader");
        let notes = items(&state["notes"]).map(|note| text(note).into());
        [role, format!("term {}", state["term"])].into_iter().chain(notes).collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    #[test]
    fn a_claim_about_a_message_holds_while_it_travels_or_has_just_been_lost() {
        let mut picture = super::Picture::default();
        let vote =
            json!({ "id": 1, "from": "n2", "to": "n5", "label": "Yes", "text": "VOTE granted" });
        picture.follow(&json!({ "steps": [{ "sends": [vote] }] }));
        assert_eq!(picture.contradiction("n2>n5: granted"), None);
        assert_eq!(
            picture.contradiction("n2>n5: refused").unwrap(),
            "For what n2 sends to n5, the caption expects “refused”. Your Raft has Yes (VOTE granted)."
        );
        picture.follow(&json!({ "steps": [{ "ends": [1], "lost": true }] }));
        assert_eq!(picture.contradiction("n2>n5: lost"), None);
        picture.begin_caption();
        assert_eq!(picture.contradiction("n2>n5: no granted"), None);
    }
}
