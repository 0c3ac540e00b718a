//! The settings of the agent: its defaults, and reading them again.

use cluster_gossip::{Config, Node, Reloaded};
use serde_json::json;

use super::log::Notes;
use crate::failure::{Failure, Outcome};
use crate::options::Access;
use crate::output::note;
use crate::session::access::{adopt_plaintext, missing_name};
use crate::session::sources::{self, has_keys, has_secret, is_option};

pub struct Settings<'a> {
    access: &'a Access,
    /// The settings at the start.
    first: Config,
    /// Settings that the agent has chosen because nobody gave them. A reload keeps them.
    chosen: Vec<(&'static str, String)>,
}

/// File, variables and options.
fn given(access: &Access) -> Outcome<Config> {
    let mut config = sources::read(access)?;
    sources::apply_options(&mut config, access)?;
    // Keys on the command line mean a sealed cluster, and options replace the file.
    if access.keys_file.is_some() && config.get("seal")? == "off" && !is_option(access, "seal") {
        config.set("seal", "require")?;
    }
    if has_keys(&config)? && !has_secret(&config)? && !config.is_given("seal") {
        config = config.follow_seal();
    }
    Ok(config)
}

/// The library's default, except for an agent without seeds. That is usually the seed of other
/// hosts, so it listens on all addresses once its encryption is chosen.
fn default_bind(config: &Config) -> Outcome<String> {
    let bind = config.get("bind")?;
    if !config.get("seeds")?.is_empty() {
        return Ok(bind);
    }
    let Some(ports) = bind.strip_prefix("127.0.0.1") else { return Ok(bind) };
    if has_keys(config)? || config.is_given("seal") {
        return Ok(ports.to_owned());
    }
    note(
        "this agent listens only on loopback, so other hosts cannot reach it. To admit them, set \
         CLUSTER_GOSSIP_SECRET on all members, or pass -o seal=off if you trust the network",
    );
    Ok(bind)
}

/// The library's warning about a file without settings, if it has read one.
fn empty_file(config: &Config) -> Option<&String> {
    config.warnings().iter().find(|text| text.ends_with(" has no settings"))
}

impl Settings<'_> {
    pub fn read(access: &Access) -> Outcome<Settings<'_>> {
        let (first, mut chosen) = (given(access)?, Vec::new());
        // Seeds in a file or variable mean the same cluster as they do for a program.
        if !access.address.is_empty() {
            chosen.extend(missing_name(&first, access, None)?.map(|name| ("cluster", name)));
        }
        Ok(Settings { access, first, chosen })
    }

    fn with_chosen(&self, mut config: Config) -> Outcome<Config> {
        for (name, value) in &self.chosen {
            if !config.is_given(name) || config.get(name)? == Config::new().get(name)? {
                config.set(name, value)?;
            }
        }
        Ok(config)
    }

    pub fn open(&mut self) -> Outcome<Node> {
        if self.first.is_given("bind") || self.first.get("observer")? == "on" {
            return Ok(Node::open(&self.with_chosen(self.first.clone())?)?);
        }
        let config = adopt_plaintext(self.with_chosen(self.first.clone())?, self.access)?;
        // Setting `bind` also spares the agent a cluster name.
        self.chosen.push(("bind", default_bind(&config)?));
        Ok(Node::open(&self.with_chosen(config)?.imply_bind())?)
    }

    /// Gives the node the live settings as they are now, and logs the result.
    pub fn reload(&self, node: &Node, notes: &Notes) {
        match self.read_again(node, notes) {
            Ok(Reloaded { changed, not_live, .. }) => {
                let mut text = match changed.is_empty() {
                    true => "no live setting has changed".to_owned(),
                    false => format!("changed {}", changed.join(", ")),
                };
                if !not_live.is_empty() {
                    text += &format!("; a restart is needed for {}", not_live.join(", "));
                }
                notes.add("reloaded", &text, json!({ "changed": changed, "not_live": not_live }));
            }
            Err(failure) => {
                let text =
                    format!("{}; no settings were changed", failure.text().unwrap_or_default());
                notes.add("reload_failed", &text, json!({}));
            }
        }
    }

    fn read_again(&self, node: &Node, notes: &Notes) -> Outcome<Reloaded> {
        // A pipe would block, or seem empty and reset all settings.
        let mut paths = self.access.config.iter().chain(&self.access.load);
        if let Some(path) = paths.find(|path| path.metadata().is_ok_and(|file| !file.is_file())) {
            let text = format!("{} is not a regular file, so it is read only once", path.display());
            return Err(Failure::Usage(text));
        }
        let config = self.with_chosen(given(self.access)?)?;
        // A template that has failed leaves such a file, which would reset all settings.
        if let Some(why) = empty_file(&config)
            && empty_file(&self.first).is_none()
        {
            return Err(Failure::Usage(format!("{why}, but had some at startup")));
        }
        config.warnings().iter().for_each(|text| notes.warn(text));
        Ok(node.reload(&config)?)
    }
}
