//! The library's functions as functions of Go: `calls.go`, and their C side in `shim.h`.
//!
//! Each function that returns a status gets a Go function of the same name, with Go's types and an
//! `error`. Its shim makes the whole call in one crossing from Go to C. `shim_base.h` and
//! `native.go` have what both call.

use super::{beginning, exported, local};
use crate::api::{Api, Function};
use crate::calls::{self, Blocking, Object, Parameter, Role};
use crate::{NOTICE, list, wrap};

/// The Go type of a result. `takeNAME` of `results.go` converts each.
fn object_type(object: Object) -> &'static str {
    match object {
        Object::Bytes => "[]byte",
        Object::Entries => "entryList",
        Object::Events => "[]Change",
        Object::Members => "[]Member",
        Object::Table => "[]row",
        Object::Topology => "*Topology",
    }
}

/// What the parameters of a function add to its Go function and to its shim.
#[derive(Default)]
struct Call {
    /// Parameters of the Go function.
    parameters: Vec<String>,
    /// Its variables for out-parameters.
    variables: String,
    /// Its results without the error: type and expression.
    results: Vec<(String, String)>,
    /// The object that it returns, and its type in Go.
    object: Option<(Object, &'static str)>,
    /// What it passes to the shim, with the declaration of each in C.
    passed: Vec<(String, String)>,
    /// Statements of the shim before the call of the library, and after it.
    before: String,
    after: String,
    /// What the shim passes to the library.
    arguments: Vec<String>,
}

/// The functions that Go can call.
fn calls(api: &Api) -> impl Iterator<Item = (&Function, Call)> {
    calls::all(api).into_iter().filter_map(|call| Some((call.function, Call::of(&call)?)))
}

impl Call {
    /// `None` for a function that takes a callback.
    fn of(described: &calls::Call) -> Option<Call> {
        let mut call = Call::default();
        for parameter @ &Parameter { name, role } in &described.parameters {
            let go = local(name);
            match role {
                Role::Number(number) if number == "usize" || parameter.is_duration() => {
                    call.checked_number(parameter, number);
                }
                Role::Number(number) => {
                    let (in_go, in_c) = number_types(number);
                    call.input(name, in_go, format!("C.{in_c}({go})"), &format!("{in_c} "));
                }
                Role::Id(id) => {
                    call.input(name, &format!("{id}ID"), go + ".c()", &format!("gossip_{id} "));
                }
                Role::Borrowed(object) => {
                    let in_c = format!("const gossip_{object} *");
                    call.input(name, &format!("*C.gossip_{object}"), go, &in_c);
                }
                Role::NumberOut(number) => {
                    let (in_go, in_c) = number_types(number);
                    call.output(name, in_go, &go, in_c);
                }
                Role::IdOut(id) => {
                    call.output(name, &format!("{id}ID"), &(go + ".id"), &format!("gossip_{id}"));
                }
                Role::Text { .. } | Role::Bytes { .. } => call.text(parameter),
                // A wait explains its timeout only if it gets a buffer, of any size.
                Role::ErrorBuffer if described.blocking == Blocking::UntilTimeout => {
                    call.before += "    char errbuf[1];\n";
                    call.arguments.extend(["errbuf".into(), "sizeof errbuf".into()]);
                }
                Role::ErrorBuffer => call.arguments.extend(["NULL".into(), "0".into()]),
                Role::ObjectOut(object) => {
                    call.object = Some((object, object_type(object)));
                    call.before += &format!("    gossip_{} *object = NULL;\n", object.name());
                    call.arguments.push("&object".into());
                }
                Role::Callback => return None,
            }
        }
        Some(call)
    }

    fn input(&mut self, name: &str, in_go: &str, value: String, in_c: &str) {
        self.parameters.push(format!("{} {in_go}", local(name)));
        self.passed.push((value, format!("{in_c}{name}")));
        self.arguments.push(name.into());
    }

    /// A count or duration. The shim takes 64 bits, and refuses what its C type cannot hold.
    fn checked_number(&mut self, parameter: &Parameter, number: &str) {
        let (name, go, label) = (parameter.name, local(parameter.name), parameter.label());
        if parameter.is_duration() {
            let go = local(name.trim_end_matches("_ms"));
            self.parameters.push(format!("{go} time.Duration"));
            self.passed.push((format!("wholeMilliseconds({go})"), format!("int64_t {name}")));
        } else {
            self.parameters.push(format!("{go} int"));
            self.passed.push((format!("C.int64_t({go})"), format!("int64_t {name}")));
        }
        let cast = format!("({}){name}", number_types(number).1);
        let fits = if number == "usize" { ">= 0".into() } else { format!("== {cast}") };
        if number != "i64" {
            self.before += &format!("    shim_check({name}, {name} {fits}, {label:?}, &result);\n");
        }
        self.arguments.push(match name {
            // QuorumAuto is math.MaxInt.
            "quorum" => format!("quorum == INTPTR_MAX ? GOSSIP_QUORUM_AUTO : {cast}"),
            _ => cast,
        });
    }

    fn output(&mut self, name: &str, in_go: &str, value: &str, in_c: &str) {
        self.variables += &format!("\tvar {} C.{in_c}\n", local(name));
        self.results.push((in_go.into(), format!("{in_go}({value})")));
        self.passed.push((format!("&{}", local(name)), format!("{in_c} *{name}")));
        self.arguments.push(name.into());
    }

