//! `backup` and `restore`.

use cluster_gossip::Value as Stored;
use serde_json::json;

use super::scripts::Shop;
use super::*;

const GOLDEN: &str = include_str!("../../../tests/golden/backup-1.json");

#[test]
fn golden_file_is_restored_and_written_again() {
    let shop = Shop::open();
    assert!(shop.pipe("restore - --resume-ttl", GOLDEN).status.success());
    let expected = [
        "Grüße\n\"東京\"".into(),
        Stored::Bytes(vec![0, 255]),
        true.into(),
        "true".into(),
        Stored::Int(-i64::MAX),
        f64::INFINITY.into(),
        Stored::Int(10),
        Stored::Double(1.0),
        Stored::Message { type_url: "a/shop.Order".into(), bytes: vec![8, 1] },
        Stored::Json("{\"z\": 1.10,\n \"a\": 123456789012345678901}".into()),
    ];
    let entries = shop.node.get_shared_prefix("").unwrap();
    assert_eq!(entries.iter().filter_map(|entry| entry.value()).collect::<Vec<_>>(), expected);

    let folder = Folder::new("backup-golden");
    let path = folder.write("backup.json", "an older backup");
    text(&["-a", &shop.seed, "--timeout", "60", "backup", &path]);
    let saved = std::fs::read_to_string(path).unwrap();
    let parsed: Value = saved.parse().unwrap();
    let ttl = &parsed["values"][0]["ttl"];
    assert!((3000.0..3601.0).contains(&ttl.as_f64().unwrap()), "{ttl}");
    let saved = saved.replace(parsed["created"].as_str().unwrap(), "2020-01-31T12:00:00.000Z");
    assert!(saved.replace(&ttl.to_string(), "3600.5").lines().eq(GOLDEN.lines()), "{saved}");
    assert_eq!(std::fs::read_dir(&folder.0).unwrap().count(), 1, "no temporary file remains");
}

#[test]
fn restore_keeps_expiry_times_and_is_idempotent() {
    let shop = Shop::open();
    shop.node.share("limits/rate", 99).unwrap();
    // As Windows PowerShell redirects it.
    let file = format!("\u{feff}{}", GOLDEN.replace('\n', "\r\n"));
    let file: Vec<_> = file.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let restore = || -> Value {
        serde_json::from_slice(&shop.pipe("restore - --json", &file).stdout).unwrap()
    };
    assert_eq!(restore()["expired"], json!(["banner"]));
    assert_eq!((shop.shared("banner"), shop.shared("limits/rate")), (None, Some(10.into())));
    assert_eq!(restore()["unchanged"], 9);
}

#[test]
fn prune_stays_within_the_prefix_of_the_backup() {
    let shop = Shop::open();
    let keys = ["a/changed", "a/deleted", "a/new", "b"];
    shop.node.share("a/changed", 1).unwrap();
    shop.node.share("a/deleted", 1).unwrap();
    let backup = shop.text("backup --stale --prefix a/");
    for key in keys {
        shop.node.share(key, 2).unwrap();
    }
    shop.node.unshare("a/deleted").unwrap();
    let state = || keys.map(|key| shop.shared(key).and_then(|value| value.as_int()));

    let preview = shop.pipe("restore - --prune --dry-run", &backup).stdout;
    assert!(preview.starts_with(b"created  a/deleted\nupdated  a/changed\ndeleted  a/new\ndry"));
    assert_eq!(state(), [Some(2), None, Some(2), Some(2)]);
    assert!(shop.pipe("restore - --prefix a/d", &backup).status.success());
    assert_eq!(state(), [Some(2), Some(1), Some(2), Some(2)]);
    assert!(shop.pipe("restore - --prune", &backup).status.success());
    assert_eq!(state(), [Some(1), Some(1), None, Some(2)]);
}

#[test]
fn bad_file_changes_nothing() {
    let shop = Shop::open();
    shop.node.share("kept", 1).unwrap();
    for (file, cause) in [
        (String::new(), "empty"),
        ("[]".into(), "not a file written by"),
        (GOLDEN[..GOLDEN.len() - 8].into(), "truncated"),
        (GOLDEN.repeat(2), "invalid JSON"),
        (GOLDEN.replace("\"version\": 1", "\"version\": 2"), "version 2"),
        (GOLDEN.replace("\"ttl\"", "\"tll\""), "unknown field `tll`"),
        (GOLDEN.replace("3600.5", "0"), "positive number"),
        (GOLDEN.replace("10,", "10.5,"), "limits/rate"),
        (GOLDEN.replace("routes", "order"), "appears twice"),
        // Only the library rejects these, and they come after valid values.
        (GOLDEN.replace("routes", &"z".repeat(247)), "247 bytes"),
        (GOLDEN.replace("1.10", "oops"), "JSON"),
        (GOLDEN.replace("CAE=", &"A".repeat(4000)), "max_shared_size"),
    ] {
        let output = shop.pipe("restore - --prune -o max_shared_size=2KiB", file);
        let why = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.code() == Some(2) && why.contains(cause), "{cause}: {output:?}");
        let entries = shop.node.get_shared_prefix("").unwrap();
        assert!(entries.iter().map(|entry| entry.key()).eq(["kept"]), "{cause}: {entries:?}");
    }
}

