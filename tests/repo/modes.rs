//! Keeps each mode of the engine in one place. Other rooms ask a named question, so that one file
//! shows all that the mode changes.

use crate::layers::{is_ident, sources};

/// Whether code has a name that is neither part of a longer one, nor that of another method.
fn has_name(code: &str, name: &str) -> bool {
    code.match_indices(name).any(|(at, _)| {
        let is_end = name.starts_with(is_ident) && code[..at].ends_with(is_ident);
        !is_end && !code[at + name.len()..].starts_with(|c| is_ident(c) || c == '(')
    })
}

/// Fails if the engine has one of `names` outside of the modules in `homes`, or not at all.
fn assert_only_in(homes: &[&str], names: &[&str], advice: &str) {
    let sources = sources();
    for name in names {
        let users = sources
            .iter()
            .filter(|(path, code)| path.starts_with(&["engine".into()]) && has_name(code, name));
        let users: Vec<String> = users.map(|(path, _)| path[1..].join("/")).collect();
        assert!(!users.is_empty(), "the engine has no `{name}`; update this test");
        let is_home = |user: &str| {
            homes.iter().any(|home| user == *home || user.starts_with(&format!("{home}/")))
        };
        let strays: Vec<&String> = users.iter().filter(|user| !is_home(user)).collect();
        assert!(strays.is_empty(), "`{name}` in {strays:?}: {advice}");
    }
}

#[test]
fn only_pace_and_rumor_read_load_and_surge() {
    let names = [".load", ".surge", "LoadMeter", "SurgeMeter"];
    assert_only_in(&["pace", "rumor"], &names, "add a question to pace/questions.rs");
}

#[test]
fn only_the_input_asks_for_the_role() {
    let advice = "decide in input/, or follow a rule of members/role.rs";
    // The empty path is `Engine` itself.
    let names = ["Role::Member", "Role::Observer", ".observes()", "settings.observer"];
    assert_only_in(&["", "input", "members/role"], &names, advice);
    // The state of an observer shows the role too.
    assert_only_in(&["membership/follow"], &[".following"], advice);
}
