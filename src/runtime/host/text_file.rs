//! Reads a small text file that a person has saved.

use std::borrow::Cow;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use zeroize::Zeroizing;

/// Maximum size in bytes. It ends the reading of a device or of a wrong file.
const SIZE_MAX: u64 = 1 << 20;

/// The text of the file, which may be secret.
pub(crate) fn read(path: &Path) -> io::Result<Zeroizing<String>> {
    read_open(File::open(path)?)
}

/// As [`read`], for a file that needs special options to be opened.
pub(crate) fn read_open(file: File) -> io::Result<Zeroizing<String>> {
    // With room for all, so that no copy stays behind when it grows.
    let room = file.metadata()?.len().min(SIZE_MAX) as usize + 1;
    let mut bytes = Zeroizing::new(Vec::with_capacity(room));
    file.take(SIZE_MAX + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > SIZE_MAX {
        return Err(invalid(format!("it is larger than {SIZE_MAX} bytes")));
    }
    let text = Zeroizing::new(decode_text(&bytes).map_err(invalid)?.into_owned());
    if text.contains('\0') {
        return Err(invalid("it contains NUL bytes; save it as UTF-8 text".into()));
    }
    Ok(text)
}

fn invalid(why: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why)
}

/// Decodes UTF-8, or UTF-16 with a byte order mark as Windows PowerShell writes it, and removes the
/// mark. All text files of the library and the CLI go through this function.
///
/// # Errors
/// The line that is malformed, and the remedy.
pub fn decode_text(bytes: &[u8]) -> Result<Cow<'_, str>, String> {
    let (text, encoding, is_malformed) = encoding_rs::UTF_8.decode(bytes);
    if is_malformed {
        let valid = text.split(char::REPLACEMENT_CHARACTER).next().unwrap_or_default();
        let line = valid.split('\n').count();
        return Err(format!(
            "line {line} is not valid {}; save the file as UTF-8",
            encoding.name()
        ));
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decode_reads_unicode_and_names_other_encodings() {
        for bytes in [
            &b"a=\xc3\xa9"[..],
            b"\xef\xbb\xbfa=\xc3\xa9",
            b"\xff\xfea\0=\0\xe9\0",
            b"\xfe\xff\0a\0=\0\xe9",
        ] {
            assert_eq!(decode_text(bytes).unwrap(), "a=é");
        }
        for (bytes, why) in [
            (&b"a=1\nb=\xe9\n"[..], "line 2 is not valid UTF-8"),
            (b"\xff\xfea", "line 1 is not valid UTF-16"),
        ] {
            assert!(decode_text(bytes).unwrap_err().contains(why), "{why}");
        }
    }
}
