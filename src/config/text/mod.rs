//! Reads settings as people write them, in a text, a file or environment variables.
//!
//! [`lines`] finds names and values, [`value`] removes quotes and fills in variables, and
//! [`Config::set`] checks the result. docs/configuration.md has the grammar, and
//! docs/adr/0025-settings-text.md why no library reads it.

mod keys;
mod lines;
mod lint;
mod literal;
pub(super) mod names;
pub(super) mod secret;
pub(super) mod tags;
pub(super) mod value;

use std::collections::BTreeMap;

use zeroize::Zeroizing;

use super::{Config, parse, refusal};
use crate::error::Result;
pub(crate) use keys::keys_of_file;
pub(crate) use names::PREFIX;
use names::{bad, is_service_link, named, shown_variable, without_prefix};
pub(crate) use value::Variables;

/// A setting that an earlier line of the same text has set.
struct Earlier {
    line: usize,
    section: usize,
    value: Zeroizing<String>,
}

impl Config {
    /// Reads settings from a text with one `name = value` in each line. It may have comments,
    /// quotes and sections, as `.env` and `.ini` files do. Further lines for `seeds` or `tags` add
    /// to the list; of other names the later value counts.
    ///
    /// # Errors
    /// As [`Config::set`]; the message begins with the number of the line.
    pub fn from_text(text: &str) -> Result<Config> {
        let mut config = Config::new();
        config.read_text(text)?;
        Ok(config)
    }

    /// Lays the settings of a text over these. A failure changes nothing.
    ///
    /// # Errors
    /// As [`Config::from_text`].
    pub fn read_text(&mut self, text: &str) -> Result<()> {
        self.read_lines(text, None)
    }

