"""Files work in the page, also after a failover to another host, and no address that the page shows opens one without a login."""

import base64
import hashlib
import os
import urllib.parse

from tests.browser.test_pictures import MAKE, shown
from tests.harness.browser import PASSWORD, Case
from tests.harness.servers import Cluster, until
from tests.harness.sharing import Sharer, Team

# Makes `window.file`, a video of about two seconds.
RECORD = """
    const canvas = Object.assign(document.createElement('canvas'), {width: 64, height: 36});
    const pen = canvas.getContext('2d');
    const recorder = new MediaRecorder(canvas.captureStream(), {mimeType: 'video/webm;codecs=vp8'});
    const [parts, painter] = [[], setInterval(() => pen.fillRect(0, 0, 64, 36, pen.fillStyle = `hsl(${Math.random() * 360} 50% 50%)`), 20)];
    recorder.ondataavailable = ({ data }) => parts.push(data) > 20 && recorder.state == 'recording' && recorder.stop();
    recorder.start(100);
    return new Promise((resolve) => { recorder.onstop = resolve }).then(() => { clearInterval(painter); window.file = new Blob(parts) })"""
BYTES = "return file.arrayBuffer().then((bytes) => new Uint8Array(bytes).toBase64())"
PLAYS = "const video = document.querySelector('video'); video.muted = true; video.play().catch(() => {}); return video.currentTime > 0 && video.videoWidth"
SEEK = "const video = document.querySelector('video'); video.pause(); video.currentTime = 0.5; return new Promise((done) => { video.onseeked = () => done(video.currentTime) })"


class Hosts(Team):
    def __init__(self, folder):
        Cluster.__init__(self, folder, ["127.0.0.1", "127.0.0.2", "127.0.0.3"], "--guests", "no", has_key=True)
        self.tls = None


class Addresses(Case):
    def start(self):
        self.team = team = self.closing(Hosts(self.folder())).wait()
        authority = team.folder / "authority.crt"
        authority.write_bytes(team.http(team.servers[0], "GET", "/certificate/authority.crt").body)
        team.add_user("anna", PASSWORD)
        self.token = team.operate("user", "add", "ci", "--bot").stdout.strip()
        page = self.browser(team.url(), authority=authority)
        page.log_in("anna", PASSWORD)
        page.wait_until_installed()
        return page

    def use_files(self, page, server):
        """Shares a picture, a video and a large file at `server`, and opens each. Returns the addresses that the page has shown."""
        large = os.urandom(30 << 20)
        with Sharer(server, "ci", self.token) as bot:
            for name, script in (("chart.png", (MAKE, "image/png", "")), ("demo.webm", (RECORD,))):
                page.js(*script)
                self.team.share(bot, base64.b64decode(page.js(BYTES)), name)
            self.team.share(bot, large, "large.bin")
        self.assertEqual(shown(page, "chart.png")[2:], [1200, 800])
        page.wait_for("video")
        self.assertEqual(page.until("the video plays", lambda: page.js(PLAYS)), 64)
        self.assertEqual(page.js(SEEK), 0.5)
        page.js("const { click } = HTMLAnchorElement.prototype; HTMLAnchorElement.prototype.click = function () { window.link = this.href; click.call(this) }")
        page.click(".download[title*='large.bin']")
        saved = page.downloads / "large.bin"
        until("it is saved", lambda: saved.exists() and saved.stat().st_size == len(large))
        self.assertEqual(hashlib.sha256(saved.read_bytes()).digest(), hashlib.sha256(large).digest())
        return page.js("return [document.querySelector('.picture img').src, document.querySelector('video').src, window.link]")

    def test_files_work_after_the_server_of_the_page_is_killed_and_their_addresses_need_a_login(self):
        page = self.start()
        first, *others = self.team.servers
        first.kill()
        page.until("it has moved", lambda: page.server() != first.name)
        addresses = self.use_files(page, others[0])
        page.picture("files-after-failover")
        for address in map(urllib.parse.urlsplit, addresses):
            answer = self.team.http(others[0], "GET", f"{address.path}?{address.query}")
            self.assertEqual((answer.status, answer.body.strip()), (401, b"Log in to the chat to open this file."), address)

    def test_without_a_service_worker_the_page_shows_copies(self):
        page = self.start()
        page.js("Object.defineProperty(navigator.serviceWorker, 'controller', { value: null })")
        self.assertEqual([it[:5] for it in self.use_files(page, self.team.servers[0])], ["blob:"] * 3)
