//! A command that has joined leaves when a signal ends it.

use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;

use cluster_gossip::{ListenOptions, To};

use super::scripts::Shop;
use super::*;

const SIGHUP: i32 = 1;
const SIGINT: i32 = 2;
const SIGTERM: i32 = 15;

/// Starts a command as the member `id`. `trap` is the argument of the shell's `trap` command.
fn start(seed: &str, id: &str, trap: &str, args: &[&str]) -> Running {
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", &format!("trap {trap}; exec \"$0\" \"$@\"")]);
    shell.args([env!("CARGO_BIN_EXE_cluster-gossip"), "-a", seed, "--timeout", "60"]);
    shell.arg(format!("-oid={id}")).args(args);
    Running(
        shell.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap(),
    )
}

/// A shell cannot restore a signal that the test runner has inherited as ignored.
fn is_ignored(signal: i32) -> bool {
    Command::new("/bin/sh").args(["-c", &format!("kill -{signal} $$")]).status().unwrap().success()
}

fn kill(process: &Running, signal: i32) {
    let args = [format!("-{signal}"), process.0.id().to_string()];
    assert!(Command::new("kill").args(args).status().unwrap().success());
}

fn wait(process: &mut Running) -> ExitStatus {
    until("the command ends", || process.0.try_wait().unwrap().is_some());
    process.0.wait().unwrap()
}

fn status_of(witness: &Node, id: &str) -> Option<MemberStatus> {
    witness.all_members().unwrap().iter().find(|member| member.id() == id).map(|m| m.status())
}

fn assert_left(witness: &Node, id: &str) {
    let is_gone = |status| matches!(status, MemberStatus::Left | MemberStatus::Dead);
    until("the member is gone", || status_of(witness, id).is_some_and(is_gone));
    assert_eq!(status_of(witness, id), Some(MemberStatus::Left), "{id}");
}

/// Waits until a command with output has joined and begun its work.
fn until_output(stream: Option<&mut impl Read>) {
    stream.unwrap().read_exact(&mut [0]).unwrap();
}

#[test]
fn running_command_leaves_and_keeps_its_exit_status() {
    // The last column is the status after SIGINT or SIGTERM. `None`: the signal ends the process.
    let commands = [
        ("set k v", Some(0)),
        ("listen other", Some(0)),
        ("send jobs --file - --lines", Some(4)),
        ("append log --file - --lines", Some(4)),
        ("request jobs x --deadline 60", None),
    ];
    for signal in [SIGHUP, SIGINT, SIGTERM].into_iter().filter(|signal| !is_ignored(*signal)) {
        let shop = Shop::open();
        let mut jobs = shop.node.listen("jobs", ListenOptions::new().replies()).unwrap();
        for (line, code) in commands {
            let args: Vec<_> = line.split(' ').collect();
            let mut process = start(&shop.seed, args[0], "- HUP", &args);
            process.0.stdin.as_mut().unwrap().write_all(b"line\n").unwrap();
            let mut _unanswered = None;
            match args[0] {
                "set" => until_output(process.0.stdout.as_mut()),
                "listen" => until_output(process.0.stderr.as_mut()),
                "append" => {
                    until("it appends", || !shop.node.get("cluster:+log/0").unwrap().is_empty())
                }
                _ => _unanswered = Some(jobs.next_timeout(LONG).unwrap()),
            }
            kill(&process, signal);
            let status = wait(&mut process);
            match code.filter(|_| signal != SIGHUP) {
                Some(code) => assert_eq!(status.code(), Some(code), "{line}, signal {signal}"),
                None => assert_eq!(status.signal(), Some(signal), "{line}: {status}"),
            }
            assert_left(&shop.node, args[0]);
        }
    }
}

