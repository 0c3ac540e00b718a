use super::*;
use crate::config::table::ROWS;

const KEY: &str = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
const OTHER: &str = "//ECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";

fn variable(name: &str) -> Option<String> {
    let all = [("POD", "web-1"), ("EMPTY", ""), ("ODD", "a # \"b\" $POD"), ("TWO", "a:1 b:2")];
    all.iter().find(|pair| pair.0 == name).map(|pair| pair.1.into())
}

fn file(text: &str) -> Result<Config> {
    let mut config = Config::new();
    config.read_lines(text, Some(("f", &variable))).map(|()| config)
}

fn pairs(all: &[(&str, &str)]) -> Result<Config> {
    let mut config = Config::new();
    config.read_pairs(all, &variable).map(|()| config)
}

/// Each text must give this value, and nothing else.
#[track_caller]
fn means(name: &str, value: &str, texts: &[&str]) {
    let mut clean = Config::new();
    clean.set(name, value).unwrap();
    for text in texts {
        let config = file(text).unwrap_or_else(|e| panic!("{text:?}: {e}"));
        assert_eq!(format!("{config:?}"), format!("{clean:?}"), "{text:?}");
        assert_eq!(config.warnings(), [""; 0], "{text:?}");
    }
}

#[test]
fn names_quotes_and_comments_of_other_formats_are_read() {
    let texts = [
        "cluster=\"shop\"",
        "cluster = 'shop' # it's live",
        "cluster=\u{201c}shop\u{201d}",
        "cluster=shop # production",
        "cluster=shop\t#production",
        "cluster=shop ; production",
        "cluster=shop // production",
        "export CLUSTER_GOSSIP_CLUSTER=shop\nCLUSTER_GOSSIP_LIBRARY=/x",
        "CLUSTER=shop",
        "---\ngossip:\n  cluster: shop\n  id: null",
        "; a\r[gossip] # b\r// c\rcluster=shop\r",
        "# a\n\u{feff}cluster=shop\r\n\u{1a}",
    ];
    means("cluster", "shop", &texts);
    means("id", "", &["id=  # random", "id=# random", "id=\"\"", "id=${EMPTY:-}"]);
    means("log_level", "info", &["logLevel: Information", "log-level=INFO"]);
    means("log_level", "warn", &["log_level=WARNING"]);
    means("rumors", "off", &["rumors=false", "rumors: No", "rumors=\"0\""]);
    means("bind", "[::1]:1", &["bind=udp://[::1]:1/", "bind: [::1]:1", "bind=\"[::1]:1\""]);
}

