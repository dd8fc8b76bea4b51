// Checks of the page's Markdown, which test_parts.py runs in the page. Each function returns what is wrong.
({ formatted }, { mentions }, cases) => {
  const shown = (text, length) => {
    const body = document.createElement("div");
    body.append(...formatted(text, "ann", length, (name) => ["bob", "x", "x_"].includes(name), (name) => ({ design: "design", продажи: "prodazhi" })[name]));
    return body;
  };
  const short = (node) => {
    if (node.nodeType === Node.TEXT_NODE) return node.data;
    const notes = [node.className, node.title, node.dataset.host && `at ${node.dataset.host}`, node.value, node.dataset.language].filter(Boolean);
    return `<${[node.localName, ...notes].join(" ")}|${[...node.childNodes].map(short).join("")}>`;
  };

  const STYLED = {
    "\x02a **b\x02 c**": "<span irc-bold|a ><strong|<span irc-bold|b> c>",
    "\x1b[01;31m\x1b[KFAILED\x1b[0m a": "<span irc-red|FAILED> a",
  };

  function table() {
    const rows = [...cases.inline, ...cases.blocks, ...Object.entries(STYLED), ...cases.as_typed.map((text) => [text, text])];
    const read = rows.map(([text, wanted]) => [[...shown(text).childNodes].map(short).join(""), wanted]);
    const named = cases.mentions.map(([text, wanted]) => [[...shown(text).querySelectorAll(".at")].map((one) => one.dataset.name).join(" "), wanted, text]);
    const told = cases.mentions.map(([text, wanted]) => [mentions(text, "ann", false), wanted.includes("ann"), text]);
    const inCode = cases.mentions_in_code.map((text) => [mentions(text, "ann", false), true, text]);
    return [...read, ...named, ...told, ...inCode].filter(([found, wanted]) => found !== wanted);
  }

  // The pattern of the texts that `node` may have been made of: what it shows, and the marks of its own markup.
  function source(node, isQuoted) {
    const quote = isQuoted ? "[> ]*" : "";
    const sign = (c) => `${/[*_~`@[\]|#>\d -]/.test(c) ? "\\\\?" : ""}\\u{${c.codePointAt(0).toString(16)}}${c === "\n" ? quote : ""}`;
    if (node.nodeType === Node.TEXT_NODE) return [...node.data].map(sign).join("");
    const inner = [...node.childNodes].map((child) => source(child, isQuoted || node.localName === "blockquote")).join("");
    const line = `(?:\\n${quote})?`;
    const rule = node.firstChild?.localName === "th" ? "\\n[-|:> ]+" : "";
    const marked = {
      strong: `\\*\\*${inner}\\*\\*`,
      em: `[*_]${inner}[*_]`,
      s: `~~${inner}~~`,
      code: node.parentNode?.localName === "pre" ? inner : `\`\`?${inner}\`\`?`,
      pre: `\`{3,10}(?: *\\n${quote})?${inner}${line}(?:\`{3,10}|$)(?:\\n${quote})*`,
      a: node.title ? `\\[${inner}\\]\\(\\S+\\)` : inner,
      td: ` *${inner} *\\|?`,
      th: ` *${inner} *\\|?`,
    };
    const blocks = { li: ` *(?:[-*]|\\d+[.)]) +${inner}`, blockquote: ` *> ?${inner}`, p: `#+ ${inner}`, tr: ` *\\|?${inner} *${rule}` };
    return marked[node.localName] ?? (node.localName in blocks ? `${line}${blocks[node.localName]}(?:\\n${quote})*` : inner);
  }

  // Random texts of marks and numbered words: every character is shown or is a mark of its element, and only harmless elements are made.
  function property() {
    const PIECES = ["*", "**", "***", "_", "~~", "`", "```", "\n", "\n", " ", " ", "> ", "- ", "  ", "1. ", "[", "](", ")", "@ann", "\x02", "😀", "\ufffc", "<i>"];
    PIECES.push("\\", "|", "\n# ", "\nж|ж\n-|-\n", "(", ".", "/", "#design");
    const ADDRESSES = ["https://a.example/)", "mailto:b@a.example)", "javascript:b)"];
    const TAGS = ["strong", "em", "s", "code", "pre", "a", "span", "ul", "ol", "li", "blockquote", "p", "div", "table", "tr", "th", "td"];
    const words = (text) => (text.match(/ж\d+ж/g) ?? []).join();
    let seed = 47;
    const below = (count) => {
      seed = (seed * 48_271) % 2_147_483_647;
      return seed % count;
    };
    const piece = (_, at) => [`ж${at}ж`, ADDRESSES[below(3)], `[ж${at}ж](${ADDRESSES[below(3)]}`][below(10)] ?? PIECES[below(PIECES.length)];
    const isHarmless = (one) => TAGS.includes(one.localName) && (one.localName !== "a" || (/^(https?|mailto):/.test(one.href) && !one.querySelector("a")));
    return Array.from({ length: 3000 }, () => Array.from({ length: below(30) }, piece).join("")).filter((text) => {
      const [whole, cut] = [shown(text), shown(text, below(text.length + 1))];
      const isComplete = words(whole.textContent) === words(text) && words(text).startsWith(words(cut.textContent));
      const isFaithful = new RegExp(`^${source(whole)}$`, "u").test(text.replaceAll("\x02", ""));
      return !isFaithful || !isComplete || !cut.textContent.isWellFormed() || ![...whole.querySelectorAll("*")].every(isHarmless);
    });
  }

  // At this length, a step that is quadratic takes minutes.
  function hostile() {
    const UNITS = ["*", "*a ", "*_", "**a** ", "***a", "_", "`", "``a`", "[", "[a](http://", "http://", "http://a)", "@", "@a_", "> ", ">\n", " ", "- a\n", "\x02a"];
    UNITS.push("\\*a ", "|", "a|b\n-|-\n", "#a ", "www.", "\x1b[", "[a]", "[[a]", "````a```", "> ```\n".padEnd(46, "> a\n"), "1. a\n", "``````\n");
    return UNITS.filter((unit) => {
      const start = performance.now();
      const count = shown(unit.repeat(500_000 / unit.length)).querySelectorAll("*").length;
      return performance.now() - start > 10_000 || count > 20_000;
    });
  }

  return { table: table(), property: property().slice(0, 3), hostile: hostile() };
};
