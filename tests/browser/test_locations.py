"""A picture loses its location, and nothing else. Each builder makes a file with a location, or the same file with blanks in its place."""

import random
import struct
import zlib

from tests.harness.browser import Case

CLEAN = """
    const files = arguments[0];
    return import('./chat/files/picture_formats.js').then(({withoutLocation}) => Promise.all(files.map((bytes) =>
        withoutLocation(new Blob([Uint8Array.from(bytes)])).then(async (blob) => [...new Uint8Array(await blob.arrayBuffer())], () => null))))"""


def place(text, is_there, blank=b" "):
    return text if is_there else blank * len(text)


def exif(is_there, order="<"):
    """With an orientation and an artist."""
    head = (b"II" if order == "<" else b"MM") + struct.pack(order + "HIH", 42, 8, 3)
    entries = struct.pack(order + "HHIHH HHI4s HHII I", 0x112, 3, 1, 6, 0, 0x13B, 2, 4, b"Ann", 0x8825, 4, 1, 50, 0)
    return head + entries + place(struct.pack(order + "H HHII I 6I", 1, 2, 5, 3, 68, 0, 52, 1, 31, 1, 7, 1), is_there, b"\0")


def xmp(is_there):
    attributes = place(b""" exif:GPSLatitude="52,31N" drone-dji:Longitude='13.4'""", is_there)
    elements = place('<photoshop:City>Köln</photoshop:City><e:LocationShown><li a="b"/></e:LocationShown><e:GPSx v="1"/>'.encode(), is_there)
    return '<rdf:Description dc:title="计划"'.encode() + attributes + b">" + elements + b"<dc:rights>ours</dc:rights></rdf:Description>"


def iptc(is_there):
    datasets = b"\x1c\x02\x78\0\x03tea\x1c\x02\x5a\0\x04" + place(b"Bonn", is_there)
    return b"8BIM\x03\xed\x02ab\0\0\0\0\x01x\0" + b"8BIM\x04\x04\0\0" + struct.pack(">I", len(datasets)) + datasets + b"\0"


def jpeg(is_there):
    """With a second picture and a video after its end."""

    def picture(*segments):
        parts = (struct.pack(">BBH", 0xFF, marker, len(data) + 2) + data for marker, data in segments)
        return b"\xff\xd8" + b"".join(parts) + b"\xff\xda\0\2pix\xff\0els\xff\xd9"

    text, more = xmp(is_there), b"http://ns.adobe.com/xmp/extension/\0" + bytes(40)
    blocks = [b"Exif\0\0" + exif(is_there)] * 2 + [b"http://ns.adobe.com/xap/1.0/\0" + text, more + text[:45], more + text[45:]]
    first = picture(*((0xE1, block) for block in blocks), (0xED, b"Photoshop 3.0\0" + iptc(is_there)), (0xE2, b"MPF\0"))
    return first + picture((0xE1, b"Exif\0\0" + exif(is_there, ">"))) + b"ftypmp42\xa9xyz" + place(b"+52.5200+013.4050/", is_there)


def png(is_there):
    """A compressed text is stored unpacked if it changes."""

    def profile(name, data):
        keyword, text = b"Raw profile type %s\0" % name, b"\n%s\n%8d\n%s\n" % (name, len(data), data.hex("\n", -36).encode())
        return b"zTXt" + keyword + b"\0" + zlib.compress(text) if is_there else b"tEXt" + keyword + text

    chunks = [
        b"tEXtmxfile\0the source of a diagram",
        b"zTXtComment\0\0" + zlib.compress(b"ours"),
        b"eXIf" + exif(is_there),
        b"iTXtXML:com.adobe.xmp\0" + (b"\1\0\0\0" + zlib.compress(xmp(True)) if is_there else bytes(4) + xmp(False)),
        profile(b"exif", b"Exif\0\0" + exif(is_there)),
        profile(b"iptc", iptc(is_there)),
        *[b"tEXtexif:GPSLatitude\x0052/1"] * is_there,
        b"IEND",
    ]
    return b"\x89PNG\r\n\x1a\n" + b"".join(struct.pack(">I", len(it) - 4) + it + struct.pack(">I", zlib.crc32(it)) for it in chunks) + b"end"


def webp(is_there):
    chunks = {b"VP8X": b"\x0c" + bytes(9), b"VP8L": b"odd", b"EXIF": exif(is_there), b"XMP ": xmp(is_there)}
    return b"RIFF\0\0\0\0WEBP" + b"".join(kind + struct.pack("<I", len(data)) + data + bytes(len(data) % 2) for kind, data in chunks.items())


def gif(is_there):
    return b"GIF89a" + bytes(7) + b"\x21\xff\x0bXMP DataXMP" + xmp(is_there) + bytes([1, *range(255, -1, -1), 0]) + b";"


class Locations(Case):
    def test_only_the_location_is_removed_and_the_sender_is_told_of_other_formats(self):
        page, chance = self.browser(self.cluster(["127.0.0.1"]).url()), random.Random(1)
        for make in (jpeg, png, webp, gif):
            with self.subTest(make.__name__):
                self.assertEqual([bytes(it) for it in page.js(CLEAN, [list(make(True)), list(make(False))])], [make(False)] * 2)
                # A damaged file is cleaned or refused. Only a PNG may change its length.
                damaged = [list(make(True))[: chance.randrange(13, 2000)] for _ in range(50)]
                for one in damaged * 3:
                    one[chance.randrange(12, len(one))] = chance.choice([0, 1, 0x80, 0xFF])
                for one, cleaned in zip(damaged, page.js(CLEAN, damaged), strict=True):
                    self.assertTrue(cleaned is None or cleaned[:8] == one[:8] and (make is png or len(cleaned) == len(one)), one)

        page.log_in("anna")
        for name, content in (("photo.heic", b"\0\0\0\x18ftypheic"), ("notes.txt", b"tea")):
            (file := self.folder() / name).write_bytes(content)
            page.attach(file)
        page.until("both are stored", lambda: len(page.texts(".uploads li")) == 2 and not page.texts("progress"))
        self.assertEqual([page.shows(f".uploads li:{which}-child small") for which in ("first", "last")], [True, False])
        page.screenshot("location")
