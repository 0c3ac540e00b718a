//! `_error_classes.py`: one exception class for each status.

use crate::api::Api;
use crate::{NOTICE, enums, wrap};

/// The builtin exception that means the same as a status.
fn builtin(status: &str) -> Option<&'static str> {
    Some(match status {
        "INVALID_ARGUMENT" | "INVALID_HANDLE" | "UNKNOWN_SETTING" | "BAD_SETTING" | "NOT_LIVE"
        | "RESERVED_KEY" | "INVALID_KEY" | "VALUE_TOO_LARGE" => "ValueError",
        "CLOSED" | "WOULD_DEADLOCK" | "FORKED" | "PANIC" | "FAILED" => "RuntimeError",
        "BIND" | "ADVERTISE" | "NO_RESOURCES" => "OSError",
        "TIMEOUT" => "builtins.TimeoutError",
        "NOT_FOUND" => "KeyError",
        "WRONG_TYPE" => "TypeError",
        "NOT_SUPPORTED" => "NotImplementedError",
        _ => return None,
    })
}

/// The text of `_error_classes.py`.
pub fn classes(api: &Api) -> String {
    let (mut names, mut classes, mut table) = (Vec::new(), String::new(), String::new());
    for constant in &api.constants {
        let Some(status) = constant.name.strip_prefix("GOSSIP_ERR_") else { continue };
        let name = enums::pascal(status) + "Error";
        let base = builtin(status).map(|base| format!(", {base}")).unwrap_or_default();
        classes += &format!(
            "class {name}(GossipError{base}):\n    \"\"\"{} ({}).\n\n{}    \"\"\"\n\n    \
             __module__ = GossipError.__module__\n\n\n",
            constant.name,
            constant.value,
            wrap(&constant.doc, "    ")
        );
        table += &format!("    {}: {name},\n", constant.value);
        names.push(format!("    \"{name}\",\n"));
    }
    names.sort();
    format!(
        r#""""One exception class for each status of the library.

{NOTICE}
"""

from __future__ import annotations

import builtins

from ._error_base import GossipError

__all__ = [
{}]


{classes}BY_STATUS: dict[int, type[GossipError]] = {{
{table}}}
"#,
        names.concat()
    )
}
