"""Files in the chat page: pasted, chosen and dropped; without their location; and still there when their server is gone."""

import base64
import io
import shutil
import wave

from tests.browser.test_failover import TeamCase
from tests.harness.browser import ENTER, PASSWORD, Case
from tests.harness.sharing import Sharer, Team

# Makes `window.file`, a noisy picture of 1200 by 800 pixels. As a JPEG it has a location, and was taken with the camera turned.
MAKE = """
    const [type, name] = arguments;
    const canvas = Object.assign(document.createElement('canvas'), {width: 1200, height: 800});
    const pen = canvas.getContext('2d');
    const pixels = pen.createImageData(1200, 800);
    pixels.data.forEach((_, at) => { pixels.data[at] = at % 4 == 3 ? 255 : (at % 4) * 40 + at / 32000 + Math.random() * 40 });
    pen.putImageData(pixels, 0, 0);
    const place = [...new TextEncoder().encode('GPS 52.5N')];
    const [turned, toGps] = [[0x12, 1, 3, 0, 1, 0, 0, 0, 6, 0, 0, 0], [0x25, 0x88, 4, 0, 1, 0, 0, 0, 38, 0, 0, 0]];
    const gps = [1, 0, 0x1c, 0, 7, 0, place.length, 0, 0, 0, 56, 0, 0, 0, 0, 0, 0, 0, ...place];
    const exif = [69, 120, 105, 102, 0, 0, 73, 73, 42, 0, 8, 0, 0, 0, 2, 0, ...turned, ...toGps, 0, 0, 0, 0, ...gps];
    return new Promise((resolve) => canvas.toBlob(resolve, type)).then((blob) => {
        const parts = type == 'image/jpeg' ? [blob.slice(0, 2), Uint8Array.of(255, 225, 0, exif.length + 2, ...exif), blob.slice(2), 'GPS'] : [blob];
        window.file = new File(parts, name);
    })"""
GIVE = """
    const data = new DataTransfer();
    data.items.add(window.file);
    const event = arguments[0] == 'paste' ? new ClipboardEvent('paste', {clipboardData: data, bubbles: true})
        : new DragEvent('drop', {dataTransfer: data, bubbles: true});
    document.querySelector('#field').dispatchEvent(event)"""
# Makes `window.file`, a short video.
RECORD = """
    const canvas = Object.assign(document.createElement('canvas'), {width: 64, height: 36});
    const recorder = new MediaRecorder(canvas.captureStream(), {mimeType: 'video/webm;codecs=vp8'});
    const [parts, painter] = [[], setInterval(() => canvas.getContext('2d').fillRect(0, 0, Math.random() * 64, 36), 20)];
    recorder.ondataavailable = ({ data }) => parts.push(data) && new Blob(parts).size > 500 && recorder.stop();
    recorder.start(50);
    return new Promise((resolve) => { recorder.onstop = resolve }).then(() => { clearInterval(painter); window.file = new File(parts, 'demo.webm') })"""
# Makes the left half of `window.file` transparent.
CLEAR = """
    return createImageBitmap(window.file).then((bitmap) => {
        const canvas = new OffscreenCanvas(1200, 800);
        canvas.getContext('2d').drawImage(bitmap, 600, 0);
        return canvas.convertToBlob();
    }).then((blob) => { window.file = new File([blob], window.file.name) })"""
ALPHAS = """
    const pen = new OffscreenCanvas(2, 1).getContext('2d');
    pen.imageSmoothingEnabled = false;
    pen.drawImage(document.querySelector(arguments[0]), 0, 0, 2, 1);
    return [...pen.getImageData(0, 0, 2, 1).data].filter((_, position) => position % 4 == 3)"""
HASH = "(bytes) => crypto.subtle.digest('SHA-256', bytes).then((hash) => [...new Uint8Array(hash)].join())"


def opened(page, selector, read):
    """What `read` makes of the bytes that a click on `selector` opens."""
    page.js("window.link = null; HTMLAnchorElement.prototype.click = function () { window.link = this.href }")
    page.click(selector)
    if selector.endswith(".picture"):
        link = page.until("the viewer shows it", lambda: page.js("const it = document.querySelector('.viewer img'); return it?.naturalWidth && it.src"))
        page.click(".viewer [title=Download]")
        page.until("it is saved", lambda: page.js("return window.link"))
        page.click(".viewer [title=Close]")
    else:
        link = page.until("the file opens", lambda: page.js("return window.link"))
    return page.js(f"return fetch(arguments[0]).then((answer) => answer.arrayBuffer()).then({read})", link)


def shown(page, name):
    """The size of the picture `name` in the timeline, and its own size, once it is loaded."""
    look = "const it = document.querySelector(arguments[0]); return it?.naturalWidth && [it.width, it.height, it.naturalWidth, it.naturalHeight]"
    return page.until(f"{name} is shown", lambda: page.js(look, f"img[alt='{name}']"))


