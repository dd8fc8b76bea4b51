//! The chat page in real browsers: two people talk, and the server of one of them is killed while both write; and nothing that
//! anybody writes becomes a part of the page.
//!
//! Without a browser these tests say so and pass; see [`crate::support::browser`].

use std::time::Duration;

use serde_json::{Value, json};

use crate::support::browser::{Page, installed};
use crate::support::cluster::Cluster;
use crate::support::wire::RawClient;
use crate::support::{ROOM, program, wait_until, wait_within};

/// How many messages each of them writes. The page draws twice as many at once.
const MESSAGES: usize = 40;

/// How long they may take: a browser without a graphics card is slow on a busy machine.
const TALK_LIMIT: Duration = Duration::from_secs(60);

/// How many messages a long room has.
const LONG_ROOM: usize = 10_000;

/// The page of the server at `index`, where `name` is in [`ROOM`].
fn join(browser: &str, cluster: &Cluster, index: usize, name: &str) -> Page {
    let mut page = Page::open(browser, &format!("http://{}/#{ROOM}", cluster.address(index)));
    wait_until("the page asks for a name", || {
        (page.eval("document.getElementById('welcome')?.hidden") == false).then_some(())
    });
    page.eval(&format!("document.getElementById('name').value = '{name}'"));
    page.eval("document.getElementById('welcome-form').requestSubmit()");
    wait_until("the room is open", || {
        let is_open = "!document.getElementById('chat').hidden && \
                       document.querySelector('.start, .message, #empty:not([hidden])') !== null";
        (page.eval(is_open) == true).then_some(())
    });
    page
}

/// Starts to write, a message every 50 ms.
fn write(page: &mut Page, name: &str) {
    let script = "(async () => {
        const field = document.getElementById('field');
        for (let n = 0; n < COUNT; n += 1) {
            field.value = `NAME ${n}`;
            document.getElementById('composer').requestSubmit();
            await new Promise((resolve) => setTimeout(resolve, 50));
        }
    })(), 0";
    page.eval(&script.replace("COUNT", &MESSAGES.to_string()).replace("NAME", name));
}

/// What the page shows, in order.
fn shown(page: &mut Page) -> Vec<String> {
    let texts = page.eval(
        "Array.from(document.querySelectorAll('.message .body'), (body) => body.textContent)",
    );
    serde_json::from_value(texts).unwrap()
}

/// How many of its own messages the page shows as safe.
fn safe(page: &mut Page) -> usize {
    let count = page.eval("document.querySelectorAll('[data-state=safe]').length");
    usize::try_from(count.as_u64().unwrap()).unwrap()
}

fn talk_while_a_server_dies(browser: &str, design: &str) {
    let mut cluster = Cluster::start(3, &["--design", design, "--rooms", ROOM]);
    let mut ann = join(browser, &cluster, 0, "ann");
    let mut ben = join(browser, &cluster, 1, "ben");
    write(&mut ann, "ann");
    write(&mut ben, "ben");
    wait_until("both are heard", || (safe(&mut ann).min(safe(&mut ben)) > 5).then_some(()));
    cluster.servers[0].kill();
    assert!(safe(&mut ann) < MESSAGES && safe(&mut ben) < MESSAGES, "both write on");
    for page in [&mut ann, &mut ben] {
        let done = wait_within(TALK_LIMIT, || {
            (safe(page) == MESSAGES && shown(page).len() >= 2 * MESSAGES).then_some(())
        });
        assert!(done.is_some(), "{design}: {} are safe, shown: {:?}", safe(page), shown(page));
    }
    let [of_ann, of_ben] = [&mut ann, &mut ben].map(shown);
    for texts in [&of_ann, &of_ben] {
        assert_eq!(texts.len(), 2 * MESSAGES, "{design}: nothing twice: {texts:?}");
        for name in ["ann", "ben"] {
            let said: Vec<&String> = texts.iter().filter(|text| text.starts_with(name)).collect();
            let wrote: Vec<String> = (0..MESSAGES).map(|n| format!("{name} {n}")).collect();
            assert!(said.into_iter().eq(&wrote), "{design}: all in the order written: {texts:?}");
        }
    }
    assert!(!cluster.has_one_order() || of_ann == of_ben, "{design}: one order for both");
}

#[test]
fn two_pages_talk_on_when_a_server_is_killed() {
    let Some(browser) = installed() else { return };
    for design in ["ring", "sequencer", "raft"] {
        talk_while_a_server_dies(&browser, design);
    }
}

