//! The code of the protobuf messages, from `proto/`.
//!
//! It is committed, so that crates that use the library build no protobuf compiler.

use std::path::Path;

use prost_build::Module;

/// Package and path of each file.
const FILES: [(&str, &str); 3] = [
    ("cluster", "src/wire/proto/cluster.rs"),
    ("cluster.gossip", "src/wire/proto/cluster.gossip.rs"),
    ("cluster_gossip", "src/wire/proto/cluster_gossip.rs"),
];

/// Path and text of each file.
pub(crate) fn files() -> Vec<(&'static str, String)> {
    let folder = Path::new(crate::ROOT).join("proto");
    let sources = ["cluster.proto", "cluster_gossip.proto", "gossip.proto"];
    let descriptors = protox::compile(sources, [folder]).expect("proto/*.proto compile");
    let mut config = prost_build::Config::new();
    // Sorted maps, so that equal states have equal encodings.
    config.btree_map(["."]);
    let files = descriptors
        .file
        .into_iter()
        .map(|file| (Module::from_protobuf_package_name(file.package()), file));
    let code = config.generate(files.collect()).expect("code for proto/*.proto");
    let text = |package| code[&Module::from_protobuf_package_name(package)].clone();
    FILES.iter().map(|(package, path)| (*path, text(package))).collect()
}
