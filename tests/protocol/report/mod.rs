//! What a node reports about itself: warnings and its version.

mod operators;
mod version;
