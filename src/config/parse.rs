//! Converts values from text and back: durations, sizes, lists, addresses.

use std::net::SocketAddr;
use std::time::Duration;

use zeroize::Zeroizing;

use crate::config::address::{Host, HostPort};
use crate::config::list;
use crate::config::ports::Ports;
use crate::config::seed::SeedSource;
use crate::error::shown;
use crate::model::{NAME_MAX, TAGS_MAX, Tags};
use crate::seal::key::KeyRing;

/// A parsed value. The error is the end of a sentence that begins with the setting's name and the
/// value.
pub(super) type Parsed<T> = Result<T, String>;

/// Maximum length in bytes of the name of a tag, and of its value: a record has one byte for each
/// length.
const TAG_PART_MAX: usize = u8::MAX as usize;

/// Maximum number of seeds. One running seed is enough, and each costs look-ups and packets.
const SEEDS_MAX: usize = 64;

/// Maximum length of a cluster's name in bytes. It leaves room for a node's record in the smallest
/// packet.
pub(super) const CLUSTER_MAX: usize = 64;

/// Maximum length of a path in bytes: `PATH_MAX` of Linux.
const PATH_MAX: usize = 4096;

/// Reads a number with decimals and a unit, in multiples of the smallest unit. `units` has the
/// factor of each unit; the empty one is for a number without a unit.
fn scaled(text: &str, units: &[(&str, u64)]) -> Option<u64> {
    let split = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    let (number, unit) = text.split_at(split);
    let factor = units.iter().find(|(name, _)| name.eq_ignore_ascii_case(unit.trim_start()))?.1;
    let (whole, decimals) = match number.split_once('.') {
        Some((whole, decimals)) if !decimals.is_empty() => (whole, decimals),
        Some(_) => return None,
        None => (number, ""),
    };
    let whole = whole.parse::<u64>().ok()?.checked_mul(factor)?;
    let decimals = decimals.trim_end_matches('0');
    if decimals.len() > 9 || decimals.contains('.') {
        return None;
    }
    let part =
        decimals.bytes().fold(0, |n, digit| n * 10 + u128::from(digit - b'0')) * u128::from(factor);
    let denominator = 10u128.pow(decimals.len() as u32);
    // Refuse a fraction of the smallest unit, instead of rounding it.
    let part = (part.is_multiple_of(denominator)).then_some(part / denominator)?;
    whole.checked_add(u64::try_from(part).ok()?)
}

/// Whether a blank stands between two digits. The libraries would read `1 5s` as `15s`.
fn has_split_number(text: &str) -> bool {
    let words: Vec<&str> = text.split_whitespace().collect();
    let is_digit = |c: char| c.is_ascii_digit() || c == '.';
    words.windows(2).any(|pair| pair[0].ends_with(is_digit) && pair[1].starts_with(is_digit))
}

/// Reads a duration in whole milliseconds: "300ms", "1.5s", "1m30s", "7 days". A number without a
/// unit is milliseconds, like every time in the C interface.
pub(super) fn duration(text: &str) -> Option<Duration> {
    // `humantime` refuses a bare number, and fractions of an hour that are no whole seconds.
    let units = [("", 1), ("ms", 1), ("s", 1000), ("m", 60_000), ("h", 3_600_000)];
    scaled(text, &units).map(Duration::from_millis).or_else(|| {
        // In lower case, because `M` would be a month.
        let text = text.to_ascii_lowercase().replace("milliseconds", "ms");
        let time = sum_of_terms(&text).filter(|_| !has_split_number(&text))?;
        time.subsec_nanos().is_multiple_of(1_000_000).then_some(time)
    })
}

/// Parses `1m30s` one term at a time, because `humantime` can panic when its own sum overflows.
fn sum_of_terms(mut text: &str) -> Option<Duration> {
    let mut sum = Duration::ZERO;
    loop {
        let unit = text.find(char::is_alphabetic)?;
        let rest = text[unit..].trim_start_matches(|c: char| !c.is_ascii_digit());
        sum = sum.checked_add(humantime::parse_duration(&text[..text.len() - rest.len()]).ok()?)?;
        if rest.is_empty() {
            return Some(sum);
        }
        text = rest;
    }
}

