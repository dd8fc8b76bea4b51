//! Settings as people type and save them give the same values as clean ones.

use super::*;
use crate::system::text::tests::as_saved;

/// The settings of a server of the design `raft` with `flag` and `value`.
fn with(flag: &str, value: &str) -> ServerSettings {
    said_as(&["--id", "n1", "--design", "raft", "--insecure", flag, value]).unwrap()
}

fn of_file(text: impl AsRef<[u8]>) -> Result<ServerSettings, String> {
    let (_dir, path) = file(text);
    said(&format!("--id n1 --config {}", path.display())).map_err(|error| error.to_string())
}

#[test]
fn sizes_and_numbers_may_have_units_and_separators() {
    let memory = |text| with("--history-memory-max", text).tuning.history_memory_max;
    assert_eq!((memory("1GB"), memory("1GiB")), (Some(1_000_000_000), Some(1 << 30)));
    assert_eq!(with("--bytes-per-day", "10MiB").chat.rules().limits.bytes_per_day, 10 << 20);
    assert_eq!(with("--rooms-max", "1,000").chat.rules().limits.rooms_max, 1000);
    assert_eq!(with("--rooms-max", "1500.0").chat.rules().limits.rooms_max, 1500);
    assert_eq!(with("--server-timeout-ms", "2.5s").tuning.server_timeout_ms, 2500);
    assert_eq!(with("--request-share", "15%").chat.rules().limits.request_share, 15);
    let month = Duration::from_secs(30 * 86_400);
    assert_eq!(with("--retain", "30 days").chat.rules().retain, Retain::Age(month));
    assert_eq!(with("--erase-within", "1 month").chat.rules().erase_within, month);
    for flag in ["--retain 6m", "--erase-within 6m", "--retain-room lobby=6M"] {
        let refusal = refusal(&format!("--id n1 --design raft {flag}"));
        assert!(refusal.contains("min for minutes, mo for months"), "{refusal}");
    }
}

#[test]
fn lists_may_have_spaces_and_a_trailing_comma() {
    for text in ["lobby=7d, dev=1d", "#Lobby = 7 days,dev=1d,"] {
        let rooms = with("--retain-room", text).chat.rules().retain_rooms;
        assert_eq!(rooms, ["dev=24h".parse().unwrap(), "lobby=7d".parse().unwrap()], "{text}");
    }
    assert_eq!(with("--rooms", "#Lobby, dev,").rooms, ["lobby", "dev"]);
    for text in ["a:1 b:2", "a:1, b:2,", "a:1;b:2", "a:1\nb:2\r", "https://a:1/, http://b:2"] {
        assert_eq!(with("--peers", text).peers, ["a:1", "b:2"], "{text:?}");
    }
}

#[test]
fn a_rooms_retention_is_honoured_or_refused() {
    let rooms = with("--retain-room", "legal=forever,").chat.rules().retain_rooms;
    assert_eq!(rooms, ["legal=forever".parse().unwrap()]);
    for (flags, words) in [
        ("--design raft --retain-room legal=1d --retain-room #Legal=forever", "legal twice"),
        ("--design ring --retain-room lobby=1d", "remove --retain-room, or"),
        ("--design ring --erase-within 1d", "remove --erase-within, or"),
        ("--design ring --registration open --ack leader", "remove --registration and --ack, or"),
    ] {
        let refusal = refusal(&format!("--id n1 {flags}"));
        assert!(refusal.contains(words), "{refusal}");
    }
}

#[test]
fn an_address_may_be_pasted_or_lack_its_port() {
    assert_eq!(with("--peers", "a,b").peers, ["a:7001", "b:7001"]);
    assert_eq!(with("--ntp", "time.example").ntp, ["time.example:123"]);
    assert_eq!(with("--listen", " http://127.0.0.1:9001/").listen, "127.0.0.1:9001");
    assert_eq!(with("--advertise", "https://a:1").advertised(2).as_str(), "a:1");
    let hosts = with("--web-host", "chat.example,https://b.example:443/,[::1]").web_host;
    assert_eq!(hosts, ["chat.example", "b.example", "[::1]"]);
}

#[test]
fn words_may_have_capitals_and_spaces() {
    assert_eq!(said_as(&["--id", "n1", "--design", "Raft\r"]).unwrap().design, Design::Raft);
    for (text, guests) in [("No", "no"), ("false", "no"), ("0", "no"), (" YES", "yes")] {
        assert_eq!(with("--guests", text).chat.rules().text("guests").unwrap(), guests);
    }
    assert_eq!(with("--log", "INFO").tuning.log, Some(log::LevelFilter::Info));
    assert_eq!(said("--id n1 --election Bully").unwrap().election, Some(ElectionKind::Bully));
}

#[test]
fn the_settings_file_may_be_saved_by_any_editor() {
    let text = r##"{
        // Comments, and trailing commas.
        "Design": "raft", /* any case */
        "guests": false,
        "no-discovery": "yes", "insecure": false, # or like this
        "rooms_max": 1500.0,
        "rooms": ["#a", "b",],
        "peers": "http://127.0.0.1:1",
    }"##;
    for bytes in as_saved(text) {
        let it = of_file(bytes).unwrap();
        assert_eq!(
            (it.design, it.chat.rules().takes_guests, it.chat.rules().limits.rooms_max),
            (Design::Raft, false, 1500)
        );
        assert!(it.no_discovery && !it.insecure);
        assert_eq!([it.rooms, it.peers].concat(), ["a", "b", "127.0.0.1:1"]);
    }
}

#[test]
fn an_ambiguous_settings_file_is_refused_with_the_cause() {
    for (text, cause) in [
        (
            r#"{"guests": "no", "guests": "yes"}"#,
            r#"`guests` is given twice, as "no" and as "yes""#,
        ),
        (r#"{"insecure": false, "Insecure": true}"#, "`insecure` is given twice"),
        (r#"{"registration": "closed", "registration": "open"}"#, "is given twice"),
        (r#"{"guest": false}"#, "--guest"),
        (r#"{"data": false}"#, "`data` cannot be false"),
        (r#"{"data": {"path": "x"}}"#, "`data` cannot be {"),
        (r#"{"insecure": "perhaps"}"#, "is neither yes nor no"),
        (r#"{"Repair": true}"#, "can only be a flag"),
        ("[]", "expected an object"),
        ("\nid: n1", "it is not JSON such as {\"id\": \"n1\"}: expected value at line 2"),
        ("{\"data\":\n/tmp}", "at line 2 column 1"),
    ] {
        let refusal = of_file(text).unwrap_err();
        assert!(refusal.contains(cause), "{text}: {refusal}");
    }
    assert!(of_file(r#"{"guests": "yes", "guests": "yes"}"#).is_ok());
    let last = of_file(
        r#"{"design": "raft", "guests": "yes", "guests": "no", "rooms_max": 5, "rooms-max": 6}"#,
    )
    .unwrap();
    assert_eq!((last.chat.rules().takes_guests, last.chat.rules().limits.rooms_max), (false, 6));
}

#[test]
fn the_key_file_may_be_saved_by_any_editor() {
    let key = key_file::random_key().unwrap();
    for bytes in as_saved(&format!("\n {} \n\n", key.reveal())) {
        let (_dir, path) = file(bytes);
        assert_eq!(key_file::given_key(Some(&path)).unwrap().as_ref(), Some(&key));
    }
    assert!(key.is_shared_password(&format!("\u{feff}{} ", key.shared_password())));
}
