use serde_json::json;

use super::*;
use crate::domain::UserId;
use crate::domain::mentions::{exact, mentions, shown_mentions};

/// The text of a webhook as it is stored while no display name competes with its mentions.
fn of_webhook(payload: &Value) -> String {
    let (text, _) = super::of_webhook(payload, &Imported::new());
    exact::without_marks(&text).unwrap_or(text)
}

struct Team;

impl Names for Team {
    fn user(&self, id: &str) -> Option<&str> {
        (id == "U1").then_some("anna")
    }

    fn room(&self, id: &str) -> Option<&str> {
        (id == "C1").then_some("ops")
    }
}

#[test]
fn markup_becomes_markdown() {
    let table = [
        ("*bold* _slanted_ ~gone~ *a* *b c*.", "**bold** _slanted_ ~~gone~~ **a** **b c**."),
        ("*a ~b~ c* ~*d*~ 这是*重点*吗", "**a ~~b~~ c** ~~**d**~~ 这是**重点**吗"),
        ("a &lt;b&gt; &amp;amp; c", "a <b> &amp; c"),
        ("<https://a.example/?x=1&amp;y=2>", "https://a.example/?x=1&y=2"),
        ("*<https://a.example/a (b)|the *b*>*", "**[the **b**](https://a.example/a%20%28b%29)**"),
        ("<http://a.example|[1] up>", "[1] up ([link](http://a.example))"),
        ("<mailto:a@b.example|write> <tel:12|call>", "[write](mailto:a@b.example) call (tel:12)"),
        ("<@U1>, <@U1|old> <@U2|bob> <@U3> x<@U1>s", "@anna, @anna @bob @U3 x @anna s"),
        ("<#C1> <#C2|dev> <#C1|>", "#ops #dev #ops"),
        ("<!here|@here> <!everyone> <!subteam^S1|@db>", "@here @channel @db"),
        ("<!date^1700000000^{date} at {time}|14 Nov>", "14 Nov"),
        (":tada::+1::skin-tone-4: :ours: :x:4 10:100:20", "🎉👍🏽 :ours: ❌4 10:100:20"),
        (":ours::tada: (:x:) :+1:/:-1:", ":ours:🎉 (❌) 👍/👎"),
        (
            "2001:db8::a:1 ::100:7 a:100::b:1 std::a::b::c",
            "2001:db8::a:1 ::100:7 a:100::b:1 std::a::b::c",
        ),
        ("https://a.example/:x:/r?b=:a: :x:", "https://a.example/:x:/r?b=:a: ❌"),
        ("`*a* &lt; :tada:` `<http://a.example|a.example>`", "`*a* < :tada:` `a.example`"),
        ("```make\n*all* &amp;&amp; <@U1>```", "```\nmake\n*all* && @anna\n```"),
        ("&gt;one\r\n&gt; *two*\nthree", "> one\n> **two**\nthree"),
        ("a\n&gt;&gt;&gt; b\nc", "a\n> b\n> c"),
        ("• a\n    ◦ b", "• a\n    • b"),
    ];
    for (slack, ours) in table {
        assert_eq!(from_mrkdwn(slack, &Team), ours, "{slack}");
    }
}

#[test]
fn what_only_resembles_markup_stays() {
    let texts = ["2*3*4, 2 * 3 * 4", "src/*/a/*", "**ours**", "*a\nb*", "~5 or ~6", "``` ` x"];
    for text in texts.into_iter().chain(["a < b > c", "Vec<std::u8>", "<!-- x -->", "<# a>", "<"]) {
        assert_eq!(from_mrkdwn(text, &Team), text);
    }
}

#[test]
fn emoji_are_found_by_the_names_of_slack_and_mattermost() {
    let names = "thinking_face flag-de man-shrugging large_green_circle male-technologist \
        face_with_rolling_eyes simple_smile wave_medium_dark_skin_tone tada::skin-tone-2";
    let found: Vec<_> = names.split(' ').map(|name| emoji(name).unwrap_or(name)).collect();
    assert_eq!(found.join(" "), "🤔 🇩🇪 🤷‍♂️ 🟢 👨‍💻 🙄 🙂 👋🏾 🎉");
    assert_eq!(emoji("our-logo"), None);
}

