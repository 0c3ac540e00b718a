use ConfigFormat::{Dotenv, Json, Toml, Yaml};

use super::*;

const KEY: &str = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";

fn load(format: ConfigFormat, section: &str, text: &str) -> Result<Config> {
    let variables = |name: &str| (name == "POD").then(|| "web-1".to_owned());
    let mut config = Config::new();
    config.read_document(&Document { name: "f", text, format, section }, &variables)?;
    Ok(config)
}

const TOML: &str = r#"
[app]
id = "shop-api"
[app.gossip]
name = "${POD}"
zone = "Z\u00FCrich"
seeds = ["a:1", "[::1]:2"]
rumors = false
max_members = 1_000
tags = { version = 1.10, country = "no" }
"#;

const YAML: &str = r#"
password: !vault secret
first: &first {rumors: off, max_members: 5}
second: &second {rumors: on, seeds: [a:1, "[::1]:2"]}
app:
  id: shop-api
  gossip.zone: "Z\xFCrich"
  gossip:
    max_members: 1000
    <<: [*first, *second]
    id: ~
    name: >
      ${POD}
    tags: {version: 1.10, country: no}
---
other: document
"#;

const JSON: &str = r#"{ // A comment
  "id": "shop-api",
  "app.gossip": {
    "Name": "${NONE:-web-1}", "Zone": "Z\u00fcrich", "Seeds": ["a:1", "[::1]:2"], "Id": null,
    "Rumors": false, "MaxMembers": 1000, "Tags": {"version": 1.10, "country": "no"},
  }
}"#;

const DOTENV: &str = r#"
ID=shop-api
not a variable
CERTIFICATE="first \" line
CLUSTER_GOSSIP_ID=inside-another-value
"
# CLUSTER_GOSSIP_ID='commented out
SEED=a:1
UNRELATED=${NONE}
STRAY="quote
CLUSTER_GOSSIP_RUMORS=false # A comment
export CLUSTER_GOSSIP_NAME="$POD"
CLUSTER_GOSSIP_ZONE = 'Zürich'
CLUSTER_GOSSIP_SEEDS="${SEED}\n[::1]:2"
CLUSTER_GOSSIP_MAX_MEMBERS=5
CLUSTER_GOSSIP_MAX_MEMBERS=1000
CLUSTER_GOSSIP_LIBRARY=/x
CLUSTER_GOSSIP_TAGS=version=1.10,country=no"#;

#[test]
fn every_format_loads_only_its_section() {
    let expected = "name=web-1\nzone=Zürich\nseeds=a:1,[::1]:2\nrumors=off\nmax_members=1000\n\
                    tags=version=1.10,country=no";
    let expected = format!("{:?}", Config::from_text(expected).unwrap());
    for (format, text) in [(Toml, TOML), (Yaml, YAML), (Json, JSON), (Dotenv, DOTENV)] {
        for text in [text.to_owned(), format!("\u{feff}{}", text.replace('\n', "\r\n"))] {
            let config = load(format, if format == Dotenv { "" } else { "app.gossip" }, &text);
            let config = config.unwrap_or_else(|error| panic!("{format:?}: {error}"));
            assert_eq!(format!("{config:?}"), expected, "{format:?}");
            assert_eq!(config.warnings(), [""; 0]);
        }
    }
}

#[test]
fn strings_are_literal_except_for_variables() {
    let config = load(Yaml, "nodes.1", "nodes: [a, {name: '$POD #1; $${POD}'}]").unwrap();
    assert_eq!(config.get("name").unwrap(), "$POD #1; ${POD}");
    assert!(load(Yaml, "", "id: '{{ host }}'").unwrap().warnings()[0].contains("placeholder"));
    assert_eq!(load(Dotenv, "", "A=1").unwrap().warnings(), ["f has no settings"]);
}

#[test]
fn yaml_brackets_need_no_indentation() {
    let text = "a: [\nx,\n'y'\n]\ng:\n  tags: {\n    role: 'web'\n  }\n  zone: eu";
    let config = load(Yaml, "g", text).unwrap();
    assert_eq!(config.get("tags").unwrap(), "role=web");
    assert_eq!(config.get("zone").unwrap(), "eu");
    assert!(load(Yaml, "g", "g:\n  seeds: ['a:1',\n  zone: eu").is_err());
}

