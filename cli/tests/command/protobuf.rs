//! The fields of protobuf messages, in the CLI and on the dashboard.

use cluster_gossip::Value as Stored;
use prost_reflect::prost::Message;
use prost_reflect::prost_types::field_descriptor_proto::Type;
use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, EnumValueDescriptorProto, FieldDescriptorProto,
    FileDescriptorProto, FileDescriptorSet,
};
use serde_json::json;

use super::scripts::Shop;
use super::*;

const BY_NUMBER: &str = r#"{"1": "Zürich", "2": 0.75, "3": 1}"#;
const BY_NAME: &str = r#"{"zone": "Zürich", "cpu": 0.75, "state": "BUSY", "draining": false}"#;

fn load() -> Stored {
    let bytes = b"\x0a\x07Z\xc3\xbcrich\x11\0\0\0\0\0\0\xe8\x3f\x18\x01".to_vec();
    Stored::Message { type_url: "type.googleapis.com/shop.Load".into(), bytes }
}

/// Writes the descriptor set of `shop.Load`, and returns its path.
fn descriptor_set(folder: &Folder) -> String {
    let fields = [
        ("zone", Type::String),
        ("cpu", Type::Double),
        ("state", Type::Enum),
        ("draining", Type::Bool),
    ];
    let field = fields.into_iter().zip(1..).map(|((name, kind), number)| FieldDescriptorProto {
        name: Some(name.into()),
        number: Some(number),
        r#type: Some(kind.into()),
        type_name: (kind == Type::Enum).then(|| ".shop.State".into()),
        ..Default::default()
    });
    let value = ["IDLE", "BUSY"].into_iter().zip(0..).map(|(name, number)| {
        EnumValueDescriptorProto { name: Some(name.into()), number: Some(number), options: None }
    });
    let file = FileDescriptorProto {
        name: Some("shop.proto".into()),
        package: Some("shop".into()),
        syntax: Some("proto3".into()),
        message_type: vec![DescriptorProto {
            name: Some("Load".into()),
            field: field.collect(),
            ..Default::default()
        }],
        enum_type: vec![EnumDescriptorProto {
            name: Some("State".into()),
            value: value.collect(),
            ..Default::default()
        }],
        ..Default::default()
    };
    let path = folder.path("shop.binpb");
    std::fs::write(&path, FileDescriptorSet { file: vec![file] }.encode_to_vec()).unwrap();
    path
}

#[test]
fn cli_shows_fields_by_number_or_by_name() {
    let shop = Shop::open();
    shop.node.set("load", load()).unwrap();
    shop.node.append("loads", load(), 0).unwrap();
    let with_names = format!(" --descriptor-set {}", descriptor_set(&shop.folder));
    for (option, fields) in [("", BY_NUMBER), (&with_names, BY_NAME)] {
        for line in ["get load", "watch load --count 1", "journal loads"] {
            let output = shop.text(&format!("{line}{option}"));
            assert!(output.contains(&format!("shop.Load {fields}")), "{line}: {output}");
        }
        let entries: Value = shop.text(&format!("get load --json{option}")).parse().unwrap();
        assert_eq!(entries[0]["fields"], fields.parse::<Value>().unwrap());
        assert_eq!(entries[0]["value"]["type"], json!("type.googleapis.com/shop.Load"));
    }
    let source = shop.folder.write("shop.proto", "syntax = \"proto3\";");
    assert!(shop.errors(&format!("get --descriptor-set {source}"), 2).contains("protoc"));
}

#[test]
fn dashboard_shows_and_searches_fields() {
    let shop = Shop::open();
    shop.node.share("load", load()).unwrap();
    let path = descriptor_set(&shop.folder);
    for (options, fields) in [(&[][..], BY_NUMBER), (&["--descriptor-set", &path], BY_NAME)] {
        let (_server, address, signed_in) = serve(&shop.seed, options);
        let page: Value = http(&address, &signed_in, "/ui/shared?q=0.75").1.parse().unwrap();
        assert_eq!(page["rows"][0]["text"], fields);
    }
}

#[test]
fn share_refuses_a_malformed_message_for_a_key_that_holds_one() {
    let shop = Shop::open();
    shop.node.share("load", load()).unwrap();
    assert_eq!(shop.pipe("share load --file -", BY_NAME).status.code(), Some(2));
    assert_eq!(shop.shared("load"), Some(load()));
    assert!(shop.pipe("share load --file -", b"\x18\x01").status.success());
}
