//! `packed.go`: the decoders of packed records. `decode.go` has the conversions that they call.

use super::{beginning, exported, local};
use crate::packed::{HEAD, HEAD_SIZE, Property, Reading, SOURCE, Shape, TEXTS, offset, properties};

/// Properties that Go lacks. A subscription has a queue of its own, so its changes need no tag.
const LACKS: [&str; 1] = ["tag"];

/// The text of the file.
pub fn decoders() -> String {
    let shapes = [Shape::Entry, Shape::Member, Shape::Change].map(filler);
    beginning(SOURCE) + "import \"encoding/binary\"\n" + &record() + &accessors() + &shapes.concat()
}

/// The type `record`, and the method that finds its parts in a list.
fn record() -> String {
    let names: Vec<_> = TEXTS.iter().map(|text| local(text.name)).collect();
    let (mut ends, mut slices, mut start) = (String::new(), String::new(), "head".to_string());
    for name in &names {
        ends += &format!("\t{name}End := {start} + uint64(r.{name}Len())\n");
        slices += &format!("\tr.{name} = list[{start}:{name}End]\n");
        start = format!("{name}End");
    }
    format!(
        "
// Size in bytes of the fields that this package knows. Later versions may have a longer head.
const headMin = {HEAD_SIZE}

// record is one record of a packed list. It refers to the library's memory, so results are copies.
type record struct {{
	fields *[headMin]byte

	{} []byte
}}

// read makes r the first record of a list, and returns the rest.
func (r *record) read(list []byte) (rest []byte, err error) {{
	if len(list) < headMin {{
		return nil, errRecord
	}}
	r.fields = (*[headMin]byte)(list)
	size, head := uint64(r.size()), uint64(r.head())
	// Each length is below 2^32, so the sum does not overflow.
{ends}	if head < headMin || {start} > size || size > uint64(len(list)) {{
		return nil, errRecord
	}}
{slices}	return list[size:], nil
}}
",
        names.join(", ")
    )
}

/// A method for each field of the head.
fn accessors() -> String {
    let all = HEAD.iter().map(|field| {
        let (name, bits) = (local(field.name), field.size * 8);
        let read = format!("binary.LittleEndian.Uint{bits}(r.fields[{}:])", offset(field.name));
        let (ty, read) = match field.ty.starts_with('i') {
            true => ("int", format!("int{bits}({read})")),
            false => ("uint", read),
        };
        format!("\nfunc (r *record) {name}() {ty}{bits} {{\n\treturn {read}\n}}\n")
    });
    all.collect()
}

/// The method that sets the properties of a type.
fn filler(shape: Shape) -> String {
    let own = properties(shape).into_iter().filter(|property| !LACKS.contains(&property.name));
    format!(
        "\n// to{shape:?} decodes the record into out.\n\
         func (r *record) to{shape:?}(out *{shape:?}, known *texts) (err error) {{\n\
         {}\treturn {}\n}}\n",
        own.map(|property| assignment(&property)).collect::<String>(),
        if shape == Shape::Change { "r.toEntry(&out.Entry, known)" } else { "err" }
    )
}

fn assignment(property: &Property) -> String {
    let (to, name) = (exported(property.name), local(property.field.name));
    let value = match (property.reading, property.field.ty) {
        (Reading::Plain, "str") => format!("string(r.{name})"),
        (Reading::Plain, "bytes") => format!("r.copyOf(r.{name})"),
        (Reading::Plain, _) => format!("r.{name}()"),
        (Reading::Shared, _) => format!("same(r.{name}, known.{name})"),
        (Reading::Flag, _) => format!("r.{name}() == 1"),
        (Reading::Millis, _) => format!("milliseconds(r.{name}())"),
        (Reading::Micros, _) => format!("microseconds(r.{name}())"),
        (Reading::Kind, _) => format!("Kind(r.{name}())"),
        (Reading::Status, _) => format!("MemberStatus(r.{name}())"),
        (Reading::Tags, _) => format!("readTags(r.{name})"),
        (Reading::Value, _) => return format!("\tout.{to}, err = r.valueOf(out)\n"),
    };
    format!("\tout.{to} = {value}\n")
}
