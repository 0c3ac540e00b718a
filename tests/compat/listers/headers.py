"""Facts about the C library and the headers for C and C++, as libclang reads them."""

import re
from collections import Counter

from clang import cindex
from clang.cindex import AccessSpecifier, TranslationUnit
from clang.cindex import CursorKind as Is

from checkout import ROOT, TODAY, run

CLASSES = (Is.CLASS_DECL, Is.STRUCT_DECL, Is.CLASS_TEMPLATE)
CLASSES += (Is.CLASS_TEMPLATE_PARTIAL_SPECIALIZATION,)
FUNCTIONS = (Is.FUNCTION_DECL, Is.FUNCTION_TEMPLATE, Is.CXX_METHOD, Is.CONSTRUCTOR)
FUNCTIONS += (Is.CONVERSION_FUNCTION,)
ALIASES = (Is.TYPE_ALIAS_DECL, Is.TYPEDEF_DECL)
PRIVATE_NAMESPACES = ("detail", "loading", "loaded_functions")


def parse(headers, flags, options=0):
    """Returns the outermost declarations in the project's headers."""
    # The package of libclang lacks the compiler's own headers, such as stddef.h.
    builtin = run("cc", "-print-file-name=include").strip()
    flags = [*flags, f"-I{ROOT}/include", f"-I{ROOT}/bindings/cpp", "-isystem", builtin]
    source = "".join(f"#include <{header}>\n" for header in headers)
    options |= TranslationUnit.PARSE_SKIP_FUNCTION_BODIES
    unit = TranslationUnit.from_source("all", flags, [("all", source)], options)
    errors = [str(each) for each in unit.diagnostics if each.severity >= each.Error]
    assert not errors, "\n".join(errors)
    ours = (f"{ROOT}/include/", f"{ROOT}/bindings/")
    return [each for each in unit.cursor.get_children() if str(each.location.file).startswith(ours)]


def c():
    for name in run("nm", "-D", "--defined-only", "--format=just-symbols", TODAY.library).split():
        if name.startswith("gossip_"):
            yield f"the library exports {name.partition('@')[0]}"
    for name in re.findall(r"\(SONAME\).*\[(.*)\]", run("readelf", "-d", TODAY.library)):
        yield f"the library is named {name}"
    headers = ["cluster_gossip.h", "cluster_gossip/dl.h"]
    for each in parse(headers, ["-xc"], TranslationUnit.PARSE_DETAILED_PROCESSING_RECORD):
        name = each.spelling
        if each.kind == Is.MACRO_DEFINITION and name.startswith("GOSSIP_"):
            value = " ".join(token.spelling for token in each.get_tokens()).removeprefix(name)
            yield f"#define {name}{'' if name == 'GOSSIP_VERSION_NUMBER' else value}"
        elif each.kind == Is.MACRO_DEFINITION and name.startswith("CLUSTER_GOSSIP_DL_"):
            if not name.endswith(("_H", "_MEMBER", "_FIND")):
                yield f"#define {name}"
        elif each.kind == Is.FUNCTION_DECL:
            yield f"function {name}: {each.type.spelling}"
        elif each.kind == Is.TYPEDEF_DECL:
            yield f"typedef {name}: {each.underlying_typedef_type.spelling}"
        elif each.kind == Is.STRUCT_DECL and name == "cluster_gossip_dl":
            # This table may grow, because it never crosses the border of the library.
            yield from (f"struct {name} has {field.spelling}" for field in each.type.get_fields())
        elif each.kind == Is.STRUCT_DECL and each.is_definition():
            fields = "".join(f"{f.type.spelling} {f.spelling}; " for f in each.type.get_fields())
            yield f"struct {name} {{ {fields}}}"


def cpp():
    headers = ["cluster_gossip.hpp", "cluster_gossip/protobuf.hpp"]
    variants = {"": [], "[no exceptions, dlopen] ": ["-fno-exceptions", "-DCLUSTER_GOSSIP_DLOPEN"]}
    for form, flags in variants.items():
        outer = parse(headers, ["-xc++", "-std=c++17", *flags])
        spaces = [each for each in outer if each.kind == Is.NAMESPACE]
        for fact in scope("", [each for space in spaces for each in in_namespace(space)]):
            yield form + re.sub(r"\b(cluster_gossip|(throwing|plain)_(linked|loaded))::", "", fact)


def in_namespace(space):
    for each in space.get_children():
        if each.kind != Is.NAMESPACE:
            yield each
        elif each.spelling not in PRIVATE_NAMESPACES:
            yield from in_namespace(each)


