"""Incoming webhooks, with the payloads of tools for Slack."""

from tests.replay.chat import variants

SECTION = {"type": "section", "text": {"type": "mrkdwn", "text": "*Build* <https://ci.example.org|42> passed"}}
CARD = {"color": "danger", "title": "Disk @bob", "title_link": "https://db.example.org", "text": "95 %", "fields": [{"title": "Host", "value": "db1", "short": True}], "footer": "monitor"}
TEXTS = [
    "*bold* _italic_ ~gone~ `code` :warning: &lt;b&gt; &amp;",
    "```\nlog line\n```\n> quoted",
    "<@bob> look",
    "<@max> power is off",
    "<@helper> deploy",
    "<@U024BE7LH|stranger> in <#C024BE7LR|general>",
    "<!channel> <!here> <!subteam^S1|@oncall>",
    "@bob @channel",
    "2001:db8::a:1 <mailto:a@example.org|mail>",
    "/deploy now",
    "",
]
BLOCKS = [
    {"type": "header", "text": {"type": "plain_text", "text": "Alert for @bob"}},
    {"type": "context", "elements": [{"type": "mrkdwn", "text": "by <@bob>"}]},
    {"type": "image", "image_url": "https://example.org/a.png", "alt_text": "graph"},
    {"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "user", "user_id": "bob"}, {"type": "text", "text": " look", "style": {"bold": True}}]}]},
    {"type": "actions", "elements": [{"type": "button", "text": {"type": "plain_text", "text": "Open"}, "url": "https://example.org"}]},
    {"type": "markdown", "text": "**bold** @bob"},
    {"type": "x_unknown"},
]


def play(chat):
    def case(body, path="$hook", **options):
        chat.api("POST", path, body, chat.news("ops", "sender", "thread"), by=None, **options)

    optional = {"channel": "#town", "username": "monitor", "icon_emoji": ":ghost:", "blocks": [SECTION], "attachments": [CARD], "mrkdwn": True}
    for body in variants({"text": "*disk* full"}, **optional):
        case(body)
    for link_names in (1, 0):
        case({"text": "@bob @channel <@max>", "link_names": link_names})
    for text in TEXTS:
        case({"text": text})
    for block in BLOCKS:
        case({"text": "fallback", "blocks": [block]})
    for body in ('payload={"text": "a form"}', "payload=%7B%22text%22%3A%22an+encoded+form%22%7D", "{'text': 'single quotes'}", "no JSON", {"attachments": [{"fallback": "only this"}]}, {}):
        case(body)
    for label in ("<first>", "<repeat>"):
        case({"text": "<@bob> once"}, label=label, headers={"Idempotency-Key": "alert"})
    chat.api("POST", "$short_hook", {"text": "the second webhook"}, chat.news("short", "sender"), by=None)
    chat.api("GET", "$hook", by=None)
    chat.output("user", "revoke", "alerts")
    case({"text": "after the revocation"})
