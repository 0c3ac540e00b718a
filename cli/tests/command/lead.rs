//! `lead`, with real programs and signals.

use super::*;

/// A script that notes its term, its process and a child, and then waits.
const NOTES_ITSELF: &str = "sleep 300 & echo $LEADER_TERM $$ $! >>runs; while :; do wait; done";

/// A cluster, and a directory in which the programs run.
struct Site {
    nodes: [Node; 2],
    seed: String,
    folder: Folder,
}

/// One start of [`NOTES_ITSELF`].
#[derive(Clone, Copy, Debug)]
struct Run {
    term: u64,
    program: u64,
    child: u64,
}

impl Run {
    fn is_gone(self) -> bool {
        !runs(self.program) && !runs(self.child)
    }
}

/// Whether a process exists, and is no zombie.
fn runs(id: u64) -> bool {
    std::fs::read_to_string(format!("/proc/{id}/stat")).is_ok_and(|stat| !stat.contains(") Z "))
}

fn signal(name: &str, id: impl ToString) {
    assert!(Command::new("kill").args([name, &id.to_string()]).status().unwrap().success());
}

fn status(command: &mut Running) -> Option<i32> {
    until("the command ends", || command.0.try_wait().unwrap().is_some());
    command.0.wait().unwrap().code()
}

/// The child of the command that is not the program.
fn guard(command: &Running, run: Run) -> u64 {
    let list = Command::new("pgrep").args(["-P", &command.0.id().to_string()]).output().unwrap();
    let list = String::from_utf8(list.stdout).unwrap();
    list.lines().map(|id| id.parse().unwrap()).find(|id| *id != run.program).unwrap()
}

impl Site {
    fn new(name: &str) -> Site {
        let (nodes, seed) = cluster(&Config::new().cluster(name));
        Site { nodes, seed, folder: Folder::new(name) }
    }

    /// Its lines go to the file `ID.log`.
    fn lead(&self, id: &str, options: &str, script: &str) -> Running {
        let log = std::fs::File::create(self.folder.path(&format!("{id}.log"))).unwrap();
        let mut lead = command(&["-a", &self.seed, "--timeout", "60", "-o", &format!("id={id}")]);
        lead.env("STATE_DIRECTORY", self.folder.path(id));
        lead.args(["lead", "job"]).args(options.split(' ')).args(["--", "sh", "-c", script]);
        Running(lead.current_dir(&self.folder.0).stderr(log).spawn().unwrap())
    }

    fn read(&self, file: &str) -> String {
        std::fs::read_to_string(self.folder.path(file)).unwrap_or_default()
    }

    fn all_runs(&self) -> Vec<Run> {
        let run = |line: &str| {
            let words: Vec<u64> = line.split(' ').map(|word| word.parse().unwrap()).collect();
            Run { term: words[0], program: words[1], child: words[2] }
        };
        self.read("runs").lines().map(run).collect()
    }

    /// Waits for a run in a term above `term`.
    fn run_after(&self, term: u64) -> Run {
        until("a program runs", || self.all_runs().last().is_some_and(|run| run.term > term));
        self.all_runs().pop().unwrap()
    }
}

#[test]
fn program_gets_input_and_gives_its_status_and_leaves_nothing() {
    let site = Site::new("cli-lead-status");
    let script = "trap '' TERM; sleep 300 >&- 2>&- & echo $LEADER_TERM $$ $! >>runs; cat; exit 7";
    let mut lead =
        command(&["-a", &site.seed, "--json", "lead", "job", "--quorum=0", "--lease", "60s", "--"]);
    let input = std::fs::File::open(site.folder.write("input", "hello")).unwrap();
    lead.args(["sh", "-c", script]).current_dir(&site.folder.0).stdin(input);
    let output = lead.output().unwrap();
    assert_eq!((output.status.code(), output.stdout.as_slice()), (Some(7), &b"hello"[..]));
    let run = site.run_after(0);
    assert!(run.is_gone());
    let last: Value = output.stderr.lines().last().unwrap().unwrap().parse().unwrap();
    assert_eq!((&last["event"], &last["term"]), (&"ended".into(), &run.term.into()));
    until("it has resigned", || site.nodes[0].elections().is_ok_and(|all| all.is_empty()));
}