/// The trimmed text, if it is a number other than zero without a unit.
pub(super) fn unitless(text: &str) -> Option<&str> {
    let text = text.trim();
    scaled(text, &[("", 1000)]).is_some_and(|number| number > 0).then_some(text)
}

/// The shortest text that [`duration`] reads as `d`.
pub(super) fn show_duration(d: Duration) -> String {
    let ms = d.as_millis();
    for (unit, factor) in [("h", 3_600_000), ("m", 60_000), ("s", 1000)] {
        if ms != 0 && ms.is_multiple_of(factor) {
            return format!("{}{unit}", ms / factor);
        }
    }
    format!("{ms}ms")
}

/// Reads a size, rounded to bytes: "1400", "64KiB", "1.2GiB", "512Mi", "10MB", "1G", "129e6".
pub(super) fn size(text: &str) -> Option<u64> {
    let number = text.trim_end_matches(['b', 'B', ' ']);
    // "1.400" may mean 1400, so it must not be rounded to 1.
    if number.ends_with(|c: char| c.is_ascii_digit() || c == '.') {
        let (digits, exponent) = number.split_once(['e', 'E']).unwrap_or((number, "0"));
        let factor = 10u64.checked_pow(exponent.parse().ok()?)?;
        return scaled(&digits.replace('_', ""), &[("", factor)]);
    }
    parse_size::parse_size(text).ok().filter(|_| !has_split_number(text))
}

/// The shortest text that [`size`] reads as `bytes`.
pub(super) fn show_size(bytes: u64) -> String {
    for (unit, factor) in [("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)] {
        if bytes != 0 && bytes.is_multiple_of(factor) {
            return format!("{}{unit}", bytes / factor);
        }
    }
    bytes.to_string()
}

/// Checks a name: at most `max` bytes, no control characters, no space at either end.
pub(super) fn name(text: &str, max: usize) -> Parsed<String> {
    if text.len() > max {
        return Err(format!("is {} bytes long; at most {max} are allowed", text.len()));
    }
    if text.trim() != text {
        return Err("begins or ends with a space".into());
    }
    if text.chars().any(char::is_control) {
        return Err("contains a control character".into());
    }
    Ok(text.into())
}

/// Checks the name of a cluster.
pub(super) fn cluster(text: &str) -> Parsed<String> {
    if text.is_empty() {
        return Err("is empty".into());
    }
    name(text, CLUSTER_MAX)
}

/// Checks the name of a zone, which becomes the value of a tag.
pub(super) fn zone(text: &str) -> Parsed<String> {
    if text.contains(',') {
        return Err("contains a comma; a node can be in only one zone".into());
    }
    name(text, NAME_MAX)
}

/// Checks the key of the roster, which hosts must be able to write.
pub(super) fn roster_key(text: &str) -> Parsed<String> {
    if text.starts_with(crate::model::keys::RESERVED_PREFIX) {
        return Err("is a key reserved for the library; choose another key".into());
    }
    name(text, crate::model::keys::KEY_MAX)
}

/// Checks a file path. Only a whole key is rejected, because many paths are valid base64 too.
pub(super) fn path(text: &str) -> Parsed<String> {
    if keys(text).is_ok_and(|keys| !keys.is_empty()) {
        return Err("is an encryption key, not a file path; use the keys setting".into());
    }
    name(text, PATH_MAX)
}

/// The trimmed items of a comma-separated list. An empty text is an empty list.
fn items(text: &str) -> impl Iterator<Item = &str> {
    let text = text.trim();
    let list = text.strip_suffix(',').unwrap_or(text);
    list.split(',').map(str::trim).filter(move |_| !text.is_empty())
}

/// Reads a list of keys.
pub(super) fn keys(text: &str) -> Parsed<KeyRing> {
    let items = list::items(text);
    if items == [""] {
        return Err("contains a separator but no key".into());
    }
    KeyRing::parse(&Zeroizing::new(items.join(",")))
}

/// The word of a choice that people mean by this one, as other programs have it.
pub(super) fn word(text: &str) -> String {
    let word = text.trim().to_ascii_lowercase();
    match word.as_str() {
        "true" | "yes" | "1" | "enabled" => "on".into(),
        "false" | "no" | "0" | "disabled" | "none" => "off".into(),
        "warning" => "warn".into(),
        "information" => "info".into(),
        "required" => "require".into(),
        _ => word,
    }
}

/// The address in `udp://host:port`; any other text as it is.
fn without_scheme(text: &str) -> &str {
    match text.split_once("://") {
        Some((scheme, rest)) if scheme.eq_ignore_ascii_case("udp") && rest.len() > 1 => {
            rest.strip_suffix('/').unwrap_or(rest)
        }
        _ => text,
    }
}

/// Whether the name of a tag may have this character.
pub(super) fn is_in_tag_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '_' | '.' | '-' | '/')
}

