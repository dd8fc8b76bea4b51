"""The live view of a cluster, and the buttons of a lesson."""

import signal
import subprocess
import unittest
from pathlib import Path

from tests.harness.browser import Case
from tests.harness.servers import DEADLINE, ENV, PROGRAM

LABORATORY = Path(PROGRAM).with_name("roundtable-lab")
# Gives the caption of a log whose entry 2 of term 1 was not committed, and then is committed with term 1, or with term 2.
CAPTIONS = """return (async () => {
    const { drawLogs, withMemory } = await import('/cluster/logs.js');
    const log = (current_term, commit_index, terms) => ({
        current_term, commit_index, last_index: terms.length, timer_ms: null, entries: terms.map((term, at) => ({ index: at + 1, term })),
    });
    const caption = (terms) => drawLogs([{ id: 'n1', view: { log: withMemory(log(2, 3, terms), log(1, 1, [1, 1])) } }]).legend;
    return [[1, 1, 2], [1, 2, 2]].map((terms) => caption(terms).textContent ?? null);
})()"""
# As with a certificate that the browser does not trust, the WebSocket closes at once.
REFUSE = "window.WebSocket = class extends WebSocket { constructor(url) { super(String(url).includes('ADDRESS') ? url + '/refused' : url) } }"


class LiveView(Case):
    def test_each_server_has_the_page_which_shows_the_roles_and_an_overwritten_entry(self):
        page = self.browser(self.cluster(["127.0.0.1"] * 2, design="ring").url() + "cluster")
        roles = "return Array.from(document.querySelectorAll('#heads section'), (head) => head.dataset.role).sort()"
        page.until("both servers are shown, and who leads", lambda: page.js(roles) == ["follower", "leader"])
        self.assertEqual(page.js(CAPTIONS), [None, "At n1, entry 2 of term 1 was overwritten."])

    def test_a_server_that_only_the_browser_cannot_reach_is_not_called_dead(self):
        cluster, page = self.cluster(["127.0.0.1"] * 2, design="ring"), self.browser("about:blank")
        page.devtools("Page.addScriptToEvaluateOnNewDocument", source=REFUSE.replace("ADDRESS", cluster.servers[1].address))
        page.go(cluster.url() + "cluster")
        page.wait_for("#news", "n2 is alive, but this browser cannot reach it.")
        page.wait_for("#news", "n2 leads")
        self.assertRegex(page.texts("#news")[0], "^n2 leads(?!.*dead)")
        self.assertEqual(page.js("return document.querySelector('#heads [data-server=n2] a').href"), cluster.url(1) + "cluster")
        cluster.servers[1].kill()
        page.wait_for("#news", "n2 is dead.")

    @unittest.skipUnless(LABORATORY.exists(), "needs roundtable-lab, which make test builds")
    def test_the_page_shows_who_leads_after_the_teacher_killed_the_leader(self):
        lesson = self.enterContext(subprocess.Popen([LABORATORY, "classroom", "--port", "0", "--design", "raft"], stdout=subprocess.PIPE, text=True, env=ENV))
        self.addCleanup(lesson.send_signal, signal.SIGINT)
        page = self.browser(next(line[line.index("http://"):].strip() for line in lesson.stdout if "http://" in line))
        button = "document.querySelector('[data-role=leader] .tools button')"
        leads = f"return {button}?.closest('section').dataset.server"
        leader = page.until("a leader with buttons is shown", lambda: page.js(leads))
        page.js(f"{button}.click()")
        page.until("another server leads", lambda: page.js(leads) not in (None, leader))
        page.wait_for(f"#heads [data-role=down][data-server={leader}]")
        page.until("the banner tells it", lambda: page.texts("#news")[0].endswith(f". {leader} is dead."))
        page.js("[...document.querySelectorAll('button')].find((it) => it.textContent === 'Heal all').click()")
        page.until("the banner names only the leader", lambda: " leads in term " in (news := page.texts("#news")[0]) and news.count(".") == 1)
        page.until("three logs have their commit index", lambda: len(page.texts("#rows .commit")) == 3)
        lesson.send_signal(signal.SIGINT)
        self.assertEqual(lesson.wait(DEADLINE), 0)
