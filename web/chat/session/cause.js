// The cause of an ERROR, as in src/domain/refusal.rs. No other script decides by the words of a refusal.

/**
 * Servers up to version 0.6 send no cause, and only their words count.
 * @param {{reason?: string, cause?: string, site_url?: string}} [error] the content of an ERROR
 * @returns {{cause?: string, siteUrl?: string}} `siteUrl` is the site at which the account logs in, or the address of a recovered chat
 */
export function causeOf({ reason = "", cause, site_url: url } = {}) {
  if (cause) return { cause, siteUrl: /^https?:\/\/\S+$/.exec(url ?? "")?.[0] };
  if (/needs version/.test(reason)) return { cause: "needs_upgrade" };
  const siteUrl = /^the account .*; log in at (https?:\/\/\S+)$/.exec(reason)?.[1];
  return { cause: siteUrl && "account_elsewhere", siteUrl };
}
