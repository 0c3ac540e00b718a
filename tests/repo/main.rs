//! Rules for the repository itself: the layers of the source, and what is generated from it.

mod header;
mod layers;
mod modes;
mod tables;