class Pictures(TeamCase):
    def test_a_pasted_picture_outlives_its_server_and_its_disk(self):
        servers, authority = self.team()
        for name in ("anna", "li"):
            servers.add_user(name, PASSWORD)
        anna = self.browser(servers.url(0), authority=authority)
        li = self.browser(servers.url(1), authority=authority, is_phone=True)
        first = servers.named(anna.log_in("anna", PASSWORD))
        li.log_in("li", PASSWORD)

        anna.js(MAKE, "image/png", "plan.png")
        sent = anna.js(f"return window.file.arrayBuffer().then({HASH})")
        anna.js(GIVE, "paste")
        anna.type("#field", "the plan" + ENTER)
        anna.wait_for("[data-state=safe] .body", "the plan")
        first.kill()
        shutil.rmtree(servers.folder / first.name)
        self.assertEqual(shown(li, "plan.png")[2:], [960, 640])
        self.assertEqual(opened(li, ".files .picture", HASH), sent)

        # This upload begins while the page may still be on the dead server.
        anna.js(MAKE, "image/jpeg", "photo.jpg")
        anna.js(GIVE, "drop")
        anna.type("#field", ENTER)
        self.assertEqual(shown(anna, "photo.jpg")[:2], [160, 240])
        shown(li, "photo.jpg")
        check = "async (bytes) => [new TextDecoder().decode(bytes).includes('GPS 52'), (await createImageBitmap(new Blob([bytes]))).height]"
        self.assertEqual(opened(li, ".message:last-child .picture", check), [False, 1200])

        anna.js(MAKE, "image/png", "logo.png")
        anna.js(CLEAR)
        anna.js(GIVE, "drop")
        anna.type("#field", ENTER)
        self.assertEqual(shown(li, "logo.png")[2:], [960, 640])
        self.assertEqual(li.js(ALPHAS, "img[alt='logo.png']"), [0, 255])

        name = "<b>计划.svg"
        (servers.folder / name).write_text("<svg/>")
        for _ in range(2):
            anna.attach(servers.folder / name)
        anna.until("both are stored", lambda: len(anna.texts(".uploads li")) == 2 and not anna.texts(".uploads progress"))
        anna.picture("uploads")
        anna.click(".uploads button")
        anna.type("#field", ENTER)
        li.wait_for(".files .download", f"{name} 6 bytes")
        self.assertEqual(len(li.texts(".files .download")), 1)
        li.picture("files")

        anna.js("window.file = new File([new Uint8Array(101 << 20)], 'large.bin')")
        anna.js(GIVE, "drop")
        anna.wait_for("body", "the limit is 100 MiB")
        self.assertNotIn("--", anna.texts("#notice")[0])


class Players(Case):
    def test_recordings_play_and_seek_and_stay_downloads(self):
        team = self.closing(Team(self.folder(), 1, "--guests", "no")).wait()
        server, authority = team.servers[0], team.folder / "authority.crt"
        authority.write_bytes(team.http(server, "GET", "/certificate/authority.crt").body)
        team.add_user("anna", PASSWORD)
        bot = self.enterContext(Sharer(server, "ci", team.operate("user", "add", "ci", "--bot").stdout.strip()))
        sound = io.BytesIO()
        with wave.open(sound, "wb") as writer:
            writer.setparams((1, 1, 8000, 0, "NONE", ""))
            writer.writeframes(bytes(8000 * 60))
        _, headers, _ = team.http(server, "GET", bot.path(team.share(bot, sound.getvalue(), "talk.wav")))
        told = [headers[name] for name in ("Content-Type", "Content-Disposition", "Content-Security-Policy", "X-Content-Type-Options")]
        self.assertEqual(told, ["audio/wav", "attachment; filename*=UTF-8''talk.wav", "default-src 'none'; sandbox", "nosniff"])
        self.assertEqual(team.http(server, "GET", bot.path(team.share(bot, b"<script>", "page.mp4"))).headers["Content-Type"], "application/octet-stream")

        page = self.browser(team.url(), authority=authority)
        page.log_in("anna", PASSWORD)
        page.wait_for(".message .standing", "bot")
        page.until("the sound is loaded", lambda: page.js("return document.querySelector('.player audio')?.duration") == 60)
        seek = "const audio = document.querySelector('audio'); audio.currentTime = 50; return new Promise((done) => { audio.onseeked = () => done(audio.currentTime) })"
        self.assertEqual(page.js(seek), 50)
        page.js(RECORD)
        page.js(GIVE, "drop")
        page.type("#field", ENTER)
        page.until("the video is loaded", lambda: page.js("return document.querySelector('[aria-label=\"demo.webm\"]')?.videoWidth") == 64)

        # A program does not tell the size of its picture.
        page.js(MAKE, "image/png", "chart.png")
        team.share(bot, base64.b64decode(page.js("return file.bytes().then((bytes) => bytes.toBase64())")), "chart.png")
        page.until("the picture has no bars", lambda: shown(page, "chart.png") == [360, 240, 1200, 800])
        page.picture("players")

        team.share(bot, sound.getvalue(), "no-picture.mp4")
        page.wait_for("audio[aria-label='no-picture.mp4'] + button")
