//! Attacks four simulated members with valid frames of false content, in datagrams and on streams.
//! Afterwards the cluster must be quiet, and each member must read the new values of the others.
#![no_main]

use gossip_sim::faults::script;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|input: &[u8]| {
    script::play(input).expect("no damage lasts");
});
