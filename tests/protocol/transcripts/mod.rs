//! Transcripts: text files that show the protocol frame by frame, and are tests. The README in this
//! directory explains their format.
//!
//! `SIM_REWRITE=1` replaces the expected output in the files with the actual output.

mod frames;
mod session;

use std::path::Path;

use session::Session;

/// The line between a command and its output. The output ends at the next empty line.
const SEPARATOR: &str = "----";

/// Runs the commands of a transcript, and returns the transcript with their actual output.
fn replay(transcript: &str) -> String {
    let mut session = Session::new();
    let mut result = String::new();
    let mut is_output = false;
    for line in transcript.lines() {
        is_output = line == SEPARATOR || is_output && !line.is_empty();
        if is_output {
            continue;
        }
        result += &format!("{line}\n");
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let output = session.execute(line);
        if !output.is_empty() {
            result += &format!("{SEPARATOR}\n{}\n\n", output.join("\n"));
        }
    }
    // An output needs an empty line after it, which the transcript usually has already.
    result.replace("\n\n\n", "\n\n").trim_end().to_owned() + "\n"
}

fn check(name: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("transcripts").join(name);
    let expected = std::fs::read_to_string(&path).unwrap().replace("\r\n", "\n");
    let actual = replay(&expected);
    if std::env::var_os("SIM_REWRITE").is_some() {
        return std::fs::write(&path, actual).unwrap();
    }
    let same = expected.lines().zip(actual.lines()).take_while(|(a, b)| a == b).count();
    let excerpt = |text: &str| text.lines().skip(same).take(8).collect::<Vec<_>>().join("\n");
    assert!(
        expected == actual,
        "{name} differs from line {} on.\n\nExpected:\n{}\n\nActual:\n{}\n\nIf the change is \
         intended, run the test with SIM_REWRITE=1, and check the comments against the diff.",
        same + 1,
        excerpt(&expected),
        excerpt(&actual),
    );
}

#[test]
fn join() {
    check("join.txt");
}

#[test]
fn leave() {
    check("leave.txt");
}

#[test]
fn election() {
    check("election.txt");
}

#[test]
fn replay_replaces_wrong_and_missing_output() {
    let right = replay("start A\n\nstart B A\nrun 5ms\n");
    assert!(right.contains("B -> A  JOIN"), "{right}");
    assert_eq!(replay(&right), right);
    assert_eq!(replay(&right.replace("JOIN", "PING")), right);
}
