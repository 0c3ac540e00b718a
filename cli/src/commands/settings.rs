//! `settings`: describes the settings, or validates a configuration and shows its effective values.

use clap::Args;
use cluster_gossip::Config;
use serde_json::json;

use crate::failure::Outcome;
use crate::options::{Access, Options};
use crate::output::{self, Output, note};
use crate::session::sources;

/// The arguments of `settings`.
#[derive(Args, Debug)]
pub struct Show {
    /// Show only this setting.
    name: Option<String>,
    /// Validate the files, variables and options, and print each value with its source.
    #[arg(long)]
    effective: bool,
}

pub fn run(options: &Options, out: &mut Output, args: &Show) -> Outcome {
    let access = &options.access;
    if args.effective {
        return print_effective(access, out, args.name.as_deref());
    }
    print_defaults(out, args.name.as_deref())?;
    if access.config.is_some() || access.load.is_some() {
        // A wrapper script may pass these options to every command, so a bad file is only reported.
        if let Err(failure) = sources::read(access) {
            note(&format!("warning: {}", failure.text().unwrap_or_default()));
        }
        note("note: these are the defaults; add --effective to validate and show your settings");
    }
    Ok(())
}

/// The settings that one source sets.
struct Layer {
    source: String,
    config: Config,
}

/// Reads each source by itself, in the order in which they apply.
fn layers(access: &Access) -> Outcome<Vec<Layer>> {
    let mut layers = Vec::new();
    if let Some(path) = &access.config {
        layers.push(Layer { source: path.display().to_string(), config: Config::from_file(path)? });
    }
    let mut config = Config::new();
    sources::load(&mut config, access)?;
    if let Some(path) = &access.load {
        layers.push(Layer { source: path.display().to_string(), config });
    }
    layers.push(Layer { source: "environment".into(), config: Config::from_env()? });
    let mut config = Config::new();
    sources::apply_options(&mut config, access)?;
    layers.push(Layer { source: "command line".into(), config });
    Ok(layers)
}

/// Prints what an application gets from these sources. The defaults come last.
fn print_effective(access: &Access, out: &mut Output, only: Option<&str>) -> Outcome {
    only.map(Config::describe).transpose()?;
    let layers = layers(access)?;
    let mut config = Config::new();
    for layer in &layers {
        layer.config.warnings().iter().for_each(|text| note(&format!("warning: {text}")));
        config.merge(&layer.config)?;
    }
    config.validate()?;
    let defaults = Config::new();
    let mut rows = Vec::new();
    for name in Config::names().filter(|name| only.is_none_or(|only| only == *name)) {
        let value = config.get(name)?;
        let source = match layers.iter().rfind(|layer| layer.config.is_given(name)) {
            Some(layer) => layer.source.as_str(),
            None if value == defaults.get(name)? => "default",
            None => "implied",
        };
        rows.push([name.to_owned(), source.to_owned(), value]);
    }
    rows.sort_by_key(|row| row[1] == "default");
    if out.is_json() {
        let row = |row: &[String; 3]| json!({ "name": row[0], "source": row[1], "value": row[2] });
        return out.json(&rows.iter().map(row).collect());
    }
    out.table(["SETTING", "SOURCE", "VALUE"], &rows)
}

/// Prints all settings, or one of them.
fn print_defaults(out: &mut Output, name: Option<&str>) -> Outcome {
    if let Some(name) = name {
        // Names the most similar setting if there is none with this name.
        Config::describe(name)?;
    }
    let defaults = Config::new();
    let names = Config::names().filter(|row| name.is_none_or(|name| name == *row));
    let mut rows = Vec::new();
    for name in names {
        rows.push([name.to_owned(), defaults.get(name)?, Config::describe(name)?.to_owned()]);
    }
    if out.is_json() {
        let row = |row: &[String; 3]| json!({ "name": row[0], "default": row[1], "text": row[2] });
        return out.json(&rows.iter().map(row).collect());
    }
    for [name, default, text] in rows {
        out.line(&format!("{name}={default}\n    {}", output::wrap(&text, 76, "    ")))?;
    }
    Ok(())
}
