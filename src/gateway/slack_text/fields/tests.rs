//! Fills the fields of Slack's reference of blocks, elements and attachments with unique words, and looks for each word in the chat.

use fastrand::Rng;
use serde_json::{Value, json};

use crate::gateway::slack_text::Imported;
use crate::gateway::slack_text::bot_message::BotMessage;

/// A word that Slack would show, and the warnings that would account for its loss.
struct Word {
    text: String,
    warnings: Vec<String>,
}

struct Filler {
    rng: Rng,
    words: Vec<Word>,
    /// The warnings for the field that is being filled, and for all that enclose it.
    warnings: Vec<String>,
    /// Whether all optional fields are filled.
    is_full: bool,
}

/// A field, and what fills it. A name that ends in `?` is optional.
type Field = (&'static str, fn(&mut Filler) -> Value);

impl Filler {
    fn word(&mut self) -> Value {
        let text = format!("w{}w", self.words.len());
        self.words.push(Word { text: text.clone(), warnings: self.warnings.clone() });
        text.into()
    }

    /// Slack shows a number as a date, which the chat never does.
    fn time(&mut self) -> Value {
        self.word();
        1_700_000_000.into()
    }

    /// Some tools send a path in place of an address.
    fn address(&mut self) -> Value {
        let host = if self.rng.u8(..10) == 0 { "" } else { "https://a.example" };
        format!("{host}/{}", self.word().as_str().unwrap()).into()
    }

    fn plain(&mut self) -> Value {
        json!({ "type": "plain_text", "text": self.word(), "emoji": true })
    }

    fn text(&mut self) -> Value {
        if self.rng.bool() {
            self.plain()
        } else {
            json!({ "type": "mrkdwn", "text": self.word() })
        }
    }

    fn one(&mut self, choices: &[fn(&mut Self) -> Value]) -> Value {
        choices[self.rng.usize(..choices.len())](self)
    }

    fn some(&mut self, choices: &[fn(&mut Self) -> Value]) -> Value {
        (0..self.rng.usize(1..4)).map(|_| self.one(choices)).collect()
    }

    /// An object that Slack sends without a `type`. Each object may also have a field that Slack has added since.
    fn untyped(&mut self, kind: &str, fields: &[Field]) -> Value {
        let mut object = json!({});
        let later: Option<Field> = (self.rng.u8(..20) == 0).then_some(("later", Self::word));
        for (name, fill) in fields.iter().copied().chain(later) {
            let field = name.trim_end_matches('?');
            if field == name || self.is_full || self.rng.bool() {
                self.warnings.push(format!("ignored_{kind}_{field}"));
                object[field] = fill(self);
                self.warnings.pop();
            }
        }
        object
    }

    fn typed(&mut self, kind: &str, fields: &[Field]) -> Value {
        let mut object = self.untyped(kind, fields);
        object["type"] = kind.into();
        object
    }

    fn image(&mut self) -> Value {
        let source: Field = match self.rng.u8(..3) {
            0 => ("image_url", Self::address),
            1 => ("slack_file", |filler| json!({ "id": filler.word() })),
            _ => ("slack_file", |filler| json!({ "url": filler.address() })),
        };
        // Slack shows the `alt_text` to nobody who can see the picture.
        self.typed("image", &[source, ("title?", Self::plain), ("alt_text", |_| "alt".into())])
    }

    fn video(&mut self) -> Value {
        self.typed(
            "video",
            &[
                ("title", Self::plain),
                ("title_url?", Self::address),
                ("description?", Self::plain),
                ("author_name?", Self::word),
                ("provider_name?", Self::word),
                ("provider_icon_url?", Self::address),
                ("thumbnail_url", Self::address),
                ("video_url", Self::address),
            ],
        )
    }

    fn confirm(&mut self) -> Value {
        self.untyped(
            "confirm",
            &[
                ("title", Self::plain),
                ("text", Self::text),
                ("confirm", Self::plain),
                ("deny", Self::plain),
            ],
        )
    }

    fn button(&mut self) -> Value {
        self.typed(
            "button",
            &[
                ("text", Self::plain),
                ("url?", Self::address),
                ("confirm?", Self::confirm),
                ("accessibility_label?", Self::word),
                ("value?", |_| "v".into()),
            ],
        )
    }

    fn options(&mut self) -> Value {
        self.some(&[|filler| {
            filler.untyped(
                "option",
                &[("text", Self::plain), ("description?", Self::plain), ("value", |_| "v".into())],
            )
        }])
    }

    fn group(&mut self) -> Value {
        self.untyped("option_group", &[("label", Self::plain), ("options", Self::options)])
    }

    fn menu(&mut self) -> Value {
        let options: Field = if self.rng.bool() {
            ("options", Self::options)
        } else {
            ("option_groups", |filler| filler.some(&[Self::group]))
        };
        self.typed(
            "static_select",
            &[options, ("placeholder?", Self::plain), ("confirm?", Self::confirm)],
        )
    }

    fn runs(&mut self) -> Value {
        let mut runs = self.some(&[
            |filler| filler.typed("text", &[("text", Self::word)]),
            |filler| filler.typed("link", &[("url", Self::address), ("text?", Self::word)]),
            |filler| filler.typed("emoji", &[("name", Self::word)]),
            |filler| filler.typed("user", &[("user_id", Self::word)]),
            |filler| filler.typed("channel", &[("channel_id", Self::word)]),
            |filler| filler.typed("usergroup", &[("usergroup_id", Self::word)]),
            |filler| filler.typed("broadcast", &[("range", Self::word)]),
            |filler| filler.typed("color", &[("value", Self::word)]),
            |filler| {
                filler.typed(
                    "date",
                    &[("timestamp", Self::time), ("format", Self::word), ("url?", Self::address)],
                )
            },
            |filler| {
                filler.typed(
                    "date",
                    &[
                        ("timestamp", |_| 1.into()),
                        ("fallback", Self::word),
                        ("url?", Self::address),
                    ],
                )
            },
        ]);
        runs[0]["style"] = json!({ "code": self.rng.bool(), "bold": self.rng.bool() });
        runs
    }

    fn paragraph(&mut self) -> Value {
        self.typed("rich_text_section", &[("elements", Self::runs)])
    }

    fn rich_text(&mut self) -> Value {
        self.typed(
            "rich_text",
            &[("elements", |filler| {
                filler.some(&[
                    Self::paragraph,
                    |filler| filler.typed("rich_text_quote", &[("elements", Self::runs)]),
                    |filler| filler.typed("rich_text_preformatted", &[("elements", Self::runs)]),
                    |filler| {
                        filler.typed(
                            "rich_text_list",
                            &[("elements", |filler| filler.some(&[Self::paragraph]))],
                        )
                    },
                ])
            })],
        )
    }

    fn row(&mut self) -> Value {
        self.some(&[Self::rich_text, |filler| filler.typed("raw_text", &[("text", Self::word)])])
    }

    fn section(&mut self) -> Value {
        self.typed(
            "section",
            &[
                ("text?", Self::text),
                ("fields?", |filler| filler.some(&[Self::text])),
                ("accessory?", |filler| filler.one(&[Self::image, Self::button, Self::menu])),
            ],
        )
    }

    fn blocks(&mut self) -> Value {
        self.some(&[
            Self::section,
            Self::image,
            Self::video,
            Self::rich_text,
            |filler| filler.typed("divider", &[]),
            |filler| filler.typed("header", &[("text", Self::plain)]),
            |filler| filler.typed("markdown", &[("text", Self::word)]),
            |filler| filler.typed("table", &[("rows", |filler| filler.some(&[Self::row]))]),
            |filler| {
                filler.typed(
                    "context",
                    &[("elements", |filler| filler.some(&[Self::text, Self::image]))],
                )
            },
            |filler| {
                filler.typed(
                    "actions",
                    &[("elements", |filler| filler.some(&[Self::button, Self::menu]))],
                )
            },
        ])
    }

    fn attachment(&mut self) -> Value {
        self.untyped(
            "attachment",
            &[
                ("pretext?", Self::word),
                ("author_name?", Self::word),
                ("author_link?", Self::address),
                ("author_icon?", Self::address),
                ("title?", Self::word),
                ("title_link?", Self::address),
                ("text?", Self::word),
                ("image_url?", Self::address),
                ("thumb_url?", Self::address),
                ("footer?", Self::word),
                ("footer_icon?", Self::address),
                ("ts?", Self::time),
                ("blocks?", Self::blocks),
                ("fields?", |filler| {
                    filler.some(&[|filler| {
                        filler.untyped("field", &[("title?", Self::word), ("value?", Self::word)])
                    }])
                }),
                ("actions?", |filler| {
                    filler.some(&[|filler| {
                        filler.typed("button", &[("text", Self::word), ("url", Self::address)])
                    }])
                }),
            ],
        )
    }
}

/// All that a person can read: the text, and the controls with their questions. The question of a link is never asked.
fn visible(message: &BotMessage) -> String {
    let controls = message.panel.iter().flat_map(|panel| &panel.controls);
    let parts = controls.map(|control| {
        let question = control.confirm.as_ref().filter(|_| control.url.is_empty());
        json!([control.as_text(), control.url, question]).to_string()
    });
    parts.chain([message.text.clone()]).collect()
}

#[test]
fn each_word_that_slack_shows_is_visible_or_its_field_is_named_in_a_warning() {
    let (mut shown, mut reported) = (0, 0);
    for seed in 0..500 {
        let rng = Rng::with_seed(seed);
        let mut filler =
            Filler { rng, words: Vec::new(), warnings: Vec::new(), is_full: seed % 2 == 0 };
        let payload =
            json!({ "blocks": filler.blocks(), "attachments": filler.some(&[Filler::attachment]) });
        let message = BotMessage::of(&payload, &Imported::new(), true);
        let visible = visible(&message);
        for Word { text, warnings } in &filler.words {
            let is_reported = warnings.iter().any(|warning| message.warnings.contains(warning));
            assert!(
                visible.contains(text) || is_reported,
                "seed {seed}: {text} of {warnings:?} in {payload}"
            );
            *if visible.contains(text) { &mut shown } else { &mut reported } += 1;
        }
        for warning in &message.warnings {
            let mut words = filler.words.iter().filter(|word| word.warnings.contains(warning));
            assert!(
                words.any(|word| !visible.contains(&word.text)),
                "seed {seed}: {warning} is false for {payload}"
            );
        }
    }
    assert!(
        shown > 3 * reported && reported > 0,
        "{shown} words are shown, and {reported} reported"
    );
}

#[test]
fn an_empty_field_and_an_unknown_run_are_told_apart() {
    let card = json!({ "text": "a", "thumb_url": "", "ts": 0, "mrkdwn_in": ["text"], "callback_id": "7", "color": "good" });
    let runs = json!([{ "type": "rich_text_section", "elements": [{ "type": "canvas", "file_id": "F1" }] }]);
    let payload =
        json!({ "blocks": [{ "type": "rich_text", "elements": runs }], "attachments": [card] });
    let warnings = BotMessage::of(&payload, &Imported::new(), true).warnings;
    assert_eq!(Vec::from_iter(warnings), ["unsupported_canvas"]);
}
