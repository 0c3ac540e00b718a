//! Reads settings from a file and from the environment.

use std::path::{Path, PathBuf};

use zeroize::Zeroizing;

use crate::config::Config;
use crate::config::document::{ConfigFormat, Document};
use crate::config::text::PREFIX;
use crate::error::{Error, Result, Status, shown};
use crate::runtime::host::name::host_name;
use crate::runtime::host::text_file;
use crate::runtime::task::keys_file;
use crate::runtime::task::state_dir;

/// The value of a variable of this process. Shells have `HOSTNAME` without exporting it.
fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().or_else(|| (name == "HOSTNAME").then(host_name).flatten())
}

impl Config {
    /// Reads a settings file; see [`Config::read_file`].
    ///
    /// ```no_run
    /// use cluster_gossip::{Config, Node};
    ///
    /// let mut config = Config::from_file("cluster-gossip.conf")?;
    /// config.read_env()?;
    /// let node = Node::open(&config.name("till 7"))?;
    /// # Ok::<(), cluster_gossip::Error>(())
    /// ```
    ///
    /// # Errors
    /// As [`Config::read_file`].
    pub fn from_file(path: impl AsRef<Path>) -> Result<Config> {
        let mut config = Config::new();
        config.read_file(path)?;
        Ok(config)
    }

    /// Reads the variables `CLUSTER_GOSSIP_*`; see [`Config::read_env`].
    ///
    /// # Errors
    /// As [`Config::read_env`].
    pub fn from_env() -> Result<Config> {
        let mut config = Config::new();
        config.read_env()?;
        Ok(config)
    }

    /// The directory that `state_dir` stands for, and the clusters' subdirectories in it, the most
    /// recently used first. `None` if there is no such directory. The CLI lists them.
    ///
    /// # Errors
    /// Those of the operating system.
    #[doc(hidden)]
    pub fn state_directories(&self) -> std::io::Result<Option<(PathBuf, Vec<PathBuf>)>> {
        let Some(root) = state_dir::root(&self.get("state_dir").unwrap_or_default()) else {
            return Ok(None);
        };
        state_dir::list(&root).map(|directories| Some((root, directories)))
    }

    /// Lays the settings of a file over these. It has the form of [`Config::from_text`], and
    /// `${NAME}` in it stands for an environment variable. A failure changes nothing.
    ///
    /// # Errors
    /// As [`Config::set`]; the message begins with the file and the line. `BadSetting` if the file
    /// cannot be read.
    pub fn read_file(&mut self, path: impl AsRef<Path>) -> Result<()> {
        let name = shown_path(path.as_ref());
        self.read_lines(&read_text(path.as_ref())?, Some((&name, &variable)))
    }

    /// Loads a section of an application's TOML, YAML or JSON file, or the `CLUSTER_GOSSIP_*`
    /// variables of its `.env` file. The file name selects the format.
    ///
    /// `section` is a dotted path, or empty for the top level. `${NAME}` in a string is an
    /// environment variable, and durations need a unit. A failure changes nothing.
    ///
    /// ```no_run
    /// let mut config = cluster_gossip::Config::new();
    /// config.load("app.yaml", "services.gossip")?;
    /// # Ok::<(), cluster_gossip::Error>(())
    /// ```
    ///
    /// # Errors
    /// As [`Config::read_file`]. `BadSetting` if the format is unknown or the section is missing.
    pub fn load(&mut self, path: impl AsRef<Path>, section: &str) -> Result<()> {
        let format = ConfigFormat::of_path(path.as_ref()).ok_or_else(|| {
            let text = format!(
                "cannot tell the format of {} from its name; specify toml, yaml, json or dotenv",
                shown_path(path.as_ref())
            );
            Error::new(Status::BadSetting, text)
        })?;
        self.load_as(path, section, format)
    }

    /// Like [`Config::load`], with an explicit format.
    ///
    /// # Errors
    /// As [`Config::load`].
    pub fn load_as(
        &mut self,
        path: impl AsRef<Path>,
        section: &str,
        format: ConfigFormat,
    ) -> Result<()> {
        let (name, text) = (&shown_path(path.as_ref()), &read_text(path.as_ref())?);
        self.read_document(&Document { name, text, format, section }, &variable)
    }

    /// Lays the environment variables over these settings: `CLUSTER_GOSSIP_SEEDS` for `seeds`, and
    /// so on. Their values have the form of those in a file. A failure changes nothing.
    ///
    /// # Errors
    /// As [`Config::set`]; the message begins with the variable.
    pub fn read_env(&mut self) -> Result<()> {
        let bytes = std::ffi::OsString::into_encoded_bytes;
        self.read_raw_variables(std::env::vars_os().map(|(n, value)| (bytes(n), bytes(value))))
    }

    /// Checks the settings against each other, and reads the keys file, without opening a node.
    #[doc(hidden)]
    pub fn validate(&self) -> Result<()> {
        let mut settings = self.with_secret_from_file()?.settings()?;
        if !settings.keys_file.is_empty() {
            settings.keys = keys_file::read(&settings.keys_file)?;
        }
        settings.all_keys().map(drop)
    }

    /// Like [`Config::read_variables`]. The variables of other programs need not be UTF-8.
    pub(crate) fn read_raw_variables(
        &mut self,
        variables: impl Iterator<Item = (Vec<u8>, Vec<u8>)>,
    ) -> Result<()> {
        let mut all = Vec::new();
        for (name, value) in variables {
            let name = String::from_utf8_lossy(&name).into_owned();
            match String::from_utf8(value) {
                Ok(value) => all.push((name, Zeroizing::new(value))),
                Err(_) if name.starts_with(PREFIX) => {
                    let text = format!("the value of {} is not valid UTF-8", shown(&name));
                    return Err(Error::new(Status::BadSetting, text));
                }
                Err(_) => {}
            }
        }
        self.read_variables(all.iter().map(|(name, value)| (name, value.as_str())))
    }

    /// Like [`Config::read_env`], with these names and values in place of the environment.
    ///
    /// # Errors
    /// As [`Config::read_env`].
    pub fn read_variables(
        &mut self,
        variables: impl IntoIterator<Item = (impl AsRef<str>, impl AsRef<str>)>,
    ) -> Result<()> {
        let owned: Vec<_> = variables.into_iter().collect();
        let all: Vec<_> = owned.iter().map(|(n, value)| (n.as_ref(), value.as_ref())).collect();
        let given = |name: &str| all.iter().find(|(n, _)| *n == name).map(|(_, v)| v.to_string());
        self.read_pairs(&all, &|name| given(name).or_else(|| variable(name)))
    }
}

fn read_text(path: &Path) -> Result<Zeroizing<String>> {
    text_file::read(path).map_err(|e| {
        let text = format!("cannot read the settings file {}: {e}", shown_path(path));
        Error::new(Status::BadSetting, text).caused_by(e)
    })
}

/// A path for a message. It may be the settings themselves, given by mistake, with their keys.
fn shown_path(path: &Path) -> String {
    let text = path.to_string_lossy();
    if crate::seal::key::has_key(&text) { "(text containing a key)".into() } else { shown(&text) }
}
