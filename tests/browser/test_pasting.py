"""A rich paste shows what was copied, or is the clipboard's plain text."""

import os
from pathlib import Path

from tests.browser.test_writing import ALL, BACKSPACE, PASTE, UNDO, draft
from tests.harness.browser import CONTROL, RELEASE, SHIFT, Case

FIXED = 'style="font-family:monospace;white-space:pre"'
# The clipboard's HTML, its plain text, and the Markdown. None stands for the plain text.
EXAMPLES = (
    ("<b>Due</b> 3<sup>rd</sup>: 10<sup>-3</sup> H<sub>2</sub>O 2<sup>n+1</sup>", "Due 3rd: 10-3 H2O 2n+1", "**Due** 3rd: 10⁻³ H₂O 2^(n+1)"),
    ('<pre>grep "Jan  5"</pre>', 'grep "Jan  5"', '`grep "Jan  5"`'),
    ('<code>grep "Jan  5"</code>', 'grep "Jan  5"', None),
    ("<pre>a\n```\nb</pre>", "a\n```\nb", "````\na\n```\nb\n````"),
    (f"<table><tr><td><td {FIXED}>a<tr><td><td><tr><td><td {FIXED}>  b</table>", "a\n\n  b", "```\na\n\n  b\n```"),
    (f"<table><tr><td>1<td {FIXED}>a<tr><td>2<td {FIXED}>  b</table>", "1\ta\n2\t  b", None),
    ("<table><tr><td>a<td>1<br>200</table>", "a\t1\n200", "| a | 1; 200 |\n| --- | --- |"),
    ("<table><tr><td>a<td><table><tr><td>b<td>c</table></table>", "a\tb\tc", None),
    ("<table><tr><td colspan=50>a<td>b</table>", "a\tb", None),
    ("<ul><li><input type=checkbox checked> a<li aria-checked=false><p>b</ul>", "a\nb", "- ☑ a\n- ☐ b"),
    ("<ol><li>a<li value=7>b</ol>", "1. a\n7. b", "1. a\n7. b"),
    ("<b>a</b><br>· b<br>2) c", "a\n· b\n2) c", "**a**\n- b\n2) c"),
    ('<b>Paid</b> <img alt="yes">', "Paid yes", "**Paid** yes"),
    ('<b>Paid</b> <img alt="a logo">', "Paid", "**Paid**"),
    ('<a href="https://a.example">https://a.example</a>, <b>b</b>', "https://a.example, b", "https://a.example, **b**"),
    ('<a href="https://a.example"><s>40</s> 30</a>', "40 30", "[~~40~~ 30](https://a.example/)"),
    ("<b>a</b> " * 2001, "a " * 2001, None),
    ("<b>Sum</b> ####", "Sum 12000", None),
)


class Pasting(Case):
    maxDiff = None

    def test_readers_see_what_was_copied(self):
        """SEED=7 ROUNDS=2000 pastes other documents, and more."""
        page = self.browser(self.cluster(["127.0.0.1"]).url())
        self.addCleanup(page.call, "/timeouts", page.call("/timeouts"))
        page.call("/timeouts", {"script": 120_000})
        # The oracle draws the documents with their own styles.
        page.devtools("Page.setBypassCSP", enabled=True)
        self.addCleanup(page.devtools, "Page.setBypassCSP", enabled=False)
        page.reload()
        modules = "Promise.all(['formatted', 'pasted'].map((name) => import(`./chat/text/${name}.js`)))"
        script = f"const check = {Path(__file__).with_name('pasting.js').read_text()} return {modules}.then((modules) => check(...modules, ...arguments))"
        for first in range(0, int(os.environ.get("ROUNDS", "200")), 50):
            self.assertEqual(page.js(script, int(os.environ.get("SEED", "108")) + first, 50), [])

    def test_examples(self):
        page = self.browser(self.cluster(["127.0.0.1"]).url())
        script = "return import('./chat/text/pasted.js').then(({ markdownOfHtml }) => arguments[0].map(([html, plain]) => markdownOfHtml(html, plain)))"
        self.assertEqual(page.js(script, EXAMPLES), [markdown for *_, markdown in EXAMPLES])

    def test_a_paste_is_undone_in_one_step(self):
        page = self.browser(self.cluster(["127.0.0.1"]).url())
        page.log_in("ann")
        code = "\t<img src=a>  &amp; \n\n  😀"
        block = f"<pre>{code.replace('&', '&amp;').replace('<', '&lt;')}</pre>"
        for typed, start, end, wanted in (("", 0, 0, "{}\n"), ("see", 3, 3, "see\n{}\n"), ("a b c", 2, 3, "a \n{}\n c")):
            page.type("#field", ALL + BACKSPACE + typed)
            page.js("document.activeElement.setSelectionRange(...arguments)", start, end)
            page.js(PASTE, code, block)
            pasted = wanted.format(f"```\n{code}\n```")
            self.assertEqual(draft(page), pasted)
            page.type("#field", UNDO)
            self.assertEqual(draft(page), typed)
            page.type("#field", CONTROL + SHIFT + "z" + RELEASE)
            self.assertEqual(draft(page), pasted)
        page.type("#field", ALL + BACKSPACE + "un")
        page.js(PASTE, "paid", "<b>paid</b>")
        self.assertEqual(draft(page), "un\u200b**paid**")
        self.assertFalse(page.js(PASTE, "1/2", "<b><math><mfrac><mn>1</mn><mn>2</mn></mfrac></math></b>"), "the browser pastes the plain text")
