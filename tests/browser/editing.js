// Checks of pasted HTML, which test_writing.py runs in the page. The renderer is the judge. Each function returns what is wrong.
({ formatted }, { markdownOfHtml }, payloads) => {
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

  return { pastes: pastes(), attacks: attacks().slice(0, 3) };
};
