//! The CLI's defaults, `secret_file`, and the warning of `share` about the value that it replaces.

use cluster_gossip::Value as Stored;

use super::*;

fn shared(node: &Node, key: &str) -> Option<Stored> {
    node.get_shared(key).unwrap()?.value()
}

fn stderr(args: &[&str]) -> String {
    let output = run(args);
    assert!(output.status.success(), "{args:?}: {output:?}");
    String::from_utf8(output.stderr).unwrap()
}

#[cfg(unix)]
#[test]
fn share_prints_the_command_that_undoes_a_lossy_write() {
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
        let warning = stderr(&["-a", &seed, "share", "--for=1h", "--type=text", "--", key, "off"]);
        until("the write arrives", || shared(&a, key) == Some("off".into()));
        let undo = warning.split_once("To undo this, run:\n").expect(&warning).1;
        let undone = Command::new("sh").args(["-c", undo]).env("PATH", &path).output().unwrap();
        assert!(undone.status.success() && undone.stderr.is_empty(), "{undo}: {undone:?}");
        until("it is undone", || shared(&a, key).as_ref() == Some(&previous));
        assert_eq!(a.get_shared(key).unwrap().unwrap().ttl(), None);
    }
    for _renewal in 0..2 {
        assert_eq!(stderr(&["-a", &seed, "share", "banner", "sale", "--for=1h"]), "");
    }
}

#[test]
fn share_keeps_the_type_of_a_key() {
    let ([a, _b], seed) = cluster(&Config::new().cluster("cli-keep-type"));
    let share = ["-a", &seed, "share", "payments"];
    a.share("payments", true).unwrap();
    assert_eq!(stderr(&[&share[..], &["false"]].concat()), "");
    until("it is a boolean", || shared(&a, "payments") == Some(false.into()));
    let (status, error) = failure(&[&share[..], &["off"]].concat());
    assert!(status == 2 && error.contains("has the type bool"), "{error}");
    assert_eq!(stderr(&[&share[..], &["off", "--type=text"]].concat()), "");
    until("it is text", || shared(&a, "payments") == Some("off".into()));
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
