//! `calls.ts`: each C function as a typed function that throws a `GossipError`.
//!
//! A function that can block also gets `.async`, which runs on libuv's thread pool. A function with
//! a timeout also gets `.poll`. Both return `undefined` for a timeout, because exceptions are slow.

use super::notice;
use crate::api::{Api, Function, Type};
use crate::calls::{self, Blocking, Call, Object, Parameter, Role};
use crate::enums::{camel, pascal};
use crate::list;

/// Functions whose list is passed back to the library. They take a visitor, which runs before the
/// list is freed.
const LENDING: [&str; 1] = ["gossip_watch_asked"];

const PRELUDE: &str = r#"import { promisify } from "node:util";
import { bytes, cString, integer, millis, utf8 } from "../convert";
import { GossipError } from "../errors";
import { copyBytes, library } from "../library";
import { narrow } from "../values";
import { ErrorCode, ErrorCodeNames } from "./constants";
import * as records from "./records";

export type Integer = number | bigint;
export type Row = [Integer, ...string[]];

// Out-parameters of synchronous calls, each of which is read before the next call.
const [out0, out1, length] = [new BigUint64Array(1), new BigUint64Array(1), new BigUint64Array(1)];

// koffi passes an empty buffer as NULL, which means "none" to the library.
const nonNull = (data?: Uint8Array) => (data?.byteLength === 0 ? length : data);

function declare(name: string, result: string, parameters: string[]) {
  try {
    return library.func(name, result, parameters);
  } catch (cause) {
    throw new Error(`the cluster-gossip library lacks ${name}: rebuild or update it`, { cause });
  }
}

export function failure(status: number, message = gossip_status_text(status)): GossipError {
  const code = ErrorCodeNames.get(status) ?? "FAILED";
  return new GossipError(code, message, gossip_status_can_retry(status) !== 0);
}

function copy(data: bigint | null): Buffer {
  if (!data) throw failure(ErrorCode.NO_RESOURCES);
  return copyBytes(data, Number(length[0]));
}

function readTable(table: bigint): Row[] {
  return Array.from({ length: table_len_(table) as number }, (_, index) => {
    const row: Row = [narrow(BigInt(table_number_(table, index)))];
    for (let text; (text = table_text_(table, index, row.length - 1, null)) !== null; ) {
      row.push(text);
    }
    return row;
  });
}
"#;

