"""Real servers send to a real SMTP server on loopback: `make mail-test`.

The leader sends one mail after the other, the most urgent and oldest first. So when a later one has arrived, an earlier one will not come.
"""

import contextlib
import http.client
import json
import re
import time
from pathlib import Path

from tests.harness.browser import PASSWORD
from tests.harness.doors import App, ask, join
from tests.harness.exports import slack
from tests.harness.offices import history
from tests.harness.servers import DEADLINE, Client, free_port, until
from tests.mail.post import SECRET, URL, MailCase, Post, link_in, secret_in
from tests.push.service import write_certificate


def quotes(mail):
    return re.findall(r"^> (.*)", mail.text, re.MULTILINE)


def translated(tag, key, **values):
    text = json.loads((Path(__file__).parents[2] / f"web/languages/{tag}.json").read_text())[key]
    return re.sub(r"\{\{(\w+)\}\}", lambda match: values[match[1]], text)


class Mail(MailCase):
    def metrics(self):
        with contextlib.closing(http.client.HTTPConnection(self.chat.servers[0].address, timeout=DEADLINE)) as link:
            link.request("GET", "/metrics")
            return link.getresponse().read().decode()

    def across_a_failover(self, name, subject, cause):
        """Kills the leader while the mail server has not answered, and returns the repeat."""
        self.post.is_held.set()
        cause()
        first, leader = self.post.wait(name, subject), self.leader()
        leader.kill()
        self.post.is_held.clear()
        second = self.post.wait(name, subject, 2)
        self.assertEqual((first["Message-ID"], first.text), (second["Message-ID"], second.text))
        leader.start()
        self.chat.wait()
        return second

    def test_each_kind_of_mail_survives_the_leader_and_no_secret_is_written_down(self):
        traces = (["--trace", self.files / f"{it}.log"] for it in range(3))
        self.start(3, "--log", "trace", has_key=True, flags_of=lambda _: next(traces))
        server = self.chat.servers[0]
        invitation = self.across_a_failover("cleo", "invited", lambda: self.chat.operate("user", "add", "cleo", "--mail", "cleo@example.org"))
        self.assertTrue(link_in(invitation).startswith(f"{URL}#invitation=cleo:"))
        self.assertEqual(join(server, "cleo", secret_in(invitation), new_password=PASSWORD), "in")
        asked = self.across_a_failover("bob", "Confirm", lambda: self.does("bob", "MAIL", kind="set", email="bob@example.org"))
        self.stranger(kind="confirm", name="bob", secret=secret_in(asked))
        self.across_a_failover("bob", "Test", lambda: self.does("bob", "MAIL", kind="test"))
        unread = self.across_a_failover("cleo", "unread", lambda: self.does("alice", "CHAT", "lobby", "@cleo 你好"))
        self.assertEqual(quotes(unread), ["@cleo 你好"])
        reset = self.across_a_failover("bob", "password", lambda: self.stranger(kind="forgot", email="Bob@example.org"))
        self.assertEqual([join(server, "bob", secret_in(reset), new_password="another phrase") for _ in range(2)], ["in", "WRONG_PASSWORD"])
        self.assertEqual(len({it["Message-ID"] for it in self.post.mails}), 5)
        told = self.chat.operate("settings").stdout + self.chat.operate("audit").stdout
        self.chat.close()
        told += "".join(it.read_text() for folder in (self.files, self.chat.folder) for it in folder.glob("*.log"))
        self.assertEqual([it for it in (SECRET, "bob@example.org") if it in told], [])
        stored = b"".join(it.read_bytes() for it in self.chat.folder.rglob("*") if it.is_file())
        self.assertFalse(any(secret_in(it)[3:].encode() in stored for it in self.post.mails if "rt-" in it.text))

    def test_a_mention_that_an_edit_adds_is_mailed_once(self):
        self.start()
        self.confirm("bob")
        with Client(self.chat.servers[0], "alice", PASSWORD) as alice:
            alice.say("lunch?")
            alice.say("@bob hello")
            self.assertEqual(quotes(self.post.wait("bob", "unread")), ["@bob hello"])
            index = history(alice)[0]["seq"]
            alice.ask("EDIT", room_id="lobby", content={"index": index, "text": "@bob lunch?"})
            self.assertEqual(quotes(self.post.wait("bob", "unread", 2)), ["@bob lunch?"])
            alice.ask("EDIT", room_id="lobby", content={"index": index, "text": "@bob dinner?"})
            alice.say("@bob bye")
            self.assertEqual(quotes(self.post.wait("bob", "unread", 3)), ["@bob bye"])

    def test_a_4xx_is_repeated_and_a_5xx_is_reported(self):
        self.start()
        self.post.fates = {"alice@example.org": ["550 no such mailbox"] * 9, "bob@example.org": ["451 try later"] * 2}
        for name in ("alice", "bob"):
            self.does(name, "MAIL", kind="set", email=f"{name}@example.org")
        self.assertEqual(self.post.wait("bob", "", 3)["Message-ID"], self.post.wait("bob", "")["Message-ID"])
        self.explains("alice: permanent error (550): no such mailbox")
        self.assertIn("550", self.does("alice", "MAIL", kind="show")["content"]["own"]["refusal"])
        self.assertEqual(len(self.post.to("alice")), 1)
        until("the server counts as working", lambda: "cannot hand mail" not in self.explain())

    def test_a_connection_carries_at_most_ten_mails(self):
        self.start()
        for number in range(11):
            self.chat.operate("user", "add", f"person{number}", "--mail", f"person{number}@example.org")
        self.assertNotEqual(self.post.wait("person0", "invited").peer, self.post.wait("person10", "invited").peer)

    def test_a_refused_sender_pauses_all_mails_which_then_share_a_connection(self):
        self.start()
        names = [f"person{number}" for number in range(5)]
        self.post.refusal = "554 5.2.252 SendAsDenied"
        for name in names:
            self.chat.operate("user", "add", name, "--mail", f"{name}@example.org")
        self.explains("SendAsDenied. Mails that wait: 5")
        self.assertEqual(self.chat.run("explain", "--check", "--connect", self.chat.servers[0].address, check=False).returncode, 1)
        self.assertIn("\nroundtable_mail_failing 1\n", self.metrics())
        self.post.refusal = None
        self.set("mail-from=allowed@example.org")
        mails = [self.post.wait(name, "invited") for name in names]
        self.assertLessEqual(len({mail.peer for mail in mails}), 2, "a retry may come before the new setting")
        until("the metric is back", lambda: "\nroundtable_mail_failing 0\n" in self.metrics())

    def test_mail_waits_for_a_dead_wrong_or_slow_server_and_no_message_does(self):
        self.start()
        write_certificate(self.files / "unknown.pem")
        plain, untrusted = (self.closing(Post(self.files / "unknown.pem", it)) for it in ("plain", "smtp"))
        dead = f"smtp://127.0.0.1:{free_port()}"
        self.set(f"smtp-server={dead}")
        self.does("bob", "MAIL", kind="set", email="bob@example.org")
        self.explains(f"cannot hand mail to {dead}")
        for url, reason in ((plain.url.replace("plain", "smtp"), "STARTTLS"), (untrusted.url, "invalid peer certificate"), (self.post.url, "(535)")):
            self.set(f"smtp-server={url}", "smtp-user=wrong")
            self.explains(reason)
        self.post.is_held.set()
        self.set("smtp-user=chat")
        self.explains("one mail has taken")
        self.does("alice", "CHAT", "lobby", "the chat goes on")
        self.post.is_held.clear()
        until("all is well", lambda: "cannot hand mail" not in self.explain())
        self.assertEqual([len(it.mails) for it in (self.post, plain, untrusted)], [1, 0, 0])
        for post in (plain, self.closing(Post(self.files / "mail.pem", "smtps"))):
            self.set(f"smtp-server={post.url}")
            self.does("bob", "MAIL", kind="set", email="bob@example.org")
            post.wait("bob", "Confirm")

    def test_a_reset_needs_a_confirmed_address_tells_nothing_and_keeps_the_factor(self):
        self.start()
        server, app = self.chat.servers[0], App()
        self.does("alice", "MAIL", kind="set", email="alice@example.org")
        self.confirm("bob")
        self.assertEqual(join(server, "bob", new_factor=app.offer()), "in")
        for name in ("nobody", "alice", "bob"):
            self.assertEqual(self.stranger(kind="forgot", email=f"{name}@example.org"), {"offered": True})
        secret = secret_in(self.post.wait("bob", "password"))
        self.assertEqual([self.stranger(kind="forgot", email="bob@example.org").get("code") for _ in range(8)], [None] * 7 + ["LIMIT_REACHED"])
        self.assertEqual(join(server, "bob", code=app.recovery[0]), "in")
        self.assertEqual([join(server, "bob", secret, new_password="another phrase", code=it) for it in (None, app.recovery[1])], ["CODE_NEEDED", "in"])
        self.assertEqual(join(server, "bob", "another phrase"), "CODE_NEEDED")
        self.assertEqual(len(self.post.mails), 3)
        self.assertEqual(re.findall(r"(\S+) +asked for a link to reset the password of (\w+)", self.chat.operate("audit").stdout), [("(anonymous)", "bob")])

    def test_a_confirmed_address_logs_in_and_is_informed_when_it_is_replaced(self):
        self.start()
        server = self.chat.servers[0]
        self.confirm("bob")
        self.does("alice", "MAIL", kind="set", email="Alice Berg <alice@example.org>")
        self.assertEqual(ask(server, "CLIENT_JOIN", {"password": PASSWORD}, "Bob@Example.org")["user"], "bob")
        attempts = [("bob@example.org", "a wrong phrase"), ("alice@example.org", PASSWORD), ("nobody@example.org", PASSWORD)]
        refusals = [ask(server, "CLIENT_JOIN", {"password": password}, address) for address, password in attempts]
        self.assertEqual(refusals, [{**refusals[0], "code": "WRONG_PASSWORD"}] * 3)
        self.does("bob", "MAIL", kind="set", email="robert@example.org")
        self.assertNotIn("robert", self.post.wait("bob", "was changed").text)
        self.assertEqual([join(server, f"{name}@example.org") for name in ("bob", "robert")], ["in", "WRONG_PASSWORD"])
        self.stranger(kind="confirm", name="bob", secret=secret_in(self.post.wait("robert", "Confirm")))
        self.assertEqual(join(server, "bob@example.org"), "WRONG_PASSWORD")

    def test_a_collected_mail_waits_for_the_quiet_hours_and_has_only_what_may_be_read(self):
        self.start()
        self.does("alice", "CHAT", "alice+bob", "before the confirmation")
        for name in ("alice", "bob"):
            self.confirm(name)
        minute = int(time.time() // 60)
        hours = {"from": (minute - 30) % 1440, "to": (minute + 30) % 1440, "zone": "UTC"}
        self.does("bob", "PROFILE", quiet_hours=hours)
        self.does("alice", "ROOM", title="plans", private=True)
        self.does("alice", "INVITE", "plans", user="bob")
        for room, text in (("plans", "@bob closed"), ("tea", "@bob read"), ("lobby", "for all"), ("lobby", "@bob one"), ("alice+bob", "two")):
            self.does("alice", "CHAT", room, text)
        deleted = self.does("alice", "CHAT", "alice+bob", "deleted")["message_id"]
        self.does("alice", "CHAT", "alice+bob", "three")
        self.does("bob", "CHAT", "other", "@alice later")
        self.post.wait("alice", "unread")
        self.does("alice", "DELETE", "alice+bob", target=deleted)
        self.does("alice", "INVITE", "plans", user="bob", remove=True)
        self.does("bob", "READ", "tea", until=2**50)
        self.does("bob", "PROFILE", quiet_hours={**hours, "zone": "Asia/Tokyo"})
        self.assertEqual(quotes(self.post.wait("bob", "unread")), ["@bob one", "two", "three"])
        self.does("alice", "CHAT", "alice+bob", "four")
        self.assertEqual(quotes(self.post.wait("bob", "unread", 2)), ["four"])
        for count, (room, shown) in enumerate({"lobby": "> alice: @bob one", "plans": "> a message that you cannot read"}.items(), 3):
            index = self.does("alice", "HISTORY", room, since=0)["content"]["messages"][-1]["seq"]
            reference = self.does("alice", "QUOTATION", room, message=index)["content"]["reference"]
            self.does("alice", "CHAT", "alice+bob", f"\x01TAGS +roundtable/quote={reference}\x01look")
            self.assertEqual(quotes(self.post.wait("bob", "unread", count)), [shown, "look"])

    def test_names_stay_text_and_one_click_ends_the_mails(self):
        self.start()
        team = 'Ü "<b>", =?utf-8?q?=0A?='
        self.does("alice", "TEAM", kind="name", name=f"{team}\r\nBcc: x@y")
        self.does("alice", "PERSON", display_name="<i>Al</i>\r\nCc: x@y")
        for title in ("plans", "<u>Plans</u>"):
            self.does("alice", "ROOM", "" if title == "plans" else "plans", title=title)
        for name in ("alice", "bob"):
            self.confirm(name)
        self.does("alice", "CHAT", "plans", "@bob <script>\n.\nQUIT")
        mail, shown = self.post.wait("bob", "unread"), team.replace("=?", "= ?") + " Bcc: x@y"
        self.assertEqual((mail["Subject"], mail["Bcc"], mail["Cc"], mail.get_content_type()), (f"1 unread message at {shown}", None, None, "text/plain"))
        self.assertEqual([it.addr_spec for it in mail["From"].addresses], ["chat@example.org"])
        self.assertIn(f"In #<u>Plans</u>, <i>Al</i> Cc: x@y wrote:\n> @bob <script>\n> .\n> QUIT\n{URL}#plans/", mail.text)
        self.assertEqual((mail["List-Unsubscribe"].strip(), mail["List-Unsubscribe-Post"]), (f"<{link_in(mail)}>", "List-Unsubscribe=One-Click"))

        def click(method, path):
            with contextlib.closing(http.client.HTTPConnection(self.chat.servers[0].address, timeout=DEADLINE)) as link:
                link.request(method, path, "List-Unsubscribe=One-Click" if method == "POST" else None)
                return link.getresponse().status, self.does("bob", "MAIL", kind="show")["content"]["own"]["collects"]

        path = link_in(mail).replace(URL, "/")
        self.assertEqual([click("GET", path), click("POST", path[:-1]), click("POST", path[:-32] + "0" * 32)], [(303, True), (400, True), (403, True)])
        self.assertEqual([click("POST", path), click("POST", path)], [(200, False)] * 2)
        self.does("alice", "CHAT", "plans", "@bob again")
        self.does("bob", "CHAT", "lobby", "@alice later")
        self.post.wait("alice", "unread")
        self.assertEqual(len(self.post.to("bob", "unread")), 1)

    def test_a_mail_is_in_the_chosen_language_or_else_the_browsers_or_else_the_teams(self):
        self.start()
        self.confirm("bob")
        self.does("alice", "TEAM", kind="language", language="de-AT")
        self.chat.operate("user", "add", "cleo", "--mail", "cleo@example.org")
        invitation = self.post.wait("cleo", "")
        self.assertEqual((invitation["Content-Language"], invitation["Subject"]), ("de", translated("de", "You are invited to {{team}}", team="Roundtable")))
        self.assertIn(translated("de", "The link works once, within 7 days."), invitation.text)

        self.does("bob", "PROFILE", language="tlh", browser_language="ar")
        self.does("alice", "CHAT", "lobby", "@bob hello")
        unread = self.post.wait("bob", "", 2)
        subject = translated("ar", "{{count}} unread messages at {{team}}_one", team="\u2068Roundtable\u2069", count="\u20681\u2069")
        self.assertEqual((unread["Content-Language"], unread["Subject"], quotes(unread)), ("ar", f"\u200f{subject}", ["@bob hello"]))
        self.assertTrue(all(line.startswith(("\u200f", ">", URL)) for line in unread.text.splitlines() if line), unread.text)
        self.does("bob", "PROFILE", language="en")
        self.does("bob", "MAIL", kind="test")
        self.assertEqual(self.post.wait("bob", "Test mail")["Content-Language"], "en")

        self.chat.close()
        self.assertIn('{"browser_language":"ar"}', self.chat.run("export", self.chat.folder / "n1", "bob").stdout)
        self.chat.run("export", self.chat.folder / "n1", "--all", "--to", self.files / "all.zip")
        self.chat = self.cluster(["127.0.0.1"])
        self.turn_on()
        self.chat.operate("import", "roundtable", self.files / "all.zip", "--mail-invitations")
        self.assertEqual([self.post.wait("bob", "invited")["Content-Language"], self.post.wait("cleo", "", 2)["Content-Language"]], ["en", "de"])

    def test_wrong_requests_and_settings_are_refused(self):
        self.start(has_key=True)
        for name, content, reason in (
            ("bob", {"kind": "set", "email": "a@b\r\nBcc: c"}, "looks like"),
            ("bob", {"kind": "set", "email": "a@b\r\nBcc: c@d"}, "not several"),
            ("bob", {"kind": "test"}, "confirm your"),
            ("bob", {"kind": "invite", "name": "alice", "email": "a@b"}, "NOT_ALLOWED"),
            ("alice", {"kind": "invite", "name": "bob", "email": "a@b"}, "without a password"),
            ("bob", {"kind": "confirm", "name": "bob", "secret": "rt-" + "0" * 32}, "expired"),
        ):
            self.assertRaisesRegex(AssertionError, reason, self.does, name, "MAIL", **content)
        with Client(self.chat.servers[0], "bot", self.chat.operate("user", "add", "bot", "--bot").stdout.strip()) as bot:
            self.assertRaisesRegex(AssertionError, "as a person", bot.ask, "MAIL", content={"kind": "set", "email": "a@b"})
        for kind in ("invite", "set", "remove", "preview"):
            self.assertIn("code", self.stranger(kind=kind, name="bot", email="a@b"))
        for value, reason in (("mail-from=none", "needs mail-from"), ("chat-url=none", "needs chat-url"), ("smtp-user=none", "need each other")):
            self.assertRaisesRegex(AssertionError, reason, self.set, value)
        self.set("smtp-server=none")
        self.assertRaisesRegex(AssertionError, "nothing was changed", self.chat.operate, "user", "passwd", "bob", "--mail", "a@b")
        self.assertEqual((join(self.chat.servers[0], "bob"), self.post.mails), ("in", []))

    def test_an_imported_team_is_invited_and_exports_and_erasure_cover_the_addresses(self):
        self.chat = self.cluster(["127.0.0.1"])
        self.turn_on()
        self.chat.operate("import", "slack", slack(self.files), "--mail-invitations")
        mails = [self.post.wait(it, "invited") for it in ("anna.berg", "bob", "cleo")]
        self.assertEqual(join(self.chat.servers[0], "bob", secret_in(mails[1]), new_password=PASSWORD), "in")
        self.chat.operate("user", "remove", "cleo", "--messages", "--yes")
        self.chat.close()
        data = self.chat.folder / "n1"
        self.assertEqual(["@example.org" in self.chat.run("export", data, it, check=False).stdout for it in ("bob", "cleo")], [True, False])
        self.chat.run("export", data, "--all", "--to", self.files / "all.zip")
        self.chat = self.cluster(["127.0.0.1"])
        self.turn_on()
        self.assertIn("servers mail: 2.", self.chat.operate("import", "roundtable", self.files / "all.zip", "--mail-invitations").stdout)
        self.post.wait("bob", "invited", 2)

    def test_a_restored_chat_keeps_what_is_owed_and_sends_nothing_until_it_is_told_to(self):
        self.start()
        self.confirm("bob")
        self.post.is_held.set()
        self.does("bob", "MAIL", kind="test")
        first, server = self.post.wait("bob", "Test"), self.chat.servers[0]
        server.kill()
        self.post.is_held.clear()
        self.chat.run("backup", self.chat.folder / "n1", self.files / "backup")
        told = self.chat.run("restore", self.files / "backup", self.files / "trial")
        server.flags += re.search(r"--recover \w+", told.stdout + told.stderr)[0].split()
        server.start(data=self.files / "trial")
        self.chat.wait()
        self.explains(f"from which it has them: smtp-server {self.post.url}")
        self.assertFalse(self.does("bob", "MAIL", kind="show")["content"]["offered"])
        other = self.closing(Post(self.files / "mail.pem"))
        self.set(f"smtp-server={other.url}")
        self.assertEqual(other.wait("bob", "Test")["Message-ID"], first["Message-ID"])
        self.assertEqual(self.post.to("bob", "Test"), [first])

    def test_the_address_and_what_is_unread_move_to_another_site(self):
        oslo, lyon = self.offices([1, 1])
        self.chat = oslo
        self.turn_on()
        for name in ("alice", "bob"):
            oslo.add_user(name, PASSWORD)
        self.confirm("bob")
        self.does("alice", "CHAT", "alice+bob", "mailed")
        self.post.wait("bob", "unread")
        self.does("bob", "MAIL", kind="test")
        self.post.wait("bob", "Test")
        self.set("mail-after=1d")
        self.does("alice", "CHAT", "alice+bob", "owed")
        self.does("alice", "CHAT", "lobby", "@bob too")
        oslo.operate("user", "move", "bob", "--to", "lyon")
        self.chat = lyon
        self.turn_on("https://lyon.example.org/")
        mail = self.post.wait("bob", "unread", 2)
        self.assertEqual(sorted(quotes(mail)), ["@bob too", "owed"])
        self.assertIn("https://lyon.example.org/#alice+bob/", mail.text)
        earlier = self.post.wait("bob", "unread")
        stamp = int(re.search(r"#alice\+bob/\d+/s(\d+)", earlier.text)[1])
        with Client(lyon.servers[0], "bob", PASSWORD) as bob:
            link = bob.ask("HOME", room_id="alice+bob", content={"link": {"stamp": stamp}})["content"]["link"]
            self.assertEqual(link["index"], history(bob, "alice+bob")[0]["seq"])
        path = f"/mail/stop/bob/{secret_in(earlier)}"
        for site, status in ((oslo, 307), (lyon, 200)):
            with contextlib.closing(http.client.HTTPConnection(site.servers[0].address, timeout=DEADLINE)) as connection:
                connection.request("POST", path)
                answer = connection.getresponse()
                self.assertEqual((answer.status, answer.getheader("Location", path).endswith(path)), (status, True))
