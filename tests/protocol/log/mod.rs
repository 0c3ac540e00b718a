//! The entries of one owner.

mod deletes;
mod journals;
mod journals_lives;
mod limits;
mod pauses;
