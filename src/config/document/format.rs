//! The supported config file formats, and how a file name selects one.

use std::path::Path;
use std::str::FromStr;

use crate::config::shown_name;
use crate::config::text::names::bad;
use crate::error::{Error, Result};

/// The format of a file for [`Config::load_as`](crate::Config::load_as).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ConfigFormat {
    /// TOML 1.1.
    Toml,
    /// YAML 1.2, with merge keys.
    Yaml,
    /// JSON, optionally with comments and trailing commas.
    Json,
    /// A `.env` file. Only its `CLUSTER_GOSSIP_*` variables are settings.
    Dotenv,
}

impl ConfigFormat {
    /// Uses the last known extension, so that `.env.local` and `app.yaml.dist` work too.
    pub(crate) fn of_path(path: &Path) -> Option<ConfigFormat> {
        let name = path.file_name()?.to_string_lossy();
        name.split_once('.')?.1.rsplit('.').find_map(|extension| extension.parse().ok())
    }
}

impl FromStr for ConfigFormat {
    type Err = Error;

    fn from_str(name: &str) -> Result<ConfigFormat> {
        match name.to_ascii_lowercase().as_str() {
            "toml" => Ok(ConfigFormat::Toml),
            "yaml" | "yml" => Ok(ConfigFormat::Yaml),
            "json" | "jsonc" => Ok(ConfigFormat::Json),
            "dotenv" | "env" => Ok(ConfigFormat::Dotenv),
            _ => Err(bad(format!(
                "the format must be toml, yaml, json or dotenv, got {}",
                shown_name(name)
            ))),
        }
    }
}
