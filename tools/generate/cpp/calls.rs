//! `calls.hpp` and `objects.hpp`: each C call as a C++ function that returns a `result`.
//! `handle.hpp` has the conversions that the generated code uses.

use super::header;
use crate::api::{Api, Type};
use crate::calls::{self, Blocking, Call, Object, Parameter, Role};
use crate::{list, wrap};

/// What the parameters of a C function contribute to its wrapper.
#[derive(Default)]
struct Wrapper {
    parameters: Vec<String>,
    /// Statements before the C call.
    before: String,
    arguments: Vec<String>,
    /// The type and the expression of each result.
    results: Vec<(String, String)>,
}

/// `calls.hpp`.
pub fn functions(api: &Api) -> String {
    // Accessors of an entry need no marshalling. A callback without `drop` is not a subscription.
    let is_wrapped = |call: &&Call| {
        !call.has(Role::Borrowed("entry"))
            && call.has(Role::Callback) == call.parameters.iter().any(|each| each.name == "drop")
    };
    let all: String = calls::all(api).iter().filter(is_wrapped).map(function).collect();
    let body = format!(
        "// A timeout is not an error: it yields false or no value, and `why` gets the reason.\n\
         namespace detail::c {{\n{all}\n}}  // namespace detail::c\n"
    );
    header("calls", "the C calls with C++ types", "#include \"cluster_gossip/handle.hpp\"", &body)
}

fn function(call: &Call) -> String {
    let mut wrapper = Wrapper::default();
    for parameter in &call.parameters {
        wrapper.add(call, parameter);
    }
    let (mut ty, mut value) = match &wrapper.results[..] {
        [] => ("void".into(), "{}".into()),
        [only] => only.clone(),
        all => {
            let (types, values): (Vec<_>, Vec<_>) = all.iter().cloned().unzip();
            let tuple = format!("std::tuple<{}>", types.join(", "));
            (tuple, format!("std::tuple({})", values.join(", ")))
        }
    };
    let mut after = String::new();
    if call.blocking == Blocking::UntilTimeout {
        wrapper.parameters.push("std::string *why = nullptr".into());
        let none;
        (none, ty, value) = if wrapper.results.is_empty() {
            ("false".into(), "bool".into(), "true".into())
        } else {
            let optional = format!("std::optional<{ty}>");
            (format!("{optional}()"), optional, format!("std::optional({value})"))
        };
        after += &format!("    if (has_timed_out(status, why)) return {none};\n");
    }
    after += "    if (status != GOSSIP_OK) return last_error(status);\n";
    let mut template = "";
    if call.has(Role::Callback) {
        template = "template <class Callback>\n";
        after += "    [[maybe_unused]] const auto *owned_by_library = user.release();\n";
    }
    let name = &call.function.name;
    let native = format!("    const auto status = CLUSTER_GOSSIP_C({name})(");
    format!(
        "\n{}{template}inline result<{ty}>\n{}{}{}{after}    return {value};\n}}\n",
        wrap(&call.function.doc, "/// "),
        list(&format!("{name}("), &wrapper.parameters, ") {", "        "),
        // Without a handle as its argument, a call may be the first use of the library.
        if call.parameters.iter().any(|each| matches!(each.role, Role::Id(_))) {
            wrapper.before
        } else {
            format!("    if (auto r = ready(); !r) return r.error();\n{}", wrapper.before)
        },
        list(&native, &wrapper.arguments, ");", "        "),
    )
}

