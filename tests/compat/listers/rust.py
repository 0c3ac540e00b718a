"""Writes Rust code that uses each public name of the crate with its signature.

Reads the JSON of rustdoc. That format is not stable, but only freeze.py needs it: the guard is the
compiler, which checks the code.
"""

import json
import re

from checkout import TARGET, cargo

HEAD = """\
//! Uses each public name of a release with its signature. Written by freeze.py; never edit.
#![allow(dead_code, deprecated, non_snake_case, unused, clippy::all)]

"""
ELIDED, NAMED = "'_", "'any"
# Traits that programs cannot or need not name.
UNNAMED = ("Drop", "Freeze", "StructuralPartialEq", "UnsafeUnpin", "TrivialClone")


def uses(root):
    words = ["rustdoc", "--locked", "--lib", "--package", "cluster-gossip"]
    words += ["--features", "messages,metrics", "--", "-Zunstable-options", "--output-format=json"]
    document = TARGET / "doc/cluster_gossip.json"
    document.unlink(missing_ok=True)  # it may be that of another release
    cargo(root, *words, RUSTC_BOOTSTRAP="cluster_gossip")
    crate = Crate(json.loads(document.read_text()))
    return HEAD + "\n".join(crate.code()) + "\n"


def only(tagged):
    """The name and the content of a variant."""
    return (tagged, None) if isinstance(tagged, str) else next(iter(tagged.items()))


def with_lifetimes(text):
    """Names the elided lifetimes, because a bound cannot have any."""
    return re.sub("&(?!')", "&'any ", text).replace(ELIDED, NAMED)


