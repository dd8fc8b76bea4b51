// Blanks the location in the three kinds of metadata that pictures have: Exif, XMP and IPTC.
//
// Each function changes its bytes in place and keeps their length, so that all other tags, and the offsets that lead to them, stay valid.

const [GPS_TAG, EXIF_TAG, XMP_TAG, IPTC_TAG] = [0x8825, 0x8769, 0x2bc, 0x83bb];
// The bytes of one value of Exif, by the number of its type.
const TYPE_BYTES = [1, 1, 1, 2, 4, 8, 1, 1, 2, 4, 8, 4, 8, 4];
// The datasets of IPTC for a place, a city, a state and a country.
const IPTC_PLACES = [26, 27, 90, 92, 95, 100, 101];
const XMP_PLACE = String.raw`[\w-]+:(?:GPS\w*|\w*(?:Latitude|Longt?itude|Altitude)|City|State|Country(?:Code)?|Location\w*)`;
// A property is an attribute, an empty element, or an element with content.
const XMP_PLACES = new RegExp(String.raw`\s(?!xmlns:)${XMP_PLACE}\s*=\s*(?:"[^"]*"|'[^']*')|<(${XMP_PLACE})(?=[\s/>])(?:[^>]*/>|[\s\S]*?</\1\s*>)`, "gi");
const SPACE = 0x20;

/** One character for each byte. @param {Uint8Array} bytes @param {number} [at] @param {number} [length] */
export const textOf = (bytes, at = 0, length = bytes.length) => new TextDecoder("latin1").decode(bytes.subarray(at, at + length));

/** @param {Uint8Array} bytes */
export const viewOf = (bytes) => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

/** @param {Uint8Array} bytes @param {RegExp} pattern */
export function blank(bytes, pattern) {
  for (const { 0: found, index } of textOf(bytes).matchAll(pattern)) bytes.fill(SPACE, index, index + found.length);
}

/** @param {Uint8Array} bytes */
export const cleanXmp = (bytes) => blank(bytes, XMP_PLACES);

// The resources of Photoshop that hold metadata, by their ids.
const RESOURCES = new Map([
  [0x404, cleanIptc],
  [0x422, cleanExif],
  [0x424, cleanXmp],
]);

/** @param {Uint8Array} bytes datasets of IPTC, or the resources of Photoshop that hold them */
export function cleanIptc(bytes) {
  const view = viewOf(bytes);
  for (let at = 0, end = 0; at + 5 <= bytes.length && bytes[at] === 0x1c; at = end) {
    end = at + 5 + view.getUint16(at + 3);
    if (bytes[at + 1] === 2 && IPTC_PLACES.includes(bytes[at + 2])) bytes.fill(SPACE, at + 5, end);
  }
  for (let at = 0, end = 0; at + 12 <= bytes.length && textOf(bytes, at, 4) === "8BIM"; at = end + (end % 2)) {
    // The name of a resource is padded to an even length.
    const start = at + 12 + (bytes[at + 6] & ~1);
    end = start + view.getUint32(start - 4);
    RESOURCES.get(view.getUint16(at + 4))?.(bytes.subarray(start, end));
  }
}

/** The entries of the directory at `start`, as far as `tiff` has them. @param {Uint8Array} tiff @param {number} start */
function entriesOf(tiff, start) {
  const [view, isLittle] = [viewOf(tiff), tiff[0] === 0x49];
  const entries = [];
  const count = start >= 8 && start + 2 <= tiff.length ? view.getUint16(start, isLittle) : 0;
  for (let at = start + 2; entries.length < count && at + 12 <= tiff.length; at += 12) {
    const length = (TYPE_BYTES[view.getUint16(at + 2, isLittle)] ?? 1) * view.getUint32(at + 4, isLittle);
    const offset = view.getUint32(at + 8, isLittle);
    // A short value is in the entry itself.
    const from = length > 4 ? offset : at + 8;
    entries.push({ tag: view.getUint16(at, isLittle), offset, value: tiff.subarray(from, from + length) });
  }
  return entries;
}

/** Leaves the directory for GPS empty. @param {Uint8Array} bytes */
export function cleanExif(bytes) {
  const tiff = bytes.subarray(textOf(bytes, 0, 4) === "Exif" ? 6 : 0);
  if (tiff.length < 8) return;
  const directories = new Set([viewOf(tiff).getUint32(4, tiff[0] === 0x49)]);
  for (const start of directories) {
    for (const { tag, offset, value } of entriesOf(tiff, start)) {
      if (tag === EXIF_TAG) directories.add(offset);
      if (tag === XMP_TAG) cleanXmp(value);
      if (tag === IPTC_TAG) cleanIptc(value);
      const places = tag === GPS_TAG ? entriesOf(tiff, offset) : [];
      for (const place of places) place.value.fill(0);
      if (places.length > 0) tiff.fill(0, offset, offset + 2 + 12 * places.length);
    }
  }
}
