use super::*;
use crate::network::http_client::Failure;
use crate::server::chat_state::certificates::Held;
use crate::server::replicated_log::services::certificates::mark_of;
use crate::server::workers::certificates::{Orderer, Request, Resource};

const NAME: &str = "chat.test";
const DIRECTORY: &str = "https://ca.test/";
const DAY_MS: u64 = 86_400_000;

/// A certificate authority. Each URL is the number of an order. Its work ends when somebody has looked at it once.
#[derive(Default)]
struct Authority {
    /// The status of each order, which may also be `validating`, and the salt of its key.
    orders: Vec<(&'static str, String)>,
    issued: usize,
    is_busy_at_finalize: bool,
    fails_validations: bool,
    has_no_renewal_info: bool,
    /// The day on which it wants a renewal, since 1970.
    window: Option<&'static str>,
    /// What each new order has replaced.
    replaced: Vec<Option<String>>,
}

fn refusal(status: u16, pause: Option<Duration>) -> Failure {
    Failure { reason: format!("status {status}"), status: Some(status), pause }
}

impl Authority {
    fn order(&mut self, url: &str) -> &mut (&'static str, String) {
        &mut self.orders[url.parse::<usize>().unwrap()]
    }

    fn read_order(&mut self, url: &str) -> Value {
        let status = &mut self.order(url).0;
        let shown =
            std::mem::replace(status, if *status == "processing" { "valid" } else { *status });
        let shown = if shown == "validating" { "pending" } else { shown };
        json!({"status": shown, "url": url, "authorizations": [url], "finalize": url, "certificate": url})
    }

    fn read_authorization(&mut self, url: &str) -> Value {
        let result = if self.fails_validations { "invalid" } else { "ready" };
        let order = &mut self.order(url).0;
        let [status, challenge] =
            match std::mem::replace(order, if *order == "validating" { result } else { *order }) {
                "pending" => ["pending"; 2],
                "validating" => ["pending", "processing"],
                "invalid" => ["invalid"; 2],
                _ => ["valid"; 2],
            };
        json!({"status": status, "challenges": [{"type": "tls-alpn-01", "status": challenge, "url": url, "token": "token"}]})
    }
}

impl Service<Orderer> for Authority {
    fn serve(&mut self, request: &Request) -> Result<Resource, Failure> {
        let answer = match request {
            Request::NewOrder { replaces, .. } => {
                self.replaced.push(replaces.clone());
                self.orders.push(("pending", String::new()));
                self.read_order(&(self.orders.len() - 1).to_string())
            }
            Request::ReadOrder(url) => self.read_order(url),
            Request::ReadAuthorization(url) => self.read_authorization(url),
            Request::Probe { .. } => json!({}),
            Request::Validate(url) => {
                assert_eq!(std::mem::replace(&mut self.order(url).0, "validating"), "pending");
                json!({})
            }
            Request::Finalize { .. } if self.is_busy_at_finalize => {
                return Err(refusal(503, Some(Duration::from_secs(11))));
            }
            Request::Finalize { url, salt, .. } => {
                assert_eq!(
                    std::mem::replace(self.order(url), ("processing", salt.clone())).0,
                    "ready"
                );
                self.issued += 1;
                self.read_order(url)
            }
            Request::Download { url, salt, .. } => {
                assert_eq!(*self.order(url), ("valid", salt.clone()), "the private key fits");
                let (key_mark, directory) = (mark_of(&Key::new(KEY)), DIRECTORY.into());
                let held = Held {
                    chain: url.clone(),
                    salt: salt.clone(),
                    key_mark,
                    directory,
                    from_ms: 0,
                    until_ms: 90 * DAY_MS,
                };
                return Ok(Resource { issued: Some(Ok(held)), ..Resource::default() });
            }
            Request::RenewalInfo { .. } if self.has_no_renewal_info => {
                return Err(refusal(503, Some(Duration::from_secs(2))));
            }
            Request::RenewalInfo { .. } => {
                let window = self.window.map(|day| json!({"start": format!("{day}T00:00:00Z"), "end": format!("{day}T00:00:01Z")}));
                json!({"suggestedWindow": window, "explanationURL": window.as_ref().map(|_| "https://ca.test/incident")})
            }
        };
        Ok(serde_json::from_value(answer).unwrap())
    }

    fn failure(&self, outcome: Outcome) -> Result<Resource, Failure> {
        Err(match outcome {
            Outcome::Temporary => refusal(500, Some(Duration::from_secs(15))),
            Outcome::Permanent => refusal(403, None),
            _ => Failure::temporary("timeout"),
        })
    }
}

impl Play<Orderer, Authority> {
    fn started(authority: Authority, trouble: (usize, Outcome)) -> Self {
        let mut play = Self::new(authority, trouble);
        play.operate(
            "CERTIFICATE",
            json!({"kind": "start", "domain": NAME, "directory": DIRECTORY}),
        );
        play
    }