#[test]
fn dotenv_tags_have_the_syntax_of_the_variable() {
    for tags in ["a:b,c:d", "\"a=b c=d\"", "a=\"b\",c=d"] {
        let config = load(Dotenv, "", &format!("CLUSTER_GOSSIP_TAGS={tags}")).unwrap();
        assert_eq!(config.get("tags").unwrap(), "a=b,c=d", "{tags}");
    }
}

#[test]
fn dotted_keys_in_inline_tables_do_not_overflow_a_small_stack() {
    let text = format!("a={}1{}", format!("{{{}a=", "a.".repeat(60)).repeat(60), "}".repeat(60));
    let thread = std::thread::Builder::new().stack_size(128 << 10);
    let check = move || assert!(load(Toml, "", &text).unwrap_err().message().contains("nested"));
    thread.spawn(check).unwrap().join().unwrap();
}

#[test]
fn errors_name_the_line_and_hide_keys() {
    for (format, section, text, cause) in [
        (Yaml, "g", "g:\n  bootstrap_timeout: 30", "30 has no unit"),
        (Yaml, "g", "g:\n  id: !ENV HOSTNAME", "YAML tag \"!ENV\""),
        (Yaml, "g", "g:\n  seed: a", "did you mean seeds"),
        (Yaml, "g", "g:\n  id: ${NONE}", "NONE, which is unset"),
        (Yaml, "g", "g:\n  id: [KEY]", "has a list"),
        (Yaml, "g", "g:\n  tags: {a: 'b,c=d'}", "a comma"),
        (Yaml, "g", "g: {id: a}\n--- {g: {id: b}}", "document on line 1"),
        (Yaml, "g", "\ng: KEY", "must be a map"),
        (Yaml, "", "id: a\nid: b", "also set on line 1"),
        (Yaml, "", "id: a\ng: {id: b}", "specify the section"),
        (Yaml, "", "a: &a\n  b: *a", "contains it"),
        (Yaml, "", "id: a\nkeys: KEY: b", "invalid YAML"),
        (Toml, "g", "[g]\nkeys = KEY", "invalid TOML"),
        (Toml, "g", "[g]\ngossip_fanout = 0", "outside the range"),
        (Json, "", "{\n\"keys\": KEY}", "invalid JSON"),
        (Json, "", "{\n\"KEY\": 1}", "no setting"),
        (Dotenv, "", "A=1\nCLUSTER_GOSSIP_KEYS=\"KEY", "unclosed quote"),
        (Dotenv, "", "A=1\nCLUSTER_GOSSIP_SEED=a", "did you mean seeds"),
    ] {
        let text = text.replace("KEYS", "keys").replace("KEY", KEY);
        let error = load(format, section, &text).expect_err(&text);
        let message = error.message();
        assert!(message.starts_with("f: line 2: ") && message.contains(cause), "{text}: {error}");
        assert!(!message.contains(&KEY[4..12]), "{error}");
    }
    let error = load(Toml, "app.Gossip", TOML).unwrap_err();
    assert!(error.message().ends_with("include \"gossip\""), "{error}");
}

#[test]
fn nesting_and_expansion_are_limited() {
    let nested = format!("{}{}", "[".repeat(70), "]".repeat(70));
    let aliases = |value: &str| {
        let line = |i: usize| format!("- &a{} {}\n", i + 1, value.replace('*', &format!("*a{i}")));
        format!("- &a0 x\n{}", (0..100).map(line).collect::<String>())
    };
    for (format, text, cause) in [
        (Json, nested.clone(), "nested"),
        (Toml, format!("a = {nested}"), "nested"),
        (Yaml, nested, "nested"),
        (Yaml, aliases("[*]"), "nested"),
        (Yaml, aliases("[*, *, *]"), "aliases expand"),
        (Dotenv, format!("A={}\n{}", "x".repeat(60_000), "B=$A\n".repeat(300)), "variables expand"),
        (Dotenv, format!("A={}\n{}", "x".repeat(60_000), "B=$A$A\n".repeat(300)), "expand to"),
    ] {
        let error = load(format, "", &text).unwrap_err();
        assert!(error.message().contains(cause), "{format:?}: {error}");
    }
}

#[test]
fn format_follows_the_last_known_extension() {
    let names = ["a/.env", ".env.local", ".env.YML", "app.json.dist", "a.toml/app.conf", "json"];
    let formats = names.map(|name| ConfigFormat::of_path(name.as_ref()));
    assert_eq!(formats, [Some(Dotenv), Some(Dotenv), Some(Yaml), Some(Json), None, None]);
}
