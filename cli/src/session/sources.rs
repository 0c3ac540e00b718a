//! Reads the settings of a node from file, variables and options.

use std::sync::Once;

use cluster_gossip::{Config, ErrorKind};

use crate::failure::{Failure, Outcome};
use crate::options::Access;
use crate::output::note;

fn read_file(access: &Access, mut config: Config) -> Outcome<Config> {
    // No program works behind this node, so keys that it owned would be served by nobody.
    config.set("weight", "0")?;
    if let Some(path) = &access.config {
        config.read_file(path)?;
    }
    load(&mut config, access)?;
    Ok(config)
}

/// Applies `--load`.
pub fn load(config: &mut Config, access: &Access) -> Outcome {
    let section = access.section.as_deref().unwrap_or_default();
    match (&access.load, &access.format) {
        (Some(path), Some(format)) => config.load_as(path, section, format.parse()?)?,
        (Some(path), None) => config.load(path, section)?,
        (None, None) if access.section.is_none() => {}
        (None, _) => return Err(Failure::Usage("--section and --format need --load FILE".into())),
    }
    Ok(())
}

/// The settings of the file, and over them those of the variables.
pub fn read(access: &Access) -> Outcome<Config> {
    let mut config = read_file(access, Config::new())?;
    config.read_env()?;
    Ok(config)
}

/// As [`read`] without the `skipped` settings, and prints the doubts about what it has read. A
/// variable that names no setting only causes a warning, because a newer library may know it.
pub fn read_leniently(access: &Access, skipped: &'static [&'static str]) -> Outcome<Config> {
    // Some subcommands open several nodes.
    static DOUBTS: Once = Once::new();
    let mut config = read_file(access, Config::skipping(skipped))?;
    let (mut doubts, mut variables) = (Vec::new(), Vec::new());
    for (name, value) in std::env::vars_os() {
        let [name, value] = [name, value].map(|text| text.to_string_lossy().into_owned());
        match Config::new().read_variables([(&name, &value)]) {
            Err(error) if error.kind() == ErrorKind::UnknownSetting => {
                doubts.push(format!("ignored: {}", error.message()));
            }
            _ => variables.push((name, value)),
        }
    }
    config.read_variables(variables)?;
    doubts.extend_from_slice(config.warnings());
    DOUBTS.call_once(|| doubts.iter().for_each(|text| note(text)));
    Ok(config)
}

/// Lays the options over `config`.
pub fn apply_options(config: &mut Config, access: &Access) -> Outcome {
    if !access.address.is_empty() {
        config.set("seeds", &access.address.join(","))?;
    }
    if let Some(registry) = &access.registry {
        config.set("registry", registry)?;
    }
    if let Some(name) = &access.cluster {
        config.set("cluster", name)?;
    }
    if let Some(path) = &access.keys_file {
        config.set("keys_file", path)?;
    }
    for (index, setting) in access.settings.iter().enumerate() {
        // The text is not shown, because it may be a key.
        let wrong = || format!("--setting number {} is not of the form NAME=VALUE", index + 1);
        let (name, value) = setting.split_once('=').ok_or_else(|| Failure::Usage(wrong()))?;
        config.set(name.trim(), value)?;
    }
    Ok(())
}

/// Whether `--setting` gives this setting.
pub fn is_option(access: &Access, name: &str) -> bool {
    access.settings.iter().any(|text| text.split('=').next().map(str::trim) == Some(name))
}

pub fn has_secret(config: &Config) -> Outcome<bool> {
    Ok(!config.get("secret")?.is_empty() || !config.get("secret_file")?.is_empty())
}

pub fn has_keys(config: &Config) -> Outcome<bool> {
    Ok(has_secret(config)?
        || !config.get("keys")?.is_empty()
        || !config.get("keys_file")?.is_empty())
}

/// Whether a member must be asked for the cluster name. An encrypted cluster does not answer.
pub fn lacks_name(config: &Config) -> Outcome<bool> {
    Ok(!config.is_given("cluster") && !has_keys(config)?)
}