#[test]
fn restore_frees_space_before_it_needs_it() {
    let (shop, large) = (Shop::open(), "x".repeat(1500));
    let write = |a: &str, z: &str| shop.node.share("a", a).and(shop.node.share("z", z)).unwrap();
    write(&large, "");
    let backup = shop.text("backup");
    write("", &large);
    let output = shop.pipe("restore - -o max_shared_size=2KiB", backup);
    assert!(output.status.success(), "{output:?}");
    assert_eq!(shop.shared("a"), Some(large.into()));
}

#[test]
fn backup_fails_instead_of_omitting_values() {
    let shop = Shop::open();
    shop.node.share("large", "x".repeat(10_000)).unwrap();
    for limit in ["max_value_size", "max_shared_size"] {
        let output = shop.pipe(&format!("backup -o {limit}=1KiB"), "");
        assert!(output.status.code() == Some(4) && output.stdout.is_empty(), "{output:?}");
    }
}

#[test]
fn backup_of_a_cluster_that_lost_its_values_keeps_the_previous_file() {
    let (shop, folder) = (Shop::open(), Folder::new("backup-empty"));
    let path = folder.write("backup.json", GOLDEN);
    let backup = || shop.pipe(&format!("backup {path}"), "");
    for _ in ["empty", "only a default"] {
        let output = backup();
        let why = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.code() == Some(4) && why.contains("not replaced"), "{output:?}");
        assert_eq!(std::fs::read_to_string(&path).unwrap(), GOLDEN);
        shop.node.share_default("limits/rate", 10).unwrap();
    }
    // A value that has expired since the backup is not worth keeping.
    let mut expired: Value = GOLDEN.parse().unwrap();
    expired["values"].as_array_mut().unwrap().retain(|row| row["ttl"].is_number());
    std::fs::write(&path, expired.to_string()).unwrap();
    assert!(backup().status.success());
    std::fs::remove_file(&path).unwrap();
    assert!(backup().status.success() && backup().status.success());
}

#[cfg(unix)]
#[test]
fn restore_prints_a_command_that_undoes_exactly_its_changes() {
    use std::os::unix::fs::PermissionsExt;

    let (shop, folder) = (Shop::open(), Folder::new("backup-undo"));
    shop.node.share("limits/rate", "hunter2").unwrap();
    shop.node.share("pruned", 1.5).unwrap();
    let file = folder.write("staging.json", &GOLDEN.replace("\"shop\"", "\"staging\""));
    let output = shop.pipe(&format!("restore {file} --prune --json"), "");
    let errors = String::from_utf8(output.stderr).unwrap();
    assert!(output.status.success() && !errors.contains("hunter2"), "{errors}");
    let result: Value = serde_json::from_slice(&output.stdout).unwrap();
    let saved = std::path::Path::new(result["undo_file"].as_str().unwrap());
    assert_eq!(saved.parent().unwrap(), std::fs::canonicalize(&folder.0).unwrap());
    assert_eq!(saved.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    assert_eq!((shop.shared("limits/rate"), shop.shared("pruned")), (Some(10.into()), None));

    shop.node.share("written later", true).unwrap();
    let undo = errors.split_once("run:\ncluster-gossip ").expect(&errors).1.lines().next().unwrap();
    let script = format!("'{}' {undo}", env!("CARGO_BIN_EXE_cluster-gossip"));
    let undone = Command::new("sh").args(["-c", &script]).output().unwrap();
    assert!(undone.status.success(), "{undone:?}");
    let entries = shop.node.get_shared_prefix("").unwrap();
    let values: Vec<_> = entries.iter().map(|it| (it.key(), it.value().unwrap())).collect();
    let expected =
        [("limits/rate", "hunter2".into()), ("pruned", 1.5.into()), ("written later", true.into())];
    assert_eq!(values, expected);
}

#[test]
fn restore_that_cannot_save_the_current_values_changes_nothing() {
    let shop = Shop::open();
    shop.node.share("limits/rate", 99).unwrap();
    let output = shop.pipe("restore - --undo-file missing/undo.json", GOLDEN);
    assert_eq!(output.status.code(), Some(4), "{output:?}");
    assert!(shop.pipe("restore - --dry-run", GOLDEN).status.success());
    assert_eq!(shop.shared("limits/rate"), Some(99.into()));
    assert_eq!(std::fs::read_dir(&shop.folder.0).unwrap().count(), 0);
}
