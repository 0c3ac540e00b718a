//! Gives a test a process of its own. Threads, descriptors and handles belong to the process, so a
//! test cannot count them while other tests open nodes.

use std::process::Command;

/// Is set in the process of a single test.
const CHILD: &str = "CLUSTER_GOSSIP_TEST_ALONE";

/// Runs the calling test again in a new process, where it calls `test`.
///
/// Returns the standard error of that process, and `None` inside of it.
pub(crate) fn alone(test: impl FnOnce()) -> Option<String> {
    alone_with(&[], test)
}

/// [`alone`] with further variables in the environment of the process.
pub(crate) fn alone_with(variables: &[(&str, &str)], test: impl FnOnce()) -> Option<String> {
    if std::env::var_os(CHILD).is_some() {
        test();
        return None;
    }
    // The harness names a test's thread after the test.
    let name = std::thread::current().name().expect("a test's thread").to_owned();
    let child = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", &name, "--nocapture", "--include-ignored"])
        .env(CHILD, "1")
        .envs(variables.iter().copied())
        .output()
        .unwrap();
    let [out, errors] = [child.stdout, child.stderr].map(|text| String::from_utf8(text).unwrap());
    assert!(child.status.success() && out.contains(" 1 passed"), "{out}\n{errors}");
    Some(errors)
}