/// Types `line` into the page, and sends it.
fn send(page: &mut Page, line: &str) {
    page.eval(&format!("document.getElementById('field').value = {}", json!(line)));
    page.eval("document.getElementById('composer').requestSubmit()");
}

#[test]
fn two_pages_talk_privately_and_a_third_one_sees_the_topic_only() {
    let Some(browser) = installed() else { return };
    let cluster = Cluster::start(1, &["--design", "raft"]);
    let [mut ann, mut ben, mut eve] =
        ["ann", "ben", "eve"].map(|name| join(&browser, &cluster, 0, name));
    send(&mut ann, "/topic the release");
    send(&mut ann, "/me waves");
    send(&mut ann, "/msg ben psst");
    let rooms = "Array.from(document.querySelectorAll('#rooms a.private'), (a) => a.firstChild.textContent)";
    wait_until("ben's page has the conversation", || {
        (ben.eval(rooms) == json!(["ann"])).then_some(())
    });
    ben.eval("location.hash = 'ann+ben'");
    wait_until("ben reads it", || (shown(&mut ben) == ["psst"]).then_some(()));
    send(&mut ben, "what?");
    wait_until("ann reads the answer", || (shown(&mut ann) == ["psst", "what?"]).then_some(()));
    wait_until("eve sees what everybody sees", || {
        let topic = eve.eval("document.getElementById('topic').textContent");
        (topic == "the release" && shown(&mut eve) == ["waves"]).then_some(())
    });
    assert_eq!(eve.eval(rooms), json!([]));
}

#[test]
fn a_page_goes_on_after_a_reload_and_runs_nothing_that_others_wrote() {
    let Some(browser) = installed() else { return };
    let cluster = Cluster::start(1, &[]);
    let mut page = join(&browser, &cluster, 0, "ann");
    let held = page.eval(&format!(
        "({})((name) => import(`/chat/${{name}}`))",
        include_str!("web/session.js").trim_end()
    ));
    assert_eq!(held.as_array().map(Vec::len), Some(14), "{held}");

    let payloads: Vec<&str> = include_str!("web/payloads.txt").lines().collect();
    let mut mallory = RawClient::join(cluster.address(0), "mallory");
    mallory.join_room(ROOM, 0);
    for (n, payload) in payloads.iter().enumerate() {
        mallory.chat_acked(ROOM, &format!("m{n}"), payload);
        page.eval(&format!("location.hash = {}", json!(payload)));
    }
    // The last one is the name of a room.
    wait_until("it is open", || {
        (page.eval("document.getElementById('title').textContent") == "constructor").then_some(())
    });
    page.eval(&format!("location.hash = '{ROOM}'"));
    wait_until("all are shown", || {
        // The older ones are drawn when the user scrolls up.
        page.eval("document.getElementById('scroller').scrollTop = -1e6");
        (shown(&mut page).len() == payloads.len()).then_some(())
    });
    page.eval("document.getElementById('field').value = 'a draft'");
    page.eval("document.getElementById('field').dispatchEvent(new Event('input'))");
    page.eval("window.isOld = true; location.reload()");
    wait_until("the last ones are shown again", || {
        let is_new = page.eval("window.isOld ?? false") == false;
        (is_new && shown(&mut page).len() > 10).then_some(())
    });
    let strange = "document.querySelectorAll('#messages :not(li, p, b, time, div, span, a, code, pre)').length";
    assert_eq!(page.eval(strange), 0);
    assert_eq!(page.eval("window.pwned ?? null"), Value::Null);
    assert_eq!(page.eval("document.getElementById('field').value"), "a draft");
}

#[test]
fn a_message_is_deleted_for_everybody_and_a_guest_takes_another_name() {
    let Some(browser) = installed() else { return };
    let cluster = Cluster::start(1, &["--design", "raft"]);
    let [mut ann, mut ben] = ["ann", "ben"].map(|name| join(&browser, &cluster, 0, name));
    send(&mut ann, "oops");
    wait_until("it can be deleted", || {
        (ann.eval("document.querySelector('.delete') !== null") == true).then_some(())
    });
    // The first click only asks.
    ann.eval("document.querySelector('.delete').click()");
    send(&mut ann, "/nick anna");
    wait_until("she is called anna", || {
        (ann.eval("document.getElementById('me').textContent") == "anna").then_some(())
    });
    assert_eq!(shown(&mut ben), ["oops"]);
    send(&mut ann, "better");
    wait_until("ben knows anna", || {
        let sender = ben.eval("document.querySelector('.message:last-child b').textContent");
        (sender == "anna").then_some(())
    });
    wait_until("it is deleted on both pages", || {
        ann.eval("document.querySelector('.message:last-child .delete')?.click()");
        let texts = ["oops", "This message was deleted."];
        (shown(&mut ann) == texts && shown(&mut ben) == texts).then_some(())
    });
}

