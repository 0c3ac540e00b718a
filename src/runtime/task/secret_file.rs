//! Reads the `secret_file` setting into `secret`.

use crate::config::Config;
use crate::error::{Error, Result, Status};
use crate::runtime::host::text_file;

impl Config {
    /// These settings, with the content of `secret_file` as their `secret`.
    ///
    /// # Errors
    /// `BadSetting`: the file cannot be read, has no valid secret, or `secret` is set too.
    #[doc(hidden)]
    pub fn with_secret_from_file(&self) -> Result<Config> {
        let (mut config, path) = (self.clone(), self.get("secret_file")?);
        if path.is_empty() {
            return Ok(config);
        }
        // The path is not shown, because it may be the secret itself.
        let bad = |why: &str| Error::new(Status::BadSetting, format!("secret_file: {why}"));
        if !self.get("secret")?.is_empty() {
            return Err(bad("secret is set too; remove one of them"));
        }
        let text = text_file::read(path.as_ref())
            .map_err(|error| bad(&format!("the file cannot be read: {error}")).caused_by(error))?;
        let secret = text.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']);
        if secret.is_empty() {
            return Err(bad("the file is empty"));
        }
        config.set("secret", secret).map_err(|error| error.within("secret_file"))?;
        Ok(config)
    }
}
