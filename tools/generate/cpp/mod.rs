//! The list of functions for C and C++ programs that look them up with `dlsym`, and the
//! enumerations of the C++ binding.

pub mod calls;
pub mod throwing;

use super::api::Api;
use super::enums::{self, Enum};
use super::{NOTICE, wrap};

/// The enumerations with their names in C++.
const ENUMS: [(&str, &Enum); 8] = [
    ("node_state", &enums::NODE_STATE),
    ("member_status", &enums::MEMBER_STATUS),
    ("value_kind", &enums::VALUE_KIND),
    ("merge", &enums::MERGE),
    ("event_kind", &enums::KIND),
    ("consensus_change", &enums::CONSENSUS_CHANGE),
    ("view_change", &enums::VIEW_CHANGE),
    ("reply_status", &enums::REPLY_STATUS),
];

/// Names that are keywords of C++, and their replacements.
const WORDS: [(&str, &str); 4] =
    [("bool", "boolean"), ("int", "integer"), ("double", "number"), ("union", "set_union")];

/// `functions.h`: a macro that applies another one to each function.
pub fn functions(api: &Api) -> String {
    let rows: Vec<_> = api.functions.iter().map(|f| format!("    X({})", f.name)).collect();
    format!(
        "/* Every function of cluster_gossip.h, for cluster_gossip/dl.h.\n * {NOTICE} */\n\
         #ifndef CLUSTER_GOSSIP_FUNCTIONS_H\n#define CLUSTER_GOSSIP_FUNCTIONS_H\n\n\
         #define CLUSTER_GOSSIP_FUNCTIONS(X) \\\n{}\n\n#endif\n",
        rows.join(" \\\n")
    )
}

/// `enums.hpp`.
pub fn enums(api: &Api) -> String {
    let all = ENUMS.map(|(name, each)| enumeration(api, name, each));
    let includes = "#include <cstdint>\n\n#include \"cluster_gossip/error.hpp\"";
    header("enums", "enumerations", includes, &all.join("\n"))
}

/// The header `NAME.hpp`, with `body` in the binding's namespace.
fn header(name: &str, subject: &str, includes: &str, body: &str) -> String {
    let guard = format!("CLUSTER_GOSSIP_{}_HPP", name.to_uppercase());
    let title = format!(
        "Cluster Gossip for C++17: {subject}. Programs include cluster_gossip.hpp, not this file."
    );
    format!(
        "{}// {NOTICE}\n#ifndef {guard}\n#define {guard}\n\n{includes}\n\n\
         namespace cluster_gossip {{\ninline namespace CLUSTER_GOSSIP_FORM {{\n\n{body}\n\
         }}  // namespace CLUSTER_GOSSIP_FORM\n}}  // namespace cluster_gossip\n\n#endif\n",
        wrap(&title, "// ")
    )
}

fn enumeration(api: &Api, name: &str, each: &Enum) -> String {
    let members = each.members(api).into_iter().map(|member| {
        let name = member.name.to_lowercase();
        let name =
            WORDS.iter().find(|(word, _)| *word == name).map_or(name.as_str(), |(_, other)| other);
        format!("{}    {name} = {},\n", wrap(&member.doc, "    /// "), member.constant.name)
    });
    let base = if each.is_mask { "std::uint32_t" } else { "std::int32_t" };
    format!("/// {}\nenum class {name} : {base} {{\n{}}};\n", each.doc, members.collect::<String>())
}
