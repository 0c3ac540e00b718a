//! Committed files that are generated from the source match the output of `make generate`.

use crate::ROOT;

#[test]
fn committed_files_are_as_generated() {
    let committed = |path| std::fs::read_to_string(format!("{ROOT}/{path}")).unwrap_or_default();
    let files = crate::files();
    let stale: Vec<_> = files
        .iter()
        .filter(|(path, text)| committed(path) != *text)
        .map(|(path, _)| path)
        .collect();
    assert!(stale.is_empty(), "run `make generate`: {stale:?}");
}
