"""Facts about the exported names of the Go modules.

Reads the syntax only, because compiling go/types and the modules' dependencies is too slow for the
gate. test_tools.py asks apidiff, which knows the types of other modules too.
"""

import re

import tree_sitter
import tree_sitter_go

from checkout import ROOT

PARSER = tree_sitter.Parser(tree_sitter.Language(tree_sitter_go.language()))
TOP = ROOT / "bindings/go"


def facts():
    for path in TOP.rglob("go.mod"):
        yield re.search("^module .*", path.read_text(), re.MULTILINE)[0]
    for folder in {path.parent for path in TOP.rglob("*.go") if "internal" not in path.parts}:
        files = [path for path in folder.glob("*.go") if not path.name.endswith("_test.go")]
        trees = [PARSER.parse(path.read_bytes()).root_node for path in files]
        assert not any(tree.has_error for tree in trees), f"{folder} has a syntax error"
        names = {spell(each) for tree in trees for each in find(tree, "package_clause")}
        for name in names - {"package main"}:
            yield f"{folder.relative_to(ROOT)} is {name}"
            yield from (f"{name.split()[1]}: {fact}" for fact in Package(trees).facts())


def find(node, *kinds):
    """The outermost nodes of these kinds, outside of the bodies of functions."""
    for child in node.named_children:
        if child.type in kinds:
            yield child
        elif child.type != "block":
            yield from find(child, *kinds)


def part(node, name):
    return spell(node.child_by_field_name(name))


def names(node):
    return [spell(each) for each in node.children_by_field_name("name") if each.is_named]


def spell(node):
    """The text of a node, without comments and without the names of parameters."""
    if node is None or node.type == "comment":
        return ""
    if node.type == "parameter_list":
        types = []
        for each in find(node, "parameter_declaration", "variadic_parameter_declaration"):
            dots = "..." if each.type.startswith("variadic") else ""
            types += [dots + part(each, "type")] * max(1, len(names(each)))
        return f"({', '.join(types)})"
    if not node.children or node.type.endswith("literal"):
        return node.text.decode()
    text = " ".join(filter(None, map(spell, node.children)))
    return re.sub(r"(?<=[.*\[\]]) | (?=[.,\[\]])", "", text)


def signature(node):
    return (
        f"{part(node, 'type_parameters')}{part(node, 'parameters')} {part(node, 'result')}".strip()
    )


def is_exported(name):
    return name[0].isupper()


class Package:
    def __init__(self, trees):
        def every(*kinds):
            return [each for tree in trees for each in find(tree, *kinds)]

        self.types = {part(each, "name"): each for each in every("type_spec", "type_alias")}
        self.functions = every("function_declaration")
        self.values = every("const_spec", "var_spec")
        # type -> name of method -> "*" or "", signature
        self.methods = {}
        for each in every("method_declaration"):
            star, owner = re.match(r"\((\*?)(\w+)", part(each, "receiver")).groups()
            self.methods.setdefault(owner, {})[part(each, "name")] = star, signature(each)

    def facts(self):
        for each in self.functions:
            if is_exported(part(each, "name")):
                yield f"func {part(each, 'name')}{signature(each)}"
        for each in self.values:
            for name in filter(is_exported, names(each)):
                fact = f"{each.type[:-5]} {name} {part(each, 'type')}".strip()
                if each.type == "const_spec":
                    # Its place counts if iota makes its value.
                    place = [*find(each.parent, "const_spec")].index(each)
                    value = part(each, "value") or "iota"
                    fact += f" = {value}" + (f" at {place}" if "iota" in value else "")
                yield fact
        for name in filter(is_exported, self.types):
            yield from self.of_type(name, self.types[name])

    def of_type(self, name, declaration):
        kind = declaration.child_by_field_name("type")
        head = f"type {name}{part(declaration, 'type_parameters')}"
        if kind.type == "interface_type":
            yield f"{head} interface"
            yield from self.of_interface(name, kind)
            return
        alias = "= " if declaration.type == "type_alias" else ""
        yield f"{head} {alias}{'struct' if kind.type == 'struct_type' else spell(kind)}"
        if self.is_comparable(kind):
            yield f"{name} is comparable"
        yield from self.members(name, name)

    def members(self, name, source):
        """The fields and methods that the type `name` has from the type `source`."""
        for method, (star, text) in self.methods.get(source, {}).items():
            if is_exported(method):
                yield f"func ({star}{name}) {method}{text}"
        for field in find(self.types[source], "field_declaration"):
            kind = part(field, "type")
            for each in filter(is_exported, names(field) or [kind.rpartition(".")[2]]):
                yield f"field {name}.{each} {kind}"
                if part(field, "tag"):
                    yield f"field {name}.{each} has the tag {part(field, 'tag')}"
            if not names(field) and kind in self.types:
                yield from self.members(name, kind)

    def of_interface(self, name, kind):
        methods = {part(each, "name"): signature(each) for each in find(kind, "method_elem")}
        terms = [
            spell(term)
            for each in kind.named_children
            if each.type == "type_elem"
            for term in each.named_children
        ]
        yield from (f"{name} includes {term}" for term in terms)
        yield from (f"func ({name}) {m}{text}" for m, text in methods.items() if is_exported(m))
        if all(map(is_exported, methods)):
            # Programs may implement it, so it cannot get another method.
            yield f"{name} needs only the methods [{', '.join(sorted(methods))}]"
            return
        for owner, has in self.methods.items():
            if is_exported(owner) and methods.keys() <= has.keys():
                yield f"{max(has[each][0] for each in methods)}{owner} implements {name}"

    def is_comparable(self, kind):
        if kind.type == "struct_type":
            fields = find(kind, "field_declaration")
            return all(self.is_comparable(each.child_by_field_name("type")) for each in fields)
        if kind.type == "array_type":
            return self.is_comparable(kind.child_by_field_name("element"))
        if spell(kind) in self.types:
            return self.is_comparable(self.types[spell(kind)].child_by_field_name("type"))
        return kind.type not in ("slice_type", "map_type", "function_type")