#[test]
fn blocks_replace_the_text() {
    let text = |text: &str| json!({"type": "mrkdwn", "text": text});
    let plain = |text: &str| json!({"type": "plain_text", "text": text});
    let message = json!({"text": "for notifications", "blocks": [
        {"type": "header", "text": plain("Build 7 :tada:")},
        {"type": "section", "text": text("*passed*"), "fields": [text("a"), plain("~b~")],
            "accessory": {"type": "image", "image_url": "https://a.example/g.png", "alt_text": "graph"}},
        {"type": "divider"},
        {"type": "table", "rows": [[{"type": "raw_text", "text": "x"}, {"type": "raw_text", "text": 1}]]},
        {"type": "actions", "elements": [
            {"type": "button", "text": plain("Log"), "url": "https://a.example/7"},
            {"type": "button", "text": plain("Again"), "value": "7"},
            {"type": "static_select", "placeholder": plain("Choose")}]},
        {"type": "context", "elements": [text("by <@U1>"), plain("today")]},
        {"type": "markdown", "text": "*as it is*"},
    ]});
    let expected = "**Build 7 🎉**\n**passed**\na\n~b~\n[graph](https://a.example/g.png)\n———\n| x | 1 |\n|---|---|\n\
        [Log](https://a.example/7)\nby @anna · today\n*as it is*";
    assert_eq!(markdown(&message, &Team), expected);
    assert_eq!(markdown(&json!({"text": "a", "blocks": [{"type": "call"}]}), &Team), "a");
}

#[test]
fn rich_text_keeps_styles_lists_quotes_and_code() {
    let run = |text: &str, styles: &[&str]| {
        let style: Value = styles.iter().map(|style| (*style, true)).collect();
        json!({"type": "text", "text": text, "style": style})
    };
    let section = |text: &str| json!({"type": "rich_text_section", "elements": [run(text, &[])]});
    let parts = json!([
        {"type": "rich_text_section", "elements": [
            run("a &amp; ", &[]), run("b ", &["bold"]), run("c ", &["bold", "italic"]),
            {"type": "user", "user_id": "U1", "style": {"bold": true}}, run(" \nd\n", &["bold"]),
            run("un", &[]), run("even ", &["strike"]), run("x*y", &["code"]), run(" ", &[]),
            {"type": "link", "url": "https://a.example"}, run(" ", &[]),
            {"type": "emoji", "name": "wave", "skin_tone": 2}, {"type": "emoji", "name": "ours"},
            {"type": "broadcast", "range": "here"}, run(" ", &[]), {"type": "canvas"}]},
        {"type": "rich_text_list", "style": "ordered", "elements": [section("one")]},
        {"type": "rich_text_list", "style": "bullet", "indent": 1, "elements": [section("inner")]},
        {"type": "rich_text_list", "style": "ordered", "offset": 1, "elements": [section("two")]},
        {"type": "rich_text_quote", "elements": [run("p\nq", &[])]},
        {"type": "rich_text_preformatted", "elements": [run("ls\ncd", &["bold"])]},
    ]);
    let message = json!({"blocks": [{"type": "rich_text", "elements": parts}]});
    let expected = "a &amp; **b _c_ @anna** \n**d**\nuneven `x*y` https://a.example 👋🏻:ours:@here [canvas]\n\
        1. one\n  - inner\n2. two\n> p\n> q\n```\nls\ncd\n```";
    assert_eq!(markdown(&message, &Team), expected);
}

#[test]
fn attachments_become_quotes() {
    let message = json!({"text": "Alarm", "attachments": [
        {"color": "danger", "pretext": "Look:", "title": "Disk", "title_link": "https://a.example",
            "text": "full ```a\nb``` now", "fallback": "unused", "footer": "monitor", "image_url": null,
            "fields": [{"title": "Free:", "value": 0}, {"title": null, "value": "v"}, {"title": "t"}]},
        {"fallback": "only this"},
        {"title": "Relative", "title_link": "/alerts"},
        {"color": "good", "title": null},
    ]});
    let expected = "Alarm\nLook:\n> 🔴 **[Disk](https://a.example)**\n> full ```\na\nb\n``` now\n\
        > **Free**: 0\n> v\n> **t**\n> monitor\n\n> only this\n\n> **Relative**";
    assert_eq!(markdown(&message, &Team), expected);
}

#[test]
fn values_of_other_types_are_empty() {
    for message in [json!(null), json!([1]), json!({"text": {}, "blocks": 1, "attachments": [2]})] {
        assert_eq!(markdown(&message, &()), "");
    }
}

/// Payloads with `words` in each kind of plain text.
fn with_plain_text(words: &str) -> [Value; 4] {
    let plain = json!({"type": "plain_text", "text": words});
    let run = json!({"type": "text", "text": words});
    [
        json!({"blocks": [{"type": "header", "text": plain}, {"type": "section", "text": plain}]}),
        json!({"blocks": [{"type": "rich_text", "elements": [{"elements": [run, run]}]}]}),
        json!({"blocks": [{"type": "image", "alt_text": words}]}),
        json!({"attachments": [{"title": words, "author_name": words, "footer": words}]}),
    ]
}

