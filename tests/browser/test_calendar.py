"""Repeating timers, and quiet hours that differ by weekday."""

from datetime import datetime
from zoneinfo import ZoneInfo

from tests.browser.test_parts import fill
from tests.browser.test_reading import TwoRooms
from tests.harness.browser import ENTER

ZONE = "Australia/Adelaide"
TICK = """for (const box of document.querySelectorAll('[name=weekday]')) if (box.checked !== arguments[0].includes(box.value)) box.click()"""


def choose(page, name, value):
    field = f".sheet [name={name}]"
    page.wait_for(field)
    page.js("Object.assign(document.querySelector(arguments[0]), {value: arguments[1]}).dispatchEvent(new Event('input', {bubbles: true}))", field, value)


class Calendar(TwoRooms):
    def timers(self):
        return self.ann.ask("TIMER", content={"kind": "list"})["content"]["timers"]

    def test_a_reminder_repeats_at_the_times_that_its_dialog_has_shown(self):
        page = self.log_in()
        page.type("#field", "/remind water the plants every Friday at 8" + ENTER)
        page.wait_for(".next-times li", "Friday")
        page.js(TICK, [])
        page.wait_for(".next-times", "Choose at least one day.")
        page.js(TICK, ["1"])
        choose(page, "zone", ZONE)
        choose(page, "time", "09:15")
        page.wait_for(".next-times li:nth-child(3)", "9:15")
        shown = page.texts(".next-times li")
        self.assertFalse(page.shows("[name=timer] [name=at]"))
        page.screenshot("repeat")
        page.click("[name=timer] .primary")
        [timer] = page.until("it is set", self.timers)
        first = datetime.fromtimestamp(timer["at"] / 1000, ZoneInfo(ZONE))
        self.assertEqual((f"{first:%a %H:%M}", timer["repeat"]["weekdays"]), ("Mon 09:15", [1]))
        self.assertIn(f"Monday, {first:%B} {first.day},", shown[0])

        page.click("#show-later")
        page.wait_for("#side .rule", "Every week: Mon at 9:15")
        page.screenshot("repeat-later")
        page.click("#side .entry [name=edit]")
        page.wait_for(".next-times li", shown[0])
        choose(page, "period", "monthly")
        fill(page, "timer", day="31")
        page.wait_for("#side .rule", "Every month on day 31")
        page.click("#side .entry [name=edit]")
        page.wait_for(".next-times li")
        choose(page, "period", "")
        page.click("[name=timer] .primary")
        page.until("it is single", lambda: "repeat" not in self.timers()[0])

    def test_whole_days_can_be_quiet(self):
        page = self.log_in()
        page.own_menu("#show-quiet")
        choose(page, "days", "week")
        for weekday in range(1, 8):
            choose(page, f"kind{weekday}", "hours" if weekday < 5 else "no" if weekday == 5 else "whole")
        page.screenshot("quiet-days")
        fill(page, "hours", to1="22:00")
        page.wait_for("[name=hours] .outcome", "two different times for Monday")
        self.assertTrue(page.js("return document.querySelector('[name=hours] .outcome').getBoundingClientRect().bottom <= innerHeight"))
        fill(page, "hours", to1="08:30")
        page.wait_for("[name=hours] .outcome", "saved")
        week = self.ann.ask("HOME")["content"]["card"]["quiet_week"]
        self.assertEqual(week["days"], [[1320, 510]] + [[1320, 420]] * 3 + [[0, 0]] + [[0, 1440]] * 2)
        self.ann.ask("PROFILE", content={"quiet_week": {**week, "days": [[0, 1440]] * 7}})
        page.wait_for("#own.on")
        # What an older client sets replaces the week.
        self.ann.ask("PROFILE", content={"quiet_hours": {}})
        page.until("the quiet has ended", lambda: not page.shows("#own.on"))
