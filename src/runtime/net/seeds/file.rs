//! Reads the seeds in a file: `file+PATH`.

use std::fs::{File, OpenOptions};
use std::io;

use crate::config::seed::SeedSource;
use crate::runtime::host::blocking::Outcome;
use crate::runtime::host::text_file;
use crate::runtime::net::seeds::list::{List, Listed};
use crate::seal::key::KeyRing;

/// Reads a file, and may block. The error is the end of a sentence that begins with the seed.
pub(super) fn read(path: &str) -> Outcome<List> {
    let unread = |e: io::Error| format!("cannot be read: {e}");
    let file = open(path).map_err(unread)?;
    if !file.metadata().map_err(unread)?.is_file() {
        return Err("is not a regular file, so it cannot be read again on each retry".into());
    }
    parse(&text_file::read_open(file).map_err(unread)?)
}

fn open(path: &str) -> io::Result<File> {
    let mut options = OpenOptions::new();
    // Opening a FIFO would wait for a writer, and a terminal could become that of the process.
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::custom_flags(
        &mut options,
        libc::O_NONBLOCK | libc::O_NOCTTY,
    );
    options.read(true).open(path)
}

fn parse(text: &str) -> Outcome<List> {
    let text = text.replace("\r\n", "\n");
    let mut list = List::default();
    for (line, number) in text.split(['\n', '\r']).zip(1..) {
        let line = line.split_once('#').map_or(line, |(before, _comment)| before);
        for item in line.split(',').map(str::trim).filter(|item| !item.is_empty()) {
            let why = match SeedSource::parse(item) {
                // The path of the keys may have been given by mistake.
                _ if KeyRing::parse(item).is_ok() && item.ends_with('=') => {
                    "is an encryption key".into()
                }
                Ok(SeedSource::Host(host)) => {
                    list.hosts.push(Listed { host, ips: Vec::new() });
                    continue;
                }
                Ok(_) => {
                    "is a form that is only allowed in the seeds setting; write host:port".into()
                }
                Err(why) => why,
            };
            list.faults.add(format!("line {number} {why}"));
        }
    }
    if list == List::default() {
        return Err("lists no seed; write one host:port per line".into());
    }
    Ok(list)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::address::HostPort;

    #[test]
    fn parse_takes_files_as_editors_and_scripts_write_them() {
        let text = "a:1\r\n\r\n # all\n\tb # second\rc:2, dns+d,\nx y\nfile+/x\n::1";
        let list = parse(text).unwrap();
        let hosts: Vec<_> = list.hosts.into_iter().map(|listed| listed.host).collect();
        assert_eq!(hosts, ["a:1", "b", "c:2", "d", "::1"].map(|t| HostPort::parse(t).unwrap()));
        let faults = list.faults.text().unwrap();
        assert!(faults.starts_with("line 6 ") && faults.ends_with("(and 1 more)"), "{faults}");
        assert!(parse("# nobody\n").unwrap_err().contains("no seed"));
    }

    #[test]
    fn read_decodes_like_other_text_files_and_repairs_nothing() {
        let path = std::env::temp_dir().join(format!("gossip-encoding-{}", std::process::id()));
        let read_bytes = |bytes: &[u8]| {
            std::fs::write(&path, bytes).unwrap();
            read(path.to_str().unwrap())
        };
        for bytes in [&b"\xef\xbb\xbfa:1"[..], b"\xff\xfea\0:\x001\0"] {
            assert_eq!(read_bytes(bytes), parse("a:1"));
        }
        assert!(read_bytes(b"a:1\nb\xe9:1").unwrap_err().contains("line 2 is not valid UTF-8"));
        assert!(read_bytes(b"a\0:\x001\0").unwrap_err().contains("NUL bytes"));
        std::fs::remove_file(&path).unwrap();
    }

    #[test]
    fn key_is_not_shown() {
        let list = parse("AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=").unwrap();
        assert_eq!(list.faults.text().unwrap(), "line 1 is an encryption key");
    }

    #[test]
    #[cfg(unix)]
    fn read_refuses_a_fifo_and_a_large_file() {
        let path = std::env::temp_dir().join(format!("gossip-fifo-{}", std::process::id()));
        assert!(std::process::Command::new("mkfifo").arg(&path).status().unwrap().success());
        assert!(read(path.to_str().unwrap()).unwrap_err().contains("not a regular file"));
        std::fs::remove_file(&path).unwrap();
        File::create(&path).unwrap().set_len(2 << 20).unwrap();
        assert!(read(path.to_str().unwrap()).unwrap_err().contains("larger than"));
        std::fs::remove_file(&path).unwrap();
    }
}
