//! Sends arbitrary message frames and acknowledgements to a simulated member. Afterwards it must be
//! quiet, and must still reach a healthy member.
#![no_main]

use gossip_sim::faults::forged_messages;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|input: &[u8]| {
    forged_messages::play(input).expect("a faulty member harms only its own lane");
});
