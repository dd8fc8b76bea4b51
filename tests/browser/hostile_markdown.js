// Gives the page's Markdown huge texts, with real elements. test_parts.py runs it in the page. Returns the units that took too long or made too many.
({ formatted }) => {
  const shown = (text, length) => {
    const body = document.createElement("div");
    body.append(...formatted(text, "ann", length, (name) => ["bob", "x", "x_"].includes(name), (name) => ({ design: "design", продажи: "prodazhi" })[name]));
    return body;
  };

  // At this length, a step that is quadratic takes minutes.
  const UNITS = ["*", "*a ", "*_", "**a** ", "***a", "_", "`", "``a`", "[", "[a](http://", "http://", "http://a)", "@", "@a_", "> ", ">\n", " ", "- a\n", "\x02a"];
  UNITS.push("\\*a ", "|", "a|b\n-|-\n", "#a ", "www.", "\x1b[", "[a]", "[[a]", "````a```", "> ```\n".padEnd(46, "> a\n"), "1. a\n", "``````\n");
  return UNITS.filter((unit) => {
    const start = performance.now();
    const count = shown(unit.repeat(500_000 / unit.length)).querySelectorAll("*").length;
    return performance.now() - start > 10_000 || count > 20_000;
  });
};
