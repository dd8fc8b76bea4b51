// Pastes generated documents, for test_pasting.py. The browser draws each document and its message, and both must look alike.
// The oracle uses only that layout and the generator's notes (data-depth, data-marker, data-code), which the converter never gets.
({ formatted }, { markdownOfHtml }, firstSeed, rounds) => {
  let [seed, count, isOdd] = [firstSeed, 0, false];
  const below = (limit) => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed % limit;
  };
  const pick = (choices) => choices[below(choices.length)];
  const some = (most, make, between = "") => Array.from({ length: 1 + below(most) }, (_, at) => make(at)).join(between);
  const within = (tag, html) => `<${tag}>${html}</${tag.split(" ")[0]}>`;
  // Each word occurs once in a document.
  const word = () => `w${++count}x`;
  // Only an odd document has forms that may be pasted as plain text.
  const oneOf = (usual, odd) => pick(isOdd && below(6) === 0 ? odd : usual)();

  const TAGS = ["b", "strong", "i", "em", "s", "del", "u", "mark", "font", "o:p", "code", "kbd", 'span style="font-weight:700"', 'span style="text-decoration:line-through"'];
  const SIGNS = ["*", "**", "_", "~~", "`", "```", "|", "\\", "[", "](", "# ", "&gt;", "$ ", "+ ", "(", ")", "&lt;b&gt;", "&nbsp;", "<br>", "😀"];
  const ODD = ["span hidden", "span class=unseen", 'span style="visibility:hidden"', 'span style="display:block"', "button", "ruby", "label"];
  const phrase = () => oneOf([
    word,
    () => `${word()} ${pick(["1,250.00", "-5%", "a|b", "2 * 3", "(so)", "&amp;", "你好", "3<sup>rd</sup>", "10<sup>3</sup>", "CO<sub>2</sub>"])}`,
    () => within(pick(TAGS), word()),
    () => within(pick(["b", "i", "s"]), `${word()} ${within(pick(TAGS), word())}`),
    () => within(`a href="https://a.example/${below(99)}"`, pick(["", "[OPS-12] "]) + word()),
  ], [
    () => pick(SIGNS) + phrase() + pick(SIGNS),
    () => phrase() + within(pick([...TAGS, ...ODD]), phrase()),
    () => word() + within("span class=apart", `(${word()})`) + word(),
    () => `<math><mfrac><mn>${word()}</mn><mn>2</mn></mfrac></math>`,
    () => `<svg><text>${word()}</text></svg>`,
  ]);
  const words = () => some(below(20) ? 3 : 30, phrase, " ");

  function list(depth) {
    const [tag, markers] = pick([["ul", []], ["ol", [1, 2, 3]], ["ol start=9", [9, 10, 11]], ["ol reversed start=7", [7, 6, 5]], ["ol type=a", "abc"], ["ol type=I", ["I", "II", "III"]]]);
    const more = () => oneOf([() => "", () => "", () => (depth < 4 ? list(depth + 1) : "")], [() => list(depth + 1), code]);
    return within(tag, some(3, (at) => `<li>${within(pick(["p", "span"]), `<span data-depth="${depth}" data-marker="${markers[at] ?? ""}">${word()}</span> ${words()}`)}${more()}</li>`));
  }

  function listOfWord() {
    let depth = 0;
    return some(5, (at) => {
      depth = 1 + below(Math.min(depth + 1, 4));
      const marker = pick(["", "", at + 2, "b", "1.2"]);
      const typed = `<![if !supportLists]><span style="mso-list:Ignore">${marker ? `${marker}.` : pick("·o§")}<span>&nbsp; </span></span><![endif]>`;
      return `<p style="mso-list:l0 level${depth} lfo1">${typed}<span data-depth="${depth}" data-marker="${marker}">${word()}</span> ${words()}</p>\n`;
    });
  }

  function table() {
    const merges = pick([" rowspan=2", " colspan=2", " rowspan=0"]);
    const span = () => oneOf([() => "", () => "", () => merges], [() => " rowspan=3 colspan=2", () => " hidden"]);
    const cell = () => within(`td${span()}`, oneOf([words, word, () => "", () => `<p>${word()}<p>${word()}`], [() => list(1), code]));
    const head = Array.from({ length: 12 }, () => `<th>${word()}`).join("");
    return `<table>${pick(["", within("caption", words())])}<thead><tr>${head}${some(2, () => within("tbody", some(3, () => `<tr>${some(3, cell)}`)))}</table>`;
  }

  function code() {
    const lines = some(4, (at) => `${at > 0 ? pick(["", "\n"]) : ""}${pick(["", "    ", "\t"])}${word()}${pick(["  = *a*", " ```", " | b", "()"])}`, "\n");
    const each = (make) => lines.split("\n").map((line) => make(line || "<br>")).join("");
    const fixed = 'style="font-family:monospace;white-space:pre-wrap"';
    return within(`div data-code="${lines}"`, pick([
      `<pre><code>${lines}\n</code></pre>`,
      within(`div ${fixed}`, each((line) => within("div", line))),
      each((line) => `<p><span ${fixed}>${line}</span></p>`),
      within("table", each((line) => `<tr><td ${fixed}>${line}`)),
    ]));
  }

  const block = (quotes) => oneOf([
    () => within(pick(["p", "p", "div", "h2", "section", "figure"]), words()),
    () => `<dl><dt>${words()}<dd>${words()}</dl><hr><p>${pick(["$ ", "+ ", "# T"])}${word()}</p>`,
    () => (quotes < 3 ? within("blockquote", some(2, () => block(quotes + 1))) : ""),
    () => list(1), listOfWord, table, code,
  ], [() => `<details><summary>${word()}</summary>${word()}</details>`, () => within('div style="display:flex"', some(3, () => within("span", word())))]);

  const around = (node, selector) => (node ? Number(node.matches(selector)) + around(node.parentElement, selector) : 0);

  // For each visible word: its element, its link, whether it is struck, its quotes, and the row and the heading of its cell.
  function factsOf(root) {
    const facts = new Map();
    for (const walker = document.createTreeWalker(root, NodeFilter.SHOW_TEXT); walker.nextNode(); ) {
      const node = walker.currentNode.parentElement;
      if (!node.checkVisibility({ visibilityProperty: true })) continue;
      const cell = node.closest("td");
      const heading = cell && [...cell.closest("table").querySelectorAll("th")].find(({ offsetLeft }) => offsetLeft === cell.offsetLeft);
      const isStruck = around(node, "s, del, [style*=line-through]") > 0 && !node.closest("pre");
      const look = [node.closest("a")?.href, isStruck, around(node, "blockquote"), heading?.textContent, heading && cell.parentNode.rowIndex].join();
      for (const name of walker.currentNode.data.match(/w\d+x/g) ?? []) facts.set(name, { node, look });
    }
    return facts;
  }

  // What differs between the drawn `source` and the drawn `message`.
  function difference(source, message) {
    const seen = factsOf(message);
    for (const [name, { node, look }] of factsOf(source)) {
      const shown = seen.get(name);
      if (shown?.look !== look) return `${name} is ${shown?.look}, not ${look}`;
      const { depth, marker } = node.dataset;
      if (!depth) continue;
      const item = shown.node.closest("li");
      if (around(item, "li") !== Number(depth)) return `the depth of ${name}`;
      if (!`${item.value ? `${item.value}. ` : ""}${item.textContent}`.startsWith(marker ? `${marker}. ${name}` : name)) return `the marker of ${name}`;
      if (marker && !item.value) node.before(`${marker}. `);
    }
    const blocks = [...message.querySelectorAll("code")].map(({ textContent }) => textContent);
    if ([...source.querySelectorAll("[data-code]")].some((node) => node.checkVisibility() && !blocks.some((text) => text.includes(node.dataset.code)))) return "the code";
    for (const node of source.querySelectorAll("[style*=Ignore]")) node.remove();
    for (const node of source.querySelectorAll("sup, sub")) node.textContent = { 3: "³", 2: "₂" }[node.textContent] ?? node.textContent;
    const [wanted, found] = [source, message].map(({ innerText }) => innerText.replaceAll("\u200b", "").replace(/\s+/g, " ").trim());
    return wanted === found ? undefined : `readers see ${found}, not ${wanted}`;
  }

  const stage = document.body.appendChild(document.createElement("div")).attachShadow({ mode: "open" });
  stage.innerHTML = '<style>.unseen { display: none } .apart { display: block }</style><div></div><div style="white-space:pre-wrap"></div>';
  const [, source, message] = stage.children;
  return Array.from({ length: rounds }).flatMap((_, round) => {
    [count, isOdd] = [0, round % 2 === 1];
    source.innerHTML = `<p><b>${word()}</b></p>${some(3, () => block(0))}`;
    const html = source.innerHTML.replace(/ data-\w+="[^"]*"/g, "");
    const markdown = markdownOfHtml(html, source.innerText);
    if (markdown === undefined) return isOdd ? [] : { html, wrong: "an ordinary document is not converted" };
    message.replaceChildren(...formatted(markdown, "ann"));
    const wrong = difference(source, message);
    return wrong ? { html, markdown, wrong } : [];
  }).sort((a, b) => a.html.length - b.html.length).slice(0, 3);
};
