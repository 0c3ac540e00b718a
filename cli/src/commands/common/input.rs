//! Values to write, from an argument, a file or standard input.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};

use clap::{Args, ValueEnum};
use cluster_gossip::{Value, decode_text};
use serde::de::IgnoredAny;

use crate::failure::{Failure, Outcome};
use crate::output::text::clip;
use crate::output::{apparent_type, note, protobuf, type_word};
use crate::session::interrupt::{Interrupt, POLL_INTERVAL};

/// Maximum size in bytes of a file or a line, so that an endless input cannot exhaust memory.
const SIZE_MAX: u64 = 1 << 30;

/// Number of line batches that are read ahead of the network.
const READ_AHEAD: usize = 8;

/// Type of a value.
#[derive(Clone, Copy, Debug, ValueEnum)]
enum Kind {
    Text,
    Int,
    Double,
    Bool,
    /// A JSON document.
    Json,
    /// Raw bytes.
    Bytes,
}

/// The options that give a value its type.
#[derive(Args, Clone, Debug)]
pub struct ValueType {
    // Not a default value of clap, because an explicit `--type text` silences a hint.
    #[arg(help = "Type of the value, as applications will read it [default: text]")]
    #[arg(short = 't', long = "type", value_enum, value_name = "TYPE")]
    kind: Option<Kind>,
    /// The value is an encoded protobuf message, such as type.googleapis.com/shop.Order.
    #[arg(long, value_name = "URL", conflicts_with = "kind")]
    type_url: Option<String>,
}

impl ValueType {
    fn is_text(&self) -> bool {
        self.type_url.is_none() && matches!(self.kind, None | Some(Kind::Text))
    }

    /// Converts input to a value. Strings and binary values keep every byte.
    pub fn parse(&self, bytes: Vec<u8>) -> Result<Value, String> {
        if let Some(type_url) = self.type_url.clone() {
            return Ok(Value::Message { type_url, bytes });
        }
        match self.kind.unwrap_or(Kind::Text) {
            Kind::Bytes => Ok(Value::Bytes(bytes)),
            Kind::Text => String::from_utf8(bytes)
                .map(Value::Text)
                .map_err(|_| "the value is not UTF-8; convert it, or use --type bytes".into()),
            Kind::Int => scalar(&bytes, "a whole number").map(Value::Int),
            Kind::Double => scalar(&bytes, "a number").map(Value::Double),
            Kind::Bool => match decode_text(&bytes)?.trim().to_ascii_lowercase().as_str() {
                "0" | "false" | "off" | "no" => Ok(Value::Bool(false)),
                "1" | "true" | "on" | "yes" => Ok(Value::Bool(true)),
                other => Err(format!("{:?} is not true or false", clip(other, 40))),
            },
            Kind::Json => {
                let text = decode_text(&bytes)?;
                serde_json::from_str::<IgnoredAny>(&text)
                    .map_err(|e| format!("{:?} is not valid JSON: {e}", clip(&text, 40)))?;
                Ok(Value::Json(text.trim().to_owned()))
            }
        }
    }
}

fn scalar<T: std::str::FromStr>(bytes: &[u8], expected: &str) -> Result<T, String> {
    let text = decode_text(bytes)?;
    text.trim().parse().map_err(|_| format!("{:?} is not {expected}", clip(text.trim(), 40)))
}

/// Whether a path argument stands for standard input or output.
pub fn is_standard_stream(path: &Path) -> bool {
    path == Path::new("-")
}

/// An error about the content of a file or of standard input.
pub fn invalid(path: &Path, why: impl std::fmt::Display) -> Failure {
    let name = if is_standard_stream(path) { Path::new("standard input") } else { path };
    Failure::Usage(format!("{}: {why}", name.display()))
}

fn open(path: &Path) -> Outcome<Box<dyn Read + Send>> {
    if is_standard_stream(path) {
        return Ok(Box::new(io::stdin()));
    }
    Ok(Box::new(File::open(path).map_err(|e| invalid(path, e))?))
}