    /// A configuration that skips these settings in texts and variables. The command reads the
    /// file of a service so, because only the service has the variables of its identity.
    #[doc(hidden)]
    pub fn skipping(names: &'static [&'static str]) -> Config {
        Config { skipped: names, ..Config::new() }
    }

    /// Doubts about the texts and variables that were read. A node reports them when it opens.
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// Reads a duration as settings have it: `300ms`, `1m30s`, `7d`. A bare number is milliseconds.
    pub fn parse_duration(text: &str) -> Option<std::time::Duration> {
        parse::duration(text.trim())
    }

    /// Reads a text. That of a file comes with the file's name, and may refer to variables.
    pub(crate) fn read_lines(&mut self, text: &str, file: Option<(&str, Variables)>) -> Result<()> {
        let Err(error) = self.read_strictly(text, file) else { return Ok(()) };
        let Some(config) = self.with_literal(text, file.map(|file| file.1)) else {
            return Err(error);
        };
        *self = config;
        self.warnings.push(format!(
            "{}. Until this is fixed, the values on all lines are taken literally, including \
             quotes, comments and variables",
            error.message()
        ));
        Ok(())
    }

    /// These settings with those of a text in the [`literal`] syntax, if it is valid as such.
    fn with_literal(&self, text: &str, variables: Option<Variables>) -> Option<Config> {
        let mut config = self.clone();
        for (row, value) in literal::read(text)? {
            if self.skipped.contains(&row.name()) {
                continue;
            }
            if literal::has_missing_variable(value, variables) {
                return None;
            }
            config.set(row.name(), value).ok()?;
        }
        Some(config)
    }

    fn read_strictly(&mut self, text: &str, file: Option<(&str, Variables)>) -> Result<()> {
        let place = |line: usize| match file {
            Some((name, _)) => format!("{name}: line {line}"),
            None => format!("line {line}"),
        };
        let mut config = self.clone();
        let mut earlier = BTreeMap::new();
        let lines = lines::read(text).map_err(|(line, error)| error.within(place(line)))?;
        if let Some((name, _)) = file.filter(|_| lines.is_empty()) {
            // A template or a download that has failed leaves such a file.
            config.warnings.push(format!("{name} has no settings"));
        }
        let has_our_section = lines.iter().any(lint::is_in_our_section);
        for line in lines.iter().filter(|line| !self.skipped.contains(&line.row.name())) {
            let warnings = config.read_line(line, &mut earlier, file.map(|file| file.1));
            let mut warnings = warnings.map_err(|error| error.within(place(line.number)))?;
            warnings.extend(lint::foreign_section(line, has_our_section));
            warnings.extend(lint::foreign_syntax(line));
            warnings.extend(lint::misplaced_secret(line));
            config.note(&place(line.number), warnings);
        }
        *self = config;
        Ok(())
    }

    /// Returns the doubts about the line.
    fn read_line(
        &mut self,
        line: &lines::Line,
        earlier: &mut BTreeMap<&'static str, Earlier>,
        variables: Option<Variables>,
    ) -> Result<Vec<String>> {
        let name = line.row.name();
        let mut warnings = Vec::new();
        let mut value = match name {
            "secret" => {
                secret::read(&line.value, variables).map_err(|why| refusal(line.row, "", &why))?
            }
            _ => value::read(line.row, &line.value, variables, &mut warnings)?,
        };
        let is_handwritten = variables.is_some() || line.has_colon;
        warnings.extend(lint::missing_unit(line.row, &value, is_handwritten));
        let first = earlier.get(name).filter(|first| first.value != value);
        if let Some(first) = first.filter(|first| first.section != line.section) {
            return Err(bad(format!(
                "{name} has a different value on line {}; all sections apply, so keep only one of \
                 the two",
                first.line
            )));
        }
        match first.filter(|first| !first.value.is_empty() && !value.is_empty()) {
            Some(_) if name == "seeds" || name == "tags" => {
                let before = Zeroizing::new(self.settings.read(line.row));
                self.set(name, &value)?;
                let added = self.settings.read(line.row);
                *value = if name == "tags" {
                    tags::joined(&before, &added)
                } else {
                    let lists = [before.as_str(), &added];
                    lists.join(",").trim_matches(',').to_owned()
                };
            }
            // Programs append lines to a text to override it; in a file, this is mostly a slip.
            Some(first) if variables.is_some() || line.row.secret => {
                warnings.push(format!("{name} overrides the value on line {}", first.line));
            }
            _ => {}
        }
        self.set(name, &value)?;
        earlier.insert(name, Earlier { line: line.number, section: line.section, value });
        Ok(warnings)
    }

    /// Reads the variables with [`PREFIX`] among `all`. Their values may refer to `variables`.
    pub(crate) fn read_pairs(&mut self, all: &[(&str, &str)], variables: Variables) -> Result<()> {
        let mut config = self.clone();
        let mut seen = BTreeMap::new();
        for (name, text) in all.iter().filter(|(name, _)| without_prefix(name).is_some()) {
            let row = match named(name) {
                Ok(Some(row)) if !self.skipped.contains(&row.name()) => row,
                Ok(_) => continue,
                Err(_) if is_service_link(name, text) => continue,
                Err(error) => return Err(error.within(shown_variable(name))),
            };
            if let Some((other, _)) = seen.insert(row.name(), (name, text)).filter(|s| s.1 != text)
            {
                return Err(bad(format!(
                    "{other} and {name} are the same setting; remove one of them"
                )));
            }
            if row.name() == "secret" {
                // It must equal the variable that the application reads, whatever it contains.
                config.set("secret", text).map_err(|error| error.within(name))?;
                continue;
            }
            let mut warnings = Vec::new();
            lines::of_variable(row, text)
                .and_then(|text| value::read(row, &text, Some(variables), &mut warnings))
                .inspect(|value| warnings.extend(lint::missing_unit(row, value, false)))
                .and_then(|value| config.set(row.name(), &value))
                .map_err(|error| error.within(name))?;
            config.note(name, warnings);
            if row.name() == "seeds" {
                config.has_empty_seeds_variable = config.settings.seeds.is_empty();
            }
        }
        *self = config;
        Ok(())
    }

    pub(super) fn note(&mut self, place: &str, warnings: Vec<String>) {
        self.warnings.extend(warnings.iter().map(|text| format!("{place}: {text}")));
    }
}

#[cfg(test)]
mod tests;
