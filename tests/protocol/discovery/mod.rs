//! Seeds, joining, bootstrapping and observers.

mod balancers;
mod comeback;
mod first_start;
mod founding;
mod joining;
mod names;
pub(crate) mod nearby;
mod observed_values;
mod observers;
mod observing;
mod readiness;
mod renaming;
mod silent_ports;