class Crate:
    def __init__(self, document):
        self.index, self.paths = document["index"], document["paths"]
        root = self.item(document["root"])["inner"]["module"]["items"]
        # id -> exported name
        self.exports = {}
        for each in map(self.item, root):
            use = each["inner"].get("use", each)
            self.exports[use["id"]] = use["name"]
        self.owner, self.count = "", 0

    def item(self, number):
        return self.index[str(number)]

    def code(self):
        yield f"use cluster_gossip::{{{', '.join(sorted(self.exports.values()))}}};\n"
        for number, name in sorted(self.exports.items(), key=lambda each: each[1]):
            self.owner, item = name, self.item(number)
            kind, inner = only(item["inner"])
            is_open = "non_exhaustive" in item["attrs"]
            if kind == "function":
                yield self.function(f"call_{name}", name, inner)
            elif kind == "type_alias":
                generics = self.generics(inner["generics"])
                named = ", ".join(each["name"] for each in inner["generics"]["params"])
                meaning = self.type(inner["type"])
                yield f"fn alias_{name}{generics}(it: {name}<{named}>) -> {meaning} {{ it }}"
            elif kind in ("struct", "enum"):
                yield from getattr(self, kind)(name, inner, is_open)
                yield from self.impls(name, [self.item(n)["inner"]["impl"] for n in inner["impls"]])
            elif kind == "module":
                yield from self.constants(name, inner["items"])
            else:
                raise NotImplementedError(f"{name} is a {kind}: teach {__file__} to use it")

    def constants(self, module, items):
        """Checks the type and the value of each constant of a module."""
        for each in map(self.item, items):
            use = each["inner"].get("use", each)
            path, (kind, inner) = f"{module}::{use['name']}", only(self.item(use["id"])["inner"])
            if kind != "constant":
                raise NotImplementedError(f"{path} is a {kind}: teach {__file__} to use it")
            value = inner["const"]["value"] or inner["const"]["expr"]
            yield f"const _: {self.type(inner['type'])} = {path};"
            yield f"const _: () = assert!({path} == {value});"

    def fields(self, path, kind, is_open):
        """Returns a pattern, statements that check its types, and whether it builds the value."""
        form, content = only(kind)
        if form in ("plain", "unit") and content is None:
            return path, "", not is_open
        numbers = content if form == "tuple" else content["fields"]
        is_open |= None in numbers or (form != "tuple" and content["has_stripped_fields"])
        fields = [self.item(each) for each in numbers if each is not None]
        pairs = [f"{each['name']}: f{at}" for at, each in enumerate(fields)] + [".."] * is_open
        types = (self.type(each["inner"]["struct_field"]) for each in fields)
        checks = "".join(f"let f{at}: {kind} = f{at}; " for at, kind in enumerate(types))
        return f"{path} {{ {', '.join(pairs)} }}", checks, not is_open

    def struct(self, name, inner, is_open):
        pattern, checks, is_whole = self.fields(name, inner["kind"], is_open)
        if checks:
            checks += f"{pattern};" * is_whole
            yield f"fn fields_{name}(it: {name}) {{ let {pattern} = it; {checks} }}"

    def enum(self, name, inner, is_open):
        arms, numbers = [], []
        for each in map(self.item, inner["variants"]):
            variant, path = each["inner"]["variant"], f"{name}::{each['name']}"
            is_growing = "non_exhaustive" in each["attrs"]
            pattern, checks, is_whole = self.fields(path, variant["kind"], is_growing)
            arms.append(f"{pattern} => {{ {checks}{f'{pattern};' * (is_whole and bool(checks))} }}")
            if variant["discriminant"]:
                numbers.append(
                    f"const _: () = assert!({path} as i64 == {variant['discriminant']['value']});"
                )
        # Without the last arm, a new variant is an error, as it is in programs.
        arms += ["_ => {}"] * (is_open or inner["has_stripped_variants"])
        yield f"fn variants_{name}(it: {name}) {{ match it {{ {' '.join(arms)} }} }}"
        yield from numbers

    def impls(self, name, impls):
        plain = []
        for each in impls:
            trait, generics = each["trait"], each["generics"]
            if each["blanket_impl"] or each["is_negative"]:
                continue
            self.owner = self.type(each["for"])
            items = [self.item(number) for number in each["items"]]
            if trait is None:
                yield from (self.member(name, item, generics) for item in items)
            elif not trait["path"].endswith(UNNAMED):
                types = [(item["name"], item["inner"].get("assoc_type")) for item in items]
                bound = self.path(trait, [f"{n} = {self.type(t['type'])}" for n, t in types if t])
                if self.owner == name and not generics["params"] and with_lifetimes(bound) == bound:
                    plain.append(bound)
                else:
                    yield self.implements(bound, generics)
        self.owner = name
        if plain:
            yield self.implements(" + ".join(sorted(plain)), {"params": [], "where_predicates": []})

    def implements(self, bound, generics):
        self.count += 1
        bound, owner = (with_lifetimes(text) for text in (bound, self.owner))
        first = "'any" if "'any" in bound + owner else None
        named = [each["name"] for each in generics["params"] if "lifetime" not in each["kind"]]
        outlives = ", ".join(
            f"{kind}: {life}" for life, kind in re.findall(r"&('\w+) (\w+)", bound) if kind in named
        )
        # The compiler proves the bounds of a function where it is called.
        check = f"fn is{self.generics(generics, first, f'It: {bound}')}() where {outlives} {{}}"
        head = f"fn traits_{self.count}{self.generics(generics, first)}() where {outlives}"
        return f"{head} {{ {check} is::<{', '.join([*named, owner])}>(); }}"

    def member(self, owner, item, outer):
        (kind, inner), path = only(item["inner"]), f"{owner}::{item['name']}"
        if kind != "function":
            return f"const _: {self.type(inner['type'])} = {path};"
        generics = {key: outer[key] + inner["generics"][key] for key in outer}
        return self.function(path.replace("::", "_"), path, {**inner, "generics": generics})

    def function(self, name, path, inner):
        signature, generics = inner["sig"], inner["generics"]
        inputs = {f"a{at}": self.type(kind) for at, (_, kind) in enumerate(signature["inputs"])}
        output = self.type(signature["output"]) if signature["output"] else "()"
        types = [each for each in generics["params"] if "type" in each["kind"]]
        named = ", ".join(
            each["name"] for each in types if not each["kind"]["type"]["is_synthetic"]
        )
        call = f"{path}{f'::<{named}>' if named else ''}({', '.join(inputs)})"
        parameters = ", ".join(map(": ".join, inputs.items()))
        head = f"fn {name}{self.generics(generics)}({parameters})"
        if inner["header"]["is_const"]:
            return f"const {head} -> {output} {{ {call} }}"
        if inner["header"]["is_async"]:
            # Most runtimes need a future that they can send to another thread. That takes
            # arguments that can be sent.
            sent = {k: f"{v} + Send" if v.startswith("impl ") else v for k, v in inputs.items()}
            head = f"fn {name}{self.generics(generics)}({', '.join(map(': '.join, sent.items()))})"
            output = f"impl Future<Output = {output}> + Send"
        if "impl " in output:
            # An inner function inherits no generic parameters.
            own = [NAMED] * (ELIDED in output)
            own += [each for each in named.split(", ") if each in re.findall(r"\w+", output)]
            check = f"fn is<{', '.join(own)}>(_: {output.replace(ELIDED, NAMED)}) {{}}"
            return f"{head} {{ {check} is({call}); }}"
        # In a statement, because the lifetime of a result is elided only for `self`.
        return f"{head} {{ let _: {output} = {call}; }}"

    def generics(self, generics, first=None, last=None):
        more = {}
        for each in generics["where_predicates"]:
            predicate = each["bound_predicate"]
            more.setdefault(predicate["type"]["generic"], []).extend(predicate["bounds"])
        parameters = [first]
        for each in generics["params"]:
            name, (kind, inner) = each["name"], only(each["kind"])
            if kind == "const":
                parameters.append(f"const {name}: {self.type(inner['type'])}")
            elif kind == "lifetime":
                parameters.append(name)
            elif not inner["is_synthetic"]:
                bounds = self.bounds(inner["bounds"] + more.get(name, []))
                parameters.append(f"{name}: {bounds}" if bounds else name)
        text = ", ".join(filter(None, [*parameters, last]))
        return f"<{text}>" if text else ""

    def bounds(self, bounds):
        words = []
        for kind, inner in map(only, bounds):
            if kind == "trait_bound":
                words.append("?" * (inner["modifier"] == "maybe") + self.path(inner["trait"]))
            elif kind == "outlives":
                words.append(inner)
        return " + ".join(words)

    def path(self, path, more=()):
        name = self.exports.get(path["id"])
        if name is None:
            crate, module, *rest = self.paths[str(path["id"])]["path"]
            if crate == "cluster_gossip":
                return "_"  # a result type that is not exported, so programs can only infer it
            last = [module, *rest][-1]
            # Items are defined in private modules, and exported near the top.
            name = (
                f"std::{module}::{last}"
                if crate in ("core", "alloc", "std")
                else f"{crate}::{last}"
            )
            if last in (
                "Option",
                "String",
                "Vec",
                "Box",
                "Send",
                "Sync",
                "Clone",
                "Copy",
                "From",
                "Into",
            ):
                name = last
        form, inner = only(path["args"] or {"angle_bracketed": {"args": [], "constraints": []}})
        if form == "parenthesized":
            output = f" -> {self.type(inner['output'])}" if inner["output"] else ""
            return f"{name}({', '.join(map(self.type, inner['inputs']))}){output}"
        words = [
            self.type(each["type"]) if "type" in each else each["lifetime"]
            for each in inner["args"]
        ]
        words += map(self.constraint, inner["constraints"])
        words += more
        return f"{name}<{', '.join(words)}>" if words else name

    def constraint(self, constraint):
        """An associated type: `Item = Event`, or `Error: Into<Error>`."""
        form, inner = only(constraint["binding"])
        if form == "equality":
            return f"{constraint['name']} = {self.type(inner['type'])}"
        return f"{constraint['name']}: {self.bounds(inner)}"

    def type(self, kind):
        form, inner = only(kind)
        if form in ("generic", "primitive"):
            return self.owner if inner == "Self" else inner
        if form == "resolved_path":
            return self.path(inner)
        if form == "borrowed_ref":
            lifetime = f"{inner['lifetime']} " if inner["lifetime"] else ""
            return f"&{lifetime}{'mut ' * inner['is_mutable']}{self.type(inner['type'])}"
        if form == "tuple":
            return f"({''.join(f'{self.type(each)}, ' for each in inner)})"
        if form == "slice":
            return f"[{self.type(inner)}]"
        if form == "array":
            return f"[{self.type(inner['type'])}; {inner['len']}]"
        if form == "impl_trait":
            return f"impl {self.bounds(inner)}"
        if form == "dyn_trait":
            bounds = [self.path(each["trait"]) for each in inner["traits"]] + [inner["lifetime"]]
            return f"(dyn {' + '.join(filter(None, bounds))})"
        raise NotImplementedError(f"teach {__file__} to write the type {kind}")
