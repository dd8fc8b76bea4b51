"""The card of a link, and its picture, at another site than the writer's."""

from tests.harness.linked_site import PICTURE, TITLE, add_card, cards, post_card, stored
from tests.harness.offices import SiteCase, texts
from tests.harness.servers import until

# No test fetches it.
URL = "https://lighthouse.example/built"
TEXT = f"see {URL}"


class LinkPreviews(SiteCase):
    def test_a_card_reaches_each_site_and_leaves_each_site(self):
        sites = self.offices([1, 1], "--erase-within", "4s")
        ann, bob = people = [self.person(site, name) for site, name in zip(sites, ["ann", "bob"], strict=True)]
        ann.say("hello")
        until("the room has come", lambda: texts(bob))
        for site, person, name in zip(sites, people, ["ann", "bob"], strict=True):
            site.operate("user", "role", name, "admin")
            person.ask("TEAM", content={"kind": "link_previews", "enabled": True})
            for _ in range(2):
                post_card(site, person, URL)

        def expect(*expected):
            for site, person in zip(sites, people, strict=True):
                shown = [(text, title) for text, title, _ in expected]
                until("the changes have come", lambda person=person, shown=shown: [(said["content"], details.get("link_preview", {}).get("title")) for said, details in stored(person)[1:]] == shown)
                self.assertEqual(cards(site, person)[1:], list(expected))

        def change(person, position, kind, **content):
            said = stored(person)[position][0]
            person.ask(kind, room_id="lobby", content={"index": said["seq"], "target": said["message_id"], **content})

        whole = (TEXT, TITLE, PICTURE)
        expect(whole, whole, whole, whole)
        change(ann, 1, "EDIT", text=URL)
        change(ann, 2, "EDIT", text="no link")
        change(bob, 3, "EDIT", text=TEXT, remove_preview=True)
        expect((URL, TITLE, PICTURE), ("no link", None, None), (TEXT, None, None), whole)
        # Each writer adds a card later: Ann at the room's home, and Bob at the other site.
        change(ann, 2, "EDIT", text=TEXT)
        for site, person, position in zip(sites, people, [2, 3], strict=True):
            add_card(site, person, stored(person)[position][0], URL)
        expect((URL, TITLE, PICTURE), whole, whole, whole)
        change(ann, 2, "EDIT", text="no link")
        change(bob, 3, "EDIT", text=TEXT, remove_preview=True)
        change(bob, 4, "DELETE")
        change(ann, 1, "DELETE")
        expect(("no link", None, None), (TEXT, None, None))
        until("no disk has a picture", lambda: not [path for site in sites for path in site.folder.glob("n1/files/[0-9]*")])
