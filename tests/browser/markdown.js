// Checks of the page's Markdown, which test_parts.py runs in the page. Each function returns what is wrong.
({ formatted, mentions }) => {
  const shown = (text, length) => {
    const body = document.createElement("div");
    body.append(...formatted(text, "ann", length, (name) => ["bob", "x_"].includes(name)));
    return body;
  };
  const short = (node) => {
    if (node.nodeType === Node.TEXT_NODE) return node.data;
    const notes = [node.className, node.title, node.dataset.host && `at ${node.dataset.host}`, node.value].filter(Boolean);
    return `<${[node.localName, ...notes].join(" ")}|${[...node.childNodes].map(short).join("")}>`;
  };

  const FORMATTED = {
    "**b** *i* _i_ ~~s~~ `c`": "<strong|b> <em|i> <em|i> <s|s> <code|c>",
    "***a*** ***a* b** ***a** b* **a *b***": "<em|<strong|a>> <strong|<em|a> b> <em|<strong|a> b> <strong|a <em|b>>",
    "*a **b* c**": "<em|a **b> c**",
    "这是**重点**内容, (*a*).": "这是<strong|重点>内容, (<em|a>).",
    "_snake_case_ **`a*b`**": "<em|snake_case> <strong|<code|a*b>>",
    "``a`b`` `**a** @ann`": "<code|a`b> <code|**a** @ann>",
    "a\n```rust\n- *b*\n\n```\nc": "a\n<pre|<code|- *b*\n>>c",
    "```a```\n- b": "<pre|<code|a>><ul|<li|b>>",
    "a\n- b\n  - c\n* *d*\n\ne": "a<ul|<li|b<ul|<li|c>>><li|<em|d>>>e",
    "3. a\n7) b\n- c": "<ol|<li 3|a><li 7|b>><ul|<li|c>>",
    "> a\n>b\n> > c\n> - d\ne": "<blockquote|a\nb<blockquote|c><ul|<li|d>>>e",
    "https://a.example/_x_/a*b*c_": "<a|https://a.example/_x_/a*b*c_>",
    "**https://a.example/** _https://a.example_ ~~https://a.example~~": "<strong|<a|https://a.example/>> <em|<a|https://a.example>> <s|<a|https://a.example>>",
    "[the *plan*](https://a.example/b_(c)).": "<a https://a.example/b_(c)|the <em|plan>>.",
    "[`f`](http://a.example) [write](mailto:b@a.example)": "<a http://a.example/|<code|f>> <a mailto:b@a.example|write>",
    "[bank.example](https://evil.example/x)": "<a https://evil.example/x at evil.example|bank.example>",
    "[a.example](https://a.example/x)": "<a https://a.example/x|a.example>",
    "[ ](https://a.example)": "[ ](<a|https://a.example>)",
    "@Ann, @bob @here @channel @nobody": "<span at me|@Ann>, <span at|@bob> <span at me|@here> <span at me|@channel> @nobody",
    "_@bob_ @x_ 你好@bob": "<em|<span at|@bob>> <span at|@x_> 你好<span at|@bob>",
    "https://a.example/?to=@ann": "<a|https://a.example/?to=@ann>",
    "\x02a **b\x02 c**": "<span irc-bold|a ><strong|<span irc-bold|b> c>",
  };
  const AS_TYPED = [
    "snake_case_words and __init__ and 变量_名_字",
    "2 * 3 * 4, 2*3*4, x**2 + y**2",
    "**open *open _open ~~open `open [open](",
    "*.rs or src/*/a/*/b, ~/a ~/b, /* c */",
    "¯\\_(ツ)_/¯ >_< \\*a\\* ****",
    "-5 degrees\n>5 people\n>>> 1\n2026. A year\n\n\n*a\nb*",
    "bob@ann.example josé@ann.example root@ann @ann@social.example",
    "[a](javascript:alert(1)) [a](data:text/html,b) [a](//a.example) [a](https://bank.example@evil.example)",
    "<b>a</b> <img src=x onerror=alert(1)> &amp;",
  ];
  const MENTIONS = { "@here": true, "_@ann_": true, "`@ann`": false, "https://a.example/?@ann": false, "@ann.example": false, "@bob": false };

  function table() {
    const rows = [...Object.entries(FORMATTED), ...AS_TYPED.map((text) => [text, text])];
    const wrong = rows.map(([text, wanted]) => [[...shown(text).childNodes].map(short).join(""), wanted]).filter(([found, wanted]) => found !== wanted);
    return [...wrong, ...Object.keys(MENTIONS).filter((text) => mentions(text, "ann") !== MENTIONS[text])];
  }

  // Random texts of marks and numbered words: each word is shown once, in order, and only harmless elements are made.
  function property() {
    const PIECES = ["*", "**", "***", "_", "~~", "`", "```", "\n", "\n", " ", " ", "> ", "- ", "  ", "1. ", "[", "](", ")", "@ann", "\x02", "😀", "\ufffc", "<i>"];
    const ADDRESSES = ["https://a.example/)", "mailto:b@a.example)", "javascript:b)"];
    const TAGS = ["strong", "em", "s", "code", "pre", "a", "span", "ul", "ol", "li", "blockquote"];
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
      return !isComplete || !cut.textContent.isWellFormed() || ![...whole.querySelectorAll("*")].every(isHarmless);
    });
  }

  // At this length, a step that is quadratic takes minutes.
  function hostile() {
    const UNITS = ["*", "*a ", "*_", "**a** ", "***a", "_", "`", "``a`", "[", "[a](http://", "http://", "http://a)", "@", "@a_", "> ", ">\n", " ", "- a\n", "\x02a"];
    return UNITS.filter((unit) => {
      const start = performance.now();
      const count = shown(unit.repeat(500_000 / unit.length)).querySelectorAll("*").length;
      return performance.now() - start > 10_000 || count > 20_000;
    });
  }

  return { table: table(), property: property().slice(0, 3), hostile: hostile() };
};
