//! Every row of the settings table and of the status table matches the library's behavior.

use cluster_gossip::config::table::{ROWS, Setting, Type};
use cluster_gossip::config::{Config, Profile, apply_live, value_of};
use cluster_gossip::error::Status;

fn text(c: &'static std::ffi::CStr) -> &'static str {
    c.to_str().expect("UTF-8")
}

/// Values that a setting accepts, each with the text that it reads back as.
fn good(row: &Setting) -> Vec<(String, String)> {
    let same = |v: &str| (v.to_string(), v.to_string());
    match row.kind() {
        Type::Integer | Type::Duration => {
            let (least, most) = text(row.bounds).split_once("..").expect("bounds of a number");
            vec![
                same(text(row.default)),
                same(least),
                same(most),
                (format!(" {least} "), least.into()),
            ]
        }
        Type::Size => {
            let (least, most) = text(row.bounds).split_once("..").expect("bounds of a size");
            vec![same(text(row.default)), same(least), same(most)]
        }
        Type::Choice => text(row.bounds)
            .split(' ')
            .flat_map(|word| [same(word), (word.to_uppercase(), word.to_string())])
            .collect(),
        Type::Text => {
            let values: &[&str] = match row.name() {
                // Secrets are never shown.
                "secret" => &[],
                "bind" => &["127.0.0.1:0", "[::]:4711"],
                "advertise" => &["10.0.0.7", "host.example:4711", "[::1]:4711"],
                "registry" => &["shop:4711", "dnssrv+_gossip._udp.shop", "file+/etc/members"],
                _ => &["member-1", "größe 1", "db1/4242", "/run/secrets/gossip"],
            };
            values.iter().copied().chain([text(row.default)]).map(same).collect()
        }
        Type::List => match row.name() {
            "tags" => vec![same(""), same("role=db"), ("z=1, a=2".into(), "a=2,z=1".into())],
            "seeds" => vec![same(""), same("a:1"), ("a:1 , [::1]:2".into(), "a:1,[::1]:2".into())],
            "test_cut" => vec![same(""), same("127.0.0.1:1,[::1]:2")],
            // Secrets are never shown.
            "keys" => vec![same("")],
            other => panic!("the list setting {other} needs values here"),
        },
    }
}

/// Values that a setting refuses.
fn bad(row: &Setting) -> Vec<String> {
    let own: &[&str] = match row.kind() {
        Type::Integer => {
            &["", "x", "-1", "1.5", "99999999999", "99999999999999999999999", "3 apples"]
        }
        Type::Duration => {
            &["", "x", "-1s", "5 parsecs", "10000h", "99999999999999999999999", "1.5.5s"]
        }
        Type::Size => &["", "x", "-1", "5 parsecs", "100000GiB", "99999999999999999999999"],
        Type::Choice => &["", "loud", "warn,info"],
        Type::Text => match row.name() {
            "bind" | "advertise" => &["not an address", "1:2:3", "host:port", "0.0.0.0:65536"],
            "cluster" => &["", " x", "a\nb", "a\0b"],
            "registry" => &["a,b", "10.0.0.7", "lan+4710", "a:0", "a\0b"],
            "zone" => &["x ", "a\nb", "eu,us"],
            _ => &[" x", "x ", "a\nb", "a\0b"],
        },
        Type::List if row.name() == "seeds" => &["x:0", "a,,b", ",", "=:", "a:\0", "tcp://a:1"],
        Type::List => &["x", "a,b", ",", "=:", "a:\0=b\0"],
    };
    let mut all: Vec<String> = own.iter().map(|v| v.to_string()).collect();
    all.push("x".repeat(100_000));
    if let Some((least, _)) = text(row.bounds).split_once("..").filter(|_| row.kind() != Type::Text)
        && !least.starts_with('0')
    {
        all.push("0".into());
    }
    all
}

#[test]
fn every_setting_set_is_read_back() {
    for row in ROWS {
        for (given, read) in good(row) {
            let mut config = Config::new();
            config
                .set(row.name(), &given)
                .unwrap_or_else(|e| panic!("{} = {given:?}: {e}", row.name()));
            assert_eq!(config.get(row.name()).unwrap(), read, "{}", row.name());
            // The text that is read back is a valid value too, also as a line of a configuration
            // text.
            let again = Config::from_text(&format!("{} = {read}", row.name())).unwrap();
            assert_eq!(again.get(row.name()).unwrap(), read, "{}", row.name());
        }
    }
}

#[test]
fn bad_value_is_refused_and_setting_unchanged() {
    for row in ROWS {
        for given in bad(row) {
            let mut config = Config::new();
            let Err(error) = config.set(row.name(), &given) else {
                panic!("{} takes {given:?}", row.name());
            };
            assert_eq!(error.status(), Status::BadSetting, "{} = {given:?}", row.name());
            assert!(error.message().starts_with(row.name()), "{}", error.message());
            assert!(
                error.message().len() < 512 && !error.message().contains(['\n', '\0']),
                "{}",
                error.message()
            );
            assert_eq!(config.get(row.name()).unwrap(), text(row.default));
        }
    }
}

#[test]
fn each_default_survives_text_and_back() {
    for profile in [Profile::Local, Profile::Lan, Profile::Wan] {
        let settings = Config::new().profile(profile).settings().expect("defaults fit together");
        let mut again = Config::new();
        for row in ROWS {
            let shown = value_of(&settings, row.name()).unwrap();
            // Reports compare texts to find the settings that are not at their default.
            if row.name() != "profile" {
                assert_eq!(shown, row.default_with(profile), "{} with {profile:?}", row.name());
            }
            // An empty secret is refused, because it is usually a variable that was not set.
            if row.name() != "secret" {
                again.set(row.name(), &shown).unwrap();
            }
        }
        let mut again = again.settings().unwrap();
        // Some rules distinguish an explicit value from the same value by default.
        assert!(std::mem::take(&mut again.is_bind_explicit));
        assert!(std::mem::take(&mut again.is_message_grace_explicit));
        assert!(std::mem::take(&mut again.is_seal_explicit));
        assert!(std::mem::take(&mut again.is_require_peer_explicit));
        assert!(std::mem::take(&mut again.is_leave_timeout_explicit));
        assert_eq!(format!("{again:?}"), format!("{settings:?}"));
    }
    assert_eq!(format!("{:?}", Config::new()), "Config");
}

#[test]
fn only_live_settings_change_after_open() {
    for row in ROWS {
        let mut settings = Config::new().settings().unwrap();
        let result = apply_live(&mut settings, row.name(), text(row.default));
        assert_eq!(
            result.map_err(|e| e.status()),
            if row.live { Ok(()) } else { Err(Status::NotLive) }
        );
    }
}

#[test]
fn settings_rows_are_complete_and_unique() {
    for (index, row) in ROWS.iter().enumerate() {
        assert!(row.name().bytes().all(|b| b.is_ascii_lowercase() || b == b'_'), "{}", row.name());
        assert!(text(row.text).ends_with('.'), "{} needs a sentence", row.name());
        assert!(!text(row.bounds).is_empty(), "{} needs bounds", row.name());
        assert!(
            ROWS[..index].iter().all(|r| r.name() != row.name()),
            "{} is there twice",
            row.name()
        );
        let unit = match row.kind() {
            Type::Duration => "ms",
            Type::Size => "bytes",
            _ => "",
        };
        assert_eq!(text(row.kind().unit()), unit, "{}", row.name());
    }
}

#[test]
fn statuses_are_numbered_without_gap() {
    for (index, status) in Status::ALL.iter().enumerate() {
        assert_eq!(status.code(), -(index as i32), "{}", status.name());
        assert_eq!(Status::from_code(status.code()), Some(*status));
        assert!(status.text().ends_with('.') && status.name().starts_with("GOSSIP_"));
    }
    assert_eq!(Status::from_code(1), None);
}
