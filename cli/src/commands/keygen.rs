//! `keygen`: prints a new encryption key, or the key that a secret gives.

use cluster_gossip::new_key;
use serde_json::json;

use crate::failure::{Failure, Outcome};
use crate::options::{Access, Options};
use crate::output::Output;
use crate::session::guest::IDENTITY;
use crate::session::sources;

pub fn run(options: &Options, out: &mut Output, from_secret: bool) -> Outcome {
    let key = if from_secret { derived_key(&options.access)? } else { new_key()? };
    out.result(&key, &json!({ "key": key }))
}

fn derived_key(access: &Access) -> Outcome<String> {
    let mut config = sources::read_leniently(access, &IDENTITY)?;
    sources::apply_options(&mut config, access)?;
    let text = "--from-secret needs a secret: set CLUSTER_GOSSIP_SECRET or secret_file, or pass \
                the service's --config or --load";
    config.with_secret_from_file()?.derived_key().ok_or_else(|| Failure::Usage(text.into()))
}
