//! What a metric is declared with: name, help, kind, and its place in the text for Prometheus.
//!
//! Each metric is declared once, where it is counted or read. The flat lists and all forms for
//! Prometheus follow from that.

/// One metric.
///
/// ```
/// # use cluster_gossip::{Config, Node};
/// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
/// for metric in &node.metrics()? {
///     println!("{} = {}: {}", metric.name, metric.value, metric.help);
/// }
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Metric {
    /// Name without prefix.
    pub name: &'static str,
    /// Description.
    pub help: &'static str,
    /// True for a gauge, which can fall; false for a counter.
    pub gauge: bool,
    /// Value.
    pub value: u64,
}

/// Metrics that share one name in Prometheus, so that a query can add them up.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Family {
    /// Name without prefix and `_total`.
    pub(crate) name: &'static str,
    /// Name of the label that distinguishes its metrics.
    pub(crate) label: &'static str,
    pub(crate) help: &'static str,
    /// Name and value of a label before that one.
    pub(crate) part: Option<(&'static str, &'static str)>,
}

impl Family {
    pub(crate) const fn new(name: &'static str, label: &'static str, help: &'static str) -> Family {
        Family { name, label, help, part: None }
    }

    /// The part of a family with two labels in which the first has this value.
    pub(crate) const fn with(self, label: &'static str, value: &'static str) -> Family {
        Family { part: Some((label, value)), ..self }
    }
}

/// How a metric appears among the families of Prometheus.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Place {
    /// Under its own name, without labels.
    Own,
    /// Its microseconds under this name in seconds, which Prometheus prefers.
    InSeconds(&'static str),
    /// In a family, with this value of its label.
    In(&'static Family, &'static str),
    /// Not at all, because another series has the same information.
    FlatOnly,
}

/// A metric and its place.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Reading {
    pub(crate) metric: Metric,
    pub(crate) place: Place,
}

impl Reading {
    pub(crate) fn counter(name: &'static str, help: &'static str, value: u64) -> Reading {
        Reading { metric: Metric { name, help, gauge: false, value }, place: Place::Own }
    }

    pub(crate) fn gauge(name: &'static str, help: &'static str, value: u64) -> Reading {
        Reading { metric: Metric { name, help, gauge: true, value }, place: Place::Own }
    }

    pub(crate) fn placed(self, place: Place) -> Reading {
        Reading { place, ..self }
    }
}

/// Declares a struct of counters, and its method `readings`. The name of a field is the flat name
/// of its metric, and its block is its [`Place`].
///
/// ```text
/// pub struct Name(type of a counter, function that reads one);
/// own { field: "help", }
/// flat_only { field: "help", }
/// family FAMILY => { field = "value of the label": "help", }
/// ```
///
/// Braces after the parentheses add fields that `readings` leaves out, as `name: Type = start,`.
macro_rules! counters {
    (
        $(#[$attribute:meta])*
        $vis:vis struct $struct:ident($cell:ty, $read:expr)
        $({ $($(#[$field_attribute:meta])* $field:ident: $type:ty = $start:expr,)* })?;
        own { $($own:ident: $own_help:literal,)* }
        $(flat_only { $($flat:ident: $flat_help:literal,)* })?
        $(family $family:expr => { $($member:ident = $label:literal: $help:literal,)* })*
    ) => {
        $(#[$attribute])*
        $vis struct $struct {
            $(#[doc = $own_help] $vis $own: $cell,)*
            $($(#[doc = $flat_help] $vis $flat: $cell,)*)?
            $($(#[doc = $help] $vis $member: $cell,)*)*
            $($($(#[$field_attribute])* $vis $field: $type,)*)?
        }

        impl Default for $struct {
            fn default() -> $struct {
                $struct {
                    $($own: <$cell>::default(),)*
                    $($($flat: <$cell>::default(),)*)?
                    $($($member: <$cell>::default(),)*)*
                    $($($field: $start,)*)?
                }
            }
        }

        impl $struct {
            /// The present value of each counter.
            pub(crate) fn readings(&self) -> Vec<$crate::model::metric::Reading> {
                use $crate::model::metric::{Place, Reading};
                let read = |name, help, cell: &$cell| Reading::counter(name, help, $read(cell));
                let mut all = vec![$(read(stringify!($own), $own_help, &self.$own),)*];
                $(all.extend([$(
                    read(stringify!($flat), $flat_help, &self.$flat).placed(Place::FlatOnly),
                )*]);)?
                $(
                    let family = const { &$family };
                    all.extend([$(
                        read(stringify!($member), $help, &self.$member)
                            .placed(Place::In(family, $label)),
                    )*]);
                )*
                all
            }
        }
    };
}

pub(crate) use counters;
