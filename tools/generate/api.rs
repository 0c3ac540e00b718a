//! The C interface as data: the constants and functions of `src/ffi`, parsed with syn.

use std::collections::{BTreeMap, BTreeSet};

use syn::ext::IdentExt;
use syn::{Attribute, Expr, FnArg, Item, Lit, Meta, Pat, ReturnType, UnOp};

use super::header;

/// A number of the header.
pub struct Constant {
    /// Its name in C.
    pub name: String,
    /// A mask or flag: unsigned, and written in hexadecimal digits.
    pub is_mask: bool,
    pub value: i64,
    /// The first paragraph of its comment, without line breaks. Further ones are about C.
    pub doc: String,
}

/// An exported function.
pub struct Function {
    pub name: String,
    /// Name and type of each parameter.
    pub parameters: Vec<(String, Type)>,
    pub result: Type,
    /// Its result says whether the call has succeeded.
    pub returns_status: bool,
    /// The first sentence of its comment.
    pub doc: String,
}

/// Type of a parameter or result, as far as other languages distinguish it.
#[derive(Clone, Copy, PartialEq)]
pub enum Type {
    Void,
    /// A number, as Rust names its type.
    Number(&'static str),
    /// A pointer to a place for a number.
    NumberOut(&'static str),
    /// An id, by its name without `gossip_`: a struct of one `u64`, which is passed like a `u64`.
    Id(&'static str),
    /// A pointer to a place for an id.
    IdOut(&'static str),
    /// `const char *`.
    Text,
    /// `char *`: written to by the call.
    Buffer,
    /// A pointer to bytes.
    Bytes,
    /// A pointer to an object of the library, by its name without `gossip_`.
    Object(&'static str),
    /// A pointer to a place for a pointer to such an object.
    ObjectOut(&'static str),
    /// A pointer to a function.
    Callback,
}

/// The whole interface, in the header's order.
pub struct Api {
    /// The kinds of id, as in [`Type::Id`].
    pub ids: Vec<&'static str>,
    pub constants: Vec<Constant>,
    pub functions: Vec<Function>,
}

impl Constant {
    /// The value as C, Python and C# write it.
    pub fn digits(&self) -> String {
        if self.is_mask { format!("{:#x}", self.value) } else { self.value.to_string() }
    }
}

impl Api {
    /// Parses `src/ffi`.
    pub fn parse() -> Api {
        let types = Types::parse();
        let ids = types.ids.iter().map(|name| short(name)).collect();
        let mut api = Api { ids, constants: Vec::new(), functions: Vec::new() };
        for file in ["types", "status"].into_iter().chain(header::SECTIONS) {
            for item in items(file) {
                match item {
                    Item::Const(item) => api.constants.extend(constant(&item)),
                    Item::Fn(item) if item.sig.abi.is_some() => {
                        api.functions.push(function(&item, &types));
                    }
                    _ => {}
                }
            }
        }
        api
    }
}

fn items(file: &str) -> Vec<Item> {
    syn::parse_file(&header::source(file))
        .unwrap_or_else(|e| panic!("src/ffi/{file}.rs: {e}"))
        .items
}

/// The types that `types.rs` declares for C.
struct Types {
    /// Structs that are passed by value.
    ids: BTreeSet<String>,
    aliases: BTreeMap<String, Type>,
}

impl Types {
    fn parse() -> Types {
        let mut types = Types { ids: BTreeSet::new(), aliases: BTreeMap::new() };
        for item in items("types") {
            match item {
                Item::Struct(item) if item.attrs.iter().any(|a| a.path().is_ident("repr")) => {
                    types.ids.insert(item.ident.to_string());
                }
                Item::Type(item) => {
                    let name = path(&item.ty);
                    let of =
                        if name == "Option" { Type::Callback } else { Type::Number(number(&name)) };
                    types.aliases.insert(item.ident.to_string(), of);
                }
                _ => {}
            }
        }
        types
    }

    fn of(&self, ty: &syn::Type) -> Type {
        let syn::Type::Ptr(pointer) = ty else {
            let name = path(ty);
            return match self.aliases.get(&name) {
                Some(alias) => *alias,
                None if self.ids.contains(&name) => Type::Id(short(&name)),
                None => Type::Number(number(&name)),
            };
        };
        if let syn::Type::Ptr(inner) = &*pointer.elem {
            return Type::ObjectOut(short(&path(&inner.elem)));
        }
        match path(&pointer.elem).as_str() {
            "c_char" if matches!(pointer.mutability, syn::PointerMutability::Mut(_)) => {
                Type::Buffer
            }
            "c_char" => Type::Text,
            "u8" | "c_void" => Type::Bytes,
            name if self.ids.contains(name) => Type::IdOut(short(name)),
            name if name.starts_with("gossip_") => Type::Object(short(name)),
            name => Type::NumberOut(number(name)),
        }
    }
}

/// The last name of a type's path.
fn path(ty: &syn::Type) -> String {
    match ty {
        syn::Type::Path(ty) => ty.path.segments.last().expect("a name").ident.to_string(),
        _ => panic!("a type that only C could have"),
    }
}

/// The name of a type without `gossip_`. Leaked, so that [`Type`] can be copied.
fn short(name: &str) -> &'static str {
    name.trim_start_matches("gossip_").to_string().leak()
}

fn number(name: &str) -> &'static str {
    ["i32", "u32", "i64", "u64", "usize", "f64"]
        .into_iter()
        .find(|known| *known == name)
        .unwrap_or_else(|| panic!("{name} is not a constant of the bindings"))
}

/// Constants that are no literal, such as `usize::MAX`, are of use in C only.
fn constant(item: &syn::ItemConst) -> Option<Constant> {
    if !matches!(item.vis, syn::Visibility::Public(_)) {
        return None;
    }
    let (negative, literal) = match &*item.expr {
        Expr::Unary(unary) if matches!(unary.op, UnOp::Neg(_)) => (true, &*unary.expr),
        expr => (false, expr),
    };
    let Expr::Lit(syn::ExprLit { lit: Lit::Int(digits), .. }) = literal else { return None };
    let value: i64 = digits.base10_parse().expect("a number of 64 bits");
    Some(Constant {
        name: item.ident.to_string(),
        is_mask: digits.suffix() == "u32",
        value: if negative { -value } else { value },
        doc: first_paragraph(&item.attrs),
    })
}

fn function(item: &syn::ItemFn, types: &Types) -> Function {
    let parameter = |arg: &FnArg| match arg {
        FnArg::Typed(arg) => match &*arg.pat {
            Pat::Ident(name) => (name.ident.unraw().to_string(), types.of(&arg.ty)),
            _ => panic!("a parameter without a name"),
        },
        FnArg::Receiver(_) => panic!("a method"),
    };
    let doc = first_paragraph(&item.attrs);
    let is_status =
        |ty: &syn::Type| matches!(ty, syn::Type::Path(_)) && path(ty) == "gossip_status";
    Function {
        name: item.sig.ident.to_string(),
        // gossip_status_at returns a status as data.
        returns_status: matches!(&item.sig.output, ReturnType::Type(_, ty) if is_status(ty))
            && item.sig.ident != "gossip_status_at",
        parameters: item.sig.inputs.iter().map(parameter).collect(),
        result: match &item.sig.output {
            ReturnType::Default => Type::Void,
            ReturnType::Type(_, ty) => types.of(ty),
        },
        doc: doc.split_inclusive(". ").next().unwrap_or_default().trim_end().to_string(),
    }
}

fn first_paragraph(attrs: &[Attribute]) -> String {
    let line = |attr: &Attribute| match &attr.meta {
        Meta::NameValue(doc) if doc.path.is_ident("doc") => match &doc.value {
            Expr::Lit(syn::ExprLit { lit: Lit::Str(text), .. }) => {
                Some(text.value().trim().to_string())
            }
            _ => None,
        },
        _ => None,
    };
    let lines = attrs.iter().filter_map(line).take_while(|line| !line.is_empty());
    lines.collect::<Vec<_>>().join(" ")
}
