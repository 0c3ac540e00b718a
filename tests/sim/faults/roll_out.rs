//! Members go from plain to sealed packets, and from key to key, while faults last.

use cluster_gossip::config::settings::Settings;
use cluster_gossip::model::SealMode;
use cluster_gossip::seal::key::KeyRing;

use super::adversary::Run;
use super::swarm::key;
use crate::checks::observers;

/// Mode and keys after each step. The keys are the positions of [`key`].
const STEPS: &[(SealMode, &[usize])] = &[
    (SealMode::Off, &[]),
    (SealMode::Off, &[0]),
    (SealMode::Accept, &[0]),
    (SealMode::Require, &[0]),
    (SealMode::Require, &[0, 1]),
    (SealMode::Require, &[1, 0]),
    (SealMode::Require, &[1]),
    (SealMode::Require, &[1, 0]),
    (SealMode::Require, &[0, 1]),
];

/// The step that follows the last one.
const AGAIN: usize = 3;

/// Sets mode and keys after the step `step`.
pub(super) fn adopt(settings: &mut Settings, step: usize) {
    let (mode, keys) = STEPS[step];
    let keys: Vec<&str> = keys.iter().map(|position| key(*position)).collect();
    settings.seal = mode;
    settings.keys = KeyRing::parse(&keys.join(",")).expect("good keys");
}

impl Run<'_> {
    /// Begins the next step. Returns false if a member has not done the last one. Only in runs
    /// whose settings have keys, and leave `seal` to the steps.
    pub(super) fn begin_step(&mut self) -> bool {
        let is_set = |wanted: &str| self.how.settings.iter().any(|(name, _)| name == wanted);
        if !is_set("keys") || is_set("seal") || !self.finish_step() {
            return false;
        }
        self.step = if self.step + 1 < STEPS.len() { self.step + 1 } else { AGAIN };
        self.finish_step();
        true
    }

    /// Changes the settings of members that have not done the step. Returns whether all have.
    pub(super) fn finish_step(&mut self) -> bool {
        let mut wanted = Settings::default();
        adopt(&mut wanted, self.step);
        let mut is_done = true;
        for n in [self.world.members(), observers::running(&self.world)].concat() {
            let settings = self.world.nodes[n].store.settings();
            if settings.sealing() == wanted.sealing() {
                continue;
            }
            let mut settings = (*settings).clone();
            adopt(&mut settings, self.step);
            // The host of a stopped process cannot call, and an unsafe step is refused.
            let is_safe = !self.world.is_paused(n)
                && self.world.nodes[n].engine.check_sealing(&settings).is_ok();
            is_done &= is_safe;
            if is_safe {
                let settings = std::sync::Arc::new(settings);
                self.world.call(n, |engine, now| engine.reconfigure(now, settings.clone()));
                self.world.nodes[n].settings = settings;
            }
        }
        is_done
    }
}
