//! The host's statistics, name to number, which the heartbeat publishes under `cluster:heartbeat`.

use std::collections::BTreeMap;

use super::Store;
use crate::error::{Error, Result, Status};
use crate::lock::Mutex;

/// Maximum number of statistics of a node.
const MAX: usize = 1024;

/// Maximum length of a name in bytes.
const STATISTIC_NAME_MAX: usize = 255;

#[derive(Debug, Default)]
struct Values {
    values: BTreeMap<String, i64>,
    changed: bool,
}

/// The host's statistics.
#[derive(Debug, Default)]
pub struct Statistics(Mutex<Values>);

impl Statistics {
    /// All statistics if any has changed since the last call.
    pub fn take_changed(&self) -> Option<BTreeMap<String, i64>> {
        let mut all = self.0.lock();
        std::mem::take(&mut all.changed).then(|| all.values.clone())
    }

    /// Marks the statistics as changed again, because publishing them failed.
    pub fn note_changed(&self) {
        self.0.lock().changed = true;
    }

    /// All statistics.
    pub fn list(&self) -> BTreeMap<String, i64> {
        self.0.lock().values.clone()
    }

    /// Whether any has changed since [`Statistics::take_changed`].
    pub fn has_changed(&self) -> bool {
        self.0.lock().changed
    }
}

impl Store {
    /// Sets one of the host's statistics, or removes it with `None`. Never waits.
    pub fn set_statistic(&self, name: &str, value: Option<i64>) -> Result<()> {
        if name.is_empty() || name.len() > STATISTIC_NAME_MAX || name.contains('\0') {
            return Err(Error::new(
                Status::InvalidArgument,
                format!(
                    "a statistic name must be 1 to {STATISTIC_NAME_MAX} bytes without a NUL; \
                     {name:?} has {}",
                    name.len()
                ),
            ));
        }
        if self.settings().observer {
            return Err(Status::Observer.into()); // nobody could read it
        }
        let changed = {
            let mut all = self.statistics.0.lock();
            let before = match value {
                Some(value) if all.values.len() >= MAX && !all.values.contains_key(name) => {
                    return Err(Error::new(
                        Status::Limit,
                        format!(
                            "setting {name:?} = {value} would give this node {} statistics; at \
                             most {MAX} are allowed",
                            MAX + 1
                        ),
                    ));
                }
                Some(value) => all.values.insert(name.to_owned(), value),
                None => all.values.remove(name),
            };
            let changed = before != value;
            all.changed |= changed;
            changed
        };
        if changed {
            self.wake_engine();
        }
        Ok(())
    }
}
