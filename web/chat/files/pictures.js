// Makes the preview of a picture in the sender's browser, so that no server has to decode one.

// How JPEG, PNG, WebP and GIF begin. The servers show no other format as a picture.
const PICTURE = /^(\xff\xd8\xff|.PNG\r\n|RIFF.{4}WEBP|GIF8)/s;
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

/** Rejects if `file` cannot be read. @param {Blob} file @returns {Promise<{preview?: Blob | null, width?: number, height?: number}>} */
export async function measured(file) {
  const first = String.fromCharCode(...new Uint8Array(await file.slice(0, 12).arrayBuffer()));
  const bitmap = PICTURE.test(first) && (await createImageBitmap(file).catch(() => null));
  if (!bitmap) return {};
  // A preview of a GIF would not move.
  const preview = !first.startsWith("GIF") && file.size > PREVIEW_FROM_BYTES ? await previewOf(bitmap) : null;
  return { preview, width: bitmap.width, height: bitmap.height };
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