/// The TypeScript for the parameters of one call.
#[derive(Default)]
pub(super) struct Marshalling {
    /// Name and type of each input.
    pub inputs: Vec<(String, &'static str)>,
    /// Statements that convert the inputs.
    conversions: String,
    /// What the C function receives.
    arguments: Vec<String>,
    /// Type and expression of each result.
    results: Vec<(&'static str, String)>,
}

impl Marshalling {
    pub(super) fn of(call: &Call) -> Marshalling {
        let mut marshalling = Marshalling::default();
        call.parameters.iter().for_each(|parameter| marshalling.add(parameter, call.blocking));
        if LENDING.contains(&call.function.name.as_str()) {
            let visitor = "(entry: records.Entry, index: number, list: bigint) => void";
            marshalling.inputs.push(("visit".into(), visitor));
            marshalling.results[0].1 = "takeEntries(out0[0]!, visit)".into();
        }
        marshalling
    }

    fn add(&mut self, parameter: &Parameter, blocking: Blocking) {
        let (name, out) = (camel(parameter.name), format!("out{}[0]!", self.results.len()));
        let label = format!("{:?}", parameter.label().trim_end_matches("_ms"));
        match parameter.role {
            Role::Number("f64") | Role::Id(_) => self.input(&name, "number", name.clone()),
            Role::Borrowed(_) => self.input(&name, "bigint", name.clone()),
            Role::Number(number) => {
                let (ty, value) = match parameter.name.ends_with("_ms") {
                    true => ("number", format!("millis({name}, {label})")),
                    false => ("number | bigint", name.clone()),
                };
                self.input(&name, ty, format!("integer({value}, {}, {label})", range(number)));
            }
            Role::Text { sized, optional } => {
                self.convert(&name, if sized { "utf8" } else { "cString" }, &label, optional);
                let ty = if optional { "string | undefined" } else { "string" };
                self.input(&name, ty, name.clone());
                let or_empty = if optional { " ?? \"\"" } else { "" };
                self.arguments
                    .extend(sized.then(|| format!("Buffer.byteLength({name}{or_empty})")));
            }
            Role::Bytes { optional: false } => {
                self.convert(&name, "bytes", &label, false);
                self.input(&name, "string | Uint8Array", name.clone());
                self.arguments.push(format!("{name}.byteLength"));
            }
            Role::Bytes { optional: true } => {
                self.convert(&name, "bytes", &label, true);
                self.input(&name, "string | Uint8Array | undefined", format!("nonNull({name})"));
                self.arguments.push(format!("{name}?.byteLength ?? 0"));
            }
            Role::NumberOut("u64") => self.output("bigint", out),
            Role::NumberOut("usize") | Role::IdOut(_) => {
                self.output("number", format!("Number({out})"));
            }
            Role::NumberOut("f64") => {
                let buffer = out.replace("[0]!", ".buffer");
                self.output("number", format!("new Float64Array({buffer})[0]!"));
            }
            Role::NumberOut(number) => {
                let sign = if number.starts_with('i') { "Int" } else { "Uint" };
                self.output("number", format!("Number(BigInt.as{sign}N({}, {out}))", &number[1..]));
            }
            Role::ObjectOut(object) => {
                self.output(object_type(object), format!("take{}({out})", pascal(object.name())));
            }
            // The message comes from gossip_last_error, but a wait explains its timeout only if
            // it has a buffer.
            Role::ErrorBuffer if blocking == Blocking::UntilTimeout => {
                self.arguments.push("length, 0".into());
            }
            Role::ErrorBuffer => self.arguments.push("null, 0".into()),
            Role::Callback => unreachable!("functions with callbacks are left out"),
        }
    }

    fn convert(&mut self, name: &str, function: &str, label: &str, optional: bool) {
        let condition =
            if optional { format!("if ({name} !== undefined) ") } else { String::new() };
        self.conversions += &format!("  {condition}{name} = {function}({name}, {label});\n");
    }

    fn input(&mut self, name: &str, ty: &'static str, argument: String) {
        self.inputs.push((name.into(), ty));
        self.arguments.push(argument);
    }

    fn output(&mut self, ty: &'static str, value: String) {
        self.arguments.push(format!("out{}", self.results.len()));
        self.results.push((ty, value));
    }

    /// The type and expression of the function's result.
    fn result(&self) -> Option<(String, String)> {
        let (types, values): (Vec<_>, Vec<_>) = self.results.iter().cloned().unzip();
        let (types, values) = (types.join(", "), values.join(", "));
        match self.results.len() {
            0 => None,
            1 => Some((types, values)),
            _ => Some((format!("[{types}]"), format!("[{values}]"))),
        }
    }
}

/// The lowest value of an integer type, and the value above its highest.
fn range(number: &str) -> &'static str {
    match number {
        "i32" => "-(2 ** 31), 2 ** 31",
        "u32" => "0, 2 ** 32",
        "i64" => "-(2 ** 63), 2 ** 63",
        _ => "0, 2 ** 64",
    }
}

fn object_type(object: Object) -> &'static str {
    match object {
        Object::Bytes => "Buffer",
        Object::Entries => "records.Entry[]",
        Object::Events => "records.Change[]",
        Object::Members => "records.Member[]",
        Object::Table => "Row[]",
        Object::Topology => "records.Topology",
    }
}

/// The variable that holds koffi's function. The suffix avoids keywords such as `delete`.
fn raw(function: &str) -> String {
    format!("{}_", function.trim_start_matches("gossip_"))
}

/// The text of the file.
pub fn functions(api: &Api) -> String {
    let calls: Vec<_> = calls::all(api).into_iter().filter(|it| !it.has(Role::Callback)).collect();
    let mut objects: Vec<_> = calls.iter().filter_map(Call::object).collect();
    objects.sort_by_key(|object| object.name());
    objects.dedup();
    let bodies: String = objects.into_iter().map(take).chain(calls.iter().map(call)).collect();
    let bodies = bodies + "\n" + &api.functions.iter().filter_map(plain).collect::<String>();
    let text = format!("{PRELUDE}{bodies}");
    let words: Vec<_> = text.split(|c: char| !c.is_alphanumeric() && c != '_').collect();
    let used = api.functions.iter().filter(|it| words.contains(&raw(&it.name).as_str()));
    notice("src/ffi") + PRELUDE + "\n" + &used.map(declaration).collect::<String>() + &bodies
}

