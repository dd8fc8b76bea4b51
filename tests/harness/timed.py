"""`python3 -m unittest`, which also appends the seconds and the name of each test to the file that TEST_TIMES names."""

import os
import time
import unittest


class TimedResult(unittest.TextTestResult):
    """A test's time begins when the previous test ends, so the first test of a class includes `setUpClass`."""

    def startTestRun(self):
        self.began = time.monotonic()

    def stopTest(self, test):
        super().stopTest(test)
        ended = time.monotonic()
        with open(os.environ.get("TEST_TIMES") or os.devnull, "a") as times:
            times.write(f"{ended - self.began:.1f} {test.id()}\n")
        self.began = ended


class TimedRunner(unittest.TextTestRunner):
    resultclass = TimedResult


if __name__ == "__main__":
    unittest.main(module=None, testRunner=TimedRunner)
