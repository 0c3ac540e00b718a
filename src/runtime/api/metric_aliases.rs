//! Second names of the counters of frames. Released programs read them.

use crate::model::metric::{Place, Reading};

macro_rules! aliases {
    ($($alias:literal = $frame:literal,)*) => {
        &[$(
            aliases!("frames_sent_", $alias, $frame),
            aliases!("frame_bytes_sent_", $alias, $frame),
            aliases!("frames_received_", $alias, $frame),
        )*]
    };
    ($prefix:literal, $alias:literal, $frame:literal) => {
        Alias {
            name: concat!($prefix, $alias),
            of: concat!($prefix, $frame),
            help: concat!("Alias of ", $prefix, $frame),
        }
    };
}

struct Alias {
    name: &'static str,
    of: &'static str,
    help: &'static str,
}

const ALIASES: &[Alias] = aliases! {
    "want_members" = "members_request",
    "not_me" = "wrong_target",
    "ping_for" = "ping_req",
    "confirm" = "suspect_query",
    "accuse" = "suspect_vote",
    "coming" = "transfer_begin",
};

/// Appends the aliases of the metrics in `all`. Families leave them out, so that their sums count
/// each frame once.
pub(super) fn add(all: &mut Vec<Reading>) {
    for Alias { name, of, help } in ALIASES {
        let value = all.iter().find(|each| each.metric.name == *of).map(|each| each.metric.value);
        all.extend(value.map(|value| Reading::counter(name, help, value).placed(Place::FlatOnly)));
    }
}