fn declaration(function: &Function) -> String {
    let koffi = |ty: Type| match ty {
        Type::Void => "\"void\"".to_string(),
        Type::Number("usize") => "\"size_t\"".into(),
        Type::Number("f64") => "\"double\"".into(),
        Type::Number(number) => format!("\"{}\"", number.replace('i', "int").replace('u', "uint")),
        Type::Id(_) => "\"uint64\"".into(),
        Type::Text => "\"str\"".into(),
        _ => "\"void *\"".into(),
    };
    let (name, result) = (&function.name, koffi(function.result));
    let types: Vec<_> = function.parameters.iter().map(|&(_, ty)| koffi(ty)).collect();
    list(&format!("const {} = declare(\"{name}\", {result}, [", raw(name)), &types, "]);", "  ")
}

/// A function that cannot fail and takes only numbers, such as `gossip_version`.
fn plain(function: &Function) -> Option<String> {
    let result = match function.result {
        _ if function.returns_status => return None,
        Type::Text => "string",
        Type::Number(_) => "number",
        _ => return None,
    };
    let typed = |(name, ty): &(String, Type)| {
        matches!(ty, Type::Number(_)).then(|| format!("{name}: number"))
    };
    let inputs = function.parameters.iter().map(typed).collect::<Option<Vec<_>>>()?.join(", ");
    let name = &function.name;
    Some(format!("export const {name}: ({inputs}) => {result} = {};\n", raw(name)))
}

/// The function that decodes an object and frees it.
fn take(object: Object) -> String {
    let (name, ty, free) = (pascal(object.name()), object_type(object), object.free_function());
    let value = match object.data_function().map(|data| raw(&data)) {
        None => "readTable(object)".into(),
        Some(data) if object == Object::Bytes => format!("copy({data}(object, length))"),
        Some(data) => format!("records.read{name}(copy({data}(object, length)))"),
    };
    let (visitor, visit) = match object {
        Object::Entries => (
            ", visit?: Parameters<typeof gossip_watch_asked>[1]",
            "    if (visit) value.forEach((entry, index) => visit(entry, index, object));\n",
        ),
        _ => ("", ""),
    };
    format!(
        "\nfunction take{name}(object: bigint{visitor}): {ty} {{\n  try {{\n    \
         const value = {value};\n{visit}    return value;\n  }} finally {{\n    \
         {}(object);\n  }}\n}}\n",
        raw(&free)
    )
}

fn call(call: &Call) -> String {
    let (name, native, it) = (&call.function.name, raw(&call.function.name), Marshalling::of(call));
    let inputs: Vec<_> = it.inputs.iter().map(|(name, ty)| format!("{name}: {ty}")).collect();
    let begin = |head: String, tail: String, callee: &str| {
        let head = list(&head, &inputs, &tail, "    ") + &it.conversions;
        head + &list(&format!("  const status: number = {callee}("), &it.arguments, ");", "    ")
    };
    let check = "  if (status !== 0) throw failure(status, gossip_last_error(status));\n";
    let (ty, end) = match it.result() {
        Some((ty, value)) => (ty, format!("  return {value};\n")),
        None => ("void".into(), String::new()),
    };
    let mut out = begin(format!("\nexport function {name}("), format!("): {ty} {{"), &native);
    out += &format!("{check}{end}}}\n");
    let end = if end.is_empty() { "  return true;\n" } else { &end };
    let mut timeout = "";
    if call.blocking == Blocking::UntilTimeout {
        timeout = "  if (status === ErrorCode.TIMEOUT) return undefined;\n";
        out += &begin(format!("{name}.poll = ("), ") => {".into(), &native);
        out += &format!("{timeout}{check}{end}}};\n");
    }
    if call.blocking != Blocking::Never {
        // The call runs on another thread, so it needs its own out-parameters, and
        // gossip_last_error cannot explain its failure.
        let outs =
            (0..it.results.len()).map(|n| format!("\n  const out{n} = new BigUint64Array(1);"));
        let tail = format!(") => {{{}", outs.collect::<String>());
        out += &format!("const {native}async = promisify({native}.async);\n");
        out += &begin(format!("{name}.async = async ("), tail, &format!("await {native}async"));
        out += &format!("{timeout}  if (status !== 0) throw failure(status);\n{end}}};\n");
    }
    out
}
