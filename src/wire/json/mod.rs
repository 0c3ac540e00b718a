//! JSON texts: whether they are valid, and whether they have the same value.
//!
//! Written without `serde_json`, because linking it breaks the type inference of some Rust hosts.
//! It also rounds long numbers, unless a feature is on that would change it for the host too.

mod normal;
mod syntax;

pub use normal::{Item, items, normal, quoted};
pub use syntax::check;
