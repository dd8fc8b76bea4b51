// Finds the metadata in JPEG, PNG, WebP and GIF, and removes the location from it. A picture without a location keeps every byte.

import { blank, cleanExif, cleanIptc, cleanXmp, textOf, viewOf } from "./location_tags.js";

/** @typedef {Uint8Array<ArrayBuffer>} Bytes */

// The longest compressed text of a PNG, once it is unpacked.
const TEXT_BYTES_MAX = 16 << 20;
// As the video of a motion photo has it (ISO 6709): +52.5200+013.4050/
const COORDINATES = /[+-]\d\d\.\d+[+-]\d{1,3}\.\d+(?:[+-][\d.]+)?\//g;
// How the segments of a JPEG begin, and where their metadata does. One block of metadata may be spread over several segments.
const SEGMENTS = [
  { name: "Exif\0", skip: 6, clean: cleanExif },
  { name: "http://ns.adobe.com/xap/", skip: 29, clean: cleanXmp },
  { name: "http://ns.adobe.com/xmp/extension/", skip: 75, clean: cleanXmp },
  { name: "Photoshop 3.0\0", skip: 14, clean: cleanIptc },
];

/** @param {Uint8Array[]} parts */
function joined(parts) {
  const whole = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

/** @param {Bytes[]} segments */
function cleanSegments(segments) {
  for (const { name, skip, clean } of SEGMENTS) {
    const parts = segments.filter((one) => textOf(one, 0, name.length) === name).map((one) => one.subarray(skip));
    let whole = joined(parts);
    clean(whole);
    for (const part of parts) {
      part.set(whole.subarray(0, part.length));
      whole = whole.subarray(part.length);
      // An editor may also have added a second block.
      if (/^(II\*\0|MM\0\*)/.test(textOf(part, 0, 4))) clean(part);
    }
  }
}

/**
 * Phones append further pictures and videos, and metadata holds thumbnails. So this looks at every segment that is anywhere in the file.
 * @param {Bytes} bytes
 */
function jpegParts(bytes) {
  const segments = [];
  for (let at = bytes.indexOf(0xff); at >= 0; at = bytes.indexOf(0xff, at + 1)) {
    if (bytes[at + 1] === 0xe1 || bytes[at + 1] === 0xed) segments.push(bytes.subarray(at + 4, at + 2 + 256 * bytes[at + 2] + bytes[at + 3]));
    // Another picture begins.
    if (bytes[at + 1] === 0xd8 && bytes[at + 2] === 0xff) cleanSegments(segments.splice(0));
  }
  cleanSegments(segments);
  blank(bytes, COORDINATES);
  return [bytes];
}

/** @param {string} kind @param {Uint8Array[]} parts its data @returns {Bytes} a chunk of PNG */
function chunkOf(kind, ...parts) {
  const chunk = joined([new TextEncoder().encode(`\0\0\0\0${kind}`), ...parts, new Uint8Array(4)]);
  let sum = ~0;
  for (const byte of chunk.subarray(4, -4)) {
    sum ^= byte;
    for (let bit = 0; bit < 8; bit++) sum = (sum >>> 1) ^ (sum & 1 ? 0xedb88320 : 0);
  }
  viewOf(chunk).setUint32(0, chunk.length - 12);
  viewOf(chunk).setInt32(chunk.length - 4, ~sum);
  return chunk;
}

/** @param {Bytes} bytes */
async function inflated(bytes) {
  const reader = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("deflate")).getReader();
  const parts = [];
  for (let length = 0; length <= TEXT_BYTES_MAX; ) {
    const { value } = await reader.read();
    if (!value) return joined(parts);
    parts.push(value);
    length += value.length;
  }
  throw new RangeError("the metadata is too long");
}

