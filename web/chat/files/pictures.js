// Prepares a picture in the sender's browser, so that no server has to decode one: removes its location, and makes its preview.
// The pixels stay as they are.

import { isOfCamera, withoutLocation } from "./picture_formats.js";

const PREVIEW_PIXELS = 960;
// A smaller picture is its own preview.
const PREVIEW_FROM_BYTES = 200_000;

/** @param {ImageBitmap} bitmap @returns {Promise<Blob | null>} */
function previewOf(bitmap) {
  const scale = Math.min(1, PREVIEW_PIXELS / Math.max(bitmap.width, bitmap.height));
  const [width, height] = [bitmap.width, bitmap.height].map((length) => Math.ceil(length * scale));
  const canvas = Object.assign(document.createElement("canvas"), { width, height });
  const pen = Object.assign(canvas.getContext("2d"), { imageSmoothingQuality: "high" });
  pen.drawImage(bitmap, 0, 0, width, height);
  // JPEG has no transparency. A browser that cannot write WebP writes PNG.
  const isOpaque = pen.getImageData(0, 0, width, height).data.every((value, position) => position % 4 !== 3 || value === 255);
  return new Promise((resolve) => canvas.toBlob(resolve, isOpaque ? "image/jpeg" : "image/webp", 0.85));
}

/**
 * What to upload for `file`. Rejects if it cannot be read, or if its location cannot be removed.
 * @param {Blob} file @returns {Promise<{blob: Blob, preview?: Blob | null, width?: number, height?: number, mayHaveLocation?: boolean}>}
 */
export async function prepared(file) {
  const blob = await withoutLocation(file);
  if (!blob) return { blob: file, mayHaveLocation: await isOfCamera(file) };
  const bitmap = await createImageBitmap(blob).catch(() => null);
  if (!bitmap) return { blob };
  // A preview of a GIF would not move.
  const preview = blob.type !== "image/gif" && blob.size > PREVIEW_FROM_BYTES ? await previewOf(bitmap) : null;
  return { blob, preview, width: bitmap.width, height: bitmap.height };
}

/** The middle of a picture. Rejects if `file` is none. @param {Blob} file @param {number} pixels @returns {Promise<HTMLCanvasElement>} */
export async function squareOf(file, pixels) {
  const bitmap = await createImageBitmap(file);
  const side = Math.min(bitmap.width, bitmap.height);
  const canvas = Object.assign(document.createElement("canvas"), { width: pixels, height: pixels });
  const pen = Object.assign(canvas.getContext("2d"), { fillStyle: "white", imageSmoothingQuality: "high" });
  pen.fillRect(0, 0, pixels, pixels);
  pen.drawImage(bitmap, (bitmap.width - side) / 2, (bitmap.height - side) / 2, side, side, 0, 0, pixels, pixels);
  bitmap.close();
  return canvas;
}
