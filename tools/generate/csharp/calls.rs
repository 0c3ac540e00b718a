//! `Interop/Calls.cs`: each C call as a C# method with managed types.
//!
//! `TryCalls` does the marshalling and returns the status. `Calls` throws instead. The conversions
//! that they use are in `Arguments.cs` and `Packed.cs`.

use super::{escape, number_type, summary};
use crate::api::Api;
use crate::calls::{self, Blocking, Call, Object, Parameter, Role};
use crate::enums::{camel, pascal};
use crate::{NOTICE, list};

/// Calls that return the native list. Their callers decode it with strings that they already have,
/// or pass it back to the library.
const UNDECODED: [&str; 2] = ["gossip_get_own", "gossip_watch_asked"];

/// Objects with a packed form, their C# types, and whether decoding them needs the codecs.
const DECODED: [(Object, &str, bool); 5] = [
    (Object::Bytes, "byte[]", false),
    (Object::Entries, "List<Entry>", true),
    (Object::Events, "List<Change>", true),
    (Object::Members, "List<GossipMember>", false),
    (Object::Topology, "Topology", false),
];

/// The buffers that `Scratch` has for the string parameters of one call.
const STRING_BUFFERS: usize = 3;

const BODY: &str = "            ";

/// What the parameters of a C function contribute to its methods.
#[derive(Default)]
struct Method {
    /// Types and names.
    inputs: Vec<(String, String)>,
    outputs: Vec<(String, String)>,
    /// Statements before and after the C call.
    before: Vec<String>,
    after: Vec<String>,
    /// Declarators of the `fixed` statement.
    pinned: Vec<String>,
    arguments: Vec<String>,
    /// The number of strings so far. Each is encoded in its own buffer.
    strings: usize,
}

/// The text of the file.
pub fn methods(api: &Api) -> String {
    let skipped = [Role::Callback, Role::Borrowed("entry")];
    let (mut throwing, mut trying) = (Vec::new(), Vec::new());
    for call in calls::all(api).iter().filter(|call| !skipped.iter().any(|role| call.has(*role))) {
        let mut method = Method::default();
        for parameter in &call.parameters {
            method.add(call, parameter);
        }
        throwing.push(method.throwing(call));
        trying.push(method.trying(&call.function.name));
    }
    trying.extend(DECODED.map(take));
    format!(
        "// {NOTICE}

using System;
using System.Collections.Generic;
using System.Runtime.CompilerServices;

namespace ClusterGossip.Interop
{{
    /// <summary>The calls of the library. A failure throws an exception.</summary>
    internal static class Calls
    {{
{}    }}

    /// <summary>The calls of the library, for callers that handle the status.</summary>
    /// <remarks>Never inlined: Mono must not resolve a function before it is loaded.</remarks>
    internal static unsafe class TryCalls
    {{
{}    }}
{}}}
",
        throwing.join("\n"),
        trying.join("\n"),
        api.ids.iter().filter_map(|id| handle(api, id)).collect::<String>()
    )
}

