//! The macro that makes all forms of a setting from its row in `table.rs`.

use std::ffi::CStr;

use super::form::Form;
use super::row::{Setting, Type};

/// Declares `Settings`, `ROWS`, `GROUPS` and the typed methods of `Config`. `table.rs` explains the
/// rows.
macro_rules! settings {
    ($($title:literal {$(
        $(#[doc = $doc:literal])+
        $index:literal $name:ident: $type:ty = $default:literal
        $((local $local:literal, wan $wan:literal))?,
        $form:ident $(($argument:expr))? in $bounds:literal, $change:ident;
    )+})+) => {
        use super::declare::{Change, by_index, c_text, is_secret, kind_of, setter};
        use super::form::Form;
        use super::parse::Parsed;
        use super::Config;

        /// All settings of a node, as [`Config`] has read and checked them.
        #[derive(Clone, Debug)]
        pub struct Settings {
            $($($(#[doc = $doc])+ pub $name: $type,)+)+
            /// See [`Config::follow_seal`]. Only the CLI needs this, so it has no row.
            pub follows_seal: bool,
            /// See [`Config::visitor`]. Only the CLI needs this, so it has no row.
            pub is_visitor: bool,
            /// See [`Config::save_only_elections`]. Only the CLI needs this, so it has no row.
            pub saves_only_elections: bool,
            /// The user has set `bind`, even if to its default.
            pub is_bind_explicit: bool,
            /// The user has set `message_grace`, even if to its default.
            pub is_message_grace_explicit: bool,
            /// The user has set `require_peer`, even if to its default.
            pub is_require_peer_explicit: bool,
            /// The user has set `seal`, even if to its default.
            pub is_seal_explicit: bool,
            /// The user has set `leave_timeout`, even if to its default.
            pub is_leave_timeout_explicit: bool,
            /// What the runtime has found at `state_dir`.
            pub state_disk: $crate::model::StateDisk,
        }

        impl Default for Settings {
            fn default() -> Settings {
                Settings {$($(
                    $name: $form$(($argument))?.read($bounds, $default).expect("a valid default"),
                )+)+
                    follows_seal: false,
                    is_visitor: false,
                    saves_only_elections: false,
                    is_bind_explicit: false,
                    is_message_grace_explicit: false,
                    is_require_peer_explicit: false,
                    is_seal_explicit: false,
                    is_leave_timeout_explicit: false,
                    state_disk: $crate::model::StateDisk::Unused,
                }
            }
        }

        impl Settings {
            /// The value of a setting as text, even if it is secret.
            pub(super) fn read(&self, row: &Setting) -> String {
                match row.index {
                    $($($index => $form$(($argument))?.show($bounds, &self.$name),)+)+
                    _ => unreachable!("each row has a field"),
                }
            }

            /// Sets a setting from text. A failure changes nothing.
            pub(super) fn write(&mut self, row: &Setting, text: &str) -> Parsed<()> {
                match row.index {
                    $($($index => self.$name = $form$(($argument))?.read($bounds, text)?,)+)+
                    _ => unreachable!("each row has a field"),
                }
                Ok(())
            }
        }

        /// All settings, by index.
        pub static ROWS: &[Setting] = &by_index([$($(
            Setting {
                index: $index,
                name: c_text(concat!(stringify!($name), "\0")),
                default: c_text(concat!($default, "\0")),
                bounds: c_text(concat!($bounds, "\0")),
                text: c_text(concat!($($doc,)+ "\0")),
                live: matches!(Change::$change, Change::Live),
                secret: is_secret(&$form$(($argument))?),
                kind: kind_of(&$form$(($argument))?),
                profiles: &[$((Profile::Local, $local), (Profile::Wan, $wan))?],
            },
        )+)+]);

        /// The sections of the documentation.
        pub static GROUPS: &[Group] = &[$(Group { title: $title, indexes: &[$($index),+] }),+];

        /// Settings by typed values. [`Node::open`](crate::Node::open) checks them; durations count
        /// whole milliseconds.
        impl Config {$($(
            setter! {
                $form $name: $type,
                $(#[doc = $doc])+
                #[doc = ""]
                #[doc = concat!(" Default: `\"", $default, "\"`. Allowed: ", $bounds, ".")]
            }
        )+)+}
    };
}

/// The method of `Config` for a setting. It takes the type of the field, unless the form or the
/// name has a rule here.
macro_rules! setter {
    (Text $name:ident: $type:ty, $(#[$doc:meta])+) => {
        setter! { $name(value: impl Into<String>) = value.into(), $(#[$doc])+ }
    };
    (Address $name:ident: $type:ty, $(#[$doc:meta])+) => {
        setter! { $name(value: impl ToString) = value.to_string(), $(#[$doc])+ }
    };
    (Choice log_level: $type:ty, $(#[$doc:meta])+) => {
        setter! {
            log_level(level: impl Into<$type>) = level.into(),
            $(#[$doc])+
            ///
            /// The level also applies to `tracing`. `None` is off.
        }
    };
    (TagList $name:ident: $type:ty, $(#[$doc:meta])+) => {
        /// Adds one tag to the setting `tags`.
        ///
        $(#[$doc])+
        pub fn tag(mut self, name: impl Into<String>, value: impl Into<String>) -> Config {
            self.settings.$name.insert(name.into(), value.into());
            self.note_given(stringify!($name));
            self
        }
    };
    (SeedList $name:ident: $type:ty, $(#[$doc:meta])+) => {
        $(#[$doc])+
        ///
        /// Replaces earlier seeds.
        pub fn $name<T: ToString>(mut self, seeds: impl IntoIterator<Item = T>) -> Config {
            self.settings.$name = seeds.into_iter().map(|seed| seed.to_string()).collect();
            self.note_given(stringify!($name));
            self
        }
    };
    (KeyList $name:ident: $type:ty, $(#[$doc:meta])+) => {
        $(#[$doc])+
        ///
        /// [`new_key`](crate::new_key) makes a key.
        ///
        /// # Errors
        /// `BadSetting`.
        pub fn $name(mut self, keys: &str) -> crate::error::Result<Config> {
            self.set(stringify!($name), keys)?;
            Ok(self)
        }
    };
    (SecretText $name:ident: $type:ty, $(#[$doc:meta])+) => {
        $(#[$doc])+
        ///
        /// # Errors
        /// `BadSetting`: the secret is too short.
        pub fn $name(mut self, secret: &str) -> crate::error::Result<Config> {
            self.set(stringify!($name), secret)?;
            Ok(self)
        }
    };
    ($form:ident $name:ident: $type:ty, $(#[$doc:meta])+) => {
        setter! { $name(value: $type) = value, $(#[$doc])+ }
    };
    ($name:ident($given:ident: $type:ty) = $value:expr, $(#[$doc:meta])+) => {
        $(#[$doc])+
        pub fn $name(mut self, $given: $type) -> Config {
            self.settings.$name = $value;
            self.note_given(stringify!($name));
            self
        }
    };
}

pub(super) use {setter, settings};

/// Whether a setting can change while the node is open.
pub(super) enum Change {
    Live,
    Fixed,
}

pub(super) const fn kind_of<F: Form>(_: &F) -> Type {
    F::KIND
}

pub(super) const fn is_secret<F: Form>(_: &F) -> bool {
    F::SECRET
}

/// A text that ends with a NUL, without the blank that begins a documentation comment.
pub(super) const fn c_text(text: &'static str) -> &'static CStr {
    match CStr::from_bytes_with_nul(text.as_bytes().trim_ascii_start()) {
        Ok(text) => text,
        Err(_) => panic!("a text of a setting has a NUL"),
    }
}

/// The rows in the order of their indexes.
pub(super) const fn by_index<const N: usize>(rows: [Setting; N]) -> [Setting; N] {
    let (mut sorted, mut is_taken) = (rows, [false; N]);
    let mut at = 0;
    while at < N {
        let index = rows[at].index;
        assert!(index < N, "the indexes of the settings have a gap");
        assert!(!is_taken[index], "two settings have the same index");
        (sorted[index], is_taken[index]) = (rows[at], true);
        at += 1;
    }
    sorted
}
