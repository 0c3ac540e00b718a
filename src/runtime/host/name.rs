//! The name that a node has for people if the setting `name` is empty.

use crate::model::NAME_MAX;

/// Host name and process id, as `db1/4242`, with which an operator finds the process.
pub(crate) fn default_name() -> String {
    let process = std::process::id().to_string();
    let host = host_name().unwrap_or_default();
    // The domain is the same for most hosts of a cluster.
    let host = host.split('.').next().unwrap_or_default();
    let host: String = host.chars().filter(|c| !c.is_control()).collect();
    let host = if host.is_empty() { "host" } else { &host };
    let room = NAME_MAX - process.len() - 1;
    let end = host.char_indices().map(|(at, c)| at + c.len_utf8()).take_while(|end| *end <= room);
    format!("{}/{process}", &host[..end.last().unwrap_or(0)])
}

#[cfg(unix)]
pub(crate) fn host_name() -> Option<String> {
    let mut buffer = [0u8; 256];
    // SAFETY: the call writes at most as many bytes as the buffer has.
    let failed = unsafe { libc::gethostname(buffer.as_mut_ptr().cast(), buffer.len()) } != 0;
    // A name that was cut may lack its NUL.
    let name = buffer.split(|byte| *byte == 0).next().filter(|_| !failed)?;
    Some(String::from_utf8_lossy(name).into_owned())
}

#[cfg(not(unix))]
pub(crate) fn host_name() -> Option<String> {
    std::env::var("COMPUTERNAME").ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn default_name_has_host_and_process() {
        let name = default_name();
        let (host, process) = name.split_once('/').unwrap();
        assert_eq!(process, std::process::id().to_string());
        assert!(!host.is_empty() && !host.contains('.') && name.len() <= NAME_MAX, "{name}");
    }
}
