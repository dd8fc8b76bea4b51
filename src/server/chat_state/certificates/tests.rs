use super::schedule::HOUR_MS;
use super::*;

const NAME: &str = "chat.test";
const DAY_MS: u64 = 24 * HOUR_MS;
const DIRECTORY: &str = "https://ca.test/";

fn cluster(digit: &str) -> ClusterId {
    digit.repeat(16).parse().unwrap()
}

fn start(domain: &str, directory: &str) -> CertificateRequest {
    CertificateRequest::Start(Plan {
        domain: domain.into(),
        directory: directory.into(),
        roots: None,
    })
}

fn started() -> Certificates {
    let mut state = Certificates::default();
    state.change(cluster("a"), start(NAME, DIRECTORY));
    state
}

fn issued(from_ms: u64, key_mark: &str) -> Stage {
    let (chain, salt) = Default::default();
    let (key_mark, directory, until_ms) =
        (key_mark.into(), DIRECTORY.into(), from_ms + 90 * DAY_MS);
    Stage::Issued(Held { chain, salt, key_mark, directory, from_ms, until_ms })
}

fn failed(pause_ms: u64) -> Stage {
    Stage::Failed { reason: "no".into(), pause_ms }
}

#[test]
fn the_limits_hold_whenever_the_leader_crashes_and_however_often_an_operator_retries() {
    for seed in 0..50 {
        let (mut rng, mut state, mut now) = (fastrand::Rng::with_seed(seed), started(), 0);
        let (mut validations, mut issues) = (Vec::new(), Vec::new());
        for _ in 0..300 {
            state = serde_json::from_str(&serde_json::to_string(&state).unwrap()).unwrap();
            if rng.u8(..10) > 0 {
                state.change(cluster("a"), CertificateRequest::Retry);
            }
            now = state.due_ms(NAME, "key", now).max(now + 1);
            let stages =
                [Stage::Begin, Stage::Challenge("x".into()), Stage::Finalized, issued(now, "lost")];
            let reached = [1, 2, 2, 2, 2, 2, 3, 4][rng.usize(..8)];
            let end = (reached < 4 && rng.bool()).then(|| failed(0));
            for stage in stages.into_iter().take(reached).chain(end) {
                state.advance(NAME.into(), stage, now);
            }
            validations.extend((reached == 2).then_some(now));
            issues.extend((reached > 2).then_some(now));
        }
        for (times, window) in [(validations, HOUR_MS), (issues, WEEK_MS)] {
            let closest = times.windows(6).map(|it| it[5] - it[0]).min().unwrap();
            assert!((window..window + window / 10).contains(&closest), "seed {seed}: {closest}");
        }
    }
}

#[test]
fn a_renewal_is_due_after_two_thirds_or_with_another_key_or_directory() {
    let mut state = started();
    state.advance(NAME.into(), issued(0, "key"), 0);
    assert_eq!(["key", "new"].map(|key| state.due_ms(NAME, key, 0)), [60 * DAY_MS, 0]);
    state.change(cluster("a"), start(NAME, "https://other.test/"));
    assert!(state.due_ms(NAME, "key", 0) == 0 && state.held(NAME, "key").is_some());
}

#[test]
fn pauses_grow_and_an_operator_cannot_end_one_that_was_asked_for() {
    let (mut state, mut now) = (started(), 0);
    for seconds in [10, 900, 3600, 7200, 14_400, 28_800, 28_800] {
        state.advance(NAME.into(), Stage::Begin, now);
        assert_eq!(state.due_ms(NAME, "key", now) - now, seconds * 1000);
        now += seconds * 1000;
    }
    state.advance(NAME.into(), failed(HOUR_MS), now);
    state.change(cluster("a"), CertificateRequest::Retry);
    assert_eq!(state.due_ms(NAME, "key", now), now + HOUR_MS);
    assert_eq!(state.due_ms("n1.chat.test", "key", now), 0);
    state.advance(NAME.into(), failed(HOUR_MS), 2 * DAY_MS);
    assert_eq!(state.due_ms(NAME, "key", 0), 0, "the clock was ahead");
}

#[test]
fn a_restored_chat_orders_only_after_a_take_over() {
    let mut state = started();
    for (request, owner) in [
        (start(NAME, DIRECTORY), "a"),
        (start(NAME, "https://other.test/"), "a"),
        (CertificateRequest::Retry, "a"),
        (CertificateRequest::TakeOver { from: cluster("c") }, "a"),
        (CertificateRequest::TakeOver { from: cluster("a") }, "b"),
    ] {
        state.change(cluster("b"), request);
        assert_eq!(state.owner, Some(cluster(owner)));
    }
}

#[test]
fn a_name_beyond_the_limit_waits_until_an_unused_one_is_forgotten() {
    let mut state = started();
    (0..NAMES_MAX).for_each(|it| state.advance(format!("n{it}.test"), Stage::Begin, 0));
    assert_eq!(state.status(NAME.into(), "key", 0).next_ms, Some(WEEK_MS));
    state.advance(NAME.into(), Stage::Begin, WEEK_MS);
    assert_eq!(state.names.len(), 1);
}
