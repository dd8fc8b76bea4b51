"""The tests in Python. They run from the root of the repository, with `python3 -m`."""
