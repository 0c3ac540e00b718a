//! The constants, enumerations and ctypes declarations of the Python binding.

pub mod calls;
pub mod errors;
pub mod packed;

use super::api::{Api, Function, Type};
use super::enums::{self, Enum};
use super::{NOTICE, WIDTH, wrap};

/// The enumerations that a Python program sees; all other constants stay numbers.
const ENUMS: [&Enum; 7] = [
    &enums::NODE_STATE,
    &enums::MEMBER_STATUS,
    &enums::MERGE,
    &enums::KIND,
    &enums::CONSENSUS_CHANGE,
    &enums::VIEW_CHANGE,
    &enums::REPLY_STATUS,
];

/// What `_ffi.py` takes from ctypes.
const IMPORTS: [&str; 9] = [
    "POINTER", "c_char_p", "c_double", "c_int32", "c_int64", "c_size_t", "c_uint32", "c_uint64",
    "c_void_p",
];

/// `_constants.py`.
pub fn constants(api: &Api) -> String {
    let mut out = format!(
        "\"\"\"The numbers of ``cluster_gossip.h``, and the public \
         enumerations.\n\n{NOTICE}\n\"\"\"\n\n\
         from __future__ import annotations\n\nfrom enum import IntFlag\n\nfrom ._open_enum \
         import OpenEnum\n\n"
    );
    for constant in enums::others(api, &ENUMS) {
        out += &wrap(&constant.doc, "#: ");
        out +=
            &format!("{} = {}\n", constant.name.trim_start_matches("GOSSIP_"), constant.digits());
    }
    for each in ENUMS {
        let base = if each.is_mask { "IntFlag" } else { "OpenEnum" };
        out += &format!("\n\nclass {}({base}):\n    \"\"\"{}\"\"\"\n\n", each.name, each.doc);
        // An IntFlag has a name for 0 already.
        if let Some(zero) = each.zero.filter(|_| !each.is_mask) {
            out += &format!("    #: {zero}\n    NONE = 0\n");
        }
        for member in each.members(api) {
            out += &wrap(&member.doc, "    #: ");
            // The formatter wants 0x3FF0, not 0x3ff0.
            let digits = member.constant.digits().to_uppercase().replace('X', "x");
            out += &format!("    {} = {digits}\n", member.name);
        }
    }
    out
}

/// `_ffi.py`.
pub fn declarations(api: &Api) -> String {
    let mut out = format!(
        "\"\"\"The functions of ``cluster_gossip.h`` with their ctypes \
         types.\n\n{NOTICE}\n\"\"\"\n\n\
         from __future__ import annotations\n\n\
         from ctypes import (\n    {},\n)\n\
         from typing import Any, Dict, Tuple\n\n\
         #: name -> (type of the result, types of the arguments)\n\
         FUNCTIONS: Dict[str, Tuple[Any, Tuple[Any, ...]]] = {{\n",
        IMPORTS.join(",\n    ")
    );
    for function in &api.functions {
        let arguments: Vec<_> = function.parameters.iter().map(|(_, ty)| argument(*ty)).collect();
        // A tuple of one has a comma at its end.
        let comma = if arguments.len() == 1 { "," } else { "" };
        let (result, arguments) = (result(function), arguments.join(", ") + comma);
        out += &wrap(&function.doc, "    # ");
        let line = format!("    \"{}\": ({result}, ({arguments})),", function.name);
        if line.len() <= WIDTH {
            out += &(line + "\n");
            continue;
        }
        let mut tuple = format!("        ({arguments}),");
        if tuple.len() > WIDTH {
            let rows = arguments.replace(", ", ",\n            ");
            tuple = format!("        (\n            {rows},\n        ),");
        }
        out += &format!("    \"{}\": (\n        {result},\n{tuple}\n    ),\n", function.name);
    }
    out + "}\n"
}

fn result(function: &Function) -> String {
    // ctypes turns a c_char_p into the bytes before the first NUL. A text with a length may contain
    // NULs.
    let has_length = function.parameters.iter().any(|(_, ty)| *ty == Type::NumberOut("usize"));
    match function.result {
        Type::Text if has_length => "c_void_p".into(),
        other => argument(other),
    }
}

fn argument(ty: Type) -> String {
    match ty {
        Type::Void => "None".into(),
        Type::Number(name) => c_type(name).into(),
        Type::NumberOut(name) => format!("POINTER({})", c_type(name)),
        Type::Id(_) => "c_uint64".into(),
        Type::IdOut(_) => "POINTER(c_uint64)".into(),
        Type::Text => "c_char_p".into(),
        Type::Buffer | Type::Bytes | Type::Object(_) | Type::Callback => "c_void_p".into(),
        Type::ObjectOut(_) => "POINTER(c_void_p)".into(),
    }
}

fn c_type(number: &str) -> &'static str {
    match number {
        "i32" => "c_int32",
        "u32" => "c_uint32",
        "i64" => "c_int64",
        "u64" => "c_uint64",
        "usize" => "c_size_t",
        "f64" => "c_double",
        _ => panic!("{number} has no type in ctypes"),
    }
}
