"""The page marks as read only what it has shown."""

from tests.api.test_read_markers import stop_time
from tests.browser.test_catching_up import expect_list, post
from tests.browser.test_parts import agree
from tests.browser.test_search import say_all
from tests.harness.browser import (
    ALT,
    ENTER,
    ESCAPE,
    PASSWORD,
    RELEASE,
    SHIFT,
    TAB,
    Case,
)
from tests.harness.servers import Client

PAGE_DOWN, END, DOWN = "\ue00f", "\ue010", "\ue015"
REPORT = "Report\n" + "\n".join(f"- point {number}" for number in range(8))
# Holds back the page's requests that contain `arguments[0]`, until `release()`.
HOLD = """
    const [{send}, held, word] = [WebSocket.prototype, [], arguments[0]];
    WebSocket.prototype.send = function (data) { data.includes(word) ? held.push(() => send.call(this, data)) : send.call(this, data) };
    Object.assign(window, { held, release() { WebSocket.prototype.send = send; held.forEach((go) => go()) } })"""
# Holds back the server's frames between `freeze()` and `thaw()`, as in a hidden tab that the browser has frozen.
# The connection must last: heartbeats pass, and the page gets an empty frame for each held frame.
# Otherwise the page, whose timers still run, would connect anew after 3.5 s of silence.
FREEZE = """
    const {send} = WebSocket.prototype;
    WebSocket.prototype.send = function (data) { window.socket = this; send.call(this, data) };
    window.freeze = () => {
        const {onmessage} = socket;
        window.frozen = [];
        socket.onmessage = (event) => {
            if (event.data.includes('HEARTBEAT')) return onmessage(event);
            frozen.push(event);
            onmessage({data: '{}'});
        };
        window.thaw = (wasVisible) => {
            if (!wasVisible) document.dispatchEvent(new Event('visibilitychange'));
            socket.onmessage = onmessage;
            frozen.forEach(onmessage);
        };
    }"""
SHOWS_NEW_LINE = """
    const [line, frame] = [' .new', ''].map((part) => document.querySelector(arguments[0] + part).getBoundingClientRect());
    return line.bottom > frame.top && line.top < frame.bottom"""
COUNT_BELOW = """
    const { bottom } = document.querySelector(arguments[0]).getBoundingClientRect();
    return [...document.querySelectorAll(`${arguments[0]} .message`)].filter((one) => one.getBoundingClientRect().bottom > bottom + 1).length"""
ON_SCREEN = """
    const view = document.querySelector('#scroller').getBoundingClientRect();
    const isShown = ({ top, bottom }) => bottom > view.top && top < view.bottom;
    return [...document.querySelectorAll('#messages .body')].filter((one) => isShown(one.getBoundingClientRect())).map((one) => one.textContent)"""
# Half a screen at a time, because a jump is not reading.
SCROLL_TO = """
    const scroller = document.querySelector(arguments[0]);
    const body = [...document.querySelectorAll(`${arguments[0]} .body`)].find((one) => one.textContent === arguments[1]);
    const frame = () => new Promise(requestAnimationFrame).then(() => new Promise(requestAnimationFrame));
    const step = () => {
        const half = scroller.clientHeight / 2;
        if (body.getBoundingClientRect().bottom < scroller.getBoundingClientRect().bottom + half) return body.parentNode.scrollIntoView({ block: 'end' });
        scroller.scrollTop += half;
        return frame().then(step);
    };
    return frame().then(step)"""
# In one step, so that the list cannot be loaded again in between.
MARK_ON_ARRIVAL = """
    new MutationObserver((_, observer) => {
        observer.disconnect();
        document.querySelector('#side .part-head .quiet').click();
    }).observe(document.querySelector("#rooms a[href='#plans']"), { attributeFilter: ['aria-label'] })"""


class TwoRooms(Case):
    """Ann's page shows the lobby. She and Bob are also in #plans."""

    def setUp(self):
        self.servers = self.cluster(["127.0.0.1"])
        for name in ("ann", "bob"):
            self.servers.add_user(name, PASSWORD)
        self.connect()

    def connect(self):
        self.ann, self.bob = (self.enterContext(Client(self.servers.servers[0], name, PASSWORD, ("lobby", "plans"))) for name in ("ann", "bob"))
        for room in ("lobby", "plans"):
            self.ann.ask("FOLLOW", room_id=room)

    def log_in(self, **options):
        self.page = self.browser(self.servers.url() + "#lobby", **options)
        self.page.log_in("ann", PASSWORD)
        self.page.wait_for("#send-later")
        return self.page

    def draft(self, field="#field"):
        return self.page.js("return document.querySelector(arguments[0]).value", field)


