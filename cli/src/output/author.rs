//! The member ID of a command such as `share`, which names its user and host.
//!
//! A shared value keeps its writer's ID, on the wire and in files. So the author outlasts the
//! command, and members of any release pass it on.

use std::hash::{BuildHasher, RandomState};

/// Maximum number of bytes of the user and of the host. The ID counts against `max_value_size`.
const PART_MAX: usize = 48;

/// Number of random digits, which keep the IDs of one author's commands apart.
const DIGITS: usize = 12;

/// Who runs this command: `alice@web1`.
pub fn current() -> String {
    let part = |text: Option<String>| {
        let text = text.unwrap_or_default().replace(|c: char| c.is_control(), "");
        let text = &text[..text.floor_char_boundary(PART_MAX)];
        if text.is_empty() { "unknown".to_owned() } else { text.to_owned() }
    };
    // The domain is the same for most hosts of a cluster.
    let host = host().map(|host| host.split('.').next().unwrap_or_default().to_owned());
    format!("{}@{}", part(variable("SUDO_USER").or_else(user)), part(host))
}

/// A unique member ID for a command of `author`.
pub fn new_id(author: &str) -> String {
    let random = RandomState::new().hash_one(std::process::id()) >> (64 - 4 * DIGITS);
    format!("{author}#{random:0DIGITS$x}")
}

/// The author and the random digits, if this is the ID of a command.
pub fn split(id: &str) -> Option<(&str, &str)> {
    id.rsplit_once('#').filter(|(author, digits)| {
        author.contains('@')
            && digits.len() == DIGITS
            && digits.bytes().all(|digit| digit.is_ascii_hexdigit())
    })
}

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

/// Cron and containers often set no `USER`, and a container's user may have no name.
#[cfg(unix)]
fn user() -> Option<String> {
    let uid = nix::unistd::getuid();
    let named = || Some(nix::unistd::User::from_uid(uid).ok()??.name);
    variable("USER").or_else(named).or_else(|| Some(uid.to_string()))
}

#[cfg(unix)]
fn host() -> Option<String> {
    nix::unistd::gethostname().ok()?.into_string().ok()
}

#[cfg(not(unix))]
fn user() -> Option<String> {
    variable("USERNAME")
}

#[cfg(not(unix))]
fn host() -> Option<String> {
    variable("COMPUTERNAME")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn id_is_unique_and_names_its_author() {
        let ids = [(); 2].map(|()| new_id("a#b@web1"));
        assert_ne!(ids[0], ids[1]);
        assert_eq!(split(&ids[0]).unwrap().0, "a#b@web1");
        for other in ["web#0123456789ab", "a@web1#1", "a@web1"] {
            assert_eq!(split(other), None);
        }
    }
}
