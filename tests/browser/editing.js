// Checks of the composer's commands, which test_writing.py runs in the page. The renderer is the judge. Each function returns what is wrong.
({ formatted }, { allPieces, continued, linked, toggled, toggledLines }, { markdownOfHtml }, payloads, rounds) => {
  const STYLES = { strong: 1, em: 2, s: 4, code: 8 };
  let seed = 95;
  const below = (count) => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed % count;
  };
  const pick = (choices) => choices[below(choices.length)];
  const shown = (text) => {
    const body = document.createElement("div");
    body.append(...formatted(text, "ann", Infinity, (name) => !/[_-]$/.test(name)));
    return body;
  };

  // The visible characters, each with its styles, and with the link or name that it belongs to.
  function charactersOf(node, styles = 0, whole = undefined) {
    if (node instanceof Text) return [...node.data.replace(/[\s\u200b]/g, "")].map((character) => ({ character, styles, whole }));
    return [...node.childNodes].flatMap((child) => charactersOf(child, styles | STYLES[node.localName], node.matches("a, .at") ? node : whole));
  }

  // A bracket may stay outside a style that ends before its partner.
  const lookOf = (characters) => characters.map(({ character, styles }) => (character === "(" ? character : character + styles.toString(16))).join("");

  const WORDS = ["plan", "unpaid", "Grüße", "你好", "😀", "today.", "a,", "(see", "this)", "count(*)", "2 * 3", "snake_case", "*.rs", "src/", "/usr", "x=", "~5", "it's"];
  WORDS.push("--", "C:\\work", "**", "_", "@bob", "https://a.example/b_c", "e.g.", "$4", "[x]", "a:b:");
  const lineOf = () => pick(["", "", "", "- ", "> "]) + pick(["so", "And"]) + Array.from({ length: below(6) }, () => ` ${pick(WORDS)}`).join("");

  // Toggles a style on a random selection. Returns the new text, or throws what is wrong.
  function step(text) {
    const before = shown(text);
    const characters = charactersOf(before);
    const offsets = allPieces(text).flatMap((piece) => [...piece.text.replace(/[\s\u200b]/g, "")].map(() => piece));
    const [first, last] = [below(characters.length), below(characters.length)].sort((a, b) => a - b);
    // The selection may also take in spaces and marks beside its words.
    const from = offsets[first].from - below(1 + offsets[first].from - Math.min(offsets[first].from, offsets[first - 1]?.to ?? 0));
    const to = offsets[last].to + below(1 + Math.max(offsets[last].to, offsets[last + 1]?.from ?? text.length) - offsets[last].to);
    const style = pick(text.slice(from, to).includes("\n") ? [1, 2, 4] : [1, 2, 4, 8]);
    const ends = [characters[first].whole, characters[last].whole].filter(Boolean);
    const chosen = characters.filter(({ whole }, at) => (at >= first && at <= last) || ends.includes(whole));
    const words = chosen.filter(({ character }) => character !== "(");
    const removes = (words.length > 0 ? words : chosen).every(({ styles }) => styles & style);
    for (const one of chosen) one.styles = removes ? one.styles & ~style : one.styles | style;
    const result = toggled({ text, from, to }, style);
    const after = shown(result?.text ?? "");
    const isRight = after.textContent.replaceAll("\u200b", "") === before.textContent.replaceAll("\u200b", "") && lookOf(charactersOf(after)) === lookOf(characters);
    if (!isRight) throw new Error(JSON.stringify({ text, from, to, style, result }));
    return result.text;
  }

  // Up to four commands in a row format random selections. Readers see the same characters, with exactly the styles that were asked for.
  function selections() {
    return Array.from({ length: rounds }).flatMap(() => {
      let text = Array.from({ length: 1 + below(3) }, lineOf).join("\n");
      try {
        for (let left = 1 + below(4); left > 0; left -= 1) text = step(text);
        return [];
      } catch ({ message }) {
        return message;
      }
    });
  }

  // « and » enclose the selection.
  const draftOf = (marked) => ({ text: marked.replace(/[«»]/g, ""), from: marked.indexOf("«"), to: marked.indexOf("»") - 1 });
  const markedOf = (draft) => draft && `${draft.text.slice(0, draft.from)}«${draft.text.slice(draft.from, draft.to)}»${draft.text.slice(draft.to)}`;

  function examples() {
    const [bold, code, list] = [(draft) => toggled(draft, 1), (draft) => toggled(draft, 8), (draft) => toggledLines(draft, "list")];
    const link = (draft) => linked(draft, "the [plan]", new URL("https://a.example/a)"));
    const table = [
      [bold, "«one\n- two »", "**«one**\n- **two»** "],
      [bold, "«un»paid", "**«un»**\u200bpaid"],
      [bold, "**«un»**\u200bpaid", "«un»paid"],
      [bold, "**a «b» c**", "**a** «b» **c**"],
      [bold, "**a** «b **c»**", "**a** **«b c»**"],
      [bold, "[a «b»](https://a.example)", "**«[a b](https://a.example)»**"],
      [bold, "«a | b\\|c\n-|-\n1» | 2", "**«a** | **b\\|c**\n-|-\n**1»** | 2"],
      [code, "a«\nb *c*\nd» e", "```\n«a\nb *c*\nd e»\n```"],
      [code, "```sh\na «»b\n```", "«a b»"],
      [list, "«a\n\n> b\n»c", "«- a\n\n> - b»\nc"],
      [list, "1. «a\n- b»", "«a\nb»"],
      [link, "**see «it »now**", "**see [the [plan]](https://a.example/a%29)«» now**"],
      [(draft) => linked(draft, "a] [b", new URL("https://a.example")), "«»", "[a) (b](https://a.example/)«»"],
      [code, "«a ```\nb»", "````\n«a ```\nb»\n````"],
      [continued, "````\n```\n- a«»", undefined],
      [continued, "> 9. a«»b", "> 9. a\n> 10. «»b"],
      [continued, "- a\n- «»", "- a\n«»"],
      [continued, "```\n- a«»", undefined],
    ];
    return table.map(([command, marked, wanted]) => [marked, markedOf(command(draftOf(marked))), wanted]).filter(([, found, wanted]) => found !== wanted);
  }

  function pastes() {
    const table = [
      ['<meta charset="utf-8">Read <a href="https://a.example/x">the <b>offer</b> </a>today', "Read [the offer](https://a.example/x) today"],
      ['<b style="font-weight:normal"><p><span style="font-weight:700">Due </span>*soon*</p><p>Anna</p></b>', "**Due** \\*soon*\n\nAnna"],
      ['<ol start="3"><li><p>a</p><ul><li>b <code>c_d</code></li></ul></li><li>e</li></ol>', "3. a\n  - b `c_d`\n4. e"],
      ['<p>Run</p><pre><code class="language-sh">a *b*\n  c\n</code></pre>', "Run\n```sh\na *b*\n  c\n```"],
      ['<div style="font-family: Menlo, monospace; white-space: pre"><div>if a:</div><div><br></div><div>  b</div></div>', "```\nif a:\n\n  b\n```"],
      ["<style>td {}</style><table><tr><td>a|b<td>c<tr><td colspan=2>d<br>e<tr><td><td>1</table>", "| a\\|b | c |\n| --- | --- |\n| d e |  |\n|  | 1 |"],
      ["<table><tr><td><blockquote>a<br>b</blockquote></table>", "> a\n> b"],
      ['<span style="color: red">plain *text*</span> <a href="javascript:b">here</a>', undefined],
    ];
    return table.map(([html, wanted]) => [markdownOfHtml(html), wanted]).filter(([found, wanted]) => found !== wanted);
  }

  // Known attacks, between random tags, raw and as text. What readers get has only harmless elements, and nothing runs or loads.
  function attacks() {
    const TAGS = ["<b>", "</b>", "<ul><li>", "</ul>", "<pre>\n\n", "</pre>", "<table><tr><td>a<td>", "</table>", "<code>", "<a href='https://a.example/'>", "</a>", "<br>", "`"];
    TAGS.push("<form><input name=childNodes><input name=matches>", "<img src=loaded.png>", "<link rel=stylesheet href=loaded.css>", "<video src=loaded.webm></video>", "](");
    const HARMLESS = "strong, em, s, code, pre, span, ul, ol, li, blockquote, p, div, table, tr, th, td, a[href^='http'], a[href^='mailto:']";
    const isHarmless = (node) => node.matches(HARMLESS) && node.getAttributeNames().every((name) => !/^(on|src|style)/.test(name));
    const asText = (payload) => payload.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll('"', "&quot;");
    const forms = (payload) => [payload, asText(payload), `<a href="${asText(payload)}">a</a>`, `<a href="https://a.example/${asText(payload)}">${asText(payload)}</a>`];
    const tags = () => Array.from({ length: below(4) }, () => pick(TAGS)).join("");
    return payloads.flatMap(forms).map((form) => `<i>a</i>${tags()}${form}${tags()}`).filter((html) => {
      const body = document.body.appendChild(shown(markdownOfHtml(html) ?? html));
      body.remove();
      return ![...body.querySelectorAll("*")].every(isHarmless);
    });
  }

  return { selections: selections().slice(0, 3), examples: examples(), pastes: pastes(), attacks: attacks().slice(0, 3) };
};