    /// Go passes each text with its length. The shim adds a NUL where the library takes no length.
    fn text(&mut self, parameter: &Parameter) {
        let (name, go) = (parameter.name, local(parameter.name));
        let (in_go, chars, len) = match parameter.role {
            Role::Bytes { .. } => ("[]byte", "byteChars", "len"),
            Role::Text { optional: true, .. } => ("*string", "optionalChars", "optionalLen"),
            _ => ("string", "chars", "len"),
        };
        self.parameters.push(format!("{go} {in_go}"));
        self.passed.push((format!("{chars}({go})"), format!("const char *{name}")));
        self.passed.push((format!("C.size_t({len}({go}))"), format!("size_t {name}_len")));
        if !matches!(parameter.role, Role::Text { sized: false, .. }) {
            return self.arguments.extend([name.into(), format!("{name}_len")]);
        }
        let what = parameter.label();
        self.before += &format!(
            "    shim_text {name}_copy;\n    \
             shim_text_init(&{name}_copy, {name}, {name}_len, \"{what}\", &result);\n"
        );
        self.arguments.push(format!("{name}_copy.text"));
        self.after += &format!("    shim_text_free(&{name}_copy);\n");
    }
}

/// A number's type in Go and in C.
fn number_types(number: &str) -> (&'static str, &'static str) {
    match number {
        "i32" => ("int32", "int32_t"),
        "u32" => ("uint32", "uint32_t"),
        "i64" => ("int64", "int64_t"),
        "u64" => ("uint64", "uint64_t"),
        "usize" => ("int", "size_t"),
        "f64" => ("float64", "double"),
        _ => panic!("{number} has no type in Go"),
    }
}

fn shim_name(function: &Function) -> String {
    function.name.replacen("gossip_", "shim_", 1)
}

/// `shim.h`.
pub fn shims(api: &Api) -> String {
    let all: String = calls(api).map(|(function, call)| shim(function, call)).collect();
    format!(
        "// {NOTICE}\n// The C side of calls.go.\n\
         #ifndef CLUSTERGOSSIP_SHIM_H\n#define CLUSTERGOSSIP_SHIM_H\n\n\
         #include \"shim_base.h\"\n{all}\n#endif\n"
    )
}

fn shim(function: &Function, mut call: Call) -> String {
    if let Some((object, _)) = call.object {
        call.after += "    result.object = object;\n";
        if let Some(data) = object.data_function() {
            call.after += &format!("    if (object) result.data = {data}(object, &result.len);\n");
        }
    }
    let declared: Vec<_> = call.passed.into_iter().map(|(_, declaration)| declaration).collect();
    let declared = if declared.is_empty() { vec!["void".into()] } else { declared };
    let head = format!("static inline shim_result {}(", shim_name(function));
    let library = format!("        result.status = {}(", function.name);
    format!(
        "\n{}{{\n    shim_result result = {{0}};\n{}    if (result.status == GOSSIP_OK) {{\n{}        \
         if (result.status) shim_keep_message(&result, gossip_last_error(result.status));\n    \
         }}\n{}    \
         return result;\n}}\n",
        list(&head, &declared, ")", "    "),
        call.before,
        list(&library, &call.arguments, ");", "            "),
        call.after
    )
}

/// `calls.go`.
pub fn functions(api: &Api) -> String {
    let mut out = beginning("src/ffi");
    out +=
        "// No shim calls back into Go or keeps its arguments, so these can stay on the stack.\n\n";
    for name in calls(api).map(|(function, _)| shim_name(function)) {
        out += &format!("// #cgo noescape {name}\n// #cgo nocallback {name}\n");
    }
    out += "// #include \"shim.h\"\nimport \"C\"\n\nimport \"time\"\n";
    for id in &api.ids {
        out += &format!(
            "\n// {id}ID is an id of the library. None is reused, so a stale one causes an error.\n\
             type {id}ID uint64\n\nfunc (id {id}ID) c() C.gossip_{id} {{\n\
             \treturn C.gossip_{id}{{id: C.uint64_t(id)}}\n}}\n"
        );
    }
    out + &calls(api).map(|(function, call)| go_function(function, call)).collect::<String>()
}

fn go_function(function: &Function, call: Call) -> String {
    let (mut types, mut values): (Vec<_>, Vec<_>) = call.results.into_iter().unzip();
    types.extend(call.object.map(|(_, in_go)| in_go.to_string()));
    let take =
        call.object.map_or("failure".into(), |row| format!("take{}", exported(row.0.name())));
    // Go returns the two results of a call only if they stand alone.
    let is_apart = call.object.is_some() && !values.is_empty();
    let taking =
        if is_apart { format!("\tobject, err := {take}(&result)\n") } else { String::new() };
    values.push(if is_apart { "object, err".into() } else { format!("{take}(&result)") });
    let results = match types.is_empty() {
        true => ") error {".to_string(),
        false => format!(") ({}, error) {{", types.join(", ")),
    };
    let passed: Vec<_> = call.passed.into_iter().map(|(value, _)| value).collect();
    format!(
        "\n{}{}{}{}{taking}\treturn {}\n}}\n",
        wrap(&function.doc, "// "),
        list(&format!("func {}(", function.name), &call.parameters, &results, "\t"),
        call.variables,
        list(&format!("\tresult := C.{}(", shim_name(function)), &passed, ")", "\t\t"),
        values.join(", ")
    )
}
