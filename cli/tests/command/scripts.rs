//! What scripts use: values from files, raw output and journals.

use cluster_gossip::Value as Stored;

use super::*;

/// A cluster of one member. Its methods take a command line whose arguments contain no spaces.
pub struct Shop {
    pub node: Node,
    pub seed: String,
    /// The working directory of the commands.
    pub folder: Folder,
}

impl Shop {
    pub fn open() -> Shop {
        let node = Node::open(&Config::new().cluster("shop").id("a").bind("127.0.0.1:0")).unwrap();
        let address = node.address().unwrap();
        Shop {
            seed: address.to_string(),
            node,
            folder: Folder::new(&format!("shop-{}", address.port())),
        }
    }

    fn spawn(&self, line: &str) -> Child {
        let mut command = command(&["-a", &self.seed, "--timeout", "60"]);
        command.args(line.split(' ')).current_dir(&self.folder.0);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
    }

    pub fn pipe(&self, line: &str, input: impl AsRef<[u8]>) -> Output {
        let mut child = self.spawn(line);
        child.stdin.take().unwrap().write_all(input.as_ref()).unwrap();
        child.wait_with_output().unwrap()
    }

    pub fn text(&self, line: &str) -> String {
        let output = self.pipe(line, "");
        assert!(output.status.success(), "{line}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// Runs a command that must exit with `status`, and returns its standard error.
    pub fn errors(&self, line: &str, status: i32) -> String {
        let output = self.pipe(line, "");
        assert_eq!(output.status.code(), Some(status), "{line}: {output:?}");
        String::from_utf8(output.stderr).unwrap()
    }

    /// Starts a command, and returns the lines of its output.
    pub fn stream(&self, line: &str) -> (Running, impl Iterator<Item = String> + use<>) {
        let mut child = Running(self.spawn(line));
        let lines = BufReader::new(child.0.stdout.take().unwrap()).lines();
        (child, lines.map(Result::unwrap))
    }

    pub fn shared(&self, key: &str) -> Option<Stored> {
        self.node.get_shared(key).unwrap()?.value()
    }
}

#[test]
fn value_from_standard_input_is_read_back_raw() {
    let shop = Shop::open();
    let message = Stored::Message { type_url: "a/b.C".into(), bytes: vec![8, 1] };
    for (option, input, stored, raw) in [
        ("-t text", &b"a\tb\r\n"[..], "a\tb\r\n".into(), &b"a\tb\r\n"[..]),
        ("-t text", b"\xef\xbb\xbfa", "a".into(), b"a"),
        ("-t text", b"\xff\xfe\xe9\0", "é".into(), "é".as_bytes()),
        ("-t bytes", b"\0\xff\n", Stored::Bytes(vec![0, 255, 10]), b"\0\xff\n"),
        ("-t int", b"-7\r\n", Stored::Int(-7), b"-7"),
        ("-t json", b"\xef\xbb\xbf[1.10]\n", Stored::Json("[1.10]".into()), b"[1.10]"),
        ("--type-url a/b.C", b"\x08\x01", message, b"\x08\x01"),
    ] {
        assert!(shop.pipe(&format!("share k --file - {option}"), input).status.success());
        assert_eq!(shop.shared("k"), Some(stored));
        assert_eq!(shop.pipe("get k --shared --raw", "").stdout, raw);
    }
    assert!(shop.errors("share k {a} -t json", 2).contains("not valid JSON"));
    assert!(shop.errors("share k --file no-such-file", 2).contains("no-such-file"));
    assert!(shop.errors("--json get k --raw", 2).contains("--raw"));
}

#[test]
fn argument_stays_a_string_and_gets_a_hint() {
    let shop = Shop::open();
    for (value, hint) in [("-", "--file -"), ("true", "--type bool")] {
        assert!(shop.errors(&format!("share k {value}"), 0).contains(hint));
        assert_eq!(shop.shared("k"), Some(value.into()));
    }
    shop.text("unshare k");
    assert_eq!(without_disk_note(&shop.errors("share k true -t text --ttl 2h30m", 0)), "");

    let words = |text: String| text.split_whitespace().collect::<Vec<_>>().join(" ");
    let piped = words(shop.text("get --shared"));
    assert!(piped.starts_with("WRITER KEY AGE VALUE ") && piped.ends_with(" true"), "{piped}");
    let mut terminal = in_terminal(&format!("-a {} get --shared", shop.seed));
    let on_terminal = std::io::read_to_string(terminal.0.stdout.take().unwrap()).unwrap();
    for table in [on_terminal, shop.text("get --shared --detailed")].map(words) {
        assert!([" k text ", " 2 h ", " \"true\""].iter().all(|s| table.contains(s)), "{table}");
    }
    let values: Value = shop.text("get --shared --json").parse().unwrap();
    assert!((8000.0..9001.0).contains(&values[0]["ttl"].as_f64().unwrap()));
}

#[test]
fn missing_key_names_the_option_that_finds_it() {
    let shop = Shop::open();
    shop.node.share("flag", true).unwrap();
    shop.node.set("load", 1).unwrap();
    shop.node.append("log", 1, 0).unwrap();
    for (key, hint) in [
        ("flag", "add --shared."),
        ("load --shared", "omit --shared"),
        ("lo", "add --prefix"),
        ("log", "`journal`"),
    ] {
        assert!(shop.errors(&format!("get {key}"), 1).contains(hint), "{key}");
    }
    assert_eq!(shop.text("get load --raw"), "1\n");
}

#[test]
fn journal_of_departed_commands_is_read_in_order() {
    let shop = Shop::open();
    shop.errors("journal log", 1);
    let first: Value = shop.text("append log 1 -t int --json").parse().unwrap();
    let output = shop.pipe("append log --file - --lines -t int", "2\r\n\n3\nx\n5");
    assert!(String::from_utf8_lossy(&output.stderr).contains("line 4"), "{output:?}");
    let prints = |line: &str, text: &[u8]| assert_eq!(shop.text(line).as_bytes(), text, "{line}");
    prints("journal log --raw", b"1\n2\n3\n");
    prints("journal l --prefix --raw --tail 1", b"3\n");
    let position = format!("{}={}", first["member"].as_str().unwrap(), first["seq"]);
    prints(&format!("journal log --raw --after {position}"), b"2\n3\n");
    let line: Value = shop.text("journal log --json --count 1").parse().unwrap();
    assert!(first["cursor"] == position && line["cursor"] == position, "{first} {line}");
    let list: Value = shop.text("journals --json").parse().unwrap();
    assert!(list[0]["key"] == "log" && list[0]["messages"] == 3, "{list}");
}

#[test]
fn append_at_a_reused_address_keeps_the_earlier_messages() {
    let shop = Shop::open();
    let config = Config::new().cluster("shop").bind("127.0.0.1:0").seeds([&shop.seed]);
    let first = Node::open(&config).unwrap();
    let address = first.address().unwrap();
    first.wait_synced(Some(LONG)).unwrap();
    let position = first.append("log", "first", 10).unwrap();
    first.wait_held(position, cluster_gossip::Holders::All, Some(LONG)).unwrap();
    first.leave(Some(LONG)).unwrap();
    first.close().unwrap();
    shop.text(&format!("append log second -o bind={address}"));
    let text = shop.text("journal log --raw");
    assert!(text.contains("first") && text.contains("second"), "{text}");
}

#[test]
fn journal_is_followed_while_append_streams() {
    let shop = Shop::open();
    let position = shop.node.append("log", "read", 1).unwrap();
    shop.node.append("log", "trimmed", 1).unwrap();
    shop.node.append("log", "kept", 1).unwrap();
    let (mut reader, lines) =
        shop.stream(&format!("journal log -f --json --count 2 --after a={position}"));
    let mut lines = lines.map(|line| line.parse::<Value>().unwrap());
    let kept = lines.next().unwrap();
    assert!(kept["entry"]["value"] == "kept" && kept["gap"] == true, "{kept}");
    let (mut writer, _output) = shop.stream("append log --file - --lines");
    writeln!(writer.0.stdin.as_ref().unwrap(), "live").unwrap();
    assert_eq!(lines.next().unwrap()["entry"]["value"], "live");
    assert!(reader.0.wait().unwrap().success() && writer.0.wait().unwrap().success());
}

#[test]
fn man_page_has_the_options_of_every_subcommand() {
    let page = text(&["man"]).replace("\\-", "-");
    for (name, option) in [("agent", "--on-change-timeout"), ("lead", "--quorum"), ("get", "--raw")]
    {
        let section = page.split(".SS ").find(|part| part.starts_with(&format!("{name}\n")));
        assert!(section.unwrap().contains(&format!(".TP\n\\fB{option}")), "{name}: {section:?}");
    }
    assert_eq!(page.matches(".TP\n\\fB--keys-file").count(), 1);
}