impl Method {
    fn add(&mut self, call: &Call, parameter: &Parameter) {
        let name = if parameter.name == "out" { "result".into() } else { camel(parameter.name) };
        match parameter.role {
            Role::Number(ty) if parameter.is_duration() => {
                let (name, ty) = (name.trim_end_matches("Ms"), number_type(ty));
                let ms = format!("Arguments.Milliseconds({name}, {ty}.MaxValue, nameof({name}))");
                self.input("TimeSpan?", name, format!("({ty}){ms}"));
            }
            Role::Number("usize") => {
                let convert = if name == "quorum" { "Quorum" } else { "Size" };
                self.input("int", &name, format!("Arguments.{convert}({name}, nameof({name}))"));
            }
            Role::Number(ty) => self.input(number_type(ty), &name, name.clone()),
            Role::Id("node") => {
                self.input("Node", &name, format!("{name}.NativeId"));
                // Otherwise the finalizer could close the node during the call.
                self.after.push(format!("GC.KeepAlive({name});"));
            }
            Role::Id(_) => self.input("ulong", &name, name.clone()),
            Role::Borrowed(_) => self.input("IntPtr", &name, name.clone()),
            Role::Text { sized, optional } => self.string(parameter, &name, sized, optional),
            Role::Bytes { optional } => {
                self.require(&format!("{name}.IsNull"), &name, optional);
                self.pin("Bytes", &name, &name, true);
            }
            Role::NumberOut("usize") => self.output("int", &name, "UIntPtr", "$ = (int)#;"),
            Role::NumberOut(ty) => self.output(number_type(ty), &name, number_type(ty), "$ = #;"),
            Role::IdOut("sub") => self.output("ulong", &name, "ulong", "$ = #;"),
            Role::IdOut(id) => {
                let handle = format!("{}Handle", pascal(id));
                self.before.push(format!("{name} = new {handle}();"));
                self.output(&handle, &name, "ulong", "$.Own(#);");
            }
            Role::ObjectOut(object) => self.object(call, &name, object),
            // A wait explains its timeout only if it gets a buffer, of any size.
            Role::ErrorBuffer if call.blocking == Blocking::UntilTimeout => {
                self.before.push("byte errbuf;".into());
                self.arguments.extend(["&errbuf".into(), "(UIntPtr)1".into()]);
            }
            // `Errors.Check` reads the message.
            Role::ErrorBuffer => self.arguments.extend(["null".into(), "UIntPtr.Zero".into()]),
            Role::Callback => unreachable!("calls with a callback are skipped"),
        }
    }

    fn input(&mut self, ty: &str, name: &str, argument: String) {
        self.inputs.push((ty.into(), name.into()));
        self.arguments.push(argument);
    }

    fn require(&mut self, is_null: &str, name: &str, optional: bool) {
        if !optional {
            self.before.push(format!("Arguments.RefuseNull({is_null}, nameof({name}));"));
        }
    }

    fn pin(&mut self, ty: &str, name: &str, bytes: &str, sized: bool) {
        self.pinned.push(format!("{name}At = {bytes}"));
        self.input(ty, name, format!("{name}At"));
        self.arguments.extend(sized.then(|| format!("(UIntPtr)(uint){bytes}.Length")));
    }

    fn string(&mut self, parameter: &Parameter, name: &str, sized: bool, optional: bool) {
        if self.strings == 0 {
            self.before.push("Scratch scratch = Scratch.Current;".into());
        }
        assert!(self.strings < STRING_BUFFERS, "add a buffer to Scratch for {name}");
        self.require(&format!("{name} == null"), name, optional);
        let (slot, label) = (self.strings, parameter.label());
        let method = if sized { "Encode" } else { "Terminated" };
        let status = if name == "key" { ", GossipStatus.InvalidKey" } else { "" };
        let encoded = format!("scratch.{method}({slot}, {name}, {label:?}{status})");
        self.before.push(format!("Bytes {name}Utf8 = {encoded};"));
        self.pin(if optional { "string?" } else { "string" }, name, &format!("{name}Utf8"), sized);
        self.strings += 1;
    }

    /// In `assignment`, `$` stands for the out-parameter and `#` for what the library wrote.
    fn output(&mut self, ty: &str, name: &str, native: &str, assignment: &str) {
        self.outputs.push((ty.into(), name.into()));
        self.before.push(format!("{native} {name}Raw = default;"));
        self.arguments.push(format!("&{name}Raw"));
        self.after.push(assignment.replace('$', name).replace('#', &format!("{name}Raw")));
    }

    fn object(&mut self, call: &Call, name: &str, object: Object) {
        if UNDECODED.contains(&call.function.name.as_str()) {
            return self.output("IntPtr", name, "IntPtr", "$ = #;");
        }
        let take = format!("Take{}", pascal(object.name()));
        let (ty, value) = match DECODED.iter().find(|row| row.0 == object) {
            None => ("List<Row>", "Row.Read(#)".into()),
            Some((_, ty, false)) => (*ty, format!("{take}(#)")),
            Some((_, ty, true)) => {
                if !call.has(Role::Id("node")) {
                    self.inputs.push(("Node".into(), "node".into()));
                }
                (*ty, format!("{take}(#, node.Codecs)"))
            }
        };
        self.output(ty, name, "IntPtr", &format!("$ = status == 0 ? {value} : null!;"));
    }

