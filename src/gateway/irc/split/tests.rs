use super::*;
use crate::gateway::irc::Line;
use crate::gateway::irc::capabilities::Capabilities;
use crate::gateway::irc::render::Names;
use crate::protocol::{Draft, Event, Message, Post, TextKind};

#[test]
fn each_line_sets_its_format_again() {
    let table: [(&str, &[&str]); 6] = [
        ("\x02one\ntwo\x02\nthree", &["\x02one", "\x02two\x02", "three"]),
        ("\x034a\n7 b", &["\x034a", "\x03047 b"]),
        ("\x034a\n,7", &["\x034a", "\x0304\x02\x02,7"]),
        ("\x1d\x034,12\r\na", &["\x0304,12\x1da"]),
        ("\x04ff8000a\nb\x0f\nc", &["\x04ff8000a", "\x04FF8000b\x0f", "c"]),
        ("a\n\x01VERSION\x01", &["a", "VERSION"]),
    ];
    for (text, lines) in table {
        assert_eq!(split(text, false, 400), lines, "{text:?}");
    }
    assert_eq!(split("\x01VERSION\x01", false, 400), ["\x01VERSION\x01"]);
    assert_eq!(split("a\nb", true, 400), ["\x01ACTION a\x01", "\x01ACTION b\x01"]);
}

#[test]
fn a_line_ends_between_words_or_else_between_whole_characters() {
    let (word, link) = ("w".repeat(60), format!("https://{}", "l".repeat(60)));
    assert_eq!(split(&format!("{word} {link}"), false, 100), [format!("{word} "), link]);
    assert_eq!(split(&"x".repeat(101), false, 100), ["x".repeat(100), "x".into()]);
    for (one, fitting) in [("👩‍🚀", 9), ("e\u{301}", 33), ("🇳🇴", 12), ("漢", 33)] {
        assert_eq!(split(&one.repeat(fitting + 1), false, 100), [one.repeat(fitting), one.into()]);
    }
    let endless = format!("e{}", "\u{301}".repeat(200));
    assert_eq!(split(&endless, false, 100).concat(), endless);
}

/// A random text of words, codes and line ends.
fn random_text(rng: &mut fastrand::Rng) -> String {
    const WORDS: &str = "a|7|12|,|,3|c0ffee|é|e\u{301}|漢字|👩‍🚀|:|https://example.org/a/long/path";
    const CODES: &str = "\x02|\x1d|\x1f|\x1e|\x11|\x16|\x0f|\x03|\x034|\x0312,8|\x0399,01|\x04|\x04ff0000|\x04ff0000,00ff00";
    let mut kinds: Vec<Vec<&str>> = vec![WORDS.split('|').collect(); rng.usize(1..30)];
    let rare = [CODES, " ", "\n|\r\n|\r", "\x01|\0"].into_iter().filter(|_| rng.bool());
    kinds.extend(rare.map(|kind| kind.split('|').collect()));
    let mut text = String::from("a");
    for _ in 0..rng.usize(..250) {
        let kind = &kinds[rng.usize(..kinds.len())];
        text.push_str(kind[rng.usize(..kind.len())]);
    }
    text
}

/// What a reader sees of `text`: each character with its format.
fn seen(text: &str) -> Vec<(Format, char)> {
    let all = pieces(text).flat_map(|(format, piece)| piece.chars().map(move |c| (format, c)));
    all.filter(|(_, c)| !['\r', '\n'].contains(c)).collect()
}

#[test]
fn the_lines_of_any_text_are_valid_alone_and_show_the_text_together() {
    let capabilities = Capabilities::default().after("message-tags server-time").unwrap();
    let mut split_texts = 0;
    for seed in 0..500 {
        let mut rng = fastrand::Rng::with_seed(seed);
        let [network, sender, room] = [64, 32, 32].map(|most| "n".repeat(rng.usize(1..=most)));
        let kind = rng.choice([TextKind::Words, TextKind::Action, TextKind::Notice]).unwrap();
        let text = random_text(&mut rng);
        let mut msg =
            Message::new(sender, Event::Chat(Draft::new(kind, &text).post())).in_room(room);
        (msg.seq, msg.timestamp) = (Some(7), Some(0));

        let lines = Names::new("n1", &network).lines(&msg, capabilities);
        let mut shown = Vec::new();
        for (at, line) in lines.iter().enumerate() {
            let line = String::from_utf8(line.to_line()).unwrap() + "\n";
            assert!(line.split_once(' ').unwrap().1.len() <= 512, "seed {seed}: {line:?}");
            let line = Line::parse(line.strip_suffix("\r\n").unwrap());
            assert_eq!(line.tag("msgid"), (at == 0).then_some("7"), "seed {seed}");
            assert!(line.tag("time").is_some(), "seed {seed}");
            assert_eq!(line.command == "NOTICE", kind == TextKind::Notice, "seed {seed}");
            let said = Post::from(line.param(1));
            assert_eq!(said.kind() == TextKind::Action, kind == TextKind::Action, "seed {seed}");
            assert!(!said.text().contains(['\r', '\n', '\0']), "seed {seed}");
            assert!(lines.len() == 1 || !said.text().contains(CTCP), "seed {seed}");
            let part = seen(&said.text().replace(CTCP, ""));
            assert!(!part.is_empty(), "seed {seed}");
            shown.extend(part);
        }
        assert_eq!(shown, seen(&text.replace([CTCP, '\0'], "")), "seed {seed}");
        split_texts += usize::from(lines.len() > 1);
    }
    assert!(split_texts > 250, "{split_texts}");
}
