//! The settings of version 0.1 mean what they meant.

use super::*;

fn times(settings: &ServerSettings) -> [u64; 4] {
    let it = &settings.tuning;
    [
        it.heartbeat_interval_ms,
        it.server_timeout_ms,
        it.health_check_interval_ms,
        it.health_check_timeout_ms,
    ]
}

#[test]
fn auth_required_refuses_guests() {
    let (_dir, path) = file(r#"{"auth": "required", "registration": "closed", "profile": "fast"}"#);
    let from_file = format!("--config {}", path.display());
    for (words, guests) in [
        ("--auth required", "no"),
        ("--auth optional", "yes"),
        ("--auth optional --guests no", "no"),
        (&from_file, "no"),
        (&format!("{from_file} --auth optional"), "yes"),
    ] {
        assert_eq!(said(&format!("--id n1 --design raft {words}")).unwrap().guests, guests);
    }
    for words in ["--auth required", &from_file] {
        assert!(refusal(&format!("--id n1 --guests Yes {words}")).contains("contradicts"));
    }
    assert!(refusal("--id n1 --auth Required").contains("optional, required"));
}

#[test]
fn a_profile_gives_the_times_that_are_not_set() {
    assert_eq!(times(&said("--id n1 --profile fast").unwrap()), [100, 800, 1000, 500]);
    assert_eq!(times(&said("--id n1 --profile document").unwrap()), [800, 2500, 3000, 2000]);
    let (_dir, path) = file(r#"{"server_timeout_ms": 4000}"#);
    let settings = said(&format!("--id n1 --profile document --config {}", path.display()));
    assert_eq!(times(&settings.unwrap()), [800, 4000, 3000, 2000]);
}

#[test]
fn values_beyond_the_limits_are_replaced_with_a_warning() {
    let warned = |words: &str, warning: &str| {
        let settings = said(&format!("--id n1 {words}")).unwrap();
        assert!(settings.warnings.concat().contains(warning), "{:?}", settings.warnings);
        settings
    };
    let slow = "--heartbeat-interval-ms 800 --server-timeout-ms 2500";
    assert_eq!(times(&warned(&format!("--design raft {slow}"), "using 333"))[..2], [333, 2500]);
    assert_eq!(times(&warned("--design sequencer --profile document", "using 200"))[0], 200);
    assert_eq!(warned("--design sequencer --election hs", "is ignored").election, None);
    let large = warned("--frame-bytes-max 32MiB --client-queue-bytes 8GiB", "using 16777215");
    assert_eq!(
        (large.tuning.frame_bytes_max, large.tuning.buffer_bytes_max),
        (16_777_215, 8 << 30)
    );
    let rooms = said_as(&["--id", "n1", "--rooms", "Team Room"]).unwrap();
    assert_eq!(rooms.rooms, ["team-room-fa3fff63"]);
    assert_eq!(rooms.warnings, ["--rooms: \"Team Room\" is called team-room-fa3fff63"]);
}

#[test]
fn no_discovery_wins_over_a_port_in_the_same_file() {
    let (_dir, path) = file(r#"{"no_discovery": true, "discovery_port": 6000}"#);
    assert!(said(&format!("--id n1 --config {}", path.display())).unwrap().no_discovery);
}