#[test]
fn signals_are_passed_on_and_the_successor_waits_for_the_end() {
    let site = Site::new("cli-lead-signals");
    let ends_slowly = "echo term >>signals; until [ -e may-end ]; do sleep 0.05; done; exit 9";
    let script =
        format!("trap 'echo usr1 >>signals' USR1; trap '{ends_slowly}' TERM; {NOTES_ITSELF}");
    let mut first = site.lead("first", "--quorum 0 --lease 60s", &script);
    let run = site.run_after(0);
    let [mut second, mut third] =
        ["second", "third"].map(|id| site.lead(id, "--quorum 0 --lease 60s", NOTES_ITSELF));
    for log in ["second.log", "third.log"] {
        until("it waits", || site.read(log).contains("first"));
    }
    signal("-TERM", third.0.id());
    assert_eq!(status(&mut third), Some(0));
    let (code, why) = failure(&["-a", &site.seed, "lead", "job", "--quorum", "2", "--", "true"]);
    assert!(code == 2 && why.contains("give all candidates the same"), "{why}");

    // Not SIGHUP, which stays ignored if the tests run under nohup.
    signal("-USR1", first.0.id());
    until("SIGUSR1 arrives", || site.read("signals") == "usr1\n");
    assert!(runs(run.child));
    signal("-TERM", first.0.id());
    until("SIGTERM arrives", || site.read("signals") == "usr1\nterm\n" && !runs(run.child));
    let leader = json(&["-a", &site.seed, "--json", "leader", "job"]);
    assert_eq!((&leader["id"], &leader["tags"]["cluster.weight"]), (&"first".into(), &"0".into()));
    assert_eq!(site.all_runs().len(), 1);

    site.folder.write("may-end", "");
    assert_eq!(status(&mut first), Some(9));
    site.run_after(run.term);
    signal("-TERM", second.0.id());
    assert_eq!(status(&mut second), Some(128 + 15));
}

#[test]
fn program_dies_with_the_command_or_its_guard() {
    let site = Site::new("cli-lead-kill");
    let script = format!("trap '' TERM; {NOTES_ITSELF}");
    let mut first = site.lead("first", "--quorum 0 --lease 60s", &script);
    let run = site.run_after(0);
    signal("-KILL", guard(&first, run));
    assert_eq!(status(&mut first), Some(4));
    assert!(run.is_gone() && site.read("first.log").contains("guard process has exited"));

    let second = site.lead("second", "--quorum 0 --lease 60s", &script);
    let run = site.run_after(run.term);
    drop(second);
    until("the group is gone", || run.is_gone());

    let third = site.lead("third", "--quorum 0 --lease 60s", &script);
    let run = site.run_after(run.term);
    let guard = guard(&third, run);
    signal("-STOP", third.0.id());
    signal("-KILL", guard);
    drop(third);
    until("the group is gone without both", || run.is_gone());
}

#[test]
fn detached_descendant_ends_with_lead() {
    let site = Site::new("cli-lead-detached");
    let script = format!("(setsid sh -c '{NOTES_ITSELF}' &); sleep 300");
    let mut term = 0;
    for name in ["-TERM", "-KILL"] {
        let lead = site.lead(&name[1..], "--quorum 0 --lease 60s", &script);
        let run = site.run_after(term);
        signal(name, lead.0.id());
        until("the daemon is gone", || run.is_gone());
        term = run.term;
    }
}

#[test]
fn once_is_skipped_while_a_finished_run_holds_the_lease() {
    let site = Site::new("cli-lead-once");
    let mut first = site.lead("first", "--quorum 0 --lease 60s --once --min-hold 1h", "exit 7");
    until("the program has run", || site.read("first.log").contains("ended: "));
    let mut late = site.lead("late", "--quorum 0 --lease 60s --once --skip-status 75", "exit 8");
    assert_eq!(status(&mut late), Some(75));
    signal("-TERM", first.0.id());
    assert_eq!(status(&mut first), Some(7));
}

#[test]
fn program_of_a_paused_command_is_stopped_and_starts_again() {
    let site = Site::new("cli-lead-pause");
    let script = format!("trap 'echo term >>signals' TERM; {NOTES_ITSELF}");
    let command = site.lead("x", "--quorum 1 --lease 1s", &script);
    let mut term = 0;
    // Repeats, because a busy machine may not run the trap before SIGKILL.
    until("SIGTERM comes first", || {
        site.run_after(term);
        signal("-STOP", command.0.id());
        until("all is stopped", || site.all_runs().iter().all(|run| run.is_gone()));
        term = site.all_runs().pop().unwrap().term;
        // The rest of the lease must pass, or the term would go on.
        std::thread::sleep(Duration::from_millis(400));
        signal("-CONT", command.0.id());
        site.read("signals").contains("term")
    });
    site.run_after(term);
    assert!(site.read("x.log").contains("lost: "));
}

