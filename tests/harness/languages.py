"""Gives the servers of a test a copy of the pages with two made-up languages, and tells what a text reads in a language."""

import json
import re
import shutil
import subprocess
import sys
from unittest import mock

from tests.harness.servers import ENV, ROOT

# Greek and Arabic dates and lists have no Latin letters, so English ones stand out. XA and XB are the usual regions of made-up languages.
MADE_UP, MADE_UP_RIGHT_TO_LEFT = "el-XA", "ar-XB"


def serve_made_up_languages(case):
    """Holds for the servers that `case` starts afterwards, if they are debug builds. Returns the folder of all languages."""
    pages = shutil.copytree(ROOT / "web", case.folder() / "web")
    languages = pages / "languages"
    subprocess.run([sys.executable, "-B", ROOT / "scripts/texts.py", "--pseudo", languages / f"{MADE_UP}.json"], check=True)
    texts = Language(languages, MADE_UP).texts
    plurals = {key.removesuffix("other") + form: text for key, text in texts.items() if key.endswith("_other") for form in ("zero", "two", "few", "many")}
    (languages / f"{MADE_UP_RIGHT_TO_LEFT}.json").write_text(json.dumps(texts | plurals))
    case.enterContext(mock.patch.dict(ENV, ROUNDTABLE_PAGE_FOLDER=str(pages)))
    return languages


def preferring(tag):
    """The `prefs` of a browser whose user prefers this language."""
    return {"intl.accept_languages": tag}


class Language:
    def __init__(self, folder, tag):
        self.tag, self.texts = tag, json.loads((folder / f"{tag}.json").read_text(encoding="utf-8-sig"))

    def __getitem__(self, english):
        return self.texts.get(english) or english

    def pattern(self, english):
        """Matches the translation, whichever values its placeholders have."""
        return ".*".join(map(re.escape, re.split(r"\{\{\w+\}\}", self[english])))