/// Reads tags: "name=value,name=value".
pub(super) fn tags(text: &str) -> Parsed<Tags> {
    let mut tags = Tags::new();
    for item in items(text) {
        let Some((name, value)) = item.split_once('=') else {
            return Err(format!(
                "contains the item {}; write tags as name=value,name=value",
                shown(item)
            ));
        };
        let (name, value) = (name.trim_end(), value.trim_start());
        let is_valid = name.chars().all(|c| is_in_tag_name(c) || c == ':');
        if name.is_empty() || name.len() > TAG_PART_MAX || !is_valid {
            return Err(format!(
                "contains the tag name {}; names must be 1 to {TAG_PART_MAX} characters from A-Z \
                 a-z 0-9 _ . - / :",
                shown(name)
            ));
        }
        if value.len() > TAG_PART_MAX || value.chars().any(char::is_control) {
            return Err(format!(
                "has a value of {} bytes for the tag {name}; values must be at most {TAG_PART_MAX} \
                 bytes, without control characters",
                value.len()
            ));
        }
        if tags.insert(name.into(), value.into()).is_some() {
            return Err(format!("sets the tag {name} twice"));
        }
    }
    let total = tags_size(&tags);
    if total > TAGS_MAX {
        return Err(format!(
            "contains {total} bytes of tags; at most {TAGS_MAX} are allowed, so that they fit in a \
             packet"
        ));
    }
    Ok(tags)
}

/// Size of all tags in bytes, as [`TAGS_MAX`] counts them.
pub(super) fn tags_size(tags: &Tags) -> usize {
    tags.iter().map(|(name, value)| name.len() + value.len() + 2).sum()
}

/// The text that [`tags`] reads as `tags`.
pub(super) fn show_tags(tags: &Tags) -> String {
    tags.iter().map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join(",")
}

/// Reads a list of seeds, and keeps the text of each. Removes duplicates.
pub(super) fn seeds(text: &str) -> Parsed<Vec<String>> {
    let mut seeds: Vec<String> = Vec::new();
    for item in list::items(text).into_iter().map(without_scheme) {
        SeedSource::parse(item)?;
        if !seeds.iter().any(|s| s == item) {
            seeds.push(item.into());
        }
    }
    if seeds.len() > SEEDS_MAX {
        return Err(format!("lists {} seeds; at most {SEEDS_MAX} are allowed", seeds.len()));
    }
    Ok(seeds)
}

/// Reads the registry: one seed whose addresses can change.
pub(super) fn registry(text: &str) -> Parsed<String> {
    const FORMS: &str = "write one DNS name, dnssrv+NAME or file+PATH";
    let mut sources = seeds(text)?;
    if sources.len() > 1 {
        return Err(format!("lists {} sources; {FORMS}", sources.len()));
    }
    let Some(source) = sources.pop() else { return Ok(String::new()) };
    match SeedSource::parse(&source)? {
        SeedSource::Host(HostPort { host: Host::Name(_), .. })
        | SeedSource::Srv { .. }
        | SeedSource::File(_) => Ok(source),
        _ => Err(format!("cannot list the running members; {FORMS}")),
    }
}

