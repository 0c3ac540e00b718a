//! The enumerations, constants and P/Invoke declarations of the C# binding.

pub mod calls;
pub mod packed;

use super::api::{Api, Function, Type};
use super::enums::{self, Enum, camel, pascal};
use super::{NOTICE, WIDTH, wrap};

/// What only C# programs need to know of a constant.
const REMARKS: [(&str, &str); 9] = [
    ("GOSSIP_ERR_CLOSED", "Thrown as <see cref=\"System.ObjectDisposedException\"/>."),
    ("GOSSIP_VALUE_NONE", "In C#: null."),
    ("GOSSIP_VALUE_BYTES", "In C#: <c>byte[]</c>."),
    ("GOSSIP_VALUE_TEXT", "In C#: <c>string</c>."),
    ("GOSSIP_VALUE_BOOL", "In C#: <c>bool</c>."),
    ("GOSSIP_VALUE_INT", "In C#: <c>long</c>."),
    ("GOSSIP_VALUE_DOUBLE", "In C#: <c>double</c>."),
    ("GOSSIP_VALUE_MESSAGE", "In C#: <see cref=\"ClusterGossip.Message\"/>."),
    ("GOSSIP_VALUE_JSON", "In C#: a dictionary or list."),
];

/// Names that other libraries of .NET have too, so that programs would have to qualify them.
const NAMES: [(&str, &str); 2] = [("Kind", "ChangeKind"), ("LogLevel", "GossipLogLevel")];

/// `Enums.cs`.
pub fn enums(api: &Api) -> String {
    let all = enums::ALL.map(|each| enumeration(api, each));
    format!("// {NOTICE}\n\nnamespace ClusterGossip\n{{\n{}}}\n", all.join("\n"))
}

fn enumeration(api: &Api, each: &Enum) -> String {
    let name = NAMES.iter().find(|(name, _)| *name == each.name).map_or(each.name, |pair| pair.1);
    let zero = if each.name == "NodeState" {
        Some(("Closed", "The node is closed."))
    } else {
        each.zero.map(|doc| ("None", doc))
    };
    let zero = zero.map(|(name, doc)| format!("{}        {name} = 0,\n", summary(doc, "        ")));
    let members = each.members(api).into_iter().map(|member| {
        let remark = REMARKS.iter().find(|(name, _)| *name == member.constant.name);
        let doc =
            escape(&member.doc) + &remark.map_or(String::new(), |(_, remark)| format!(" {remark}"));
        format!(
            "{}        {} = {},\n",
            summary(&doc, "        "),
            pascal(member.name),
            member.constant.digits()
        )
    });
    format!(
        "{}{}    public enum {}\n    {{\n{}    }}\n",
        summary(&escape(each.doc), "    "),
        if each.is_mask { "    [System.Flags]\n" } else { "" },
        if each.is_mask { format!("{name} : uint") } else { name.into() },
        zero.into_iter().chain(members).collect::<Vec<_>>().join("\n")
    )
}

/// `Interop/Native.cs`.
pub fn declarations(api: &Api) -> String {
    let constants = enums::others(api, &enums::ALL).into_iter().map(|constant| {
        let kind = if constant.is_mask { "uint" } else { "int" };
        let name = pascal(constant.name.trim_start_matches("GOSSIP_"));
        let doc = summary(&escape(&constant.doc), "        ");
        format!("{doc}        internal const {kind} {name} = {};\n", constant.digits())
    });
    format!(
        "// {NOTICE}\n\nusing System;\nusing System.Runtime.InteropServices;\n\
         using System.Security;\n\n\
         namespace ClusterGossip.Interop\n{{\n\
         {}\
         \x20   internal static partial class Constants\n    {{\n{}    }}\n\n\
         {}\
         \x20   [SuppressUnmanagedCodeSecurity]\n\
         \x20   internal static unsafe class Native\n    {{\n\
         \x20       /// <summary>The name that <see cref=\"LibraryFinder\"/> maps to a \
         file.</summary>\n\
         \x20       internal const string Library = \"cluster_gossip\";\n\n{}    }}\n}}\n",
        summary("Numbers of <c>cluster_gossip.h</c> that no public enumeration has.", "    "),
        constants.collect::<Vec<_>>().join("\n"),
        summary(
            "The functions of <c>cluster_gossip.h</c>. Each parameter is a number or a pointer, so \
             that a call needs no marshalling. An id is a struct of one <c>uint64_t</c>, which is \
             passed like a <c>ulong</c>.",
            "    "
        ),
        api.functions.iter().map(declaration).collect::<Vec<_>>().join("\n")
    )
}

fn declaration(function: &Function) -> String {
    let parameters = function.parameters.iter().map(|(name, ty)| {
        let name = camel(name);
        let at = if ["out", "event"].contains(&name.as_str()) { "@" } else { "" };
        format!("{} {at}{name}", type_name(*ty))
    });
    let head =
        format!("        internal static extern {} {}(", type_name(function.result), function.name);
    let parameters = parameters.collect::<Vec<_>>().join(", ") + ");";
    let line = if head.len() + parameters.len() <= WIDTH {
        format!("{head}{parameters}\n")
    } else {
        format!("{head}\n{}", wrap(&parameters, "            "))
    };
    let attribute =
        "[DllImport(Library, CallingConvention = CallingConvention.Cdecl, ExactSpelling = true)]";
    format!("{}        {attribute}\n{line}", summary(&escape(&function.doc), "        "))
}

fn type_name(ty: Type) -> String {
    match ty {
        Type::Void => "void".into(),
        Type::Number(name) => number_type(name).into(),
        Type::NumberOut(name) => format!("{}*", number_type(name)),
        Type::Id(_) => "ulong".into(),
        Type::IdOut(_) => "ulong*".into(),
        Type::Text | Type::Buffer | Type::Bytes => "byte*".into(),
        Type::Object(_) | Type::Callback => "IntPtr".into(),
        Type::ObjectOut(_) => "IntPtr*".into(),
    }
}

fn number_type(number: &str) -> &'static str {
    match number {
        "i32" => "int",
        "u32" => "uint",
        "i64" => "long",
        "u64" => "ulong",
        "usize" => "UIntPtr",
        "f64" => "double",
        _ => panic!("{number} has no type in C#"),
    }
}

pub(super) fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

/// A documentation comment, on one line if it fits.
pub(super) fn summary(xml: &str, indent: &str) -> String {
    let line = format!("{indent}/// <summary>{xml}</summary>\n");
    if line.len() <= WIDTH {
        return line;
    }
    // No line ends inside of a tag.
    let lines = wrap(&xml.replace("<see ", "<see\0"), &format!("{indent}/// ")).replace('\0', " ");
    format!("{indent}/// <summary>\n{lines}{indent}/// </summary>\n")
}