fn check_size(read: io::Result<usize>) -> Result<usize, String> {
    match read.map_err(|e| e.to_string())? {
        size if size as u64 == SIZE_MAX => Err("the input must be smaller than 1 GiB".into()),
        size => Ok(size),
    }
}

/// Reads a whole file, or standard input for `-`.
pub fn read_all(path: &Path) -> Outcome<Vec<u8>> {
    let mut bytes = Vec::new();
    check_size(open(path)?.take(SIZE_MAX).read_to_end(&mut bytes)).map_err(|e| invalid(path, e))?;
    Ok(bytes)
}

/// The content of `--file`. A text file is converted to UTF-8 without a byte order mark.
fn read_file(path: &Path, is_text: bool) -> Outcome<Vec<u8>> {
    let bytes = read_all(path)?;
    if !is_text {
        return Ok(bytes);
    }
    let text = decode_text(&bytes).map_err(|why| invalid(path, why + ", or use --type bytes"))?;
    Ok(text.into_owned().into_bytes())
}

/// The arguments that provide one value.
#[derive(Args, Debug)]
pub struct Input {
    /// The value, parsed according to --type.
    #[arg(allow_hyphen_values = true, required_unless_present = "file")]
    value: Option<String>,
    /// Read the value from a file, or from standard input if FILE is `-`.
    #[arg(long, conflicts_with = "value")]
    file: Option<PathBuf>,
    #[command(flatten)]
    value_type: ValueType,
}

impl Input {
    /// Whether the user has chosen a type.
    pub fn has_type(&self) -> bool {
        self.value_type.kind.is_some() || self.value_type.type_url.is_some()
    }

    pub fn read(&self) -> Outcome<Value> {
        if let Some(text) = self.value.as_ref().filter(|_| !self.has_type()) {
            hint_at_intent(text);
        }
        self.read_with(self.value_type.is_text(), |bytes| self.value_type.parse(bytes))
    }

    /// Reads the first value of a shared key. Its type binds later writes, and a reader may take
    /// the text "false" for true, so text that spells another type needs an explicit `--type`.
    pub fn read_first(&self) -> Outcome<Value> {
        if self.has_type() {
            return self.read();
        }
        let value = self.read_with(true, |bytes| match self.value_type.parse(bytes)? {
            Value::Text(text) => check_not_scalar(text.trim()).map(|()| Value::Text(text)),
            other => Ok(other),
        })?;
        self.value.as_deref().into_iter().for_each(hint_at_intent);
        Ok(value)
    }

    /// Reads a value of the same type as `current`.
    pub fn read_like(&self, current: &Value) -> Outcome<Value> {
        let word = type_word(current);
        if matches!(current, Value::Message { .. }) && self.file.is_none() {
            let text = "the key holds a protobuf message; pass an encoded message with --file, or \
                        change the key's type with --type";
            return Err(Failure::Usage(text.into()));
        }
        let value_type = ValueType {
            kind: Kind::from_str(word, false).ok(),
            type_url: match current {
                Value::Message { type_url, .. } => Some(type_url.clone()),
                _ => None,
            },
        };
        let explain = |why| format!("{why}, and the key has the type {word}; --type changes it");
        self.read_with(value_type.is_text(), |bytes| {
            if value_type.type_url.is_some() && !protobuf::is_well_formed(&bytes) {
                return Err(explain("the content is not an encoded protobuf message".into()));
            }
            value_type.parse(bytes).map_err(explain)
        })
    }

    fn read_with(
        &self,
        is_text: bool,
        parse: impl Fn(Vec<u8>) -> Result<Value, String>,
    ) -> Outcome<Value> {
        match &self.file {
            Some(path) => parse(read_file(path, is_text)?).map_err(|e| invalid(path, e)),
            None => parse(self.value.clone().unwrap_or_default().into()).map_err(Failure::Usage),
        }
    }
}

