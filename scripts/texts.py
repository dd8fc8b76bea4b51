#!/usr/bin/env python3
"""Lists the missing and the unused texts of each language in web/languages/, and checks placeholders, plural forms and final stops.

    scripts/texts.py [LANGUAGE...]           list and check; a missing or unused text is no error
    scripts/texts.py --update [LANGUAGE...]  also rewrite en.json from the code, and remove unused texts
    scripts/texts.py --new LANGUAGE          write the file of a new language, with empty texts to fill in
    scripts/texts.py --where                 print each text with the files that use it
    scripts/texts.py --pseudo FILE           write a made-up language that marks and lengthens every text

The files are i18next's JSON, version 4. Node supplies CLDR's plural forms.
"""

import argparse
import json
import re
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field
from html.parser import HTMLParser
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
LANGUAGES = ROOT / "web/languages"
LITERAL = r'"(?:[^"\\]|\\.)*"|\'(?:[^\'\\]|\\.)*\''
SCRIPT_CALL = re.compile(rf"(?<![\w$])(?<![^.]\.)(t|tc|tn|tParts|tnParts)\((?!\?)\s*({LITERAL})?(?:\s*,\s*({LITERAL}))?\s*(.)")
SCRIPT_COMMENT = re.compile(r"^\s*(//|/?\*).*", re.MULTILINE)
PLACEHOLDER = re.compile(r"\{\{(\w+)\}\}")
PLURAL_FORMS = ["zero", "one", "two", "few", "many", "other"]
# Closing quotes and brackets may follow the stop. A reason brings its own stop, and a Greek question ends with a semicolon.
FINAL_STOP = re.compile(r"([.!?…;。！？؟۔।։።။។]|\{\{reason\}\})[\s\"'”“’»«」）)]*$")
# Thai and Lao end a sentence without a sign.
WITHOUT_STOPS = ("th", "lo")
ACCENTED = str.maketrans("aceinosuyACEINOSUY", "áçéíñóšúýÁÇÉÍÑÓŠÚÝ")


@dataclass(frozen=True)
class Text:
    """An English text. `singular` is set if the text depends on a count."""

    key: str
    english: str
    singular: str | None = None
    is_refusal: bool = field(default=False, compare=False)

    def entries(self, plural_forms: list[str]) -> dict[str, str]:
        """The keys that a language with these plural forms needs, each with its English."""
        if self.singular is None:
            return {self.key: self.english}
        return {f"{self.key}_{form}": self.singular if form == "one" else self.english for form in plural_forms}


@dataclass(frozen=True)
class Plurals:
    """The plural forms of a language."""

    forms: list[str]
    # The forms of whole numbers. Weblate omits a form that only fractions use, such as `other` in Polish.
    required: list[str]
    # The forms that may spell out their count, as in "one reply". In Russian, `one` is also the form of 21.
    spelled_out: list[str]


class HtmlTexts(HTMLParser):
    """Finds the texts that shell/language_loader.js translates."""

    VOID = ("input", "link", "meta", "br", "img", "hr")

    def __init__(self) -> None:
        super().__init__()
        self.texts: list[Text] = []
        self.is_translated = [True]

    def add(self, text: str) -> None:
        if self.is_translated[-1] and re.search("[A-Za-z]", text):
            self.texts.append(Text(text.strip(), text.strip()))

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.is_translated.append(self.is_translated[-1] and tag not in ("head", "noscript") and ("translate", "no") not in attrs)
        for name, value in attrs:
            if name in ("aria-label", "placeholder", "title", "alt"):
                self.add(value or "")
        if tag in self.VOID:
            self.is_translated.pop()

    def handle_endtag(self, tag: str) -> None:
        if tag not in self.VOID:
            self.is_translated.pop()

    def handle_data(self, data: str) -> None:
        self.add(data)


def texts_of_html(path: Path) -> list[Text]:
    parser = HtmlTexts()
    parser.feed(path.read_text())
    return parser.texts


def unquoted(literal: str) -> str:
    if literal.startswith("'"):
        literal = '"' + literal[1:-1].replace("\\'", "'").replace('"', '\\"') + '"'
    return str(json.loads(literal))