/// Reads the addresses of members. Host names are refused, because nothing would resolve them.
pub(super) fn addresses(text: &str) -> Parsed<Vec<SocketAddr>> {
    let mut addresses = Vec::new();
    for (at, item) in list::items(text).into_iter().enumerate() {
        let is_specific =
            |address: &SocketAddr| address.port() != 0 && !address.ip().is_unspecified();
        let mut address = item.parse().ok().filter(is_specific).ok_or_else(|| {
            format!(
                "has an item (number {}) that is not the IP address and port of a member; write \
                 127.0.0.1:4711 or [::1]:4711",
                at + 1
            )
        })?;
        address.set_ip(address.ip().to_canonical());
        if !addresses.contains(&address) {
            addresses.push(address);
        }
    }
    Ok(addresses)
}

/// Checks an address to bind: an address of this host, ports, both, or nothing.
pub(super) fn bind(text: &str) -> Parsed<String> {
    let text = without_scheme(text.trim());
    if text.is_empty() {
        return Ok(String::new());
    }
    let forms = "write :4711, :4711-4720, 10.0.0.7:4711, [::1]:4711, eth0:4711 or 10.0.0.0/8:4711";
    let address = HostPort::parse(text).map_err(|why| format!("{why}; {forms}"))?;
    address.check_single()?;
    if Ports::parse(text).is_ok() {
        return Err(format!("has no colon before the port; {forms}"));
    }
    Ok(text.into())
}