impl Wrapper {
    fn add(&mut self, call: &Call, parameter: &Parameter) {
        let name = parameter.name;
        let maybe = |ty: &str, optional| {
            if optional { format!("std::optional<{ty}> ") } else { format!("{ty} ") }
        };
        let sized = [format!("data({name})"), format!("length({name})")];
        match parameter.role {
            Role::Number(_) if name == "timeout_ms" => {
                self.input("milliseconds ", name, [format!("timeout({name})")]);
            }
            Role::Number(ty) if ty == "usize" || parameter.is_duration() => {
                self.checked(&format!("c_number<{}> ", number_type(ty)), parameter);
            }
            Role::Number(ty) => self.input(&format!("{} ", number_type(ty)), name, [name.into()]),
            Role::Id(id) => self.input(&format!("gossip_{id} "), name, [name.into()]),
            Role::Borrowed(of) => self.input(&format!("const gossip_{of} *"), name, [name.into()]),
            Role::Text { sized: false, .. } => self.checked("const c_string &", parameter),
            Role::Text { optional, .. } => {
                self.input(&maybe("std::string_view", optional), name, sized);
            }
            Role::Bytes { optional } => self.input(&maybe("bytes_view", optional), name, sized),
            Role::Callback => match name {
                "user" => self.input("std::unique_ptr<Callback> ", name, ["user.get()".into()]),
                "drop" => self.arguments.push("&Callback::drop".into()),
                _ => self.arguments.push("&Callback::call".into()),
            },
            Role::NumberOut(ty) => self.output(name, number_type(ty), None),
            Role::IdOut(id) => self.output(name, &format!("gossip_{id}"), None),
            Role::ObjectOut(object) => {
                self.output(name, &format!("gossip_{} *", object.name()), Some(object));
            }
            // A wait explains its timeout only if it gets a buffer, of any size.
            Role::ErrorBuffer if call.blocking == Blocking::UntilTimeout => {
                self.before += "    char errbuf[1];\n";
                self.arguments.extend(["why ? errbuf : nullptr".into(), "sizeof errbuf".into()]);
            }
            // `last_error` reads the message.
            Role::ErrorBuffer => self.arguments.extend(["nullptr".into(), "0".into()]),
        }
    }

    fn input(&mut self, ty: &str, name: &str, arguments: impl IntoIterator<Item = String>) {
        self.parameters.push(format!("{ty}{name}"));
        self.arguments.extend(arguments);
    }

    /// An input that C cannot always represent.
    fn checked(&mut self, ty: &str, parameter: &Parameter) {
        let (name, label) = (parameter.name, parameter.label());
        self.before += &format!("    if (!{name}.is_valid()) return {name}.refusal({label:?});\n");
        self.input(ty, name, [format!("{name}.get()")]);
    }

    fn output(&mut self, name: &str, c_type: &str, object: Option<Object>) {
        let name = format!("c_{name}");
        self.before += &format!("    {c_type} {name}{{}};\n").replace("* ", "*");
        self.arguments.push(format!("&{name}"));
        self.results.push(match object {
            None => (c_type.into(), name),
            Some(Object::Bytes) => ("std::string".into(), format!("take_text({name})")),
            Some(object) => {
                let ty = match object {
                    Object::Table | Object::Topology => format!("owned<gossip_{}>", object.name()),
                    _ => format!("cluster_gossip::{}", object.name()),
                };
                (ty.clone(), format!("{ty}({name})"))
            }
        });
    }
}

fn number_type(number: &str) -> &'static str {
    match number {
        "i32" => "std::int32_t",
        "u32" => "std::uint32_t",
        "i64" => "std::int64_t",
        "u64" => "std::uint64_t",
        "usize" => "std::size_t",
        "f64" => "double",
        _ => panic!("{number} has no type in C++"),
    }
}

/// `objects.hpp`: how to free each result, and how to index the lists.
pub fn objects(api: &Api) -> String {
    let mut objects: Vec<_> = calls::all(api).iter().filter_map(Call::object).collect();
    objects.sort_by_key(|object| object.name());
    objects.dedup();
    let (mut classes, mut frees, mut lists) = (String::new(), String::new(), String::new());
    for object in objects {
        let (name, free) = (object.name(), object.free_function());
        frees +=
            &format!("    void operator()(gossip_{name} *raw) const noexcept {{ {free}(raw); }}\n");
        let at = api.functions.iter().find(|each| each.name == format!("gossip_{name}_at"));
        let Some(Type::Object(item)) = at.map(|function| function.result) else { continue };
        classes += &format!("class {item};\n");
        lists += &format!(
            "
struct {name}_of_c {{
    using list = gossip_{name};
    using view = {item};
    static auto len(const list *l) noexcept {{ return gossip_{name}_len(l); }}
    static auto at(const list *l, std::size_t i) noexcept {{ return gossip_{name}_at(l, i); }}
    static auto packed(const list *l, std::size_t *n) noexcept {{
        return gossip_{name}_packed(l, n);
    }}
}};
"
        );
    }
    let body = format!(
        "{classes}\nnamespace detail {{\n\nstruct deleter {{\n{frees}}};\n\n\
         template <class Raw>\nusing owned = std::unique_ptr<Raw, deleter>;\n\
         {lists}\n}}  // namespace detail\n"
    );
    let includes = "#include <memory>\n\n#include \"cluster_gossip/error.hpp\"";
    header("objects", "ownership of C objects", includes, &body)
}
