//! Rust programs of each release still compile and run. `tests/compat/freeze.py` adds the names.

#[path = "../compat/releases/3a24483/program.rs"]
mod program_3a24483;

#[path = "../compat/releases/3a24483/names.rs"]
mod names_3a24483;

#[path = "../compat/releases/3f2ab1a/names.rs"]
mod names_3f2ab1a;

#[path = "../compat/releases/2b1cfa6/names.rs"]
mod names_2b1cfa6;

#[path = "../compat/releases/2b1cfa6/program.rs"]
mod program_2b1cfa6;

#[path = "../compat/releases/d1392bd/names.rs"]
mod names_d1392bd;

#[path = "../compat/releases/d1392bd/program.rs"]
mod program_d1392bd;
