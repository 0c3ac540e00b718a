//! `records.ts`: the types and decoders of packed records.

use super::notice;
use crate::enums::camel;
use crate::packed::{HEAD, Property, Reading, SOURCE, Shape, TEXTS, offset, properties};

/// The properties of a change that interpret its `code`: name, enumeration and event kinds.
const CODES: [(&str, &str, &str); 4] = [
    ("view", "ViewChange", "entries"),
    ("state", "NodeState", "node_state"),
    ("level", "LogLevel", "log"),
    ("consensus", "ConsensusChange", "consensus"),
];

/// The text of the file.
pub fn decoders() -> String {
    let (size, kind) = (head("size"), head("kind"));
    format!(
        r#"{}import {{ decode, type Value }} from "../values";
import * as k from "./constants";

function list<T>(bytes: Buffer, read: (bytes: Buffer, head: DataView, at: number) => T): T[] {{
  const head = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const records = [];
  for (let at = 0; at < bytes.length; at += {size}) {{
    records.push(read(bytes, head, at));
  }}
  return records;
}}

const string = (bytes: Buffer, start: number, end: number) =>
  start === end ? "" : bytes.toString("utf8", start, end);
const micros = (us: bigint) => (us < 0 ? undefined : Number(us) / 1000);
const toTags = (lines: string): Record<string, string> =>
  Object.fromEntries(lines.split("\n").filter(Boolean).map((line) => line.split(/=(.*)/s, 2)));
{}
export interface Topology {{
  readonly version: bigint;
  readonly hash: string;
  readonly members: Member[];
  readonly joined: Member[];
  readonly left: Member[];
  readonly banned: Member[];
}}

function toTopology(version: bigint, hash: string, raw: Buffer): Topology {{
  const [all, kinds] = [readMembers(raw), list(raw, (_, head, at) => {kind})];
  const of = (...wanted: number[]) => all.filter((_, index) => wanted.includes(kinds[index]!));
  const [members, joined] = [of(0, k.Kind.member_joined), of(k.Kind.member_joined)];
  const [left, banned] = [of(k.Kind.member_left), of(k.Kind.member_banned)];
  return {{ version, hash, members, joined, left, banned }};
}}

export const readEntries = (bytes: Buffer) => list(bytes, readEntry);
export const readMembers = (bytes: Buffer) => list(bytes, readMember);
export const readEvents = (bytes: Buffer) => list(bytes, readChange);
export const readTopology = (bytes: Buffer) => readEvents(bytes)[0]!.topology!;
"#,
        notice(SOURCE),
        [Shape::Entry, Shape::Member, Shape::Change].map(record).concat()
    )
}

/// The expression that reads a field of the head.
fn head(name: &str) -> String {
    let field = HEAD.iter().find(|field| field.name == name).expect("a field of the head");
    let big = if field.size == 8 { "Big" } else { "" };
    let sign = if field.ty.starts_with('i') { "Int" } else { "Uint" };
    format!("head.get{big}{sign}{}(at + {}, true)", field.size * 8, offset(name))
}

/// An interface and its decoder.
fn record(shape: Shape) -> String {
    let mut all = properties(shape);
    if shape == Shape::Change {
        all.extend(properties(Shape::Entry));
    }
    let mut rows: Vec<_> = all.iter().map(|property| row(shape, property)).collect();
    if shape == Shape::Change {
        let mut add = |name: &str, ty: &str, kinds: &str, value: &str| {
            let value = format!("{} & k.Kind.{kinds} ? {value} : undefined", head("kind"));
            rows.push((name.into(), format!("{ty} | undefined"), value));
        };
        for (name, ty, kinds) in CODES {
            add(name, &format!("k.{ty}"), kinds, &format!("k.{ty}Names.get(code)"));
        }
        add("info", "Member", "members", "readMember(bytes, head, at)");
        add("topology", "Topology", "topology", "toTopology(seq, text, raw)");
    }
    let mut body = format!("  const end0 = at + {};\n", head("head"));
    for (n, text) in TEXTS.iter().enumerate() {
        body +=
            &format!("  const end{} = end{n} + {};\n", n + 1, head(&format!("{}_len", text.name)));
    }
    let mut fields = String::new();
    for (name, ty, value) in &rows {
        fields += &format!("  readonly {name}: {ty};\n");
        body += &format!("  const {name} = {value};\n");
    }
    let names: Vec<_> = rows.into_iter().map(|row| row.0).collect();
    format!(
        "\n/** Durations are in milliseconds. */\nexport interface {shape:?} {{\n{fields}}}\n\n\
         function read{shape:?}(bytes: Buffer, head: DataView, at: number): {shape:?} {{\n\
         {body}{}}}\n",
        crate::list("  return { ", &names, " };", "    ")
    )
}

/// The name, type and expression of a property.
fn row(shape: Shape, property: &Property) -> (String, String, String) {
    let field = match TEXTS.iter().position(|text| text.name == property.field.name) {
        Some(n) => format!("end{n}, end{}", n + 1),
        None => head(property.field.name),
    };
    let (ty, value) = match (property.reading, property.field.ty) {
        (Reading::Plain | Reading::Shared, "str") => ("string", format!("string(bytes, {field})")),
        (Reading::Plain, "bytes") => ("Buffer", format!("bytes.subarray({field})")),
        // An event's own counters stay far below 2^53.
        (Reading::Plain, "u64") if !["tag", "conflated"].contains(&property.name) => {
            ("bigint", field)
        }
        (Reading::Plain | Reading::Shared | Reading::Millis, _) => {
            ("number", format!("Number({field})"))
        }
        // In other events, a code of 1 does not mean a gap.
        (Reading::Flag, _) if shape == Shape::Change => {
            ("boolean", format!("(kind === \"appended\" || kind === \"message\") && {field} === 1"))
        }
        (Reading::Flag, _) => ("boolean", format!("{field} === 1")),
        (Reading::Micros, _) => ("number | undefined", format!("micros({field})")),
        (Reading::Kind, _) => {
            ("k.Kind | \"unknown\"", format!("k.KindNames.get({field}) ?? \"unknown\""))
        }
        (Reading::Status, _) => {
            ("k.MemberStatus | \"none\"", format!("k.MemberStatusNames.get({field}) ?? \"none\""))
        }
        (Reading::Tags, _) => ("Record<string, string>", format!("toTags(string(bytes, {field}))")),
        (Reading::Value, _) => {
            let fields = ["value_kind", "number", "plain_off"].map(head).join(",\n    ");
            ("Value", format!("decode({fields}, typeUrl, raw)"))
        }
    };
    (camel(property.name), ty.into(), value)
}
