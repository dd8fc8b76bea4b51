#!/usr/bin/env python3
"""Writes Rust code that uses every public path and signature of a crate, one item a line.

Run it once for each release, on that release's source:

    RUSTC_BOOTSTRAP=1 cargo rustdoc --lib -- -Z unstable-options --output-format json --document-hidden-items
    scripts/api-guard.py tests/releases/COMMIT.rs target/doc/roundtable.json

It leaves out the lines that other files in that folder have, so a guard holds what its release has added.
For the laboratory, give its JSON first and that of roundtable second. Each teaching crate has a folder in
tests/releases/teaching/; give the JSON of textbook after its own. Keep no guard without items.
The code is only compiled, never run. The script reads the JSON of the Rust version in rust-toolchain.toml.
"""

import json
import sys
from collections import deque
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

Json = dict[str, Any]

# rustdoc names the private module that defines a foreign item. These modules are public.
PUBLIC_MODULES = {"atomic", "mpsc", "value", "de", "ser", "civil", "tz", "pki_types"}
# Traits that programs cannot name, or that say nothing about the type.
UNNAMED_TRAITS = {
    "StructuralPartialEq",
    "Freeze",
    "UnsafeUnpin",
    "TrivialClone",
    "Drop",
}
UNNAMED_TRAITS |= {"UnwindSafe", "RefUnwindSafe", "Unpin"}
# The tests of the laboratory turn this feature on.
FIELDS_OF_FEATURES = {
    "roundtable::config::Settings": ', #[cfg(feature = "planted-faults")] plant: None',
}


class UnnameableError(Exception):
    """A signature has a type that programs cannot write."""


def inner(item: Json) -> tuple[str, Any]:
    """The kind of an item, and its details."""
    [(kind, details)] = item["inner"].items()
    return kind, details


def public_paths(doc: Json) -> Iterator[tuple[str, Json]]:
    """Each public path with its item, short ones first."""
    root = doc["index"][str(doc["root"])]
    modules = deque([(root["name"], root)])
    while modules:
        path, module = modules.popleft()
        for number in module["inner"]["module"]["items"]:
            item = doc["index"][str(number)]
            name = item["name"]
            if "use" in item["inner"]:
                use = item["inner"]["use"]
                name, item = use["name"], doc["index"].get(str(use["id"]), item)
                if use["is_glob"]:
                    modules.append((path, item))
                    continue
            if "module" in item["inner"]:
                modules.append((f"{path}::{name}", item))
            yield f"{path}::{name}", item


