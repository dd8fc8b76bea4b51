"""`python3 -m unittest`, which also appends the seconds and the name of each test to the file that TEST_TIMES names,
and each failure to the file that FAILED_TESTS names."""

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

    def stopTestRun(self):
        with open(os.environ.get("FAILED_TESTS") or os.devnull, "a") as failed:
            for test, trace in self.errors + self.failures:
                print(f"FAILED {test.id()}", *(line[:300] for line in trace.splitlines()[:14]), sep="\n", file=failed)


class TimedRunner(unittest.TextTestRunner):
    resultclass = TimedResult


if __name__ == "__main__":
    unittest.main(module=None, testRunner=TimedRunner)
