//! Deterministic simulation of a cluster: virtual time, and one seed for all random numbers.
//!
//! The engines are the real ones. Their packets cross the simulated network as encoded bytes and
//! leave through the runtime's own drain function. A seed repeats a run exactly, on any machine.
//! See `docs/internals/simulation.md`.
//!
//! | room | contents |
//! | --- | --- |
//! | [`world`] | processes, network, names and the agenda of what happens when |
//! | [`faults`] | kinds of fault, and the adversary that draws them |
//! | [`checks`] | what must hold in every run |
//! | [`search`] | the seed search: a CPU budget and a weighted table of configurations |
//! | [`measure`] | figures of one value, and of many writers |
//! | [`memory`] | an allocator that counts memory and injects failures |
//! | [`figures`] | limits for the median of a figure over several seeds |
//! | [`run`] | helpers of tests: start a cluster, wait for agreement, report the seed |

pub mod checks;
pub mod faults;
pub mod figures;
pub mod measure;
pub mod memory;
pub mod run;
pub mod search;
pub mod surges;
pub mod world;
