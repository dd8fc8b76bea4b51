// What the server that has served this page tells through the page itself.

/** `guests`, `accounts`, `proxy` and `authority`, each "yes" or "no", and the tags of the `languages` with spaces between them. */
export const facts = document.body.dataset;

/** The address of a file of this version of the page. @param {string} path from the folder `chat` */
export const ownFile = (path) => new URL(path, document.scripts[0].src);
