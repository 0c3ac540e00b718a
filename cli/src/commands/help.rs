//! Groups the subcommands by task in the top-level help, which clap prints as one list.

use clap::Command;

struct Group {
    heading: &'static str,
    commands: &'static [&'static str],
}

const GROUPS: [Group; 8] = [
    Group {
        heading: "Inspect the cluster",
        commands: &[
            "check",
            "members",
            "services",
            "schedules",
            "top",
            "serve",
            "describe",
            "metrics",
        ],
    },
    Group { heading: "Read values", commands: &["get", "watch", "owners", "snapshot"] },
    Group {
        heading: "Write values (`share` is the durable write; `set` lasts only while it runs)",
        commands: &["share", "unshare", "set", "backup", "restore"],
    },
    Group {
        heading: "Send messages (not stored)",
        commands: &["send", "request", "listen", "topics"],
    },
    Group {
        heading: "Use journals (recent messages are retained)",
        commands: &["append", "journal", "journals"],
    },
    Group { heading: "Elect a leader", commands: &["lead", "leader", "elections"] },
    Group {
        heading: "Manage members",
        commands: &["agent", "drain", "undrain", "retire", "ban", "unban", "bans"],
    },
    Group {
        heading: "Set up",
        commands: &["settings", "state", "keygen", "completions", "man", "help"],
    },
];

/// Replaces the help's list of subcommands.
pub fn grouped(command: Command) -> Command {
    let mut list = String::new();
    for group in GROUPS {
        list += &format!("{}:\n", group.heading);
        for name in group.commands {
            // clap adds `help` only when it parses.
            let about = command.find_subcommand(name).and_then(Command::get_about);
            let about = about.map_or("Print the help of a command".into(), ToString::to_string);
            list += &format!("  {name:11}  {about}\n");
        }
        list += "\n";
    }
    let head = "{about-with-newline}\n{usage-heading} {usage}\n\n";
    command.help_template([head, &list, "Options:\n{options}{after-help}"].concat())
}
