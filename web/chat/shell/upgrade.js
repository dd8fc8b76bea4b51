// Offers a reload when the servers have been upgraded.
//
// During a rolling upgrade, a reload could bring this page again, or the files of two versions. So the offer needs two facts: even the
// oldest live server is newer than this page, and so is the page that this address serves now.

import { hasUnkeptFiles } from "../model/file_store.js";
import { isAllStored } from "../model/memory.js";
import { confirmed } from "../widgets/dialog.js";
import { $ } from "../widgets/dom.js";
import { t } from "../text/language.js";

const FETCH_MS = 5000;

/** @param {string} html @returns {string | undefined} the version of the program that has served this page */
const releaseIn = (html) => /<meta name="release" content="([\d.]+)/.exec(html)?.[1];

const OWN = releaseIn(document.head.innerHTML);

/** @param {string} [version] */
const isNewer = (version) => version !== undefined && OWN !== undefined && version.localeCompare(OWN, "en", { numeric: true }) > 0;

/** While the page's server is dead, the service worker answers with its copy, as it would after a reload. */
const servedRelease = () => fetch(".", { signal: AbortSignal.timeout(FETCH_MS) }).then((answer) => answer.text()).then(releaseIn, () => undefined);

/** @type {{oldest?: string, dismissed?: string}} */
const versions = {};

/** @param {string} [oldest] the lowest version among the live servers */
export async function offerReload(oldest) {
  versions.oldest = oldest;
  const isOffered = isNewer(oldest) && oldest !== versions.dismissed && isNewer(await servedRelease());
  if (oldest === versions.oldest) $("upgrade").hidden = !isOffered || oldest === versions.dismissed;
}

export function connectReload() {
  $("upgrade-reload").onclick = async () => {
    const question = isAllStored()
      ? hasUnkeptFiles() && t("Reload now? Your texts stay, but this browser could not store a file. You have to attach it again.")
      : t("Reload now? This browser cannot store your drafts and unsent messages.");
    if (!question || (await confirmed(question, t("Reload")))) location.reload();
  };
  $("upgrade-close").onclick = () => {
    versions.dismissed = versions.oldest;
    $("upgrade").hidden = true;
  };
}