def definition(kind):
    """The class that a type names, or the template of which it is an instance."""
    found = kind.get_canonical().get_declaration()
    template = cindex.conf.lib.clang_getSpecializedCursorTemplate(found)
    return (template or found).get_definition() or found


def in_class(owner):
    """The public members, with those that it inherits from our classes and does not hide."""
    own = list(owner.get_children())
    hidden = {each.spelling for each in own}
    hidden -= {each.spelling for each in own if each.kind == Is.USING_DECLARATION}
    for each in own:
        if each.kind == Is.FRIEND_DECL:
            yield from (friend for friend in each.get_children() if friend.kind in FUNCTIONS)
        elif each.access_specifier != AccessSpecifier.PUBLIC:
            continue
        elif each.kind == Is.CXX_BASE_SPECIFIER and not each.type.spelling.startswith("std::"):
            # Base templates only share code. Programs do not name them.
            if "<" not in each.type.spelling:
                yield each
            inherited = in_class(definition(each.type))
            yield from (
                m for m in inherited if m.spelling not in hidden and m.kind != Is.CONSTRUCTOR
            )
        else:
            yield each


def scope(prefix, members):
    functions = [each for each in members if each.kind in FUNCTIONS]
    calls = [call for each in functions if not each.is_deleted_method() for call in forms(each)]
    count = Counter(call for call, _ in calls)
    # A call that fits two overloads does not compile.
    yield from (f"{prefix}{call} -> {result}" for call, result in calls if count[call] == 1)
    for each in functions:
        if each.exception_specification_kind == cindex.ExceptionSpecificationKind.BASIC_NOEXCEPT:
            yield f"{prefix}{each.spelling} is noexcept"
        parameters = [child for child in each.get_children() if child.kind == Is.PARM_DECL]
        for at, parameter in enumerate(parameters):
            yield from value_of(f"{prefix}{each.spelling}, parameter {at},", parameter)
    fields = [each for each in members if each.kind == Is.FIELD_DECL]
    for at, each in enumerate(fields):
        yield f"{prefix}{each.spelling} is field {at}: {each.type.spelling}"
        yield from value_of(prefix + each.spelling, each)
    for each in members:
        name = prefix + each.displayname
        if each.kind in CLASSES and each.is_definition():
            yield f"class {name}"
            yield from scope(f"{name}::", list(in_class(each)))
        elif each.kind == Is.CXX_BASE_SPECIFIER:
            yield f"class {prefix[:-2]} is a {each.type.spelling}"
        elif each.kind in ALIASES and "detail::" in each.underlying_typedef_type.spelling:
            yield from scope(f"{name}::", list(in_class(definition(each.underlying_typedef_type))))
        elif each.kind in ALIASES:
            yield f"using {name} = {each.underlying_typedef_type.spelling}"
        elif each.kind == Is.VAR_DECL:
            yield f"variable {name}: {each.type.spelling}"
            yield from value_of(name, each)
        elif each.kind == Is.ENUM_DECL:
            values = [v for v in each.get_children() if v.kind == Is.ENUM_CONSTANT_DECL]
            yield from (f"{name}::{value.spelling} = {value.enum_value}" for value in values)


def value_of(name, declaration):
    """Yields the default of a parameter or field, or the value of a constant, if there is one."""
    words = [token.spelling for token in declaration.get_tokens()]
    for at, word in enumerate(words):
        if word in ("=", "{"):
            yield f"{name} defaults to {''.join(words[at:]).removeprefix('=')}"
            return


def forms(function):
    """Yields each way to call a function, so that it may get more parameters with defaults."""
    parameters = [each for each in function.get_children() if each.kind == Is.PARM_DECL]
    required = sum(all(token.spelling != "=" for token in each.get_tokens()) for each in parameters)
    is_explicit = function.kind == Is.CONSTRUCTOR and function.is_explicit_method()
    qualifiers = {
        " static": function.is_static_method(),
        " const": function.is_const_method(),
        " &": function.type.get_ref_qualifier() == cindex.RefQualifierKind.LVALUE,
        " &&": function.type.get_ref_qualifier() == cindex.RefQualifierKind.RVALUE,
        " explicit": is_explicit,
    }
    suffix = "".join(word for word, holds in qualifiers.items() if holds)
    for count in range(required, len(parameters) + 1):
        types = ", ".join(each.type.spelling for each in parameters[:count])
        yield f"{function.spelling}({types}){suffix}", function.result_type.spelling