    /// The number of the order whose certificate the cluster has.
    fn held(&self) -> Option<&str> {
        Some(&self.state().certificates.held(NAME, &mark_of(&Key::new(KEY)))?.chain)
    }

    fn due_day(&self) -> u64 {
        self.state().certificates.due_ms(NAME, &mark_of(&Key::new(KEY)), self.state().log_time_ms())
            / DAY_MS
    }
}

#[test]
fn exactly_one_certificate_is_issued_and_fetched_after_any_outcome_at_any_step() {
    let mut plain = Play::started(Authority::default(), (0, Outcome::Success));
    plain.run_until("no trouble", |play| play.held().is_some());
    let steps = plain.sent.len();
    assert!(steps >= 10, "{steps}");
    for trouble in TROUBLES.into_iter().flat_map(|outcome| (0..steps).map(move |at| (at, outcome)))
    {
        let (mut play, story) =
            (Play::started(Authority::default(), trouble), format!("{trouble:?}"));
        play.run_until(&story, |play| play.held().is_some());
        assert_eq!(play.service.issued, 1, "{story}");
        // Only an order whose URL never arrived is placed again.
        assert!(play.service.orders.len() == 1 || trouble.0 == 0, "{story}");
        assert!(play.peak_rate() <= 8 && play.sent.len() <= steps + 4, "{story}: {:?}", play.sent);
        let (at, outcome) = trouble;
        let is_of_authority = at != 2;
        if outcome == Outcome::Temporary && is_of_authority && at + 1 < steps {
            assert!(play.sent[at + 1] - play.sent[at] >= Duration::from_secs(15), "{story}");
        }
    }
}

#[test]
fn refused_requests_do_not_count_as_certificates() {
    let mut play = Play::started(
        Authority { is_busy_at_finalize: true, ..Authority::default() },
        (0, Outcome::Success),
    );
    for _ in 0..7 {
        play.run_for(13);
        play.operate("CERTIFICATE", json!({"kind": "retry"}));
    }
    play.service.is_busy_at_finalize = false;
    play.run_until("the authority is back", |play| play.held().is_some());
    assert_eq!((play.service.orders.len(), play.service.issued), (1, 1));
}

#[test]
fn an_order_that_has_failed_is_replaced_but_only_five_times_in_an_hour() {
    let mut play = Play::started(
        Authority { fails_validations: true, ..Authority::default() },
        (0, Outcome::Success),
    );
    for _ in 0..7 {
        play.run_for(4);
        play.operate("CERTIFICATE", json!({"kind": "retry"}));
    }
    assert_eq!(play.service.orders.iter().map(|order| order.0).collect::<Vec<_>>(), ["invalid"; 5]);
}

#[test]
fn an_operator_renews_at_once_but_gets_only_five_certificates_in_a_week() {
    let mut play = Play::started(Authority::default(), (0, Outcome::Success));
    for number in ["0", "1", "2", "3", "4"] {
        play.run_until(number, |play| play.held() == Some(number));
        assert_eq!(play.due_day(), 60);
        play.operate("CERTIFICATE", json!({"kind": "renew"}));
    }
    play.run_for(5);
    let status = play.state().certificates.status(
        NAME.into(),
        &mark_of(&Key::new(KEY)),
        play.state().log_time_ms(),
    );
    assert_eq!((play.service.issued, play.due_day()), (5, 7));
    assert!(status.fault.unwrap().contains("rateLimited"));
    assert_eq!(play.service.replaced[..2], [None, Some("0".into())]);
}

#[test]
fn the_window_of_the_authority_decides_when_a_certificate_is_renewed() {
    for (window, day) in
        [("1970-01-11", 10), ("1970-03-07", 65), ("2101-01-01", 72), ("no date", 60)]
    {
        let mut play = Play::started(
            Authority { window: Some(window), ..Authority::default() },
            (0, Outcome::Success),
        );
        play.run_for(5);
        assert_eq!((play.held(), play.due_day()), (Some("0"), day), "{window}");
    }
    let mut play = Play::started(
        Authority { window: Some("1970-01-01"), ..Authority::default() },
        (0, Outcome::Success),
    );
    play.run_for(30);
    assert_eq!((play.held(), play.service.issued), (Some("1"), 2), "one renewal, and no loop");
}

#[test]
fn a_revocation_is_noticed_soon_after_an_outage_and_explained_if_the_renewal_fails() {
    let authority =
        Authority { window: Some("1970-01-01"), has_no_renewal_info: true, ..Authority::default() };
    let mut play = Play::started(authority, (0, Outcome::Success));
    play.run_for(5);
    (play.service.has_no_renewal_info, play.service.fails_validations) = (false, true);
    play.run_until("the operator gets the address", |play| {
        let (state, mark) = (play.state(), mark_of(&Key::new(KEY)));
        let fault = state.certificates.status(NAME.into(), &mark, state.log_time_ms()).fault;
        fault
            .is_some_and(|fault| fault.contains("may revoke") && fault.contains("ca.test/incident"))
    });
}