class Reading(TwoRooms):
    def expect_counts(self, unread, mentions):
        def counts():
            [room] = self.ann.ask("ROOMS", room_id="plans")["content"]["rooms"]
            return room.get("unread", 0), room.get("mentions", 0)

        self.page.until(f"the servers count {unread} messages and {mentions} mentions", lambda: counts() == (unread, mentions))

    def test_the_inbox_marks_only_what_it_lists(self):
        texts = [*(f"parcel {number}" for number in range(42)), "@ann call today"]
        indexes = [post(self.bob, "plans", text) for text in texts]
        page = self.log_in()
        page.click("#show-inbox")
        expect_list(page, *texts[:20])
        page.wait_for("#side .part-rest", "with 1 mention of you")
        page.js("document.querySelector('#side .part-rest').scrollIntoView()")
        page.screenshot("long-inbox")
        page.click("#side .part-head .quiet")
        self.expect_counts(23, 1)
        expect_list(page, *texts[20:40])
        page.click("#side-action")
        page.wait_for(".question", "not in this list")
        agree(page)
        self.expect_counts(0, 0)
        expect_list(page)

        self.ann.ask("MARK", room_id="plans", content={"mark": "unread", "index": indexes[21]})
        expect_list(page, *texts[21:41])
        page.click("#side .part-head .quiet")
        expect_list(page, *texts[41:])

    def post_parcels(self):
        for number in range(1, 61):
            post(self.bob, "plans", f"parcel {number}")

    def read_through(self, text, scroller="#scroller"):
        self.page.wait_for(f"{scroller} .body", text)
        self.page.js(SCROLL_TO, scroller, text)

    def test_after_a_time_sync_a_part_is_read_and_new_messages_are_unread(self):
        stop_time(self.servers)
        self.connect()
        self.post_parcels()
        page = self.log_in()
        page.click("#rooms a[href='#plans']")
        self.read_through("parcel 25")
        self.expect_counts(35, 0)
        self.read_through("parcel 60")
        self.expect_counts(0, 0)
        page.click("#rooms a[href='#lobby']")
        post(self.bob, "plans", "one more")
        page.go("about:blank")
        page.go(self.servers.url() + "#lobby")
        page.wait_for("#rooms a[href='#plans'].unread")
        self.expect_counts(1, 0)

    def test_writing_leaves_unread_what_was_not_shown(self):
        self.post_parcels()
        page = self.log_in()
        page.click("#rooms a[href='#plans']")
        self.read_through("parcel 25")
        self.expect_counts(35, 0)
        page.say("so far so good")
        page.wait_for("#to-end", "35 new messages ↑")
        page.screenshot("unread-above")
        self.expect_counts(35, 0)
        page.click("#to-end")
        page.until("the line is above the first unread message", lambda: page.texts("#messages .new + .message .body") == ["parcel 26"])
        self.assertTrue(page.js(SHOWS_NEW_LINE, "#scroller"))
        page.press(ESCAPE)
        self.expect_counts(0, 0)

    def test_a_jump_is_not_reading_and_the_keyboard_pages_from_the_first_unread_message(self):
        for number in range(1, 61):
            post(self.bob, "plans", "@ann sign" if number == 30 else f"parcel {number}\nis packed")
        page = self.log_in()
        page.click("#rooms a[href='#plans']")
        page.wait_for("#to-end", "new messages ↓")
        self.assertEqual(page.texts("#messages .message[tabindex='0'] .body"), ["parcel 1\nis packed"])
        below = page.js(COUNT_BELOW, "#scroller")
        self.expect_counts(below, 1)
        page.js("document.querySelector('#messages .message:last-child').focus()")
        page.wait_for("#to-end", f"{below} new messages ↑")
        page.click("#to-end")
        page.until("the first unread message is shown", lambda: page.js(SHOWS_NEW_LINE, "#scroller"))
        page.click("#field")
        while below := page.js(COUNT_BELOW, "#scroller"):
            page.wait_for("#to-end", f"{below} new message")
            page.press(PAGE_DOWN)
        self.expect_counts(0, 0)

    def test_a_batch_that_comes_after_its_room_was_opened_stays_unread(self):
        page = self.log_in()
        page.js(FREEZE)
        page.click("#rooms a[href='#plans']")
        page.say("back in a minute")
        page.wait_for(".message:not([data-state='sending']) .body", "back in a minute")
        page.click("#rooms a[href='#lobby']")
        page.wait_for("#title", "lobby")
        page.js("freeze()")
        for _ in range(8):
            post(self.bob, "plans", REPORT)
        page.click("#rooms a[href='#plans']")
        page.until("the browser has the batch", lambda: page.js("return frozen.map(({data}) => data).join().split('point 7').length > 8"))
        page.js("thaw(true)")
        page.wait_for("#to-end", "new message")
        self.assertTrue(page.js(SHOWS_NEW_LINE, "#scroller"))
        self.expect_counts(page.js(COUNT_BELOW, "#scroller"), 0)

    def test_what_a_frozen_tab_gets_when_it_is_shown_again_stays_unread(self):
        page = self.log_in()
        page.js(FREEZE)
        page.click("#rooms a[href='#plans']")
        page.say("back in a minute")
        page.wait_for(".message:not([data-state='sending']) .body", "back in a minute")
        page.js("freeze()")
        self.post_parcels()
        page.until("the browser has the messages", lambda: page.js("return frozen.some(({data}) => data.includes('parcel 60'))"))
        page.js("thaw()")
        page.wait_for("#messages .new + .message .body", "parcel 1")
        self.read_through("parcel 25")
        self.expect_counts(35, 0)

    def test_a_reply_from_the_inbox_marks_only_the_replies_that_were_shown(self):
        root = post(self.ann, "plans", "a question")
        post(self.bob, "plans", "unseen")
        for number in range(1, 41):
            post(self.bob, "plans", f"answer {number}", root)
        page = self.log_in()
        page.click("#show-inbox")
        page.click("#side .entry:has(.answered) [name=reply]")
        self.read_through("answer 20", "#thread-scroller")

        def threads():
            listed = self.ann.ask("ROOMS", room_id="plans")["content"]["rooms"][0].get("threads", [])
            return [{"index": thread["index"], "unread": thread["unread"]} for thread in listed]

        page.until("half of the replies are read", lambda: threads() == [{"index": root, "unread": 20}])
        page.click("#also")
        page.type("#thread-composer textarea", "thanks" + ENTER)
        page.wait_for("#thread [data-state=safe]", "thanks")
        self.expect_counts(1, 0)
        self.assertEqual(threads(), [{"index": root, "unread": 20}])

    def test_the_own_change_of_the_topic_is_not_unread(self):
        page = self.log_in()
        page.click("#rooms a[href='#plans']")
        page.say("hello")
        # Without new counts, the page cannot notice the unread line while the room is open.
        page.js(HOLD, '"ROOMS"')
        page.type("#field", "/topic launch" + ENTER)
        page.wait_for("#topic", "launch")
        page.click("#rooms a[href='#lobby']")
        self.expect_counts(0, 0)

    def test_a_message_that_was_written_offline_stays_in_view(self):
        page, server = self.log_in(), self.servers.servers[0]
        page.say("hello")
        page.wait_until_installed()
        page.go("about:blank")
        for _ in range(8):
            post(self.bob, "lobby", REPORT)
        server.kill()
        page.go(self.servers.url() + "#lobby")
        page.type("#field", "from the train" + ENTER)
        page.wait_for("[data-state=sending]", "from the train")
        server.start()
        page.wait_for("[data-state=safe]", "from the train")
        page.wait_for(".message", "Report")
        page.until("the end is shown", lambda: page.js("return document.querySelector('#scroller').scrollTop") == 0)
        page.wait_for("#to-end", "8 new messages ↑")
        ann = self.enterContext(Client(server, "ann", PASSWORD, ()))
        self.assertEqual(ann.ask("ROOMS", room_id="lobby")["content"]["rooms"][0]["unread"], 8)

    def test_messages_of_one_millisecond_are_listed_and_marked_together(self):
        say_all(self.bob, [f"alarm {number}" for number in range(59)], "plans")
        page = self.log_in()
        page.click("#show-inbox")
        listed = page.until("some are listed", lambda: len(page.texts("#side .body")))
        page.click("#side .part-head .quiet")
        self.expect_counts(60 - listed, 0)

    def test_after_a_time_sync_the_inbox_lists_and_marks_one_page(self):
        stop_time(self.servers)
        self.connect()
        self.post_parcels()
        page = self.log_in()
        page.click("#show-inbox")
        expect_list(page, *(f"parcel {number}" for number in range(1, 21)))
        page.click("#side .part-head .quiet")
        self.expect_counts(40, 0)
        expect_list(page, *(f"parcel {number}" for number in range(21, 41)))

    def test_what_arrives_just_before_the_click_stays_unread(self):
        post(self.bob, "plans", "listed")
        page = self.log_in()
        page.click("#show-inbox")
        expect_list(page, "listed")
        page.js(MARK_ON_ARRIVAL)
        post(self.bob, "plans", "not yet listed")
        expect_list(page, "not yet listed")
        self.expect_counts(1, 0)

    def test_cards_that_load_late_leave_the_first_unread_message_on_the_screen(self):
        report = post(self.bob, "lobby", REPORT)
        reference = self.bob.ask("QUOTATION", room_id="lobby", content={"message": report})["content"]["reference"]
        root = post(self.ann, "lobby", "a question")
        for room, tags in (("plans", ""), ("lobby", f"+draft/reply={root};")):
            for _ in range(4):
                post(self.bob, room, f"\x01TAGS {tags}+roundtable/quote={reference}\x01see")
        page = self.log_in()
        for opener, scroller, sign in (("#messages .replies", "#thread-scroller", "new repl"), ("#rooms a[href='#plans']", "#scroller", "unread")):
            page.js(HOLD, '"QUOTATION"')
            page.click(opener)
            page.until("the cards are missing", lambda scroller=scroller: len(page.texts(f"{scroller} .linked.loading")) == 4)
            page.js("release()")
            page.until("the cards are drawn", lambda scroller=scroller: len(page.texts(f"{scroller} .linked .source")) == 4)
            self.assertTrue(page.js(SHOWS_NEW_LINE, scroller))
            below = page.js(COUNT_BELOW, scroller)
            self.assertGreater(below, 0)
            page.until("those below the screen are unread", lambda sign=f"{below} {sign}": sign in page.label("lobby") + page.label("plans"))
        page.click("#field")
        page.until("the end is reached", lambda: page.press(PAGE_DOWN) or page.js(COUNT_BELOW, "#scroller") == 0)
        self.expect_counts(0, 0)

    def open_plans(self, count=180):
        """Returns the indexes of the unread messages. The 100th mentions Ann."""
        indexes = [post(self.bob, "plans", "@ann sign" if number == 100 else f"parcel {number}") for number in range(1, count + 1)]
        self.log_in().click("#rooms a[href='#plans']")
        self.read_through("parcel 25")
        return indexes

    def test_a_live_burst_stays_unread_and_a_busy_room_is_read(self):
        page = self.log_in()
        page.js(FREEZE)
        page.click("#rooms a[href='#plans']")
        page.say("go on")
        for number in range(40):
            post(self.bob, "plans", f"drip {number}")
            page.wait_for("#messages .message:last-child", f"drip {number}")
        self.assertEqual([page.shows("#to-end"), page.shows("#messages .new")], [False, False])
        self.expect_counts(0, 0)
        for count in (60, 300):
            page.js("freeze()")
            for number in range(count):
                self.bob.say("@ann sign" if number == 50 else f"{count}: {number}", "plans")
            page.until("the browser has the burst", lambda last=f"{count}: {count - 1}": page.js("return frozen.some(({data}) => data.includes(arguments[0]))", last))
            page.js("thaw(true)")
            page.wait_for("#messages .new + .message .body", f"{count}: 0")
            self.assertTrue(page.js(SHOWS_NEW_LINE, "#scroller"))
            self.read_through(f"{count}: 29")
            page.wait_for("#to-end", f"{count - 30} new messages ↓")
            page.wait_for("#rooms a[href='#plans'] .count", "@1")
            self.expect_counts(count - 30, 1)
            page.press(ESCAPE)
            self.expect_counts(0, 0)

    def test_the_button_and_end_skip_without_reading_and_the_arrow_points_to_the_unread_messages(self):
        indexes, page = self.open_plans(260), self.page

        def settled_count():
            """The button is drawn after the scrolling. The last message on the screen may be cut off, and then is unread."""
            count, last_shown = page.texts("#to-end")[0].split()[0], page.js(ON_SCREEN)[-1].split()[1]
            return int(count) <= 261 - int(last_shown) and count

        jumps = (lambda: page.click("#to-end"), lambda: page.type("#scroller", END), lambda: page.js("location.hash = arguments[0]", f"plans/{indexes[120]}"))
        for jump, last in zip(jumps, ("parcel 260", "parcel 260", "parcel 121"), strict=True):
            page.wait_for("#to-end", "new messages ↓")
            unread = page.until("the button has counted what the screen shows", settled_count)
            jump()
            page.wait_for("#to-end", f"{unread} new messages ↑")
            self.assertIn(last, page.js(ON_SCREEN))
            self.expect_counts(int(unread), 1)
            page.click("#to-end")
            page.wait_for("#messages .new + .message .body", f"parcel {261 - int(unread)}")

    def test_shift_tab_leads_to_the_first_new_message_and_escape_in_a_draft_reads_nothing(self):
        self.open_plans(120)
        page = self.page
        post(self.bob, "plans", "see #lobby")
        page.wait_for("#messages .room-link")
        page.type("#field", "hi" + ESCAPE)
        page.settle()
        self.expect_counts(96, 1)
        page.wait_for("#to-end", "96 new messages ↓")
        page.press(SHIFT + TAB + RELEASE)
        self.assertEqual(page.texts(".message:focus .body"), ["parcel 1"])

    def test_a_room_that_is_marked_as_unread_is_read_part_by_part(self):
        indexes = [post(self.bob, "plans", "@ann sign" if number in (10, 110) else f"parcel {number}") for number in range(1, 121)]
        self.ann.ask("READ", room_id="plans", content={"until": 0, "up_to": indexes[-1]})
        self.ann.ask("MARK", room_id="plans", content={"mark": "unread", "index": indexes[0]})
        page = self.log_in()
        page.click("#rooms a[href='#plans']")
        self.read_through("parcel 25")
        self.expect_counts(95, 0)
        self.read_through("parcel 40")
        self.expect_counts(80, 0)
        page.reload()
        page.wait_for("#messages .new + .message .body", "parcel 41")
        page.wait_for("#to-end", "80 new messages ↓")
        page.type("#field", PAGE_DOWN)
        page.wait_for("#to-end", f"{page.js(COUNT_BELOW, '#scroller')} new messages ↓")
        for number in (118, 119):
            self.read_through(f"parcel {number}")
            page.wait_for("#to-end", f"{120 - number} new message")
        self.expect_counts(1, 0)
        page.click("#to-end")
        self.expect_counts(0, 0)

    def test_reading_a_part_of_a_marked_room_reads_its_mentions(self):
        indexes = [post(self.bob, "plans", "@ann sign" if number in (10, 50) else f"parcel {number}") for number in range(1, 61)]
        self.ann.ask("MARK", room_id="plans", content={"mark": "unread", "index": indexes[0]})
        self.log_in().click("#rooms a[href='#plans']")
        self.read_through("parcel 25")
        self.expect_counts(35, 1)

    def test_a_new_topic_is_unread_and_mentions_nobody(self):
        page = self.log_in()
        page.until("the counts have settled", lambda: page.label("plans") == "plans")
        self.bob.ask("TOPIC", room_id="plans", content={"text": "ask @ann or @channel"})
        page.until("it counts", lambda: page.label("plans") == "plans, 1 unread")
        page.click("#rooms a[href='#plans']")
        page.wait_for("#messages .body", "ask @ann or @channel")
        self.assertEqual(page.texts("#messages :is(.mention, .at)"), [])
        self.expect_counts(0, 0)

    def test_the_key_for_the_next_room_skips_a_collapsed_section(self):
        self.ann.ask("JOIN_ROOM", room_id="sales")
        self.ann.ask("FOLLOW", room_id="sales")
        for section in ({"kind": "add", "name": "Old"}, {"kind": "put", "room_id": "plans"}, {"kind": "collapse", "collapsed": True}):
            self.ann.ask("PROFILE", content={"section": {"id": "old", **section}})
        page = self.log_in()
        page.until("the section hides its room", lambda: page.shows("#rooms .section.own") and not page.shows("#rooms a[href='#plans']"))
        for room in ("sales", "lobby"):
            page.press(ALT + DOWN + RELEASE)
            page.wait_for("#room-name", room)
