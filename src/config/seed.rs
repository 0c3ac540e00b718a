//! The forms of a seed: `db1`, `db1:4711-4720`, `dns+NAME`, `dnssrv+NAME`, `file+PATH`, `lan+PORT`.

use crate::config::address::{Host, HostPort};
use crate::config::ports::Ports;
use crate::error::shown;

/// A seed, or the end of a sentence that begins with the setting's name and value.
type Parsed<T> = Result<T, String>;

/// Where the addresses of a seed come from. Without ports, those of `Settings::seed_ports` apply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SeedSource {
    /// An address or a name, which stands for all its addresses. `dns+` before it changes nothing.
    Host(HostPort),
    /// `dnssrv+`: the targets of SRV records.
    Srv {
        /// The name of the records.
        name: String,
        /// Replaces the ports of the records.
        ports: Option<Ports>,
    },
    /// `file+`: the hosts in the lines of the file with this path.
    File(String),
    /// `lan+`: the members that announce themselves by multicast at this port.
    Lan(u16),
}

impl SeedSource {
    /// Reads one seed.
    ///
    /// # Errors
    /// The end of a sentence that begins with the setting's name and value.
    pub fn parse(text: &str) -> Parsed<SeedSource> {
        let bad = |why: &str| Err(format!("contains the seed {}; {why}", shown(text)));
        let is_word = |word: &str| word.bytes().all(|b| b.is_ascii_alphanumeric());
        let Some((prefix, rest)) = text.split_once('+').filter(|(word, _)| is_word(word)) else {
            return host(text).map(SeedSource::Host);
        };
        match prefix {
            "dns" => host(rest).map(SeedSource::Host),
            // Other programs have the second form to look the targets up later, and not at once.
            "dnssrv" | "dnssrvnoa" => match host(rest)? {
                HostPort { host: Host::Name(name), ports } => Ok(SeedSource::Srv { name, ports }),
                _ => bad("dnssrv+ needs a DNS name, as in dnssrv+_gossip._udp.example.org"),
            },
            "file" if rest.is_empty() || rest.contains(char::is_control) => {
                bad("write a path without control characters, as in file+/etc/seeds")
            }
            "file" => Ok(SeedSource::File(rest.to_owned())),
            "lan" => match Ports::parse(rest) {
                Ok(ports) if ports.first() > 0 && !ports.is_range() => {
                    Ok(SeedSource::Lan(ports.first()))
                }
                _ => bad("write one port from 1 to 65535, as in lan+4710"),
            },
            _ => bad("the supported prefixes are dns+, dnssrv+, file+ and lan+"),
        }
    }
}

/// What the search for a seed's addresses may wait for, as the subject of a sentence.
pub(crate) fn awaited(seed: &str) -> &'static str {
    match SeedSource::parse(seed) {
        Ok(SeedSource::File(_)) => "the file system, or the name server for a name in the file,",
        _ => "the name server",
    }
}

/// Reads an address or a name, with or without ports.
fn host(text: &str) -> Parsed<HostPort> {
    let bad = |why: &str| Err(format!("contains the seed {}; {why}", shown(text)));
    let seed = HostPort::parse(text)?;
    seed.check_single()?;
    match &seed.host {
        Host::Any => bad("a seed needs a host, as in db1 or db1:4711"),
        // The system would read the number as an IPv4 address.
        Host::Name(name) if seed.ports.is_none() && Ports::parse(name).is_ok() => {
            bad("a seed needs a host before its port, as in db1:4711")
        }
        Host::Subnet(..) | Host::Interface(_) => {
            bad("a seed must be a host name or an IP address, not a subnet or an interface")
        }
        _ if seed.ports == Some(Ports::one(0)) => bad("a seed cannot have port 0"),
        _ => Ok(seed),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parse_reads_every_form() {
        let host = |text| SeedSource::Host(HostPort::parse(text).unwrap());
        let srv = |ports| SeedSource::Srv { name: "_g._udp.shop.".into(), ports };
        for (text, source) in [
            ("db1", host("db1")),
            ("fd00::1", host("[fd00::1]")),
            ("db1:4711-4720", host("db1:4711-4720")),
            ("dns+db1:7", host("db1:7")),
            ("dns+10.0.0.7", host("10.0.0.7")),
            ("dnssrv+_g._udp.shop.", srv(None)),
            ("dnssrvnoa+_g._udp.shop.:7", srv(Some(Ports::one(7)))),
            (r"file+C:\a b+c", SeedSource::File(r"C:\a b+c".into())),
            ("lan+4710", SeedSource::Lan(4710)),
        ] {
            assert_eq!(SeedSource::parse(text), Ok(source), "{text}");
        }
    }

    #[test]
    fn only_a_file_waits_for_the_file_system() {
        let seeds = ["file+/mnt/seeds", "file", "dnssrv+file"];
        assert_eq!(seeds.map(|seed| awaited(seed).contains("file system")), [true, false, false]);
    }

    #[test]
    fn errors_name_the_remedy() {
        for (text, remedy) in [
            ("tcp://db1:4711", "without tcp://"),
            ("dns+udp://db1", "without udp://"),
            ("srv+db1", "supported prefixes are"),
            ("dns+", "needs a host"),
            ("4711", "needs a host"),
            ("db1:0", "port 0"),
            ("db1:9-1", "such as 4711-4720"),
            ("10.0.0.0/8", "not a subnet"),
            ("dnssrv+10.0.0.7", "needs a DNS name"),
            ("file+", "write a path"),
            ("lan+0", "one port"),
            ("lan+1-2", "one port"),
        ] {
            let error = SeedSource::parse(text).unwrap_err();
            assert!(error.contains(remedy), "{text}: {error}");
        }
    }
}