fn check_not_scalar(text: &str) -> Result<(), String> {
    let lowercase = text.to_ascii_lowercase();
    let kind = match apparent_type(&lowercase) {
        _ if ["on", "off", "yes", "no"].contains(&&*lowercase) => "bool",
        Some(kind @ ("bool" | "int")) => kind,
        // Rust also parses words such as "infinity" as numbers.
        Some("double") if text.contains(|c: char| c.is_ascii_digit()) => "double",
        _ => return Ok(()),
    };
    Err(format!(
        "the type of {:?} is ambiguous, so nothing was changed; add --type {kind}, or --type text \
         for a string",
        clip(text, 40)
    ))
}

/// An argument is always a literal string, which surprises users who expect type inference, or the
/// `-` and `@FILE` of other tools.
fn hint_at_intent(text: &str) {
    let option = match (apparent_type(text), text.strip_prefix('@')) {
        (Some(kind), _) => format!("--type {kind}"),
        (_, Some(path)) if Path::new(path).is_file() => format!("--file {path}"),
        _ if text == "-" => "--file -".to_owned(),
        _ => return,
    };
    note(&format!(
        "note: the value is the string {:?}. Did you mean {option}? --type text hides this note.",
        clip(text, 40)
    ));
}

/// The arguments that provide one message, or a stream of messages.
#[derive(Args, Debug)]
pub struct MessageInput {
    #[command(flatten)]
    input: Input,
    /// Treat each non-empty line of --file as a message, and publish it as soon as it is read.
    #[arg(long, requires = "file", conflicts_with = "value")]
    lines: bool,
}

impl MessageInput {
    /// Starts reading. A missing file or an invalid single value fails here, before any join.
    pub fn open(&self) -> Outcome<Messages> {
        let (sender, receiver) = sync_channel(READ_AHEAD);
        let Some(path) = self.input.file.clone().filter(|_| self.lines) else {
            sender.send(vec![Ok(self.input.read()?)]).expect("the receiver exists");
            return Ok(Messages(receiver));
        };
        let (mut reader, value_type) =
            (BufReader::new(open(&path)?), self.input.value_type.clone());
        // A blocked read must not keep the command from reacting to a signal.
        std::thread::spawn(move || {
            let (mut batch, mut number) = (Vec::new(), 0_u64);
            while let Some(line) = read_line(&mut reader).transpose() {
                number += 1;
                if !line.as_ref().is_ok_and(Vec::is_empty) {
                    let value = line.and_then(|line| value_type.parse(line));
                    batch
                        .push(value.map_err(|why| invalid(&path, format!("line {number}: {why}"))));
                }
                // Batches avoid a thread switch per line, but no line waits for further input.
                let may_block = !reader.buffer().contains(&b'\n');
                if may_block && sender.send(std::mem::take(&mut batch)).is_err() {
                    break;
                }
            }
        });
        Ok(Messages(receiver))
    }
}

/// The next line without its LF or CRLF; `None` at the end of the input.
fn read_line(reader: &mut impl BufRead) -> Result<Option<Vec<u8>>, String> {
    let mut line = Vec::new();
    let size = check_size(reader.take(SIZE_MAX).read_until(b'\n', &mut line))?;
    if line.pop_if(|byte| *byte == b'\n').is_some() {
        line.pop_if(|byte| *byte == b'\r');
    }
    Ok((size > 0).then_some(line))
}

/// The messages of a [`MessageInput`].
pub struct Messages(Receiver<Vec<Outcome<Value>>>);

impl Messages {
    /// Publishes messages until the input ends, one fails, or a signal arrives. Returns the count.
    pub fn publish(self, mut publish: impl FnMut(Value) -> Outcome) -> Outcome<u64> {
        let (interrupt, mut count) = (Interrupt::catch()?, 0);
        while !interrupt.is_received() {
            match self.0.recv_timeout(POLL_INTERVAL) {
                Ok(batch) => {
                    count += batch.len() as u64;
                    batch.into_iter().try_for_each(|value| publish(value?))?;
                }
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return Ok(count),
            }
        }
        Err(Failure::Other(format!("interrupted before the end of the input, at message {count}")))
    }
}
