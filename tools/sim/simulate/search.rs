//! The `search` command.

use std::io;
use std::num::NonZeroUsize;
use std::path::Path;
use std::process::ExitCode;

use gossip_sim::search::summary::Summary;
use gossip_sim::search::table::TABLE;
use gossip_sim::search::{self, Search, seeds};

/// Searches for bugs with new seeds of a weighted table of configurations.
///
/// The seeds derive from the sources. The position is stored in build/sim-search, so an interrupted
/// search continues, and a finished search repeats its verdict. With CI=true, nothing is reused.
#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// The budget in CPU minutes, summed over all threads
    #[arg(long, default_value_t = 20.0, value_parser = minutes)]
    minutes: f64,
    /// Number of threads (default: one per core)
    #[arg(long)]
    jobs: Option<NonZeroUsize>,
    /// Any text; gives other seeds for the same sources
    #[arg(long, default_value = "")]
    salt: String,
    /// Stops at the first seed that fails
    #[arg(long)]
    fail_fast: bool,
}

fn minutes(text: &str) -> Result<f64, String> {
    let minutes = text.parse().ok().filter(|minutes: &f64| minutes.is_finite() && *minutes > 0.0);
    minutes.ok_or_else(|| "the budget must be a positive number of minutes".into())
}

/// Runs the search, and prints its summary.
pub fn run(options: &Options) -> ExitCode {
    match prepare(options).and_then(|search| search.run()) {
        Ok(state) => {
            let summary = Summary::of(TABLE, &state);
            println!("{summary}");
            ExitCode::from(u8::from(summary.failed > 0))
        }
        Err(error) => {
            println!("the search cannot continue: {error}\n0 passed, 1 failed, 0 skipped");
            ExitCode::FAILURE
        }
    }
}

fn prepare(options: &Options) -> io::Result<Search> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..").canonicalize()?;
    let hash = seeds::hash_sources(&root, &options.salt)?;
    // Results also depend on the profile, the compiler and the dependencies.
    let program = seeds::hash_file(&std::env::current_exe()?)?;
    let jobs = options.jobs.map_or_else(std::thread::available_parallelism, Ok)?.get();
    println!("search {hash:016x}: {} CPU minutes, {jobs} at a time", options.minutes);
    Ok(Search {
        table: TABLE,
        runner: search::simulate,
        hash,
        seconds: 60.0 * options.minutes,
        jobs,
        stops_at_failure: options.fail_fast,
        file: root.join(format!("build/sim-search/{hash:016x}-{program:016x}.json")),
        resumes: std::env::var_os("CI").is_none_or(|value| value != "true"),
    })
}
