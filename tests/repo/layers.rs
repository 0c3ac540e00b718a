//! Reads the imports of `src/`. Fails on an import from a higher layer, on an import from a higher
//! room of a layer, and on files that import each other in a circle. The last rule also applies to
//! `cli/src/`.
//!
//! Imports of test modules do not count. A re-exported item counts as one of the file that defines
//! it. A file may import the type that it implements from a `mod.rs` above it, because the methods
//! of a large type are in several files.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// The layers of `src/`, top to bottom. A file uses its own layer and those below.
const LAYERS: [&str; 12] = [
    "ffi",
    "runtime",
    "engine",
    "store",
    "wire",
    "config",
    "seal",
    "collections",
    "model",
    "error",
    "time",
    "lock",
];

/// The rooms of a layer, top to bottom, as in the table of its `mod.rs`. A room uses those below.
const ROOMS: [(&str, &[&str]); 3] = [
    ("runtime", &["api", "task", "net", "host"]),
    (
        "engine",
        &[
            "input",
            "report",
            "lifecycle",
            "messaging",
            "coordination",
            "discovery",
            "detector",
            "rumor",
            "sync",
            "membership",
            "address",
            "context",
            "members",
            "log",
            "link",
            "pace",
            "telemetry",
        ],
    ),
    (
        "store",
        &[
            "messages",
            "services",
            "leaders",
            "drains",
            "orders",
            "redaction",
            "rejected",
            "roster",
            "owners",
            "goal",
            "announced",
            "flush",
            "consensus",
            "export",
            "events",
            "shared",
            "merge",
            "entries",
            "members",
            "news",
            "alerts",
            "statistics",
        ],
    ),
];

/// The files in the root of the engine. All rooms may use them, and the engine has no others
/// without a rank.
const ENGINE_ROOT: [&str; 5] = ["drain", "effects", "interface", "timers", "tuning"];

/// The rooms whose `state.rs` the engine's context carries for them. Such a file cannot use the
/// context in turn, because that would be a circle.
const CARRIED_STATES: [&str; 2] = ["membership", "address"];

/// The names in the path of a module, `["store", "members"]`, or of an item in one.
type Names = Vec<String>;

/// Each module with the modules that it imports.
type Imports = BTreeMap<Names, BTreeSet<Names>>;

pub(crate) fn is_ident(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// Adds the paths of a `use` tree that begins at `text`, such as `a::{b, c::d}`. Returns the rest.
fn read_tree<'a>(mut text: &'a str, prefix: &Names, paths: &mut Vec<Names>) -> &'a str {
    let mut path = prefix.clone();
    loop {
        text = text.trim_start();
        if let Some(group) = text.strip_prefix('{') {
            text = group;
            while !text.is_empty() && !text.starts_with('}') {
                let rest = read_tree(text, &path, paths);
                text = rest
                    .find([',', '}'])
                    .map_or("", |at| &rest[at..])
                    .trim_start_matches(',')
                    .trim_start();
            }
            return text.strip_prefix('}').unwrap_or(text);
        }
        let end = text.find(|c| !is_ident(c)).unwrap_or(text.len());
        match &text[..end] {
            "super" => drop(path.pop()),
            name => path.push(name.to_string()),
        }
        text = &text[end..];
        match text.strip_prefix("::") {
            Some(rest) => text = rest,
            None => {
                paths.push(path);
                return text;
            }
        }
    }
}

/// The code of a file without tests and comments. Each visibility is a plain `pub`.
fn code_of(source: &str) -> String {
    let source = source.split("#[cfg(test)]\nmod tests {").next().unwrap_or(source);
    let is_code = |line: &&str| !line.trim_start().starts_with("//");
    let code: String = source.lines().filter(is_code).map(|line| line.to_owned() + "\n").collect();
    let mut parts = code.split("pub(");
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |code, part| code + "pub" + part.split_once(')').map_or("", |(_, rest)| rest))
}

fn read_sources(dir: &Path, module: &Names, sources: &mut BTreeMap<Names, String>) {
    for entry in std::fs::read_dir(dir)
        .expect("a folder of src/")
        .map(|entry| entry.expect("an entry").path())
    {
        let name = entry.file_stem().and_then(|name| name.to_str()).expect("UTF-8").to_string();
        let child = match name.as_str() {
            "tests" | "testing" => continue,
            "mod" | "lib" | "main" => module.clone(),
            _ => [&module[..], &[name]].concat(),
        };
        if entry.is_dir() {
            read_sources(&entry, &child, sources);
        } else if entry.extension().is_some_and(|extension| extension == "rs") {
            let source = std::fs::read_to_string(&entry).expect("a source file");
            sources.insert(child, code_of(&source));
        }
    }
}

/// The code of each module of `src/`, without tests and comments.
pub(crate) fn sources() -> BTreeMap<Names, String> {
    sources_in("src")
}

fn sources_in(dir: &str) -> BTreeMap<Names, String> {
    let mut files = BTreeMap::new();
    read_sources(&Path::new(env!("CARGO_MANIFEST_DIR")).join(dir), &Vec::new(), &mut files);
    files
}

/// The source files, and the items that they re-export.
struct Sources {
    files: BTreeMap<Names, String>,
    /// From the path of a re-exported item to that of its origin.
    origins: BTreeMap<Names, Names>,
}

