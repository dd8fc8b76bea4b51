// Colours for a block of code that names its language. One pattern finds comments, strings, numbers and keywords, which suits most languages.

import { element } from "../widgets/dom.js";

// Longer code stays plain.
const LENGTH_MAX = 20_000;
const PLAIN = /^(console|csv|http|latex|log|markdown|md|plaintext|text|txt)$/;
/** The first row whose languages fit gives the pattern of comments. @type {[RegExp, string][]} */
const COMMENTS = [
  [/^(bash|dockerfile|elixir|graphql|hcl|ini|julia|makefile|nginx|nix|perl|powershell|py|python|r|rb|ruby|sh|shell|terraform|toml|ya?ml|zsh)$/, "(?<!\\S)#.*"],
  [/^(sql|lua|haskell)$/, "--.*"],
  [/^(html|xml|vue)$/, "<!--[^]*?(?:-->|$)"],
  [/./, "(?<!:)//.*|/\\*[^]*?(?:\\*/|$)"],
];
const KEYWORDS = `as async await break case catch class const continue def default defer do done elif else end enum esac except export extends false False fi finally fn for
  from func function if impl implements import in interface let loop match mod mut new nil None null package private pub public raise return self static struct switch
  then this throw trait true True try type use val var void when where while with yield`;
const SQL_KEYWORDS = `alter and as by case create delete desc distinct drop else end from group having in index inner insert into is join left like limit not null on or order
  select set table then union update values when where with`;

/** @param {string} language */
function patternOf(language) {
  if (language === "diff") return /(?<added>^\+.*)|(?<removed>^-.*)|(?<comment>^@@.*)/gm;
  const comment = COMMENTS.find(([languages]) => languages.test(language))?.[1];
  // In Rust, a single quote also begins a lifetime.
  const quoted = /^(rs|rust)$/.test(language) ? /'\\?.'/ : /(?<!\w)'(?:[^'\\\n]|\\.)*'?/;
  const words = (language === "sql" ? SQL_KEYWORDS : KEYWORDS).split(/\s+/).join("|");
  const keyword = /^(html|xml)$/.test(language) ? "(?<=</?)[\\w:-]+" : `(?<![\\w.-])(?:${words})(?![\\w-])`;
  const string = `${/"(?:[^"\\\n]|\\.)*"?/.source}|${quoted.source}`;
  return new RegExp(`(?<comment>${comment})|(?<string>${string})|(?<number>\\b\\d[\\w.]*)|(?<keyword>${keyword})`, language === "sql" ? "gi" : "g");
}

/** Code that has the colours of a terminal keeps those. @param {Element} code @param {string} language in small letters */
export function colour(code, language) {
  const text = code.textContent ?? "";
  if (PLAIN.test(language) || text.length > LENGTH_MAX || code.children.length > 0) return;
  code.replaceChildren();
  let done = 0;
  for (const { 0: token, index, groups = {} } of text.matchAll(patternOf(language))) {
    code.append(text.slice(done, index), element("span", { className: `code-${Object.keys(groups).find((name) => groups[name])}` }, token));
    done = index + token.length;
  }
  code.append(text.slice(done));
}
