//! `completions`: generates a shell's completion script.

use clap::Command;
use clap_complete::Shell;

pub fn script(shell: Shell, mut command: Command) -> String {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut command, "cluster-gossip", &mut script);
    // For Bash, clap_complete encodes the hyphen of the program's name in one way where it detects
    // a subcommand, and in another way where it lists that subcommand's options.
    String::from_utf8_lossy(&script).replace("cluster__subcmd__gossip", "cluster__gossip")
}
