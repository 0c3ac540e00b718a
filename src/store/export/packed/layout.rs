//! The layout of a packed record: one row for each field.
//!
//! The writer follows this table. `make generate` writes the decoders of the bindings and the table
//! of `docs/protocol/packed.md` from it. Behind `=>`, a row lists the properties of the bindings'
//! types that are read from the field.
//!
//! To add a field, append a row to `head`, set it in the writer, and declare its properties in each
//! binding. The bindings read by offset, so regenerate them after a change.

/// A type of the bindings that is decoded from a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// An entry.
    Entry,
    /// A member.
    Member,
    /// An event. It has the properties of [`Shape::Entry`] too.
    Change,
}

/// How a binding converts a field to a property.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reading {
    /// The number, or a copy of the text.
    Plain,
    /// A text that repeats from record to record, so that a binding may reuse its string.
    Shared,
    /// True for 1.
    Flag,
    /// A duration in milliseconds.
    Millis,
    /// A duration in microseconds; none if negative.
    Micros,
    /// A `GOSSIP_EVENT_*`.
    Kind,
    /// A `GOSSIP_MEMBER_*`.
    Status,
    /// A map, from lines of `name=value`.
    Tags,
    /// A value of the language, by `value_kind`, `number` and `plain_off`.
    Value,
}

/// A row of the table.
#[derive(Debug)]
pub struct Field {
    /// The name in `docs/protocol/packed.md`.
    pub name: &'static str,
    /// A number's type in Rust; `str` or `bytes` for a text.
    pub ty: &'static str,
    /// Size in the head in bytes; 0 for a text.
    pub size: usize,
    /// What the field holds, in Markdown.
    pub meaning: &'static str,
    /// The properties that are read from it, with their names in Python.
    pub properties: &'static [(Shape, &'static str, Reading)],
}

macro_rules! field {
    (
        $name:ident, $ty:ident, $size:expr, $meaning:literal
        $(, $shape:ident $to:ident $how:ident)*
    ) => {
        Field {
            name: stringify!($name),
            ty: stringify!($ty),
            size: $size,
            meaning: $meaning,
            properties: &[$((Shape::$shape, stringify!($to), Reading::$how)),*],
        }
    };
}

macro_rules! layout {
    (
        head {$(
            $name:ident: $ty:ident, $meaning:literal
            $(=> $($shape:ident.$to:ident: $how:ident),+)?;
        )*}
        texts {$(
            $text:ident[$len:ident]: $text_ty:ident, $text_meaning:literal
            => $($text_shape:ident.$text_to:ident: $text_how:ident),+;
        )*}
    ) => {
        /// The numbers of the head, in their order and without padding.
        pub const HEAD: &[Field] =
            &[$(field!($name, $ty, size_of::<$ty>(), $meaning $($(, $shape $to $how)+)?)),*];

        /// The texts behind the head, in their order. The head has the length of each as
        /// `NAME_len`.
        pub const TEXTS: &[Field] =
            &[$(field!($text, $text_ty, 0, $text_meaning $(, $text_shape $text_to $text_how)+)),*];

        /// Size of the head in bytes.
        pub const HEAD_SIZE: usize = 0 $(+ size_of::<$ty>())*;

        /// One record. [`Record::put`] sets `size`, `head` and the lengths of the texts.
        #[derive(Default)]
        pub(super) struct Record<'a> {
            $(pub(super) $name: $ty,)*
            $(pub(super) $text: &'a [u8],)*
        }

        impl<'a> Record<'a> {
            /// Sets the lengths of the texts, and returns the texts in their order.
            pub(super) fn measure(&mut self) -> [&'a [u8]; TEXTS.len()] {
                $(self.$len = self.$text.len() as u32;)*
                [$(self.$text),*]
            }

            /// The head as bytes.
            pub(super) fn head_bytes(&self) -> [u8; HEAD_SIZE] {
                let mut head = [0; HEAD_SIZE];
                let mut at = 0;
                let mut put = |bytes: &[u8]| {
                    head[at..at + bytes.len()].copy_from_slice(bytes);
                    at += bytes.len();
                };
                $(put(&self.$name.to_le_bytes());)*
                head
            }
        }
    };
}

layout! {
    head {
        size: u32, "bytes of the whole record, a multiple of 8";
        head: u32, "offset of the texts; 112 in ABI version 1";
        kind: u32, "`GOSSIP_EVENT_*`; 0 in lists of entries and members" => Change.kind: Kind;
        status: i32, "`GOSSIP_MEMBER_*` of the member, or 0"
            => Entry.member_status: Status, Member.status: Status;
        tag: u64, "tag of the subscription" => Change.tag: Plain;
        node: u64, "id of the node";
        sub: u64, "id of the subscription";
        conflated: u64, "changes that this record stands for; 0 in lists"
            => Change.conflated: Plain;
        seq: u64, "sequence number of the entry; in a journal, its position" => Entry.seq: Plain;
        generation: u64, "generation of the member"
            => Entry.generation: Plain, Member.generation: Plain;
        age_ms: i64, "entry: since received; member: since its status changed"
            => Entry.age: Millis, Member.status_age: Millis;
        number: i64, "see [below](#number-and-code)" => Member.rtt: Micros;
        code: i32, "see [below](#number-and-code)"
            => Entry.gap: Flag, Member.is_self: Flag, Change.code: Plain;
        value_kind: u32, "`GOSSIP_VALUE_*`";
        member_len: u32, "bytes of `member`";
        key_len: u32, "bytes of `key`";
        type_url_len: u32, "bytes of `type_url`";
        value_len: u32, "bytes of `value`";
        text_len: u32, "bytes of `text`";
        plain_off: u32, "TEXT: offset of the text within the value";
    }
    texts {
        member[member_len]: str, "id of the member" => Entry.member: Shared, Member.id: Shared;
        key[key_len]: str, "key; LOG, WARNING: the target; member: its name"
            => Entry.key: Shared, Member.name: Plain;
        type_url[type_url_len]: str, "type URL of the value" => Entry.type_url: Shared;
        value[value_len]: bytes, "the value; member: its tags"
            => Entry.raw: Plain, Entry.value: Value, Member.tags: Tags;
        text[text_len]: str, "the event in words; member: its address"
            => Change.text: Plain, Member.address: Plain;
    }
}