#[test]
fn bare_values_of_the_releases_stay_whole() {
    for value in ["till 7", "till #7", "#7", "a#b", "it's", "a;b", "5$ off", "a$Bc", r"a\n", "x=y"]
    {
        means("name", value, &[&format!("name={value}")]);
    }
    means("id", "pod#1-%2F-{1A-2}", &["id=pod#1-%2F-{1A-2}"]);
    means("tags", r"dir=C:\data\", &["tags=dir=C:\\data\\\nrumors=on"]);
    means("tags", "a=1,seal=x", &["tags=a=1,seal=x", "[tags]\na=1\n'seal'=x"]);
    let config = file("tags=route=/u/{{id}}").unwrap();
    assert_eq!(
        (config.get("tags").unwrap(), config.warnings().len()),
        ("route=/u/{{id}}".into(), 1)
    );
    let path = r"C:\new keys\a";
    means("keys_file", path, &[&format!("keys_file={path}"), &format!("keys_file=\"{path}\"")]);
    for tags in ["a=hello world", "a=b=c", "a=#fff", "a=run --level=3", "a=x%20y%2F", "a=,b=1"] {
        means("tags", tags, &[&format!("tags={tags}")]);
    }
}

#[test]
fn quotes_protect_their_content() {
    means("name", "a # b", &["name=\"a # b\" # c", "name='a # b'"]);
    means("name", "\"a\" #b", &["name='\"a\" #b'", r#"name="\"a\" #b""#]);
    means("tags", "a=$POD,b=web-1", &["tags=a='$POD', b=$POD"]);
    means("name", "${POD}", &["name='${POD}'"]);
    means("tags", "a=b c=d # e", &["tags=a=\"b c=d # e\""]);
}

#[test]
fn lists_are_read_in_every_form() {
    let seeds = [
        "seeds=a:1 b:2",
        "seeds=udp://a:1; b:2, # all",
        "seeds = [\"a:1\", \"b:2\"]",
        "seeds = [\n  \"a:1\", # first\n  \"b:2\"\n]",
        "seeds:\n- a:1\n- \"b:2\"",
        "seeds =\n  a:1\n  b:2\nrumors=on",
        "seeds=a:1,\n  b:2",
        "seeds=a:1 \\\nb:2",
        "seeds=a:1\nseeds=b:2,a:1",
        "seeds=c:3\nseeds=\nseeds=a:1,b:2",
        "seeds=${TWO}",
    ];
    means("seeds", "a:1,b:2", &seeds);
    let tags = [
        "tags=role=web,\n  zone=1",
        "tags=role=web \\\nzone=1",
        "tags=role = \"web\", zone='1', # two",
        "tags=[\"role=web\", \"zone=1\"]",
        "tags = { role = \"web\", zone = 1 }",
        "tags: {\"role\": \"web\", \"zone\": 1}",
        "tags:\n  role: web\n  zone: 1\nrumors: on",
        "[gossip.tags]\nrole=web\nzone=1\n[more]\nrumors=on",
        "tags=role=db\ntags=zone=1,role=web",
    ];
    means("tags", "role=web,zone=1", &tags);
    for tags in ["a=b 1=c", "\"a=b 1=c\"", "a=b;1=c;", "a=b; 1=c", "a:b 1:c"] {
        let config = file(&format!("tags={tags}")).unwrap();
        assert_eq!((config.get("tags").unwrap(), config.warnings().len()), ("1=c,a=b".into(), 1));
    }
    let config = pairs(&[("CLUSTER_GOSSIP_SEEDS", "a:1 # first\nb:2\n")]).unwrap();
    assert_eq!(config.get("seeds").unwrap(), "a:1,b:2");
    let keys = file(&format!("keys=['{KEY}', '{OTHER}',]")).unwrap().settings().unwrap().keys;
    assert_eq!(keys.to_text(), format!("{KEY},{OTHER}"));
}

#[test]
fn variables_are_filled_in_once_and_only_in_files() {
    means("id", "web-1", &["id=${POD}", "id=$POD", "id=\"${POD:-x}\"", "id=${NONE:-web-1}"]);
    means("name", "a # \"b\" $POD", &["name=${ODD}"]);
    let error = Config::from_text("id=${POD}").unwrap_err();
    assert!(error.message().contains("only in settings files"), "{error}");
}

#[test]
fn ambiguous_lines_are_refused_with_their_cause() {
    for (text, cause) in [
        ("id=${NONE}", "variable NONE, which is unset"),
        ("id=$EMPTY", "variable EMPTY, which is unset"),
        ("id=${POD", "without its }"),
        ("id=${POD:?}", "in a form other than"),
        ("id=$(hostname)", "placeholder"),
        ("id=`hostname`", "placeholder"),
        ("id=%COMPUTERNAME%", "placeholder"),
        ("id=\"{{ .Name }}\"", "placeholder"),
        ("id=web-$host", "placeholder"),
        ("id=%H", "placeholder"),
        ("id={hostname}", "placeholder"),
        ("id=<%= @host %>", "placeholder"),
        ("id=#random", "may contain a comment"),
        ("cluster=shop# live", "may contain a comment"),
        ("cluster=shop #2 is live", "may contain a comment"),
        ("cluster => shop", "a separator"),
        (
            "[tags]\na=b\n\nseal=require",
            "line 5 contains seal, which could be a tag or the setting",
        ),
        ("tags=a=b,\n  id=7", "could be a tag or the setting"),
        ("tags=a=b \\\nseal=require", "could be a tag or the setting"),
        ("tags=a=b seal=require", "could be a tag or the setting"),
        (&format!("tags=a=b,keys={KEY}"), "an encryption key"),
        ("cluster=\"shop", "unmatched quote"),
        ("cluster=shop\"", "unmatched quote"),
        ("cluster=\"shop\" x", "unmatched quote"),
        ("cluster=shop;", "a separator"),
        ("cluster==shop", "a separator"),
        ("cluster=shop\u{200b}", "U+200B"),
        ("cluster=shop seeds=a:1", "setting seeds, which needs its own line"),
        ("seeds=a:1 ; primary", "is ambiguous"),
        ("tags=a=\"b,c\"", "a comma"),
        ("tags=a=\"b", "unclosed quote"),
        ("name: |", "after the colon"),
        ("{\"cluster\": \"shop\"}", "cannot be JSON"),
        ("CLUSTER_GOSSIP_SEED=a:1", "did you mean seeds"),
    ] {
        let error = file(&format!("; one\r{text}")).expect_err(text);
        assert!(error.message().starts_with("f: line 2: "), "{error}");
        assert!(error.message().contains(cause), "{text}: {error}");
    }
    for text in ["[cluster]\nname=shop", "labels:\n  name: a"] {
        assert!(file(text).unwrap_err().message().starts_with("f: line 2: name "), "{text}");
    }
    let error = file("[live]\ncluster=a\n[test]\ncluster=b").unwrap_err();
    assert!(error.message().starts_with("f: line 4: cluster has a different value on line 2"));
}

#[test]
fn doubtful_lines_give_a_warning() {
    let config = file("cluster=a\ncluster=b\ntags=dsn=host=a port=5").unwrap();
    assert_eq!(config.get("cluster").unwrap(), "b");
    assert_eq!(config.get("tags").unwrap(), "dsn=host=a port=5");
    assert_eq!(config.warnings()[0], "f: line 2: cluster overrides the value on line 1");
    assert!(config.warnings()[1].starts_with("f: line 3: tags: a value with several ="));
    assert!(Config::from_text("cluster=a\ncluster=b").unwrap().warnings().is_empty());
    assert_eq!(file("# cluster=a\n").unwrap().warnings(), ["f has no settings"]);
}

#[test]
fn later_text_replaces_lists_and_failed_one_changes_nothing() {
    let mut config = Config::from_text("seeds=a:1").unwrap();
    config.read_text("seeds=b:2").unwrap();
    config.read_text("seeds=c:3\nrumors=maybe").unwrap_err();
    assert_eq!(config.get("seeds").unwrap(), "b:2");
}

#[test]
fn value_by_name_stays_as_given() {
    let mut config = Config::new();
    for (name, value) in [("cluster", "\"a\" # b"), ("id", "${POD}"), ("tags", "a=b c=d")] {
        config.set(name, value).unwrap();
        assert_eq!(config.settings().map(|_| config.get(name).unwrap()).unwrap(), value);
    }
}

#[test]
fn variables_with_the_prefix_are_settings() {
    let config = pairs(&[
        ("CLUSTER_GOSSIP_CLUSTER", "\"shop\" # live\r"),
        ("CLUSTER_GOSSIP_ID", "${POD}"),
        ("CLUSTER", "other"),
        ("CLUSTER_GOSSIP_LIBRARY", "/x"),
        ("CLUSTER_GOSSIP_SERVICE_HOST", "10.0.0.1"),
        ("CLUSTER_GOSSIP_SEED_SERVICE_PORT_UDP", "4711"),
        ("CLUSTER_GOSSIP_PORT", "udp://10.0.0.1:4711"),
        ("CLUSTER_GOSSIP_PORT_4711_UDP_ADDR", "10.0.0.1"),
    ]);
    assert_eq!(format!("{:?}", config.unwrap()), r#"Config { cluster: "shop", id: "web-1" }"#);
    for (all, begin) in [
        (&[("CLUSTER_GOSSIP_PORT", "4711")][..], "CLUSTER_GOSSIP_PORT: there is no setting"),
        (
            &[("CLUSTER_GOSSIP_ID", "$(POD)")],
            "CLUSTER_GOSSIP_ID: id: \"$(POD)\" contains a placeholder",
        ),
        (&[("CLUSTER_GOSSIP_ID", "a"), ("cluster_gossip_id", "b")], "CLUSTER_GOSSIP_ID and"),
    ] {
        let error = pairs(all).unwrap_err();
        assert!(error.message().starts_with(begin), "{error}");
    }
}

#[test]
fn keys_file_is_read_in_every_form() {
    for form in [
        "\u{feff}A\r\nB\r\n",
        "# new\rA # today\rB;\r",
        "[\n  \"A\",\n  \"B\"\n]",
        "keys:\n- A\n- 'B' ; old",
        "export CLUSTER_GOSSIP_KEYS=\"A B\"",
    ] {
        let parts = form.replace("A", "\u{1}").replace("B", "\u{2}");
        let text = parts.replace('\u{1}', KEY).replace('\u{2}', OTHER);
        let keys = keys_of_file(&text).unwrap_or_else(|why| panic!("{form:?} {why}"));
        assert_eq!(keys.to_text(), format!("{KEY},{OTHER}"), "{form:?}");
    }
    for (text, cause) in [
        (format!("# a\n{}", &KEY[..43]), "invalid key on line 2 (43 characters)"),
        (format!("cluster=shop\nkeys={KEY}"), "a setting on line 1"),
        (format!("{KEY} ; {OTHER}"), "a key after a ;"),
        (format!("# {KEY}"), "contains no key"),
    ] {
        let why = keys_of_file(&text).unwrap_err();
        assert!(why.contains(cause) && !why.contains(&KEY[4..10]), "{why}");
    }
}

#[test]
fn no_error_shows_a_key() {
    let mut errors = 0;
    for around in ["{}", "{},{}", "['{}', 1]", "\"{}", "a:1 {}", "{} x", "${{}}", "b'{}'", "$(a){}"]
    {
        for key in [KEY, OTHER, &KEY[..43]] {
            let value = around.replace("{}", key);
            let by_row = ROWS.iter().flat_map(|row| {
                let line = file(&format!("{}={value}", row.name())).err();
                [line, Config::new().set(row.name(), &value).err()]
            });
            let variable = pairs(&[(&format!("{PREFIX}{value}"), "")]).err();
            for error in by_row.chain([file(&value).err(), variable]).flatten() {
                assert!(!error.message().contains(&KEY[4..12]), "{error}");
                errors += 1;
            }
        }
    }
    assert!(errors > 1000, "{errors}");
}

/// The text must give this value, and one warning that contains `cause`.
#[track_caller]
fn warns(text: &str, name: &str, value: &str, cause: &str) {
    let config = file(text).unwrap_or_else(|e| panic!("{text:?}: {e}"));
    assert_eq!(config.get(name).unwrap(), value, "{text:?}");
    assert!(matches!(config.warnings(), [one] if one.contains(cause)), "{:?}", config.warnings());
}

#[test]
fn texts_of_the_first_releases_keep_their_values_with_a_warning() {
    for line in [
        "name=US$NONE",
        "name=%PATH%",
        "name='til 5",
        "name==a",
        "name=a;",
        "name=a id=7",
        "id=web-$host",
        "id=%H",
        "id=#7",
        "cluster=shop# live",
        "tags=a=$(b)",
        "tags=a=b ; c",
    ] {
        let (name, value) = line.split_once('=').unwrap();
        warns(line, name, value, "taken literally");
        assert_eq!(Config::from_text(line).unwrap().get(name).unwrap(), value);
    }
    warns("cluster=\"shop\"\nname='til", "cluster", "\"shop\"", "f: line 2: name");
    let with_keys = format!("name=a keys={KEY}");
    for text in ["name='til\nid=${NONE}", "id: %H", "state_file=$(a)", "seeds=a:1 ; b", &with_keys]
    {
        file(text).expect_err(text);
    }
}

#[test]
fn tags_keep_urls_and_namespaces_whole() {
    for tags in ["db=jdbc:sqlserver://h:1;user=a;id=b;", "db=jdbc:h2:mem:a;MODE=b,role=web"] {
        warns(&format!("tags={tags}"), "tags", tags, "inside a URL");
    }
    warns("tags=a=http://h; b=c", "tags", "a=http://h,b=c", "starts another tag");
    means("tags", "app:role=web", &["tags=app:role=web", "[tags]\napp:role = web"]);
    means("tags", "a=YQ==,b=http://h/c=d,e=f=g", &["tags=a:YQ==,b:http://h/c=d,e: f=g"]);
}

#[test]
fn values_that_resemble_a_key_are_accepted() {
    let path = "/Users/alice/Library/Caches/shop/gossiplogs";
    assert!(crate::seal::key::has_key(path));
    for name in ["state_file", "shared_file", "keys_file"] {
        assert_eq!(file(&format!("{name}={path}")).unwrap().get(name).unwrap(), path);
    }
    warns(&format!("tags: sha256={KEY}"), "tags", &format!("sha256={KEY}"), "base64");
}

#[test]
fn misread_toml_and_yaml_keep_their_values_with_a_warning() {
    warns("bootstrap_timeout: 30", "bootstrap_timeout", "30ms", "read as milliseconds");
    warns("[app]\nid = \"api\"\n[gossip]\nname = \"a\"", "id", "api", "line 2: id applies");
    warns("gossip:\n  id: a\nname: api", "name", "api", "line 3: name applies");
    warns("[server]\nbind = \":80\"", "bind", ":80", "not in a gossip section");
    warns("cluster: &name shop", "cluster", "&name shop", "YAML anchor");
    warns("tags:\n  role: *role", "tags", "role=*role", "YAML anchor");
    warns(r#"zone: "Z\xFCrich""#, "zone", r"Z\xFCrich", "escape sequence");
    means("bootstrap_timeout", "0", &["bootstrap_timeout: 0"]);
    assert_eq!(
        Config::from_text("leave_timeout=5\nprobe_timeout=400").unwrap().warnings().len(),
        1
    );
}