    fn trying(&self, name: &str) -> String {
        let lines = |all: &[String]| -> String {
            all.iter().map(|line| format!("{BODY}{line}\n")).collect()
        };
        let parameters = [declared("", &self.inputs), declared("out ", &self.outputs)].concat();
        let native = |indent: &str| {
            let head = format!("{indent}status = Native.{name}(");
            list(&head, &self.arguments, ");", &format!("{indent}    "))
        };
        let inner = format!("{BODY}    ");
        let call = if self.pinned.is_empty() {
            native(BODY)
        } else {
            let fixed = list(&format!("{BODY}fixed (byte* "), &self.pinned, ")", &inner);
            format!("{fixed}{BODY}{{\n{}{BODY}}}\n", native(&inner))
        };
        format!(
            "        [MethodImpl(MethodImplOptions.NoInlining)]\n{}        {{\n\
             {}{BODY}int status;\n{call}{}{BODY}return status;\n        }}\n",
            list(&format!("        internal static int {name}("), &parameters, ")", BODY),
            lines(&self.before),
            lines(&self.after),
        )
    }

    fn throwing(&self, call: &Call) -> String {
        let name = &call.function.name;
        let (types, names): (Vec<_>, Vec<_>) = self.outputs.iter().cloned().unzip();
        let (ty, end) = match (types.len(), types.join(", "), names.join(", ")) {
            (0, ..) => ("void".into(), String::new()),
            (1, ty, value) => (ty, format!("{BODY}return {value};\n")),
            (_, types, values) => (format!("({types})"), format!("{BODY}return ({values});\n")),
        };
        let mut arguments: Vec<_> = self.inputs.iter().map(|(_, name)| name.clone()).collect();
        arguments.extend(declared("out ", &self.outputs));
        // Subscribing while the process exits yields the id 0 instead of an exception.
        let is_subscription = call.has(Role::IdOut("sub"));
        let head = format!("        internal static {ty} {name}(");
        let inner = format!("{BODY}    ");
        format!(
            "{}{}        {{\n{}{BODY}Errors.Check({});\n{end}        }}\n",
            summary(&escape(&call.function.doc), "        "),
            list(&head, &declared("", &self.inputs), ")", BODY),
            list(&format!("{BODY}int status = TryCalls.{name}("), &arguments, ");", &inner),
            if is_subscription { "ProcessEnd.HasClosed(status) ? 0 : status" } else { "status" },
        )
    }
}

fn declared(modifier: &str, parameters: &[(String, String)]) -> Vec<String> {
    parameters.iter().map(|(ty, name)| format!("{modifier}{ty} {name}")).collect()
}

/// The method that decodes an object and frees it.
fn take((object, ty, has_codecs): (Object, &str, bool)) -> String {
    let (name, free) = (pascal(object.name()), object.free_function());
    let data = object.data_function().expect("the object has a packed form");
    let (parameter, codecs) =
        if has_codecs { (", MessageCodecs codecs", ", codecs") } else { ("", "") };
    format!(
        "        private static {ty} Take{name}(IntPtr native{parameter})
        {{
            try
            {{
                UIntPtr length;
                byte* at = Packed.Found(Native.{data}(native, &length));
                return Packed.{name}(at, at + (ulong)length{codecs});
            }}
            finally
            {{
                Native.{free}(native);
            }}
        }}
"
    )
}

/// The `SafeHandle` for a kind of id that has a `free` function.
fn handle(api: &Api, id: &str) -> Option<String> {
    let free = &api.functions.iter().find(|each| each.name == format!("gossip_{id}_free"))?.name;
    Some(format!(
        "
    /// <summary>Owns a native {id}.</summary>
    internal sealed class {}Handle : IdHandle
    {{
        protected override bool ReleaseHandle()
        {{
            _ = Native.{free}(Id);
            return true;
        }}
    }}
",
        pascal(id)
    ))
}
