//! `backup` and `restore`: shared values as a JSON file.

mod format;
mod plan;
mod restore;
mod save;
mod undo;

pub use restore::{Restore, restore};
pub use save::{Save, save};
