//! The text of a state file, as docs/reference/networking.md describes it.

use std::fmt::Write;
use std::net::SocketAddr;

use crate::engine::Remembered;
use crate::model::plain;

/// The begin of every state file. The version follows.
const MAGIC: &str = "cluster-gossip state ";

/// The version that this node reads and writes. A new kind of line needs no new one.
const VERSION: u32 = 1;

/// Maximum size of a file in bytes; 32 addresses need 2 KiB.
pub(super) const SIZE_MAX: usize = 64 << 10;

/// What a file of this cluster holds.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Content {
    pub generation: u64,
    pub addresses: Vec<SocketAddr>,
    /// It is cut off, or has lines that cannot be read. The other lines count.
    pub is_damaged: bool,
}

/// Why a file belongs to somebody else, so that it must be left as it is.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Foreign {
    NoStateFile,
    Version(u32),
    Cluster(String),
}

/// The text of a file.
pub(super) fn encode(cluster: &str, generation: u64, addresses: &[SocketAddr]) -> String {
    let mut text = format!("{MAGIC}{VERSION}\ncluster {cluster}\ngeneration {generation}\n");
    for address in addresses {
        // Writing to a String cannot fail.
        let _ = writeln!(text, "member {address}");
    }
    text + "end\n"
}

/// Reads the bytes of a file, or its first [`SIZE_MAX`] ones.
pub(super) fn decode(bytes: &[u8], cluster: &str) -> Result<Content, Foreign> {
    let mut content = Content { is_damaged: true, ..Content::default() };
    // An empty file too, as `touch` leaves it, and the zeros that a loss of power may leave.
    let is_zeros = bytes.len() < SIZE_MAX && bytes.iter().all(|byte| *byte == 0);
    if is_zeros || MAGIC.as_bytes().starts_with(bytes) {
        return Ok(content);
    }
    let rest = bytes.strip_prefix(MAGIC.as_bytes()).ok_or(Foreign::NoStateFile)?;
    let text = String::from_utf8_lossy(rest);
    // A line without its end may lack the last digits of a port.
    let mut lines = text.split_inclusive('\n').filter(|l| l.ends_with('\n')).map(str::trim_end);
    match lines.next().map(str::parse) {
        Some(Ok(VERSION)) => {}
        Some(Ok(version)) => return Err(Foreign::Version(version)),
        Some(Err(_)) => return Err(Foreign::NoStateFile),
        None => return Ok(content),
    }
    match lines.next().and_then(|line| line.strip_prefix("cluster ")) {
        Some(name) if name == cluster => {}
        Some(name) => return Err(Foreign::Cluster(name.to_owned())),
        None => return Ok(content),
    }
    let mut is_readable = true;
    for line in lines {
        match line.split_once(' ').unwrap_or((line, "")) {
            ("generation", number) => match number.parse() {
                Ok(generation) => content.generation = generation,
                Err(_) => is_readable = false,
            },
            ("member", address) => match member(address) {
                Some(_) if content.addresses.len() == Remembered::ADDRESSES_MAX => {}
                Some(address) if content.addresses.contains(&address) => {}
                Some(address) => content.addresses.push(address),
                None => is_readable = false,
            },
            ("end", _) => {
                content.is_damaged = !is_readable;
                break;
            }
            _ => {}
        }
    }
    Ok(content)
}

/// An address that a member can have.
fn member(text: &str) -> Option<SocketAddr> {
    let address = plain(text.parse().ok()?);
    let ip = address.ip();
    (address.port() > 0 && !ip.is_unspecified() && !ip.is_multicast()).then_some(address)
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOLDEN: &str = include_str!("../../../../tests/golden/state-1.txt");

    #[test]
    fn golden_file_opens_whole_and_is_written_alike() {
        let content = decode(GOLDEN.as_bytes(), "my shop").unwrap();
        let addresses = ["10.0.0.7:4711", "10.0.0.8:4712", "[fd00::9]:4711"];
        let addresses = addresses.map(|address| address.parse().unwrap()).to_vec();
        assert_eq!(
            content,
            Content { generation: 1_766_000_000_000, addresses, is_damaged: false }
        );
        assert_eq!(encode("my shop", content.generation, &content.addresses), GOLDEN);
    }

    #[test]
    fn file_cut_off_anywhere_is_damaged_and_invents_no_address() {
        let whole = decode(GOLDEN.as_bytes(), "my shop").unwrap();
        for length in 0..GOLDEN.len() {
            let content = decode(&GOLDEN.as_bytes()[..length], "my shop").unwrap();
            assert!(content.is_damaged, "{length}");
            assert!(whole.addresses.starts_with(&content.addresses), "{length}");
            assert!([0, whole.generation].contains(&content.generation), "{length}");
        }
    }

    #[test]
    fn bad_line_costs_no_other_and_unknown_line_is_skipped() {
        for (line, is_damaged) in [
            ("member 224.0.0.1:1", true),
            ("member 10.0.0.1:0", true),
            ("member db1:4711", true),
            ("generation -1", true),
            ("weight 3", false),
        ] {
            let text = GOLDEN.replacen("member", &format!("{line}\r\nmember"), 1);
            let content = decode(text.as_bytes(), "my shop").unwrap();
            assert_eq!((content.addresses.len(), content.is_damaged), (3, is_damaged), "{line}");
        }
    }

    #[test]
    fn zeros_are_a_damaged_file_unless_they_are_many() {
        assert!(decode(&[0; 4096], "shop").unwrap().is_damaged);
        assert_eq!(decode(&[0; SIZE_MAX], "shop"), Err(Foreign::NoStateFile), "a disk image");
    }

    #[test]
    fn files_of_others_are_told_apart() {
        let later = GOLDEN.replace("state 1", "state 2");
        assert_eq!(decode(later.as_bytes(), "my shop"), Err(Foreign::Version(2)));
        assert_eq!(decode(GOLDEN.as_bytes(), "my"), Err(Foreign::Cluster("my shop".into())));
        for text in ["root:x:0:0\n", "\0\0x", "cluster-gossip state of the art\n", "cluster=a\n"] {
            assert_eq!(decode(text.as_bytes(), "a"), Err(Foreign::NoStateFile), "{text}");
        }
    }
}