def texts_of_script(path: Path) -> Iterator[Text]:
    for function, first, second, following in SCRIPT_CALL.findall(SCRIPT_COMMENT.sub("", path.read_text())):
        takes_two = function in ("tc", "tn", "tnParts")
        if not first or (takes_two and not second) or following not in ",)":
            sys.exit(f"{path.relative_to(ROOT)}: {function}({first}…) needs its English as whole string literals")
        if function == "tc":
            yield Text(f"{unquoted(second)}_{unquoted(first)}", unquoted(second))
        elif takes_two:
            yield Text(unquoted(second), unquoted(second), unquoted(first))
        else:
            yield Text(unquoted(first), unquoted(first))


def texts_of_server(path: Path) -> Iterator[Text]:
    """The texts that src/system/languages.rs translates, in Rust or in the certificate page."""
    source = path.read_text().split("#[cfg(test)]\nmod tests {")[0]
    if path.suffix == ".html":
        yield from (Text(english, english) for english in re.findall(r"\[\[([^|\]]+)", source))
    for english in re.findall(rf"\.translate\(\s*({LITERAL})", source):
        yield Text(unquoted(english), unquoted(english))
    for one, other in re.findall(rf"\.translate_plural\(\s*\[\s*({LITERAL}),\s*({LITERAL})", source):
        yield Text(unquoted(other), unquoted(other), unquoted(one))


def texts_of_refusals(path: Path) -> Iterator[Text]:
    """The sentences in the macros of src/domain/sentence.rs. The page shows an English refusal as it arrives, so it needs no singular."""
    source = SCRIPT_COMMENT.sub("", path.read_text().split("#[cfg(test)]\nmod tests {")[0])
    for literal in re.findall(rf"\b(?:text|sentence)!\(\s*({LITERAL})", source):
        key = re.sub(r"\{(\w+)(:\?)?\}", lambda found: ('"{{%s}}"' if found[2] else "{{%s}}") % found[1], unquoted(literal))
        yield Text(key, key, key if "{{count}}" in key else None, is_refusal=True)


def texts_of_code() -> dict[Text, list[Path]]:
    """Each text, with the files that use it."""
    page = ROOT / "web/chat"
    sources = [(page / "index.html", texts_of_html(page / "index.html"))]
    sources += [(path, list(texts_of_script(path))) for path in sorted(page.rglob("*.js"))]
    sources += [(path, list(texts_of_server(path))) for path in [ROOT / "web/certificate/index.html", *sorted((ROOT / "src").rglob("*.rs"))]]
    sources += [(path, list(texts_of_refusals(path))) for path in sorted((ROOT / "src").rglob("*.rs"))]
    places: dict[Text, list[Path]] = {}
    for path, texts in sources:
        for text in dict.fromkeys(texts):
            places.setdefault(text, []).append(path.relative_to(ROOT))
    return places


def entries_of(texts: list[Text], plural_forms: list[str]) -> dict[str, str]:
    return {key: english for text in texts for key, english in text.entries(plural_forms).items()}


def plurals_of(tag: str) -> Plurals:
    script = """const rules = new Intl.PluralRules(process.argv[1]);
        if (Intl.PluralRules.supportedLocalesOf(process.argv[1]).length === 0) process.exit(1);
        JSON.stringify([rules.resolvedOptions().pluralCategories, [...Array(200).keys(), 1e6].map((count) => rules.select(count))])"""
    node = subprocess.run(["node", "--print", script, tag], check=False, capture_output=True, text=True)
    if node.returncode != 0:
        sys.exit(f"{tag} is not the tag of a language that Node knows, such as sv or pt-PT")
    forms, form_by_count = json.loads(node.stdout)
    return Plurals(
        forms=[form for form in PLURAL_FORMS if form in forms],
        required=[form for form in PLURAL_FORMS if form in form_by_count],
        spelled_out=[form for form in PLURAL_FORMS if form not in form_by_count[3:] and form != "other"],
    )


def faults_of(text: Text, plurals: Plurals, translations: dict[str, str]) -> Iterator[str]:
    translated = [key for key in text.entries(plurals.forms) if translations.get(key)]
    if translated and not set(text.entries(plurals.required)) <= set(translated):
        yield f"needs the plural forms {', '.join(plurals.required)}: {text.key}"
    for key in translated:
        needed, used = set(PLACEHOLDER.findall(text.english)), set(PLACEHOLDER.findall(translations[key]))
        may_differ = "count" not in needed or key in text.entries(plurals.spelled_out)
        optional = {"count"} if text.singular is not None and may_differ else set()
        if needed - optional != used - optional or "{{" in PLACEHOLDER.sub("", translations[key]):
            yield f"needs the placeholders {sorted(needed)}: {key}"


