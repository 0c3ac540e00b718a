//! The entries of one owner.

mod deletes;
mod limits;