/// Checks an address to advertise: a host, with or without a port, or nothing.
pub(super) fn advertise(text: &str) -> Parsed<String> {
    let text = without_scheme(text.trim());
    if text.is_empty() {
        return Ok(String::new());
    }
    let address = HostPort::parse(text)?;
    address.check_single()?;
    match address.host {
        Host::Any => Err("has no host; write host, host:port or [IPv6 address]:port".into()),
        Host::Ip(ip) if ip.is_unspecified() => {
            Err("is a wildcard address, which other members cannot reach".into())
        }
        _ if address.ports.is_some_and(Ports::is_range) => {
            Err("has a port range; leave it out to advertise the bound port".into())
        }
        _ if address.ports == Some(Ports::one(0)) => {
            Err("has port 0; leave the port out to advertise the bound port".into())
        }
        _ => Ok(text.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations() {
        for (text, ms) in [
            ("300ms", 300),
            ("300", 300),
            ("300.0", 300),
            ("1s", 1000),
            ("1.5s", 1500),
            ("0.001s", 1),
            ("1.050s", 1050),
            ("10m", 600_000),
            ("2h", 7_200_000),
            ("0.5h", 1_800_000),
            ("0", 0),
            ("3 s", 3000),
            ("3S", 3000),
            ("1m30s", 90_000),
            ("1M 30S", 90_000),
            ("2min", 120_000),
            ("7d", 604_800_000),
            ("250 milliseconds", 250),
            ("0.0001h", 360),
        ] {
            assert_eq!(duration(text), Some(Duration::from_millis(ms)), "{text}");
        }
        for text in [
            "",
            "0.5",
            "s",
            "-1s",
            "1.s",
            ".5s",
            "1.5.5s",
            "1.0005s",
            "0.5ms",
            "1 5s",
            "1m30",
            "1,5s",
            "1e3",
            "18446744073709551615s 1000ms",
            "18446744073709551615.5s 0.5s",
            "99999999999999999999h",
        ] {
            assert_eq!(duration(text), None, "{text}");
        }
        for ms in [
            0,
            1,
            300,
            1000,
            1500,
            60_000,
            90_000,
            3_600_000,
            86_400_000,
            u64::MAX / 3_600_000 * 3_600_000,
        ] {
            let d = Duration::from_millis(ms);
            assert_eq!(duration(&show_duration(d)), Some(d));
        }
    }

    #[test]
    fn sizes() {
        for (text, bytes) in [
            ("1400", 1400),
            ("1400B", 1400),
            ("64KiB", 65_536),
            ("16MiB", 16 << 20),
            ("1.5KiB", 1536),
            ("10MB", 10_000_000),
            ("2GiB", 2 << 30),
            ("1.25 kB", 1250),
            ("1.25KiB", 1280),
            ("1.2GiB", 1_288_490_189),
            ("512Mi", 512 << 20),
            ("1e9", 1_000_000_000),
            ("129e6", 129_000_000),
            ("1.5E+3", 1500),
            ("1G", 1_000_000_000),
        ] {
            assert_eq!(size(text), Some(bytes), "{text}");
        }
        for text in
            ["", "KiB", "-1", "1.400", "1.400 B", "1,5MiB", "1 5MiB", "1.2.5KiB", "17179869184GiB"]
        {
            assert_eq!(size(text), None, "{text}");
        }
        for bytes in [0, 1, 1000, 1024, 1400, 16 << 20, 3 << 30] {
            assert_eq!(size(&show_size(bytes)), Some(bytes));
        }
    }

    #[test]
    fn tags_are_checked() {
        let read = tags("zone=eu-1, role = db,empty=").unwrap();
        assert_eq!(show_tags(&read), "empty=,role=db,zone=eu-1");
        assert_eq!(tags("  ").unwrap(), Tags::new());
        assert_eq!(tags("formula=a=b").unwrap()["formula"], "a=b");
        for text in ["zone", "=x", "a b=x", "é=x", "a=1,a=2", "a=1,,b=2", "a=x\ny"] {
            assert!(tags(text).is_err(), "{text}");
        }
        assert_eq!(tags("app:role=db").unwrap()["app:role"], "db");
        assert_eq!(tags("topology.kubernetes.io/zone=a").unwrap().len(), 1);
        assert!(tags(&format!("{}=x", "n".repeat(255))).is_ok());
        assert!(tags(&format!("{}=x", "n".repeat(256))).is_err());
        assert!(tags(&format!("n={}", "x".repeat(256))).is_err());
        let v = "x".repeat(200);
        assert!(tags(&format!("a={v},b={v}")).is_ok());
        assert!(tags(&format!("a={v},b={v},c={v}")).is_err());
    }

    #[test]
    fn seeds_are_checked() {
        assert_eq!(
            seeds("a.example:1, [::1]:2,10.0.0.1:3,a.example:1,[fe80::1%eth0]:4").unwrap(),
            ["a.example:1", "[::1]:2", "10.0.0.1:3", "[fe80::1%eth0]:4"]
        );
        assert!(seeds("").unwrap().is_empty());
        for text in [
            "a:0",
            "a:",
            "a:x",
            "a:65536",
            "a:+1",
            ":1",
            "[::1",
            "[x]:1",
            "a:1,,b:2",
            "a 1",
            "224.0.0.1:1",
        ] {
            assert!(seeds(text).is_err(), "{text}");
        }
    }

    #[test]
    fn addresses_are_checked() {
        for text in [
            "",
            ":4711",
            "0.0.0.0:0",
            "[::]:4711",
            "[::1]",
            "::1",
            "10.0.0.7",
            "localhost",
            "localhost:0",
            "host:1",
            ":4711-4720",
            "eth0",
            "[fd00::/8]:1-9",
            "[fe80::1%eth0]:1",
            " 127.0.0.1:1 ",
        ] {
            assert_eq!(bind(text).as_deref(), Ok(text.trim()));
        }
        for text in [
            ":",
            ":x",
            ":65536",
            "4711",
            "4711-4720",
            "[10.0.0.7:1",
            "[::1]:",
            "255.255.255.255:1",
            "[ff02::1]:1",
        ] {
            assert!(bind(text).is_err(), "{text}");
        }
        for text in ["", "host", "host:1", "10.0.0.7", "10.0.0.7:1", "::1", "[::1]", "[::1]:1"] {
            assert_eq!(advertise(text).as_deref(), Ok(text));
        }
        for text in
            ["0.0.0.0", "[::]:1", "::", "host:0", "host:1-2", ":1", "a b", "1:2:3", "224.0.0.1"]
        {
            assert!(advertise(text).is_err(), "{text}");
        }
    }
}
