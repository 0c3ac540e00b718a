//! The CLI's defaults, `secret_file`, and the warning of `share` about the value that it replaces.

use cluster_gossip::Value as Stored;

use super::*;

fn shared(node: &Node, key: &str) -> Option<Stored> {
    node.get_shared(key).unwrap()?.value()
}

fn stderr(args: &[&str]) -> String {
    let output = run(args);
    assert!(output.status.success(), "{args:?}: {output:?}");
    without_disk_note(&String::from_utf8(output.stderr).unwrap())
}

#[cfg(target_os = "linux")]
#[test]
fn share_on_a_terminal_prints_the_command_that_undoes_a_lossy_write() {
    let ([a, _b], seed) = cluster(&Config::new().cluster("cli-undo"));
    let key = "-it's $HOME";
    let program = std::path::Path::new(env!("CARGO_BIN_EXE_cluster-gossip"));
    let path = format!("{}:/usr/bin:/bin", program.parent().unwrap().display());
    for previous in [
        Stored::Bool(true),
        Stored::Bytes(b"-\0\xff%s'\n".into()),
        Stored::Text("-a 'b' $(c) \\".into()),
    ] {
        a.share(key, previous.clone()).unwrap();
        let mut terminal =
            in_terminal(&format!(r#"-a {seed} share --for=1h -ttext -- "-it's \$HOME" off"#));
        let warning = std::io::read_to_string(terminal.0.stdout.take().unwrap()).unwrap();
        until("the write arrives", || shared(&a, key) == Some("off".into()));
        let undo = warning.split_once("To undo this, run:\r\n").expect(&warning).1;
        let undo = undo.lines().next().unwrap();
        let undone = Command::new("sh").args(["-c", undo]).env("PATH", &path).output().unwrap();
        let errors = without_disk_note(&String::from_utf8_lossy(&undone.stderr));
        assert!(undone.status.success() && errors.is_empty(), "{undo}: {undone:?}");
        until("it is undone", || shared(&a, key).as_ref() == Some(&previous));
        assert_eq!(a.get_shared(key).unwrap().unwrap().ttl(), None);
    }
    for _renewal in 0..2 {
        assert_eq!(stderr(&["-a", &seed, "share", "banner", "sale", "--for=1h"]), "");
    }
}

#[test]
fn share_keeps_the_previous_value_out_of_logs() {
    let shop = scripts::Shop::open();
    shop.node.share("password", "hunter2").unwrap();
    let output = shop.pipe("share password temporary --for=1h", "");
    let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(printed.contains("does not return") && !printed.contains("hunter2"), "{printed}");
}

#[cfg(unix)]
#[test]
fn only_the_owner_can_read_a_snapshot_or_a_backup() {
    use std::os::unix::fs::PermissionsExt;

    let (shop, folder) = (scripts::Shop::open(), Folder::new("modes"));
    let readable = folder.write("readable", "");
    std::fs::set_permissions(&readable, PermissionsExt::from_mode(0o644)).unwrap();
    for (subcommand, path) in [
        ("snapshot", folder.path("binary")),
        ("snapshot --json", readable),
        ("backup --stale", folder.path("backup")),
    ] {
        shop.text(&format!("{subcommand} {path}"));
        let file = std::fs::metadata(path).unwrap();
        assert!(file.len() > 0 && file.permissions().mode() & 0o777 == 0o600, "{subcommand}");
    }
}

#[test]
fn share_keeps_the_type_of_a_key() {
    let ([a, _b], seed) = cluster(&Config::new().cluster("cli-keep-type"));
    let share = ["-a", &seed, "share", "payments"];
    a.share("payments", true).unwrap();
    assert_eq!(stderr(&[&share[..], &["off"]].concat()), "");
    until("it is a boolean", || shared(&a, "payments") == Some(false.into()));
    let (status, error) = failure(&[&share[..], &["paused"]].concat());
    assert!(status == 2 && error.contains("has the type bool"), "{error}");
    assert_eq!(stderr(&[&share[..], &["off", "--type=text"]].concat()), "");
    until("it is text", || shared(&a, "payments") == Some("off".into()));
}

#[test]
fn share_refuses_a_bare_boolean_or_number_for_a_new_key() {
    let shop = scripts::Shop::open();
    for (value, kind) in [("false", "bool"), ("No", "bool"), ("0", "int"), ("-0.5", "double")] {
        for line in [format!("share k {value}"), format!("share --default k {value}")] {
            assert!(shop.errors(&line, 2).contains(&format!("add --type {kind}")), "{line}");
        }
    }
    assert_eq!(shop.pipe("share k --file -", "false\n").status.code(), Some(2));
    assert_eq!(shop.shared("k"), None);
    for (line, key, value) in [("a false -t text", "a", "false"), ("b infinity", "b", "infinity")] {
        shop.text(&format!("share {line}"));
        assert_eq!(shop.shared(key), Some(value.into()));
    }
}

#[test]
fn share_refuses_a_value_that_does_not_fit_the_key() {
    let shop = scripts::Shop::open();
    let message = Stored::Message { type_url: "a/b.C".into(), bytes: vec![8, 1] };
    for (current, value) in [(message, "hi"), (7.into(), "0.25"), (true.into(), "2")] {
        shop.node.share("k", current.clone()).unwrap();
        shop.errors(&format!("share k {value}"), 2);
        assert_eq!(shop.shared("k"), Some(current));
    }
    for (value, expected) in [("0", false), ("1", true), ("False", false)] {
        shop.text(&format!("share k {value}"));
        assert_eq!(shop.shared("k"), Some(expected.into()));
    }
}

#[test]
fn guest_takes_a_random_loopback_port() {
    let ([a, _b], seed) = cluster(&Config::new().cluster("cli-guest-port"));
    let mut listen = command(&["-a", &seed, "listen", "topic"]);
    listen.stderr(Stdio::null());
    let _guest = Running(listen.spawn().unwrap());
    a.wait_for_members(3, Some(LONG)).unwrap();
    for member in a.members().unwrap() {
        assert!(!(4711..=4774).contains(&member.address().port()), "{member:?}");
    }
    #[cfg(unix)]
    {
        let lead = ["-a", &seed, "lead", "job", "--", "sh", "-c", "exit 7"];
        let (status, log) = failure(&lead);
        assert!(status == 7 && !log.contains("warning"), "{log}");
    }
}

#[test]
fn secret_file_works_like_secret() {
    let (secret, folder) = (new_key().unwrap(), Folder::new("secret-file"));
    let mut config = Config::new().cluster("cli-secret-file");
    config.set("secret", &secret).unwrap();
    let (_nodes, seed) = cluster(&config);
    let file = format!("secret_file={}", folder.write("secret", &format!("\u{feff}{secret}\r\n")));
    let access = ["-a", &seed, "-c", "cli-secret-file", "-o", &file];
    for args in [&["check"][..], &["share", "k", "v"], &["settings", "--effective"]] {
        assert!(!text(&[&access, args].concat()).contains(&secret));
    }
    let key = text(&[&access[..], &["keygen", "--from-secret"]].concat());
    assert_eq!(Some(key.trim().to_owned()), config.derived_key());
    let missing = format!("secret_file={}", folder.path("missing"));
    assert_eq!(failure(&["-o", &missing, "settings", "--effective"]).0, 2);
}
