"""A device with neither a mouse nor a touch screen is not treated as a phone."""

import unittest
from unittest.mock import patch

from tests.harness.browser import ENTER, IS_CHROMIUM, Case, chromium_options


def options_without_pointer(profile):
    options = chromium_options(profile)
    options["goog:chromeOptions"]["args"].append("--blink-settings=primaryPointerType=1,primaryHoverType=1")
    return options


@unittest.skipUnless(IS_CHROMIUM, "removes the pointer with a flag of Chromium")
class KeyboardOnly(Case):
    def test_enter_sends(self):
        with patch("tests.harness.browser.chromium_options", options_without_pointer):
            page = self.browser(self.cluster(["127.0.0.1"]).url(), is_new=True)
        page.log_in("alice")
        self.assertTrue(page.js("return matchMedia('(pointer: none) and (hover: none)').matches"))
        page.type("#field", "hello" + ENTER)
        page.wait_for("[data-state=safe] .body", "hello")
