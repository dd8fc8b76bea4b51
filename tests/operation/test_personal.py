"""Sections, the end of a status and the team's logo: in a restored backup, and after an export and an import."""

import json
import re
import shutil
import zipfile
from contextlib import closing

from tests.harness.bots import Bot, connect
from tests.harness.machines import MachineCase
from tests.harness.servers import Client, Cluster, until

LOGO = b"\x89PNG\r\n\x1a\n" + bytes(range(200))
SECTION = {"id": "a", "name": "Work", "collapsed": True, "rooms": ["ann+bob", "plans"]}


def http(server, method, path, body=None):
    with closing(connect(server)) as connection:
        connection.request(method, path, body)
        answer = connection.getresponse()
        return answer.status, answer.read()


def manifest_of(server):
    return json.loads(http(server, "GET", "/manifest.webmanifest")[1])


class Personal(MachineCase):
    def chat(self, *names):
        chat = self.closing(Cluster(self.folder(), ["127.0.0.1"])).wait()
        for name in names:
            Bot(chat, name)
        return chat

    def client(self, chat, server, name):
        return self.enterContext(Client(server, name, chat.operate("user", "token", name).stdout.strip(), rooms=()))

    def set_logo(self, client, server, picture):
        upload = client.ask("UPLOAD", content={"name": "logo", "size": len(picture)})["content"]
        self.assertEqual(http(server, "PUT", upload["path"], picture)[0], 204)
        client.ask("TEAM", content={"kind": "logo", "file": upload["file"]})

    def assert_has_all(self, server, ann, until_ms):
        home = ann.ask("HOME", content={"emoji": True})["content"]
        self.assertEqual((home["sections"], home["card"], home.get("emoji")), ([SECTION], {"status": "At lunch", "status_until": until_ms}, None))
        self.assertEqual([person.get("status") for person in ann.ask("PEOPLE", content={"names": ["bob", "cem"]})["content"]["people"]], ["Here", None])
        until("the manifest has the logo", lambda: manifest_of(server)["icons"] == [{"src": home["logo"], "sizes": "512x512", "type": "image/png"}])
        self.assertEqual((manifest_of(server)["name"], http(server, "GET", f"/{home['logo']}")), ('Tea "Works"', (200, LOGO)))

    def test_a_backup_and_an_archive_have_all_of_it(self):
        chat = self.chat("ann", "bob", "cem")
        server = chat.servers[0]
        ann, bob, cem = (self.client(chat, server, name) for name in ("ann", "bob", "cem"))
        chat.operate("user", "role", "ann", "admin")
        ann.ask("TEAM", content={"kind": "name", "name": 'Tea "Works"'})
        self.set_logo(ann, server, LOGO)
        ann.ask("CREATE", room_id="plans", content={})
        ann.ask("PROFILE", content={"section": {"kind": "add", "id": "a", "name": "Work"}, "status": "At lunch", "status_lasts_ms": 3_600_000})
        for change in ({"kind": "collapse", "collapsed": True}, *({"kind": "put", "room_id": room} for room in SECTION["rooms"])):
            ann.ask("PROFILE", content={"section": {"id": "a", **change}})
        cem.ask("PROFILE", content={"status": "Over", "status_lasts_ms": 1})
        until("the status has ended", lambda: cem.ask("HOME")["content"]["card"] == {})
        bob.ask("PROFILE", content={"status": "Here"})
        until_ms = ann.ask("HOME")["content"]["card"]["status_until"]
        self.assert_has_all(server, ann, until_ms)

        data, archive, backup = chat.folder / "n1", self.folder() / "archive.zip", self.folder() / "backup"
        self.assertIn('"name":"Work"', chat.run("export", data, "ann").stdout)
        chat.run("export", data, "--room", "plans", "--to", archive)
        with zipfile.ZipFile(archive) as entries:
            self.assertNotIn(b"Work", entries.read("people.jsonl"))
        archive.unlink()
        chat.run("export", data, "--all", "--to", archive)
        imported = self.chat()
        imported.operate("import", "roundtable", archive)
        self.assert_has_all(imported.servers[0], self.client(imported, imported.servers[0], "ann"), until_ms)

        chat.run("backup", data, backup)
        server.kill()
        shutil.rmtree(data)
        server.flags += re.search(r"--recover \w+", chat.run("restore", backup, data).stdout)[0].split()
        server.start()
        self.assert_has_all(server, self.client(chat.wait(), server, "ann"), until_ms)

    def test_only_an_admin_sets_the_logo_and_a_replaced_one_is_gone(self):
        chat = self.chat("ann")
        server = chat.servers[0]
        plain, ann = manifest_of(server), self.client(chat, server, "ann")
        self.assertEqual(plain["name"], "Roundtable")
        self.assertEqual(http(server, "GET", f"/{plain['icons'][0]['src']}")[0], 200)
        self.assertRaisesRegex(AssertionError, "NOT_ALLOWED", self.set_logo, ann, server, LOGO)
        chat.operate("user", "role", "ann", "admin")
        self.assertRaisesRegex(AssertionError, "a logo is a PNG", self.set_logo, ann, server, b"<svg/>")
        self.set_logo(ann, server, LOGO)
        former = ann.ask("HOME")["content"]["logo"]
        self.set_logo(ann, server, LOGO + b"new")
        self.assertEqual(http(server, "GET", f"/{former}")[0], 404)
        ann.ask("TEAM", content={"kind": "logo", "file": 0})
        until("the usual icon is back", lambda: manifest_of(server) == plain)