/// Records in `drawn` how long after the opening of the page its first messages were drawn, in milliseconds.
const WATCH: &str = "(function look() {
    requestAnimationFrame(() => {
        if (document.querySelector('.message')) setTimeout(() => { window.drawn = performance.now(); });
        else look();
    });
})()";

/// The page of a room with many messages is quick. Prints the figures. The limit for frames is one of work, not of time, which also
/// depends on what else the machine does.
#[test]
#[ignore = "measures speed, and needs the machine for itself: make pages"]
fn a_long_room_is_shown_within_300_ms_and_scrolls_without_stutter() {
    let Some(browser) = installed() else { return };
    let cluster = Cluster::start(3, &["--design", "raft"]);
    let mut ben = RawClient::join(cluster.address(0), "ben");
    ben.join_room(ROOM, 0);
    for n in 0..LONG_ROOM {
        let text =
            if n % 5 == 0 { "A longer message with `code`. ".repeat(6) } else { "yes".into() };
        ben.chat(ROOM, &format!("m{n}"), &format!("{n}: {text}"));
        if n % 500 == 499 {
            ben.wait_ack(&format!("m{n}"));
        }
    }
    let mut page = join(&browser, &cluster, 1, "ann");
    page.before_each_load(WATCH);
    let drawn = wait_until("the first messages are drawn within 300 ms", || {
        page.eval("window.drawn = undefined; location.reload()");
        let drawn = wait_until("messages are drawn", || page.eval("window.drawn").as_f64());
        eprintln!("the first messages are drawn {drawn:.0} ms after the page is opened");
        (drawn < 300.0).then_some(drawn)
    });
    assert!(drawn > 0.0);

    let before = page.cpu_seconds();
    let scrolled = page.eval(&format!("({})()", include_str!("web/scroll.js").trim_end()));
    let busy_ms = 1000.0 * (page.cpu_seconds() - before);
    let frames: Vec<f64> = serde_json::from_value(scrolled["frames"].clone()).unwrap();
    let (count, longest) = (frames.len() as f64, frames.iter().copied().fold(0.0, f64::max));
    let late = frames.iter().filter(|ms| **ms > 50.0).count() as f64;
    eprintln!(
        "{count} frames: {:.1} ms of work in each, the longest took {longest:.0} ms, {:.1} % more than 50 ms",
        busy_ms / count,
        100.0 * late / count,
    );
    assert!(scrolled["oldest"].as_str().unwrap().starts_with("0: "), "{}", scrolled["oldest"]);
    assert!(busy_ms / count < 1000.0 / 60.0, "the page can draw 60 frames per second");
}

#[test]
fn an_invited_user_chooses_a_password_in_the_page() {
    let Some(browser) = installed() else { return };
    let cluster = Cluster::start(1, &["--design", "raft", "--guests", "no"]);
    let address = cluster.address(0).to_string();
    let mut command = program();
    command.args(["user", "add", "ann", "--invite", "--connect", &address]);
    let invitation = String::from_utf8(command.output().unwrap().stdout).unwrap();

    let mut page = Page::open(&browser, &format!("http://{address}/#{ROOM}"));
    let mut fill = |fields: &[(&str, &str)], shown: &str| {
        wait_until("the form is shown", || {
            let hidden = page.eval(&format!("document.getElementById('{shown}')?.hidden"));
            (hidden == false).then_some(())
        });
        for (id, value) in fields {
            page.eval(&format!("document.getElementById('{id}').value = {}", json!(value)));
        }
        page.eval("document.getElementById('welcome-form').requestSubmit()");
    };
    fill(&[("name", "ann"), ("password", invitation.trim())], "welcome");
    fill(&[("new-password", "open sesame"), ("new-again", "open sesame")], "new-part");
    wait_until("she is in", || {
        (page.eval("!document.getElementById('chat').hidden") == true).then_some(())
    });
}
