//! `_calls.py`: one Python function for each C call. `_marshal.py` has the conversions they use.

use crate::api::Api;
use crate::calls::{self, Blocking, Call, Object, Parameter, Role};
use crate::{NOTICE, WIDTH, wrap};

/// What the parameters of a call add to its Python function.
#[derive(Default)]
struct Wrapper {
    parameters: Vec<String>,
    /// Statements before the call.
    setup: String,
    arguments: Vec<String>,
    /// The type and the expression of each result.
    results: Vec<(&'static str, String)>,
}

/// The text of `_calls.py`.
pub fn functions(api: &Api) -> String {
    let all: String = calls::all(api).iter().filter_map(function).collect();
    format!(
        r#""""The C calls as Python functions, which return their results and raise their errors.

{NOTICE}
"""

from __future__ import annotations

import ctypes

from . import _green, _marshal, _packed
from ._loader import load
from ._marshal import Id, Path, Row
from ._records import Change, Entry, Member, Topology
{all}"#
    )
}

/// `None` for a call with a callback, or with an object that must outlive the call.
fn function(call: &Call) -> Option<String> {
    let mut wrapper = Wrapper::default();
    call.parameters.iter().try_for_each(|parameter| wrapper.add(parameter, call.blocking))?;
    let Wrapper { parameters, mut setup, arguments, results } = wrapper;
    let (name, object) = (&call.function.name, call.object());
    let indent = if object.is_some() { "        " } else { "    " };
    let mut body = if call.blocking == Blocking::UntilTimeout {
        setup += "\n    def call(timeout_ms: int) -> int:\n";
        setup += &bracketed("        ", &format!("status: int = library.{name}"), &arguments, "");
        setup += "        return status\n\n";
        format!("{indent}status = _green.wait(call, timeout_ms)\n")
    } else {
        bracketed(indent, &format!("status = library.{name}"), &arguments, "")
    };
    body += &format!("{indent}if status:\n{indent}    raise _marshal.error(status)\n");
    if let Some(object) = object {
        let copy = object.data_function().map_or("copy_rows(library, out)".into(), |data| {
            format!("copy_bytes(library.{data}, out)")
        });
        body = format!(
            "    try:\n{body}        data = _marshal.{copy}\n    \
             finally:\n        library.{}(out)\n",
            object.free_function()
        );
    }
    let (types, values): (Vec<_>, Vec<_>) = results.into_iter().unzip();
    let result = match types[..] {
        [] => "None".into(),
        [one] => one.into(),
        _ => format!("tuple[{}]", types.join(", ")),
    };
    if !values.is_empty() {
        body += &format!("    return {}\n", values.join(", "));
    }
    Some(format!(
        "\n\n{}{}    library = load()\n{setup}{body}",
        wrap(&call.function.doc, "# "),
        bracketed("", &format!("def {name}"), &parameters, &format!(" -> {result}:"))
    ))
}

impl Wrapper {
    fn add(&mut self, parameter: &Parameter, blocking: Blocking) -> Option<()> {
        let name = parameter.name;
        match parameter.role {
            Role::Number("f64") => self.pass(name, "float"),
            Role::Number(number) => self.integer(name, number),
            Role::Id(_) => self.pass(name, "Id"),
            // The caller provides the cell, so that Ctrl-C right after the call cannot leak the id.
            Role::IdOut(_) => self.pass(name, "ctypes.c_uint64"),
            Role::Text { sized: false, optional } => self.terminated(parameter, optional),
            Role::Text { optional, .. } | Role::Bytes { optional } => {
                self.sized(parameter, optional);
            }
            Role::NumberOut(number) => {
                let ty = if number == "f64" { "float" } else { "int" };
                self.output(name, super::c_type(number), (ty, format!("{name}.value")));
            }
            Role::ObjectOut(object) => {
                let (ty, value) = decoder(object);
                self.output("out", "c_void_p", (ty, value.into()));
            }
            // Unlike a buffer, gossip_last_error costs nothing when the call succeeds. But a wait
            // explains its timeout only if errbuf is not NULL.
            Role::ErrorBuffer => {
                let errbuf = if blocking == Blocking::UntilTimeout { "b\"\"" } else { "None" };
                self.arguments.extend([errbuf.into(), "0".into()]);
            }
            Role::Borrowed(_) | Role::Callback => return None,
        }
        Some(())
    }

    fn pass(&mut self, name: &str, ty: &str) {
        self.parameters.push(format!("{name}: {ty}"));
        self.arguments.push(name.into());
    }

    /// ctypes would silently truncate an integer. Those that fit every C type take a fast path.
    fn integer(&mut self, name: &str, number: &str) {
        self.pass(name, "int");
        self.setup += &format!(
            "    if type({name}) is not int or not 0 <= {name} < 1 << 30:\n        \
             {name} = _marshal.integer(\"{name}\", {name}, ctypes.{})\n",
            super::c_type(number)
        );
    }

    fn terminated(&mut self, parameter: &Parameter, optional: bool) {
        let name = parameter.name;
        let (ty, value) = match name {
            "path" => ("Path", "_marshal.c_path(path)".into()),
            "tag" => ("str", "_marshal.c_tag(tag)".into()),
            _ => ("str", format!("_marshal.c_text(\"{}\", {name})", parameter.label())),
        };
        self.parameters.push(format!("{name}: {ty}{}", if optional { " | None" } else { "" }));
        let guard = if optional { format!("None if {name} is None else ") } else { String::new() };
        self.arguments.push(guard + &value);
    }

    fn sized(&mut self, parameter: &Parameter, optional: bool) {
        let (name, label) = (parameter.name, parameter.label());
        let (none, guard, or_empty) = match optional {
            true => (" | None", format!(" and {name} is not None"), " or b\"\""),
            false => ("", String::new(), ""),
        };
        self.pass(name, &format!("str | bytes{none}"));
        self.arguments.push(format!("len({name}{or_empty})"));
        self.setup += &format!(
            "    if type({name}) is str:\n        {name} = {name}.encode()\n    \
             elif type({name}) is not bytes{guard}:\n        \
             {name} = _marshal.c_bytes(\"{label}\", {name})\n"
        );
    }

    fn output(&mut self, name: &str, c_type: &str, result: (&'static str, String)) {
        self.setup += &format!("    {name} = ctypes.{c_type}()\n");
        self.arguments.push(name.into());
        self.results.push(result);
    }
}

/// The Python type of an object, and the expression that decodes its copy, `data`.
fn decoder(object: Object) -> (&'static str, &'static str) {
    match object {
        Object::Bytes => ("bytes", "data"),
        Object::Entries => ("list[Entry]", "_packed.entries(data)"),
        Object::Members => ("list[Member]", "_packed.members(data)"),
        Object::Table => ("list[Row]", "data"),
        Object::Topology => ("Topology", "_marshal.topology(data)"),
        Object::Events => ("list[Change]", "_packed.changes(data)"),
    }
}

/// `head(items)tail` on one line, or with one item per line as `ruff format` accepts it.
fn bracketed(indent: &str, head: &str, items: &[String], tail: &str) -> String {
    let line = format!("{indent}{head}({}){tail}", items.join(", "));
    if line.len() <= WIDTH {
        return line + "\n";
    }
    let rows: String = items.iter().map(|item| format!("{indent}    {item},\n")).collect();
    format!("{indent}{head}(\n{rows}{indent}){tail}\n")
}
