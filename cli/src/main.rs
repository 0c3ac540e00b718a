//! `cluster-gossip`: looks into a running cluster from a terminal.
//!
//! The command needs the address of one member. It joins as an observer, so that no member notices
//! it, reads the state, and prints it. `set`, `share` and `ban` change the state, so they join as a
//! member. `agent` and `lead` are members that stay.

mod commands;
mod failure;
mod health;
mod options;
mod output;
mod session;

use std::process::ExitCode;

use clap::parser::ValueSource;
use clap::{CommandFactory, FromArgMatches};

use commands::{
    Cli, Command, agent, backup, change, check, journals, lead, leader, look, man, members,
    messages, owners, serve, services, share, top,
};
use failure::{Failure, Outcome};
use output::{Output, stderr};
use session::interrupt;

fn main() -> ExitCode {
    let cli = || parse().unwrap_or_else(|error| output::refuse(&error));
    let outcome = lead::run_helper().unwrap_or_else(|| run(&cli()));
    interrupt::finish();
    let status = match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            if let Some(text) = failure.text() {
                output::note(text);
            }
            failure.exit_code()
        }
    };
    stderr::flush();
    status
}

fn parse() -> Result<Cli, clap::Error> {
    let matches = commands::help::grouped(Cli::command()).try_get_matches()?;
    let mut cli = Cli::from_arg_matches(&matches)?;
    cli.options.access.is_timeout_given =
        matches.value_source("timeout") == Some(ValueSource::CommandLine);
    cli.options.access.is_candidate = matches.subcommand_name() == Some("lead");
    cli.options.access.is_writer = cli.command.is_writer();
    // Parsing takes a tenth of a short command's time, so it is repeated only if necessary.
    if !cli.options.access.settings.is_empty() {
        cli.options.access.settings = options::all_settings(Cli::command())?;
    }
    Ok(cli)
}

fn run(Cli { options, command }: &Cli) -> Outcome {
    let mut out = Output::new(options.json);
    output::protobuf::load_descriptor_sets(&options.descriptor_set)?;
    // These commands install their own signal handlers.
    if !matches!(command, Command::Agent(_) | Command::Lead(_) | Command::Serve(_) | Command::Top) {
        interrupt::emulate_default_as_init()?;
    }
    match command {
        Command::Members(filter) => members::members(options, &mut out, filter),
        Command::Services { name } => services::services(options, &mut out, name.as_deref()),
        Command::Schedules(args) => commands::schedules::run(options, &mut out, args),
        Command::Get(args) => look::get(options, &mut out, args),
        Command::Watch { selection, count } => look::watch(options, &mut out, selection, *count),
        Command::Owners(question) => owners::owners(options, &mut out, question),
        Command::Leader { name } => leader::leader(options, &mut out, name),
        Command::Check => check::check(options, &mut out),
        Command::Top => top::top(options),
        Command::Serve(server) => serve::serve(options, &mut out, server),
        Command::Describe => look::describe(options, &mut out),
        Command::Metrics => look::metrics(options, &mut out),
        Command::Snapshot { file } => look::snapshot(options, &mut out, file.as_deref()),
        Command::Set(entry) => change::set(options, &mut out, entry),
        Command::Share(new) => share::share(options, &mut out, new),
        Command::Unshare { key, saving } => share::unshare(options, &mut out, key, *saving),
        Command::Backup(args) => backup::save(options, &mut out, args),
        Command::Restore(args) => backup::restore(options, &mut out, args),
        Command::Append(args) => journals::append(options, &mut out, args),
        Command::Journal(args) => journals::read(options, &mut out, args),
        Command::Journals => journals::list(options, &mut out),
        Command::Listen(args) => messages::listen(options, out, args),
        Command::Send(args) => messages::send(options, &mut out, args),
        Command::Request(args) => messages::request(options, &mut out, args),
        Command::Topics { prefix } => messages::topics(options, &mut out, prefix.as_deref()),
        Command::Lead(job) => lead::run(options, job),
        Command::Ban(ban) => change::ban(options, &mut out, &ban.target, Some(ban)),
        Command::Unban(target) => change::ban(options, &mut out, target, None),
        Command::Drain(new) => commands::drain::drain(options, &mut out, new),
        Command::Undrain { target } => commands::drain::undrain(options, &mut out, target),
        Command::Retire(lost) => commands::retire::run(options, &mut out, lost),
        Command::Agent(agent) => agent::run(options, agent),
        Command::Elections => leader::list(options, &mut out),
        Command::Bans => commands::bans::list(options, &mut out),
        Command::Settings(args) => commands::settings::run(options, &mut out, args),
        Command::State(args) => commands::state::run(options, &mut out, args),
        Command::Keygen { from_secret } => commands::keygen::run(options, &mut out, *from_secret),
        Command::Completions { shell } => {
            out.bytes(commands::completions::script(*shell, Cli::command()).as_bytes())
        }
        Command::Man => {
            out.bytes(man::render(&Cli::command()).map_err(Failure::output)?.as_bytes())
        }
    }
}