impl Sources {
    fn read(dir: &str) -> Sources {
        let mut sources = Sources { files: sources_in(dir), origins: BTreeMap::new() };
        for (module, code) in &sources.files {
            for statement in code.split("pub use ").skip(1) {
                let end = statement.find(';').expect("the end of a use");
                for origin in sources.paths_in(module, &statement[..end]) {
                    let name = origin.last().expect("a name").clone();
                    sources.origins.insert([&module[..], &[name]].concat(), origin);
                }
            }
        }
        sources
    }

    /// All paths in the code of a module that lead to modules of `src/`, from the crate's root.
    fn paths_in(&self, module: &Names, code: &str) -> Vec<Names> {
        let mut starts = vec![("crate".to_owned(), Vec::new())];
        if let Some((_, parent)) = module.split_last() {
            starts.push(("super".to_owned(), parent.to_vec()));
        }
        let is_child = |other: &&Names| other.split_last().is_some_and(|(_, up)| up == &module[..]);
        for child in self.files.keys().filter(is_child) {
            starts.push((child[module.len()].clone(), child.clone()));
        }
        let mut paths = Vec::new();
        for (name, prefix) in starts {
            let name = name + "::";
            for (at, _) in code.match_indices(&name) {
                if !code[..at].ends_with(|c| is_ident(c) || c == ':') {
                    read_tree(&code[at + name.len()..], &prefix, &mut paths);
                }
            }
        }
        paths
    }

    /// The module that defines what a path names, and the name of the item there.
    fn resolve(&self, mut path: Names) -> (Names, Option<String>) {
        loop {
            let is_module = |len: &usize| self.files.contains_key(&path[..*len]);
            let len = (0..=path.len()).rev().find(is_module).expect("lib.rs");
            match path.get(..=len).and_then(|item| self.origins.get(item)) {
                Some(origin) => path = [origin, &path[len + 1..]].concat(),
                None => return (path[..len].to_vec(), path.get(len).cloned()),
            }
        }
    }

    fn imports(&self) -> Imports {
        let import = |(module, code): (&Names, &String)| {
            let uses = code.split("pub use ").enumerate().map(|(i, part)| match i {
                0 => part,
                _ => part.split_once(';').map_or("", |(_, rest)| rest),
            });
            let mut found = BTreeSet::new();
            for path in self.paths_in(module, &uses.collect::<String>()) {
                let (of, item) = self.resolve(path);
                let implements = item.is_some_and(|item| code.contains(&format!("impl {item} {{")));
                if of != *module && !(implements && module.starts_with(&of)) {
                    found.insert(of);
                }
            }
            (module.clone(), found)
        };
        self.files.iter().map(import).collect()
    }
}

/// The imports as lines for a message.
fn show(imports: &Imports) -> String {
    let arrow =
        |(from, to): (&Names, &Names)| format!("  {} -> {}\n", from.join("::"), to.join("::"));
    imports.iter().flat_map(|(from, all)| all.iter().map(move |to| arrow((from, to)))).collect()
}

/// Fails if an import leads to a lower rank, that is upward. Modules without a rank do not count.
fn assert_only_downward(rank: impl Fn(&Names) -> Option<usize>) {
    let mut upward = Sources::read("src").imports();
    for (from, all) in &mut upward {
        all.retain(|to| rank(from).zip(rank(to)).is_some_and(|(from, to)| to < from));
        if *from == ["engine", "context"] {
            all.retain(|to| !CARRIED_STATES.iter().any(|room| *to == ["engine", room, "state"]));
        }
    }
    assert!(upward.values().all(BTreeSet::is_empty), "upward imports:\n{}", show(&upward));
}

#[test]
fn layers_import_only_lower_layers() {
    assert_only_downward(|module| {
        let layer = module.first()?;
        Some(LAYERS.iter().position(|known| known == layer).expect("a layer in LAYERS"))
    });
}

#[test]
fn rooms_import_only_lower_rooms() {
    for (layer, rooms) in ROOMS {
        assert_only_downward(|module| match &module[..] {
            [of, room, ..] if of == layer => rooms.iter().position(|known| known == room),
            _ => None,
        });
    }
}

#[test]
fn each_part_of_the_engine_and_the_store_has_a_rank() {
    for module in Sources::read("src").files.keys() {
        if let [layer, part, ..] = &module[..]
            && (layer == "engine" || layer == "store")
        {
            let (_, rooms) = ROOMS.iter().find(|(name, _)| name == layer).expect("in ROOMS");
            let root = ENGINE_ROOT.iter().filter(|_| layer == "engine");
            let is_known = rooms.iter().chain(root).any(|known| known == part);
            assert!(is_known, "move src/{layer}/{part} into a room, or add it to ROOMS");
        }
    }
}

#[test]
fn files_import_each_other_in_no_circle() {
    assert_no_cycles("src");
}

#[test]
fn cli_has_no_import_cycles() {
    assert_no_cycles("cli/src");
}

fn assert_no_cycles(dir: &str) {
    let mut left = Sources::read(dir).imports();
    let count = left.values().map(BTreeSet::len).sum::<usize>();
    assert!(count > 2 * left.len(), "the imports of {dir} were not found");
    // Remove files that import no other, and files that no other imports, until only circles
    // remain.
    loop {
        let before = left.len();
        let imported: BTreeSet<Names> = left.values().flatten().cloned().collect();
        left.retain(|module, all| !all.is_empty() && imported.contains(module));
        if left.len() == before {
            break;
        }
        let names: BTreeSet<Names> = left.keys().cloned().collect();
        left.values_mut().for_each(|all| all.retain(|module| names.contains(module)));
    }
    assert!(left.is_empty(), "files that import each other:\n{}", show(&left));
}