/** ImageMagick and GIMP write metadata as a name, a length and hexadecimal digits. @param {Bytes} text */
function cleanProfile(text) {
  const digits = text.subarray(/^\s*\S.*\n\s*\d+/.exec(textOf(text, 0, 200))?.[0].length);
  const places = [...digits.keys()].filter((at) => digits[at] > 0x20);
  const bytes = Uint8Array.from(textOf(digits).replace(/\s/g, "").match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
  const before = bytes.slice();
  for (const clean of /^(Exif|II|MM)/.test(textOf(bytes, 0, 4)) ? [cleanExif] : [cleanIptc, cleanXmp]) clean(bytes);
  // A blanked byte is 00 or 20.
  for (const at of bytes.keys()) if (bytes[at] !== before[at]) [digits[places[2 * at]], digits[places[2 * at + 1]]] = [0x30 + (bytes[at] >> 4), 0x30];
}

/** @param {string} kind @param {Bytes} data of a text chunk @returns {Promise<Bytes | undefined>} what replaces the chunk, if it has a location */
async function cleanText(kind, data) {
  const keyword = textOf(data, 0, data.indexOf(0));
  if (/^exif:GPS/i.test(keyword)) return new Uint8Array();
  const isXmp = keyword === "XML:com.adobe.xmp";
  if (!isXmp && !/^Raw profile type (exif|app1|xmp|iptc|8bim)$/i.test(keyword)) return undefined;
  const after = keyword.length + 1;
  // iTXt has two bytes about its compression, a language and a translated keyword.
  const start = kind === "iTXt" ? data.indexOf(0, data.indexOf(0, after + 2) + 1) + 1 : after + Number(kind === "zTXt");
  const isPacked = kind === "zTXt" || (kind === "iTXt" && data[after] === 1);
  const text = isPacked ? await inflated(data.subarray(start)) : data.slice(start);
  const before = textOf(text);
  (isXmp ? cleanXmp : cleanProfile)(text);
  if (textOf(text) === before) return undefined;
  return chunkOf(isXmp ? "iTXt" : "tEXt", data.subarray(0, after), new Uint8Array(isXmp ? 4 : 0), text);
}

/** @param {Bytes} bytes */
async function pngParts(bytes) {
  const parts = [bytes.subarray(0, 8)];
  for (let at = 8, end = 0; at < bytes.length; at = end) {
    end = at + 12 + (at + 4 <= bytes.length ? viewOf(bytes).getUint32(at) : 0);
    const [kind, data, chunk] = [textOf(bytes, at + 4, 4), bytes.subarray(at + 8, end - 4), bytes.subarray(at, end)];
    if (/^e[Xx]If$/.test(kind)) {
      cleanExif(data);
      parts.push(chunkOf(kind, data));
    } else parts.push((/tEXt|[iz]TXt/.test(kind) && (await cleanText(kind, data))) || chunk);
  }
  return parts;
}

/** @param {Bytes} bytes */
function webpParts(bytes) {
  for (let at = 12, end = 0; at + 8 <= bytes.length; at = end + (end % 2)) {
    end = at + 8 + viewOf(bytes).getUint32(at + 4, true);
    const [kind, data] = [textOf(bytes, at, 4), bytes.subarray(at + 8, end)];
    if (kind === "EXIF") cleanExif(data);
    if (kind === "XMP ") cleanXmp(data);
  }
  return [bytes];
}

/** A GIF holds XMP as plain text, which ends before a zero. @param {Bytes} bytes */
function gifParts(bytes) {
  const at = textOf(bytes).indexOf("XMP DataXMP");
  if (at >= 0) cleanXmp(bytes.subarray(at, bytes.indexOf(0, at)));
  return [bytes];
}

const FORMATS = [
  { type: "image/jpeg", begins: /^\xff\xd8\xff/, partsOf: jpegParts },
  { type: "image/png", begins: /^.PNG\r\n/s, partsOf: pngParts },
  { type: "image/webp", begins: /^RIFF.{4}WEBP/s, partsOf: webpParts },
  { type: "image/gif", begins: /^GIF8/, partsOf: gifParts },
];

/** Rejects if the metadata cannot be read. @param {Blob} file @returns {Promise<Blob | undefined>} undefined if it has another format */
export async function withoutLocation(file) {
  const first = textOf(new Uint8Array(await file.slice(0, 12).arrayBuffer()));
  const format = FORMATS.find(({ begins }) => begins.test(first));
  return format && new Blob(await format.partsOf(new Uint8Array(await file.arrayBuffer())), { type: format.type });
}

/** Whether `file` is a photo or a video: HEIC, AVIF and MP4 begin alike, as do TIFF and most raw formats. @param {Blob} file */
export async function isOfCamera(file) {
  const first = textOf(new Uint8Array(await file.slice(0, 12).arrayBuffer()));
  return /^(.{4}(ftyp|JXL )|II\*\0|MM\0\*)/s.test(first) || /^(image\/(?!svg)|video\/)/.test(file.type);
}