class Writer:
    """Turns the items of one crate into Rust."""

    def __init__(self, doc: Json, others: list[Json]) -> None:
        self.doc = doc
        # The shortest public path of each item, by the path of its definition.
        self.names: dict[str, str] = {}
        self.crates = {it["index"][str(it["root"])]["name"] for it in [doc, *others]}
        for crate in [doc, *others]:
            for path, item in public_paths(crate):
                if defined := crate["paths"].get(str(item["id"])):
                    self.names.setdefault("::".join(defined["path"]), path)
        # What `Self` and an elided lifetime stand for.
        self.this = "Self"
        self.elided = "'_"

    def item(self, number: int) -> Json:
        item: Json = self.doc["index"][str(number)]
        return item

    def path(self, path: Json) -> str:
        if str(path["id"]) not in self.doc["paths"]:
            raise UnnameableError
        parts = self.doc["paths"][str(path["id"])]["path"]
        crate, *modules, name = parts
        modules = ["value"] if name == "RawValue" else modules
        if crate in self.crates:
            if "::".join(parts) not in self.names:
                raise UnnameableError
            return self.names["::".join(parts)] + self.arguments(path["args"])
        is_std = crate in ("std", "core", "alloc")
        kept = [
            it
            for at, it in enumerate(modules)
            if (is_std and at == 0) or it in PUBLIC_MODULES
        ]
        crate = (
            "std" if is_std else crate.removesuffix("_core").removesuffix("_builder")
        )
        return "::".join([crate, *kept, name]) + self.arguments(path["args"])

    def arguments(self, arguments: Json | None) -> str:
        if not arguments:
            return ""
        if call := arguments.get("parenthesized"):
            outer, self.elided = self.elided, "'_"
            text = f"({self.types(call['inputs'])}){self.output(call)}"
            self.elided = outer
            return text
        angle = arguments["angle_bracketed"]
        parts = [self.argument(it) for it in angle["args"]]
        for it in angle["constraints"]:
            parts.append(
                f"{it['name']} = {self.type(it['binding']['equality']['type'])}"
            )
        return f"<{', '.join(parts)}>" if parts else ""

    def argument(self, argument: Json) -> str:
        if "lifetime" in argument:
            return self.lifetime(argument["lifetime"])
        return (
            self.type(argument["type"])
            if "type" in argument
            else argument["const"]["expr"]
        )

    def lifetime(self, name: str | None) -> str:
        return self.elided if name in (None, "'_") else str(name)

    def types(self, types: list[Json]) -> str:
        return ", ".join(self.type(it) for it in types)

    def output(self, signature: Json) -> str:
        return f" -> {self.type(signature['output'])}" if signature["output"] else ""

    def bounds(self, bounds: list[Json]) -> str:
        parts = []
        for bound in bounds:
            if trait := bound.get("trait_bound"):
                maybe = "?" if trait["modifier"] == "maybe" else ""
                parts.append(maybe + self.path(trait["trait"]))
            elif "outlives" in bound:
                parts.append(self.lifetime(bound["outlives"]))
        return " + ".join(parts)

    def type(self, type_: Json) -> str:
        kind, it = next(iter(type_.items()))
        match kind:
            case "resolved_path":
                return self.path(it)
            case "primitive" | "generic":
                return {"Self": self.this, "never": "!"}.get(it, str(it))
            case "borrowed_ref":
                to = self.type(it["type"])
                lifetime = f"{self.lifetime(it['lifetime'])} ".removeprefix("'_ ")
                to = f"({to})" if to.startswith(("dyn ", "impl ")) else to
                return f"&{lifetime}{'mut ' * it['is_mutable']}{to}"
            case "tuple":
                return f"({self.types(it)}{',' * (len(it) == 1)})"
            case "slice":
                return f"[{self.type(it)}]"
            case "array":
                return f"[{self.type(it['type'])}; {it['len']}]"
            case "impl_trait":
                return f"impl {self.bounds(it)}"
            case "dyn_trait":
                lifetimes = [self.lifetime(it["lifetime"])] if it["lifetime"] else []
                return "dyn " + " + ".join(
                    [self.path(t["trait"]) for t in it["traits"]] + lifetimes
                )
            case "function_pointer":
                inputs = [type_ for _, type_ in it["sig"]["inputs"]]
                call = {"inputs": inputs, "output": it["sig"]["output"]}
                return "fn" + self.arguments({"parenthesized": call})
            case "qualified_path":
                return f"{self.type(it['self_type'])}::{it['name']}"
        raise UnnameableError

    def generics(self, *lists: Json, more: str = "") -> tuple[str, str]:
        """The parameters of all `lists` and `more`, and their where clause."""
        declared, clauses = [more] if more else [], []
        for generics in lists:
            for param in generics["params"]:
                kind, it = next(iter(param["kind"].items()))
                if kind == "const":
                    declared.append(f"const {param['name']}: {self.type(it['type'])}")
                elif not it.get("is_synthetic"):
                    bounds = " + ".join(it.get("outlives", [])) or self.bounds(
                        it.get("bounds", [])
                    )
                    declared.append(param["name"] + f": {bounds}" * bool(bounds))
            for predicate in generics["where_predicates"]:
                if it := predicate.get("bound_predicate"):
                    clauses.append(
                        f"{self.type(it['type'])}: {self.bounds(it['bounds'])}"
                    )
                elif it := predicate.get("lifetime_predicate"):
                    clauses.append(f"{it['lifetime']}: {' + '.join(it['outlives'])}")
        declared.sort(key=lambda it: not it.startswith("'"))
        where = f" where {', '.join(clauses)}" if clauses else ""
        return f"<{', '.join(declared)}>" if declared else "", where

    def call(self, path: str, function: Json, *outer: Json, more: str = "") -> str:
        """A function with the signature of `function` that calls it."""
        inputs = function["sig"]["inputs"]
        types = [self.type(type_) for _, type_ in inputs]
        if (
            inputs
            and inputs[0][0] == "self"
            and types[0][0] == "&"
            and types[0][1] != "'"
        ):
            self.elided, types[0] = "'this", f"&'this {types[0][1:]}"
            more = f"'this, {more}".removesuffix(", ")
        output, self.elided = self.output(function["sig"]), "'_"
        generics, where = self.generics(*outer, function["generics"], more=more)
        params = function["generics"]["params"]
        named = [
            it["name"] for it in params if not it["name"].startswith(("'", "impl "))
        ]
        given = f"::<{', '.join(named)}>" if named else ""
        declared = ", ".join(f"a{at}: {type_}" for at, type_ in enumerate(types))
        passed = ", ".join(f"a{at}" for at in range(len(types)))
        return (
            f"fn f{generics}({declared}){output}{where} {{ {path}{given}({passed}) }}"
        )

    def fields(self, kind: Json | str) -> list[Json | None]:
        """The fields of a struct or a variant; `None` for those that are not public."""
        if isinstance(kind, str):
            return []
        it = next(iter(kind.values()))
        if isinstance(it, list):
            return [None if number is None else self.item(number) for number in it]
        hidden: list[Json | None] = [None] * it["has_stripped_fields"]
        return [self.item(number) for number in it["fields"]] + hidden

    def build(self, path: str, fields: list[Json], generics: str) -> str:
        """A function that builds a struct or a variant from exactly these fields."""
        types = [self.type(it["inner"]["struct_field"]) for it in fields]
        declared = ", ".join(f"a{at}: {type_}" for at, type_ in enumerate(types))
        given = ", ".join(f"{it['name']}: a{at}" for at, it in enumerate(fields))
        given += FIELDS_OF_FEATURES.get(path, "")
        return f"fn f{generics}({declared}) -> {self.this} {{ {path} {{ {given} }} }}"

    def method(self, function: Json, name: str) -> str:
        """An implementation of a trait's method."""
        generics, where = self.generics(function["generics"])
        inputs = function["sig"]["inputs"]
        declared = ", ".join(
            f"{it if it == 'self' else '_'}: {self.type(t)}" for it, t in inputs
        )
        return f"fn {name}{generics}({declared}){self.output(function['sig'])}{where} {{ loop {{}} }}"

    def of_trait(self, path: str, trait: Json) -> Iterator[str]:
        members = [self.item(number) for number in trait["items"]]
        methods = {
            it["name"]: it["inner"]["function"]
            for it in members
            if "function" in it["inner"]
        }
        self.this = "This"
        for name, function in methods.items():
            yield self.call(f"This::{name}", function, more=f"This: {path}")
        if trait["is_dyn_compatible"]:
            yield f"fn f(_: &dyn {path}) {{}}"
        self.this = "Self"
        supers = self.bounds(trait["bounds"])
        for wants_all in (False, True):
            wanted = [
                (name, it)
                for name, it in methods.items()
                if wants_all or not it["has_body"]
            ]
            body = " ".join(self.method(it, name) for name, it in wanted)
            yield f"struct S<P>(P); impl<P> {path} for S<P> where Self: {supers} {{ {body} }}"

    def of_impl(self, impl: Json) -> Iterator[str]:
        if impl["blanket_impl"] or impl["is_negative"]:
            return
        self.this = self.type(impl["for"])
        if trait := impl["trait"]:
            lifetimes = [it["name"] for it in impl["generics"]["params"]]
            is_generic = not all(it.startswith("'") for it in lifetimes)
            if (
                not is_generic
                and trait["path"].rsplit("::", 1)[-1] not in UNNAMED_TRAITS
            ):
                self.elided = "'static"
                this, bound = self.type(impl["for"]), self.path(trait)
                self.elided = "'_"
                check = f"fn is<{', '.join([*lifetimes, 'T'])}: {bound}>() {{}}"
                yield f"fn f{self.generics(impl['generics'])[0]}() {{ {check} is::<{this}>() }}"
            return
        for member in map(self.item, impl["items"]):
            kind, it = inner(member)
            path = f"<{self.this}>::{member['name']}"
            if kind == "assoc_const":
                yield f"fn f() {{ let _: {self.type(it['type'])} = {path}; }}"
                continue
            try:
                yield self.call(path, it, impl["generics"])
            except UnnameableError:
                self.elided = "'_"
                yield f"fn f() {{ let _ = {path}; }}"

    def of_type(self, path: str, item: Json) -> Iterator[str]:
        kind, it = inner(item)
        generics, _ = self.generics(it["generics"])
        names = ", ".join(param["name"] for param in it["generics"]["params"])
        self.this = f"{path}<{names}>" if names else path
        is_open = "non_exhaustive" in item["attrs"]
        if kind == "enum":
            variants = [self.item(number) for number in it["variants"]]
            arms = [f"{path}::{variant['name']} {{ .. }}" for variant in variants] + [
                "_"
            ] * is_open
            body = " ".join(f"{arm} => {{}}" for arm in arms)
            yield f"fn f{generics}(it: {self.this}) {{ match it {{ {body} }} }}"
            for variant in variants:
                fields = self.fields(variant["inner"]["variant"]["kind"])
                name = f"{path}::{variant['name']}"
                with suppress(UnnameableError):
                    yield self.build(name, list(filter(None, fields)), generics)
            return
        fields = self.fields(it["kind"])
        public = list(filter(None, fields))
        if len(public) == len(fields) and not is_open:
            yield self.build(path, public, generics)
        for field in public:
            type_ = self.type(field["inner"]["struct_field"])
            read = f"let _: *const {type_} = &raw const it.{field['name']};"
            yield f"fn f{generics}(it: {self.this}) {{ {read} }}"

    def uses(self, path: str, item: Json) -> Iterator[Iterator[str]]:
        """The uses of `item`, in groups. A group ends at a type that has no public name."""
        kind, it = inner(item)
        if kind in ("struct", "enum"):
            yield self.of_type(path, item)
            yield from (
                self.of_impl(self.item(number)["inner"]["impl"])
                for number in it["impls"]
            )
        elif kind == "trait":
            yield self.of_trait(path, it)
        else:
            yield self.of_value(path, kind, it)

    def of_value(self, path: str, kind: str, it: Json) -> Iterator[str]:
        if kind == "function":
            yield self.call(path, it)
        elif kind in ("constant", "static"):
            yield f"fn f() {{ let _: &{self.type(it['type'])} = &{path}; }}"
        elif kind == "type_alias" and not it["generics"]["params"]:
            yield f"fn f(it: {path}) -> {self.type(it['type'])} {{ it }}"

    def lines(self) -> Iterator[str]:
        seen = set()
        for path, item in public_paths(self.doc):
            yield f"use {path};"
            if item["id"] in seen:
                continue
            seen.add(item["id"])
            for group in self.uses(path, item):
                try:
                    yield from group
                except UnnameableError:
                    self.elided = "'_"
                    print(
                        f"{path}: a signature has a type without a public name",
                        file=sys.stderr,
                    )


def main() -> None:
    guard, *files = map(Path, sys.argv[1:])
    doc, *others = (json.loads(file.read_bytes()) for file in files)
    for item in doc["index"].values():
        if item["name"] == "type":
            item["name"] = "r#type"
    earlier = (it for it in guard.parent.glob("*.rs") if it != guard)
    known = {line for it in earlier for line in it.read_text("utf-8").splitlines()}
    uses = dict.fromkeys(
        f"const _: () = {{ {line} }};" for line in Writer(doc, others).lines()
    )
    lines = [
        f"// @generated by scripts/api-guard.py: the public items that {guard.stem} has added.",
        "// If a line does not compile, a program of that release is broken: mend the library.",
        *(line for line in uses if line not in known),
    ]
    guard.write_text("\n".join(lines) + "\n", "utf-8")


if __name__ == "__main__":
    main()