#[test]
fn command_that_is_still_joining_leaves() {
    // The seed waits for a cluster of its own, so no member that joins it becomes synced. The
    // address that it waits for must accept connections, because a refusal would end the wait.
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let config = Config::new().bind("127.0.0.1:0").seeds([silent.local_addr().unwrap()]);
    let seed = Node::open(&config.bootstrap_timeout(Duration::ZERO)).unwrap();
    let address = seed.address().unwrap().to_string();
    for line in ["set k v", "listen jobs", "send jobs x"] {
        let args: Vec<_> =
            line.split(' ').chain(["-obootstrap_timeout=0", "-obind=127.0.0.1:0"]).collect();
        let mut process = start(&address, args[0], "- HUP", &args);
        until("it has joined", || status_of(&seed, args[0]).is_some());
        kill(&process, SIGTERM);
        assert_eq!(wait(&mut process).signal(), Some(SIGTERM), "{line}");
        assert_left(&seed, args[0]);
    }
}

#[test]
fn ignored_signal_stays_ignored() {
    let shop = Shop::open();
    let mut jobs = shop.node.listen("jobs", ListenOptions::new().replies()).unwrap();
    let args = ["request", "jobs", "x", "--deadline", "60"];
    let mut request = start(&shop.seed, "request", "'' HUP INT", &args);
    let Some(cluster_gossip::Event::Message(message)) = jobs.next_timeout(LONG) else { panic!() };
    kill(&request, SIGHUP);
    kill(&request, SIGINT);
    shop.node.reply(&message, "done").unwrap();
    assert!(wait(&mut request).success());

    let mut set = start(&shop.seed, "set", "'' HUP", &["set", "k", "v"]);
    until_output(set.0.stdout.as_mut());
    kill(&set, SIGHUP);
    kill(&set, SIGTERM);
    assert!(wait(&mut set).success());
}

/// Starts `listen` with a command that waits for the file `go`, and sends it ten messages.
fn listen_with_backlog(shop: &Shop, folder: &Folder, option: &str) -> Running {
    let exec = format!("until [ -e '{}' ]; do sleep 0.02; done; echo done", folder.path("go"));
    let listen = start(&shop.seed, "listen", "- HUP", &["listen", "jobs", "--exec", &exec, option]);
    until("it listens", || !shop.node.listeners(None).unwrap().is_empty());
    for index in 0..10 {
        shop.node.send(To::All, "jobs", index).unwrap();
    }
    shop.node.wait_sent(Some(LONG)).unwrap();
    listen
}

fn errors(process: &mut Running) -> String {
    std::io::read_to_string(process.0.stderr.take().unwrap()).unwrap()
}

#[test]
fn listen_finishes_what_it_has_accepted() {
    let shop = Shop::open();
    let folder = Folder::new("drain");
    let mut listen = listen_with_backlog(&shop, &folder, "-oleave_timeout=60s");
    let sent = || shop.node.metrics().unwrap().get("requests_sent").unwrap();
    std::thread::scope(|scope| {
        let request = scope.spawn(|| shop.node.request(To::Any, "jobs", "last", LONG));
        until("the request is sent", || sent() > 0);
        shop.node.wait_sent(Some(LONG)).unwrap();
        kill(&listen, SIGTERM);
        until("it attracts no more work", || shop.node.listeners(None).unwrap().is_empty());
        folder.write("go", "");
        request.join().unwrap().unwrap();
    });
    assert!(wait(&mut listen).success());
    let errors = errors(&mut listen);
    assert_eq!(errors.matches("done\n").count(), 10, "{errors}");
    assert_left(&shop.node, "listen");
}

#[test]
fn listen_counts_the_messages_that_it_cannot_finish() {
    let shop = Shop::open();
    let folder = Folder::new("overdue");
    let mut listen = listen_with_backlog(&shop, &folder, "--raw");
    until_output(listen.0.stdout.as_mut());
    kill(&listen, SIGTERM);
    assert!(wait(&mut listen).success());
    let errors = errors(&mut listen);
    assert!(
        errors.contains("not run for 9 messages") && errors.contains("leave_timeout"),
        "{errors}"
    );
}