def missing_stops(text: Text, plurals: Plurals, translations: dict[str, str]) -> Iterator[str]:
    """The page adds the stop to an English refusal, but not to a translated one. A question may become a heading."""
    for key, english in text.entries(plurals.forms).items():
        if (text.is_refusal or english.endswith(".")) and translations.get(key) and not FINAL_STOP.search(translations[key]):
            yield f"needs a final stop: {key}"


def read(path: Path) -> dict[str, str]:
    """Exits with the name of a malformed file, and with the line of a syntax error."""
    name = path.relative_to(ROOT)
    try:
        entries = json.loads(path.read_bytes().decode("utf-8-sig"))
    except FileNotFoundError:
        sys.exit(f"{name} does not exist: run scripts/texts.py --new {path.stem}")
    except UnicodeDecodeError as error:
        line = error.object[: error.start].count(b"\n") + 1
        sys.exit(f"{name}, line {line}: save the file as UTF-8")
    except json.JSONDecodeError as error:
        sys.exit(f"{name}, line {error.lineno}, column {error.colno}: {error.msg}")
    if not isinstance(entries, dict) or not all(isinstance(value, str) for value in entries.values()):
        sys.exit(f"{name}: the file must be one object, and each value a text in quotes")
    return entries


def write(path: Path, entries: dict[str, str]) -> None:
    path.write_text(json.dumps(entries, ensure_ascii=False, indent=2) + "\n", encoding="utf-8")


def start_language(tag: str, texts: list[Text]) -> None:
    entries, path = entries_of(texts, plurals_of(tag).required), LANGUAGES / f"{tag}.json"
    if path.exists():
        sys.exit(f"{path.relative_to(ROOT)} exists already")
    write(path, dict.fromkeys(entries, ""))
    print(f"{path.relative_to(ROOT)} has {len(entries)} texts to fill in. To check them, run scripts/texts.py {tag}")


def check_language(path: Path, texts: list[Text], update: bool) -> bool:
    """Prints what the language lacks, and returns whether its translations are well-formed."""
    plurals = plurals_of(path.stem)
    needed, allowed = entries_of(texts, plurals.required), entries_of(texts, plurals.forms)
    translations = read(path)
    if update:
        translations = {key: translations[key] for key in allowed if key in translations}
        write(path, translations)
    missing = [key for key in needed if not translations.get(key)]
    unused = [key for key in translations if key not in allowed]
    faults = [fault for text in texts for fault in faults_of(text, plurals, translations)]
    if path.stem.split("-")[0] not in WITHOUT_STOPS:
        faults += [fault for text in texts for fault in missing_stops(text, plurals, translations)]
    for line in [f"missing: {key}" for key in missing] + [f"unused: {key}" for key in unused] + faults:
        print(f"{path.stem}: {line}")
    print(f"{path.stem}: {len(needed) - len(missing)} of {len(needed)} translated, {len(unused)} unused, {len(faults)} wrong")
    return not faults


def made_up(english: str) -> str:
    """`english` with accents, two fifths longer, and in brackets."""
    parts = [f"{{{{{part}}}}}" if index % 2 else part.translate(ACCENTED) for index, part in enumerate(PLACEHOLDER.split(english))]
    length = round(len(PLACEHOLDER.sub("", english)) * 0.4)
    return "⟦" + "".join(parts) + ("··· ··" + "··· ··" * length)[:length].rstrip() + "⟧"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("languages", nargs="*")
    parser.add_argument("--update", action="store_true")
    parser.add_argument("--new", metavar="LANGUAGE")
    parser.add_argument("--where", action="store_true")
    parser.add_argument("--pseudo", type=Path)
    arguments = parser.parse_args()
    places = texts_of_code()
    texts, english_file = list(places), LANGUAGES / "en.json"
    english = entries_of(texts, ["one", "other"])
    if arguments.new:
        start_language(arguments.new, texts)
        return 0
    if arguments.where:
        for text, paths in places.items():
            print(f"{text.key}\t{' '.join(map(str, paths))}")
        return 0
    if arguments.pseudo:
        write(arguments.pseudo, {key: made_up(text) for key, text in english.items()})
        return 0
    if arguments.update and not arguments.languages:
        write(english_file, english)
    paths = [LANGUAGES / f"{tag}.json" for tag in arguments.languages] or sorted(set(LANGUAGES.glob("*.json")) - {english_file})
    results = [check_language(path, texts, arguments.update) for path in paths]
    if not arguments.languages and read(english_file) != english:
        print("en.json differs from the texts in the code: run scripts/texts.py --update")
        return 1
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
