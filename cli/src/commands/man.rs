//! `man`: one page with the global options and every subcommand.

use std::io::{self, Write};

use clap::Command;
use clap_mangen::Man;

type Section = fn(&Man, &mut dyn Write) -> io::Result<()>;

/// Renders the page as roff.
pub fn render(command: &Command) -> io::Result<String> {
    let top = Man::new(command.clone());
    let mut page = roff(&top, Man::render_title)?;
    page += &format!(".SH NAME\n{}", body(&top, Man::render_name_section)?);
    page += &format!(".SH SYNOPSIS\n{}", body(&top, Man::render_synopsis_section)?);
    page += &format!(".SH DESCRIPTION\n{}", body(&top, Man::render_description_section)?);
    page += &format!(".SH OPTIONS\n{}", body(&top, Man::render_options_section)?);
    page += ".SH SUBCOMMANDS\n";
    // A subcommand that is built without its parent does not repeat the global options.
    for subcommand in command.get_subcommands() {
        let name = subcommand.get_name();
        let call = format!("{} {name}", command.get_name());
        let man = Man::new(subcommand.clone().bin_name(call).disable_help_flag(true));
        page += &format!(".SS {name}\n{}.PP\n", body(&man, Man::render_synopsis_section)?);
        page += &body(&man, Man::render_description_section)?;
        page += &body(&man, Man::render_options_section)?;
    }
    page += &format!(".SH NOTES\n{}", body(&top, Man::render_extra_section)?);
    page += &format!(".SH VERSION\n{}", body(&top, Man::render_version_section)?);
    Ok(page)
}

fn roff(man: &Man, section: Section) -> io::Result<String> {
    let mut bytes = Vec::new();
    section(man, &mut bytes)?;
    String::from_utf8(bytes).map_err(io::Error::other)
}

/// A section without its headings, and without the preamble that the title already has.
fn body(man: &Man, section: Section) -> io::Result<String> {
    let (text, is_heading) = (roff(man, section)?, |line: &&str| line.starts_with(".SH"));
    let lines = text.split_inclusive('\n').skip_while(|line| !is_heading(line));
    Ok(lines.filter(|line| !is_heading(line)).collect())
}
