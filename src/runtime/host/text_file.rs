//! Reads a small text file that a person has saved.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use zeroize::Zeroizing;

/// Maximum size in bytes. It ends the reading of a device or of a wrong file.
const SIZE_MAX: u64 = 1 << 20;

/// The text of the file, which may be secret.
pub(crate) fn read(path: &Path) -> io::Result<Zeroizing<String>> {
    let file = File::open(path)?;
    // With room for all, so that no copy stays behind when it grows.
    let room = file.metadata()?.len().min(SIZE_MAX) as usize + 1;
    let mut bytes = Zeroizing::new(Vec::with_capacity(room));
    file.take(SIZE_MAX + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > SIZE_MAX {
        return Err(invalid(format!("it is larger than {SIZE_MAX} bytes")));
    }
    decode(&bytes).map(Zeroizing::new)
}

fn invalid(why: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why)
}

/// Reads UTF-8, or UTF-16 with a byte order mark, as Windows PowerShell writes it.
fn decode(bytes: &[u8]) -> io::Result<String> {
    let wide = |rest: &[u8], unit: fn([u8; 2]) -> u16| {
        let (pairs, odd) = rest.as_chunks();
        let text = char::decode_utf16(pairs.iter().map(|pair| unit(*pair)));
        let text = text.collect::<Result<String, _>>().ok().filter(|_| odd.is_empty());
        text.ok_or_else(|| invalid("it is not valid UTF-16; save it as UTF-8".into()))
    };
    let text = match bytes {
        [0xff, 0xfe, rest @ ..] => wide(rest, u16::from_le_bytes)?,
        [0xfe, 0xff, rest @ ..] => wide(rest, u16::from_be_bytes)?,
        _ => std::str::from_utf8(bytes).map(str::to_owned).map_err(|e| {
            let line = bytes[..e.valid_up_to()].split(|byte| *byte == b'\n').count();
            invalid(format!("line {line} is not valid UTF-8; save the file as UTF-8"))
        })?,
    };
    if text.contains('\0') {
        return Err(invalid("it contains NUL bytes; save it as UTF-8 text".into()));
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decode_reads_unicode_and_names_other_encodings() {
        for bytes in [&b"a=\xc3\xa9"[..], b"\xff\xfea\0=\0\xe9\0", b"\xfe\xff\0a\0=\0\xe9"] {
            assert_eq!(decode(bytes).unwrap(), "a=é");
        }
        for (bytes, why) in [
            (&b"a=1\nb=\xe9\n"[..], "line 2 is not valid UTF-8"),
            (b"a\0=\0", "NUL bytes"),
            (b"\xff\xfea", "not valid UTF-16"),
        ] {
            assert!(decode(bytes).unwrap_err().to_string().contains(why), "{why}");
        }
    }
}