#[test]
#[ignore = "slow"]
fn programs_never_overlap_when_leaders_are_paused_or_lose_the_quorum() {
    let site = Site::new("cli-lead-three");
    let script = format!("trap '' TERM; exec 9>lock; flock -n 9 || echo >>overlap; {NOTES_ITSELF}");
    let ids = ["x", "y", "z"];
    let commands = ids.map(|id| site.lead(id, "--quorum 2 --lease 3s", &script));
    let run = site.run_after(0);
    let leads = |id: &&str| site.read(&format!("{id}.log")).contains("leading: ");
    let first = ids.iter().position(leads).unwrap();
    signal("-STOP", commands[first].0.id());
    site.run_after(run.term);
    // The last one has no quorum, whether it leads or not.
    let is_idle = |i: &usize| !site.read(&format!("{}.log", ids[*i])).contains("leading: ");
    let other = (0..3).find(is_idle).unwrap_or((first + 1) % 3);
    signal("-STOP", commands[other].0.id());
    until("no program runs", || site.all_runs().iter().all(|run| run.is_gone()));
    let count = site.all_runs().len();
    signal("-CONT", commands[first].0.id());
    // A renewal may come just in time to keep the term.
    until("a program runs again", || site.all_runs().len() > count);
    assert_eq!(site.read("overlap"), "");
}

#[test]
fn first_of_the_seeds_founds_the_cluster_after_the_timeout() {
    let silent = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    // Repeats, because another process may take the port.
    until("the program runs", || {
        let own = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        let seeds = format!("{own},{}", silent.local_addr().unwrap());
        let mut lead = command(&["-c", "cli-lead-first", "-a", &seeds, "--timeout", "1"]);
        lead.args(["-o", &format!("bind={own}"), "-o", "bootstrap_timeout=2s"]);
        lead.args(["lead", "job", "--", "echo", "ran"]).output().unwrap().stdout == b"ran\n"
    });
}

#[test]
fn wrong_arguments_are_refused_before_anything_runs() {
    let site = Site::new("cli-lead-wrong");
    for (args, text) in [
        ("job", "PROGRAM"),
        ("job -- no-such-program", "not in PATH"),
        ("job -- /", "not an executable file"),
        ("job --quorum -1 -- true", "whole number"),
        ("job --quorum 99999999 -- true", "can never be reached"),
        ("job --lease-grace 2s -- true", "at most 40%"),
        ("job --health-retries 2 -- true", "--health-cmd"),
        ("job --health-cmd true --health-interval 0 -- true", "greater than 0"),
        ("job --lease 100ms -- true", "500 ms to 60 s"),
    ] {
        let all: Vec<_> = ["-a", &site.seed, "lead"].into_iter().chain(args.split(' ')).collect();
        let (status, why) = failure(&all);
        assert!(status == 2 && why.contains(text), "{args}: {why}");
    }
}

#[test]
fn drain_stops_the_program_gracefully_and_undrain_starts_it_again() {
    let site = Site::new("cli-lead-drain");
    let script = format!("trap 'sleep 0.5; echo done >stopped; exit' TERM; {NOTES_ITSELF}");
    let _lead = site.lead("only", "--quorum 0", &script);
    until("the program runs", || site.all_runs().len() == 1);
    let drained = run(&["-a", &site.seed, "--timeout", "60", "drain", "only"]);
    let notes = String::from_utf8_lossy(&drained.stderr);
    assert!(drained.status.success() && notes.contains("runs nowhere"), "{notes}");
    assert!(site.read("stopped") == "done\n" && site.all_runs()[0].is_gone());
    text(&["-a", &site.seed, "undrain", "only"]);
    until("the program runs again", || site.all_runs().len() == 2);
}

#[test]
fn elections_are_saved_but_shared_values_are_not() {
    let site = Site::new("lead-state");
    site.nodes[0].share("flag", true).unwrap();
    let mut lead = site.lead("only", "--lease 1", NOTES_ITSELF);
    site.run_after(0);
    signal("-TERM", lead.0.id());
    status(&mut lead);
    let root = format!("{}/cluster-gossip", site.folder.path("only"));
    let directory = std::fs::read_dir(root).unwrap().next().unwrap().unwrap().path();
    assert!(directory.join("elections").is_file() && !directory.join("shared").exists());
}
