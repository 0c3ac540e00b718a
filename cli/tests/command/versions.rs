//! The version column of `members`.

use super::*;

#[test]
fn members_shows_versions_of_members_that_have_just_started() {
    let (_nodes, seed) = cluster(&Config::new().cluster("cli-versions"));
    let version = env!("CARGO_PKG_VERSION");
    let members = json(&["-a", &seed, "--json", "members"]);
    assert_eq!([&members[0]["version"], &members[1]["version"]], [version; 2]);
    let described = json(&["-a", &seed, "--json", "describe"]);
    assert_eq!(described["members"][0]["version"], version);
    let table = text(&["-a", &seed, "members"]);
    let column = table.find("VERSION").unwrap();
    assert!(table.lines().skip(1).all(|row| row[column..].starts_with(version)), "{table}");
}