#[test]
fn plain_text_of_a_webhook_mentions_nobody() {
    let pieces: Vec<_> = "@|@|＠|\\|\x02|/|channel|bob|李雷|<!here>|<@bob>|`|```| |\n|-|.|\0|://"
        .split('|')
        .collect();
    let mut rng = fastrand::Rng::with_seed(1);
    for _ in 0..2000 {
        let words: String =
            (0..rng.usize(..9)).map(|_| pieces[rng.usize(..pieces.len())]).collect();
        for payload in with_plain_text(&words) {
            let (text, li) = (of_webhook(&payload), UserId::from("li"));
            assert_eq!(mentions(&text), [""; 0], "{payload}");
            let shown = |rest: &str| rest.starts_with("李雷").then_some(("李雷".len(), Some(&li)));
            assert_eq!(shown_mentions(&text, |_| true, shown), [""; 0], "{payload}");
        }
    }
}

#[test]
fn a_webhook_keeps_its_own_mentions_and_addresses() {
    let table = [
        ("plain_text", false, "@channel <!here> a@b.example", "\\@channel <!here> a@b.example"),
        ("mrkdwn", true, "@channel <!here> <@bob>", "\\@channel @here @bob"),
        (
            "mrkdwn",
            true,
            "`x @Override` <https://a.example/@b>",
            "`x @Override` https://a.example/@b",
        ),
        (
            "mrkdwn",
            false,
            "@bob <https://a.example/@b|@here>",
            "@bob [@here](https://a.example/@b)",
        ),
    ];
    for (kind, verbatim, text, ours) in table {
        let text = json!({"type": kind, "verbatim": verbatim, "text": text});
        assert_eq!(of_webhook(&json!({"blocks": [{"type": "section", "text": text}]})), ours);
    }
    assert_eq!(of_webhook(&json!({"text": "@here <@bob>", "mrkdwn": false})), "\\@here @bob");
}

#[test]
fn without_link_names_only_an_id_mentions() {
    for off in [json!(0), json!(false), json!("0")] {
        let card = json!([{"text": "@channel please look"}]);
        let payload = json!({"text": "@bob <@ann>", "link_names": off, "attachments": card});
        assert_eq!(of_webhook(&payload), "\\@bob @ann\n> \\@channel please look");
    }
    assert_eq!(of_webhook(&json!({"text": "@bob", "link_names": 1})), "@bob");
}

#[test]
fn a_webhook_uses_the_names_of_an_import() {
    let imported = Imported::from([(SlackId::User("U1".into()), "noor".into())]);
    let (text, unknown) = super::of_webhook(&json!({"text": "<@U1|old> in <#C1>"}), &imported);
    assert_eq!(text, "@noor\u{200a} in #C1");
    assert_eq!(Vec::from_iter(unknown), [SlackId::Room("C1".into())]);
}

#[test]
fn the_converters_keep_what_was_typed() {
    use crate::cli::markdown::with_codes;
    use crate::domain::markup::cases;
    let as_plain = |text: &str| {
        let runs = json!([{"elements": [{"type": "text", "text": text}]}]);
        markdown(&json!({"blocks": [{"type": "rich_text", "elements": runs}]}), &())
    };
    for text in cases::<String>("as_typed") {
        assert_eq!(as_plain(&text), text);
        // Slack quotes every line that begins so.
        if !text.contains("\n>") {
            let sent = text.replace('&', "&amp;").replace('<', "&lt;");
            assert_eq!(from_mrkdwn(&sent, &()), text);
        }
    }
    for [text, _] in cases::<[String; 2]>("inline").iter().filter(|it| !it[0].contains('\\')) {
        assert_eq!(with_codes(&as_plain(text)), *text);
    }
}

#[test]
fn a_card_keeps_the_meaning_of_its_colour() {
    let colours = "#D63232 a30200 #36a64f #2eb886 #daa038 #f80 #439FE0 Danger #ddd #12 é";
    let signs: String = colours.split(' ').map(|it| colour::sign_of(it).unwrap_or("-")).collect();
    assert_eq!(signs, "🔴🔴🟢🟢🟡🟠🔵🔴---");
}

#[test]
fn each_listed_name_is_known_to_the_import_and_the_page() {
    for (name, listed) in
        include_str!("emoji_names.txt").lines().filter_map(|it| it.split_once(' '))
    {
        assert_eq!(emoji(name), Some(listed));
        assert!(names_of(emojis::get(listed).unwrap()).contains(&name), "{name}");
    }
    assert_eq!([emoji("satellite"), emoji("ladybug")], [Some("🛰️"), Some("🐞")]);
}

proptest::proptest! {
    #[test]
    fn no_letter_is_lost(text in "([*~_`<>|@#!:& \nжщ]|&gt;|```){0,30}") {
        let letters = |text: &str| text.matches(['ж', 'щ']).collect::<String>();
        assert_eq!(letters(&from_mrkdwn(&text, &())), letters(&text));
    }
}
