// Keeps the files of drafts and unsent messages in the browser's database, so that they survive a reload. The browser may refuse, or have no space.

const STORE = "files";

/** @type {Promise<IDBDatabase> | undefined} */
let database;

/** The keys of the files that a reload would lose. @type {Set<string>} */
const unkept = new Set();

/** @returns {Promise<IDBDatabase>} */
function open() {
  return new Promise((resolve, reject) => {
    const request = indexedDB.open("roundtable.files");
    request.onupgradeneeded = () => request.result.createObjectStore(STORE);
    request.onsuccess = () => resolve(request.result);
    request.onerror = reject;
  });
}

/** @template T @param {(store: IDBObjectStore) => IDBRequest<T>} work @returns {Promise<T | undefined>} undefined if it fails */
async function transact(work) {
  try {
    database ??= open();
    const transaction = (await database).transaction(STORE, "readwrite");
    const request = work(transaction.objectStore(STORE));
    await new Promise((oncomplete, onabort) => Object.assign(transaction, { oncomplete, onabort }));
    return request.result;
  } catch {
    return undefined;
  }
}

/** @param {string} key @param {Blob} file */
export async function keepFile(key, file) {
  unkept.add(key);
  if ((await transact((store) => store.put(file, key))) !== undefined) unkept.delete(key);
}

/** @param {string} key @returns {Promise<Blob | undefined>} */
export const keptFile = (key) => transact((store) => store.get(key));

/** @param {string} key */
export function forgetFile(key) {
  unkept.delete(key);
  transact((store) => store.delete(key));
}

export const hasUnkeptFiles = () => unkept.size > 0;
