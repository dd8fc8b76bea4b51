// Names this device for the list of an account's logins.

import { t } from "../text/language.js";

// The first match counts: most browsers also claim to be those further down.
const BROWSERS = { Edge: /Edg\w*\//, Opera: /OPR\//, "Samsung Internet": /SamsungBrowser/, Firefox: /Firefox|FxiOS/, Chrome: /Chrom|CriOS/, Safari: /Safari/ };
const SYSTEMS = { iPhone: /iPhone/, iPad: /iPad/, Android: /Android/, ChromeOS: /CrOS/, Windows: /Windows/, macOS: /Macintosh/, Linux: /Linux/ };

/**
 * @param {{userAgent: string, maxTouchPoints: number}} browser
 * @returns {string} Such as "Firefox on Linux".
 */
export function deviceName({ userAgent, maxTouchPoints } = navigator) {
  const first = (patterns) => Object.keys(patterns).find((name) => patterns[name].test(userAgent));
  // An iPad claims to be a Mac, which has no touch screen.
  const system = first(SYSTEMS) === "macOS" && maxTouchPoints > 1 ? "iPad" : first(SYSTEMS);
  return [first(BROWSERS) ?? "A browser", system].filter(Boolean).join(" on ");
}

/** The stored result of `deviceName` in the page's language. Another name stays as it is. @param {string} name */
export function shownDeviceName(name) {
  const [browser, system, ...rest] = name.split(" on ");
  if (name === "A browser") return t("A browser");
  if (rest.length > 0 || !Object.hasOwn(SYSTEMS, system)) return name;
  if (browser === "A browser") return t("A browser on {{system}}", { system });
  return Object.hasOwn(BROWSERS, browser) ? t("{{browser}} on {{system}}", { browser, system }) : name;
}
