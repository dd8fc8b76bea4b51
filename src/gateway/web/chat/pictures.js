// Prepares a picture in the sender's browser, so that no server has to decode one: removes its location, and makes its preview.
// The pixels stay as they are.

const PREVIEW_PIXELS = 960;
// A smaller picture is its own preview.
const PREVIEW_FROM_BYTES = 200_000;

/** @param {Uint8Array} bytes @param {number} at @param {number} length */
const ascii = (bytes, at, length) => String.fromCharCode(...bytes.subarray(at, at + length));

/** @param {DataView} tiff the data of Exif @returns {number} how the camera was held; 1 is upright */
function orientationOf(tiff) {
  const isLittle = tiff.getUint8(0) === 0x49;
  const first = tiff.getUint32(4, isLittle);
  for (let at = first + 2, left = tiff.getUint16(first, isLittle); left > 0 && at + 12 <= tiff.byteLength; at += 12, left--) {
    if (tiff.getUint16(at, isLittle) === 0x112) return tiff.getUint16(at + 8, isLittle);
  }
  return 1;
}

/** @param {number} orientation @returns {Uint8Array} a segment of Exif with nothing else */
const exifOf = (orientation) =>
  Uint8Array.of(0xff, 0xe1, 0, 34, 69, 120, 105, 102, 0, 0, 77, 77, 0, 42, 0, 0, 0, 8, 0, 1, 1, 0x12, 0, 3, 0, 0, 0, 1, 0, orientation, 0, 0, 0, 0, 0, 0);

/** Leaves out Exif, XMP, IPTC, and the further pictures that phones append. @param {Uint8Array} bytes @param {DataView} view */
function jpegParts(bytes, view) {
  const parts = [bytes.subarray(0, 2)];
  let at = 2;
  while (at + 4 <= bytes.length && bytes[at + 1] !== 0xd9) {
    const marker = bytes[at + 1];
    // A marker may have more of these bytes before it.
    let end = marker === 0xff ? at + 1 : at + 2 + view.getUint16(at + 2);
    // The pixels end at the next marker that is no restart.
    if (marker === 0xda) while (end < bytes.length && (bytes[end] !== 0xff || !bytes[end + 1] || bytes[end + 1] >> 3 === 0x1a)) end++;
    if (marker === 0xe1 && ascii(bytes, at + 4, 4) === "Exif") parts.push(exifOf(orientationOf(new DataView(bytes.buffer, at + 10))));
    else if (marker !== 0xe1 && marker !== 0xed && ascii(bytes, at + 4, 4) !== "MPF\0") parts.push(bytes.subarray(at, end));
    at = end;
  }
  return [...parts, Uint8Array.of(0xff, 0xd9)];
}

/** Leaves out Exif and all texts, among which is XMP. @param {Uint8Array} bytes @param {DataView} view */
function pngParts(bytes, view) {
  const parts = [bytes.subarray(0, 8)];
  for (let at = 8, end; at + 12 <= bytes.length; at = end) {
    end = at + 12 + view.getUint32(at);
    if (!/eXIf|.[TE]Xt/.test(ascii(bytes, at + 4, 4))) parts.push(bytes.subarray(at, end));
  }
  return parts;
}

/** Blanks Exif and XMP, so that the lengths stay. @param {Uint8Array} bytes @param {DataView} view */
function webpParts(bytes, view) {
  for (let at = 12, end; at + 8 <= bytes.length; at = end + (end % 2)) {
    end = at + 8 + view.getUint32(at + 4, true);
    const kind = ascii(bytes, at, 4);
    if (kind === "VP8X") bytes[at + 8] &= ~0x0c;
    if (kind === "EXIF" || kind === "XMP ") bytes.fill(0, at + 8, end).fill(0x5f, at, at + 4);
  }
  return [bytes];
}

const KINDS = [
  [/^\xff\xd8\xff/, jpegParts],
  [/^\x89PNG/, pngParts],
  [/^RIFF.{4}WEBP/s, webpParts],
  [/^GIF8/, null],
];

/** @param {ImageBitmap} bitmap @returns {Promise<Blob | null>} */
function previewOf(bitmap) {
  const scale = Math.min(1, PREVIEW_PIXELS / Math.max(bitmap.width, bitmap.height));
  const [width, height] = [bitmap.width, bitmap.height].map((length) => Math.ceil(length * scale));
  const canvas = Object.assign(document.createElement("canvas"), { width, height });
  const pen = Object.assign(canvas.getContext("2d"), { fillStyle: "white", imageSmoothingQuality: "high" });
  pen.fillRect(0, 0, width, height);
  pen.drawImage(bitmap, 0, 0, width, height);
  return new Promise((resolve) => canvas.toBlob(resolve, "image/jpeg", 0.85));
}

/**
 * What to upload for `file`. Rejects if it cannot be read, or if its location cannot be removed.
 * @param {Blob} file @returns {Promise<{blob: Blob, preview?: Blob | null, width?: number, height?: number}>}
 */
export async function prepared(file) {
  const first = ascii(new Uint8Array(await file.slice(0, 12).arrayBuffer()), 0, 12);
  const [kind, partsOf] = KINDS.find(([begins]) => begins.test(first)) ?? [];
  if (!kind) return { blob: file };
  const bytes = partsOf && new Uint8Array(await file.arrayBuffer());
  const blob = partsOf ? new Blob(partsOf(bytes, new DataView(bytes.buffer))) : file;
  const bitmap = await createImageBitmap(blob).catch(() => null);
  if (!bitmap) return { blob };
  // A preview of a GIF would not move.
  const preview = partsOf && blob.size > PREVIEW_FROM_BYTES ? await previewOf(bitmap) : null;
  return { blob, preview, width: bitmap.width, height: bitmap.height };
}
