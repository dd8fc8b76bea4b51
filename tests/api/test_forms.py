"""Forms in several parts, as other people's libraries send them.

recorded_forms.json has the Content-Type and the body of real requests, unchanged. A server on loopback recorded them from `mime/multipart` of Go 1.26.3,
`fetch` of Node 20.20.2, `MultipartFormDataContent` of .NET 10.0.12, and `Invoke-RestMethod -Form` of PowerShell 7.6.6. The other headers are this test's.
"""

import contextlib
import json
import tempfile
import unittest
from pathlib import Path
from urllib.parse import urlsplit

from tests.harness.bots import Bot
from tests.harness.servers import Cluster

RECORDED = json.loads(Path(__file__).with_name("recorded_forms.json").read_bytes())
FILE, TEXT = b"all green\r\n--\r\n", "grüße\nline 2"


class Forms(unittest.TestCase):
    def send(self, path: str, content_type: str, body: str) -> bytes:
        with contextlib.closing(self.bot.connect(self.server)) as connection:
            connection.request("POST", path, body.encode(), {"Authorization": f"Bearer {self.bot.token}", "Content-Type": content_type})
            answer = connection.getresponse()
            content = answer.read()
        self.assertEqual(answer.status, 200, content)
        return content

    def slack(self, method: str, **arguments: object) -> dict:
        return json.loads(self.send(f"/api/{method}", "application/json", json.dumps(arguments)))

    def test_each_library_uploads_calls_a_method_and_posts_to_a_webhook(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        cluster = self.enterContext(contextlib.closing(Cluster(folder, ["127.0.0.1"]))).wait()
        self.server, self.bot = cluster.servers[0], Bot(cluster, "courier")
        self.bot.make(self.server, "forms")
        webhook = urlsplit(cluster.operate("user", "add", "alerts", "--webhook", "forms").stdout.strip()).path
        for library, requests in RECORDED.items():
            with self.subTest(library):
                self.bot.post(self.server, "forms", library)
                self.send(webhook, **requests["webhook"])
                self.send("/api/chat.postMessage", **requests["method"])
                self.assertEqual(self.bot.texts(self.server, "forms")[-3:], [library, TEXT, TEXT])
                reserved = self.slack("files.getUploadURLExternal", filename="report.txt", length=len(FILE))
                self.send(urlsplit(reserved["upload_url"]).path, **requests["upload"])
                [file] = self.slack("files.completeUploadExternal", files=[{"id": reserved["file_id"]}])["files"]
                self.assertEqual(self.bot.ask(self.server, "GET", file["url_private"].partition("/api/v1/")[2])[1], FILE)
