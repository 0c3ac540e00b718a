//! A command that has keys must not open an encrypted cluster to clients that have none.

use std::net::{SocketAddr, UdpSocket};

use cluster_gossip::{ListenOptions, Member};

use super::*;

/// The ways to give a command its keys.
#[derive(Clone, Copy, Debug)]
enum Keys {
    FileOption,
    SettingOption,
    Variable,
    FileVariable,
    Config,
    Document,
}

/// A cluster name with its key.
struct Secured {
    name: String,
    key: String,
    folder: Folder,
}

impl Secured {
    fn new(name: &str) -> Secured {
        Secured { name: name.into(), key: new_key().unwrap(), folder: Folder::new(name) }
    }

    fn keyless_config(&self, seeds: &[SocketAddr]) -> Config {
        Config::new().cluster(&self.name).bind("127.0.0.1:0").seeds(seeds)
    }

    fn member(&self, seal: SealMode, seeds: &[SocketAddr]) -> Node {
        Node::open(&self.keyless_config(seeds).keys(&self.key).unwrap().seal(seal)).unwrap()
    }

    /// Starts a command as the member `id`.
    fn start(&self, id: &str, keys: Keys, seeds: &[SocketAddr], line: &str) -> Running {
        let mut command = command(&["-c", &self.name, "--timeout", "60", "-obind=127.0.0.1:0"]);
        command.arg(format!("-oid={id}")).args(seeds.iter().map(|seed| format!("-a{seed}")));
        let key = &self.key;
        let file = |text: &str| self.folder.write(&format!("{id}.toml"), text);
        match keys {
            Keys::FileOption => command.args(["--keys-file", &file(key)]),
            Keys::SettingOption => command.arg(format!("-okeys={key}")),
            Keys::Variable => command.env("CLUSTER_GOSSIP_KEYS", key),
            Keys::FileVariable => command.env("CLUSTER_GOSSIP_KEYS_FILE", file(key)),
            Keys::Config => command.args(["--config", &file(&format!("keys={key}"))]),
            Keys::Document => command.args(["--load", &file(&format!("keys = {key:?}"))]),
        };
        command.args(line.split(' ')).stdin(Stdio::piped()).stdout(Stdio::piped());
        Running(command.stderr(Stdio::null()).spawn().unwrap())
    }

    /// Fails if the node at `address` serves a client that has no key.
    fn assert_closed(&self, address: SocketAddr, what: &str) {
        let intruder = Node::open(&self.keyless_config(&[address])).unwrap();
        let output = run(&["-a", &address.to_string(), "-c", &self.name, "--timeout=1", "members"]);
        assert_eq!(output.status.code(), Some(3), "{what}: {output:?}");
        assert_eq!(intruder.all_members().unwrap().len(), 1, "{what}");
    }

    /// Reads a shared value without a key.
    fn read_plaintext(&self, address: SocketAddr, key: &str) -> String {
        let address = address.to_string();
        text(&["-a", &address, "-c", &self.name, "--timeout=60", "get", key, "--shared", "--raw"])
    }
}

/// Waits until `witness` knows that the member `id` has this mode.
fn until_mode(witness: &Node, id: &str, seal: SealMode) -> Member {
    let find = || witness.all_members().unwrap().into_iter().find(|member| member.id() == id);
    until(&format!("{id} has seal={seal}"), || find().is_some_and(|member| member.seal() == seal));
    find().unwrap()
}

/// A seed that never answers, and that reveals the address of the node that contacts it.
fn silent_seed() -> UdpSocket {
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    socket.set_read_timeout(Some(LONG)).unwrap();
    socket
}

fn first_sender(socket: &UdpSocket) -> SocketAddr {
    socket.recv_from(&mut [0; 2048]).unwrap().1
}

const LEAD: &str = if cfg!(unix) { "lead job -- cat" } else { "lead job -- sort" };

#[test]
fn no_command_serves_a_client_without_the_key() {
    let cluster = Secured::new("cli-closed");
    let service = cluster.member(SealMode::Require, &[]);
    let _never_answers = service.listen("jobs", ListenOptions::new().replies()).unwrap();
    service.share("old", "value").unwrap();
    let seed = [service.address().unwrap()];
    let backup = cluster.folder.path("backup");
    let mut save = cluster.start("save", Keys::Variable, &seed, "backup");
    let saved = std::io::read_to_string(save.0.stdout.take().unwrap()).unwrap();
    std::fs::write(&backup, saved).unwrap();

    let commands = [
        (LEAD, Keys::FileOption),
        ("listen jobs", Keys::Variable),
        ("set k v", Keys::Config),
        ("send jobs --file - --lines", Keys::FileVariable),
        ("request jobs x -m self --deadline 60", Keys::Document),
        ("append log --file - --lines", Keys::SettingOption),
        ("share k v", Keys::FileOption),
        ("unshare old", Keys::Config),
        ("backup", Keys::FileVariable),
        (&format!("restore {backup} --prefix none"), Keys::Document),
        ("ban nobody --exact-id", Keys::SettingOption),
        ("unban other --exact-id", Keys::Variable),
        ("agent", Keys::FileOption),
        ("agent", Keys::FileVariable),
        ("agent", Keys::Config),
    ];
    let attempt = |id: String, line: &str, keys: Keys| {
        let process = cluster.start(&id, keys, &seed, &line.replace("self", service.id()));
        // A command that has already left is judged by its last record.
        let member = until_mode(&service, &id, SealMode::Require);
        if member.status() == MemberStatus::Alive {
            cluster.assert_closed(member.address(), &format!("{line} with {keys:?}"));
        }
        process
    };
    // The processes are kept, because a crashed member would delay the sync of the others.
    let _processes: Vec<Running> = std::thread::scope(|scope| {
        let rows = commands.into_iter().enumerate();
        let threads: Vec<_> = rows
            .map(|(row, (line, keys))| scope.spawn(move || attempt(format!("m{row}"), line, keys)))
            .collect();
        threads.into_iter().map(|thread| thread.join().unwrap()).collect()
    });
    // All read-only commands, including `serve` and `top`, open the same kind of observer.
    let mut describe = cluster.start("observer", Keys::FileOption, &seed, "describe");
    let page = std::io::read_to_string(describe.0.stdout.take().unwrap()).unwrap();
    assert!(page.contains("seal: require"), "{page}");
}

#[test]
fn member_admits_no_plaintext_client_while_it_waits_for_its_cluster() {
    let cluster = Secured::new("cli-early");
    std::thread::scope(|scope| {
        for (index, line) in [LEAD, "listen jobs", "agent"].into_iter().enumerate() {
            let cluster = &cluster;
            scope.spawn(move || {
                let (id, seed) = (format!("m{index}"), silent_seed());
                let seeds = [seed.local_addr().unwrap()];
                let _process = cluster.start(&id, Keys::Variable, &seeds, line);
                let address = first_sender(&seed);
                cluster.assert_closed(address, line);
                until_mode(&cluster.member(SealMode::Require, &[address]), &id, SealMode::Require);
            });
        }
    });
}

#[cfg(unix)]
#[test]
fn member_that_bootstraps_while_its_seed_is_down_admits_no_plaintext_client() {
    use std::io::Read;

    let cluster = Secured::new("cli-seed-down");
    let seed = silent_seed();
    // Only a node that is its own seed bootstraps, so its port must be chosen in advance. Retry
    // if another process takes that port first.
    until("the program runs", || {
        let own = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        let line = format!("-obind={own} -obootstrap_timeout=100ms lead job --quorum=0 -- yes");
        let seeds = [seed.local_addr().unwrap(), own];
        let mut process = cluster.start("lead", Keys::FileOption, &seeds, &line);
        // The program starts only on a synced member.
        let is_running = process.0.stdout.as_mut().unwrap().read_exact(&mut [0]).is_ok();
        if is_running {
            cluster.assert_closed(own, &line);
        }
        is_running
    });
}

#[test]
fn command_with_keys_works_at_every_step_of_a_migration() {
    let cluster = Secured::new("cli-steps");
    let keyless = Node::open(&cluster.keyless_config(&[])).unwrap();
    let mut seeds = vec![keyless.address().unwrap()];
    let members = [SealMode::Off, SealMode::Accept].map(|seal| cluster.member(seal, &seeds[..1]));
    seeds.extend(members.iter().map(|member| member.address().unwrap()));
    for (index, seed) in seeds.into_iter().enumerate() {
        let id = format!("m{index}");
        let mut share = cluster.start(&id, Keys::FileOption, &[seed], &format!("share {id} v"));
        assert!(share.0.wait().unwrap().success(), "{id}");
        until("the keyless member has the value", || keyless.get_shared(&id).unwrap().is_some());
    }
    let _agent = cluster.start("agent", Keys::Config, &[keyless.address().unwrap()], "agent");
    let agent = until_mode(&keyless, "agent", SealMode::Off);
    assert_eq!(cluster.read_plaintext(agent.address(), "m0"), "v");
}

#[test]
fn explicit_mode_is_kept() {
    let cluster = Secured::new("cli-explicit");
    let service = cluster.member(SealMode::Require, &[]);
    service.share("flag", "on").unwrap();
    let seed = [service.address().unwrap()];
    let _bridge = cluster.start("bridge", Keys::FileOption, &seed, "set k v -oseal=accept");
    until("it is synced", || !service.get("k").unwrap().is_empty());
    let bridge = until_mode(&service, "bridge", SealMode::Accept);
    assert_eq!(cluster.read_plaintext(bridge.address(), "flag"), "on");
}

#[test]
fn running_commands_follow_a_migration_and_its_rollback() {
    let cluster = Secured::new("cli-follow");
    let service = cluster.member(SealMode::Accept, &[]);
    let ids = ["first", "second"];
    let seed = [service.address().unwrap()];
    let _commands = ids.map(|id| cluster.start(id, Keys::FileOption, &seed, "listen jobs"));
    until("both are synced", || service.listeners(None).unwrap().len() == 2);
    let followers = ids.map(|id| until_mode(&service, id, SealMode::Accept).address());
    let keyless = Node::open(&cluster.keyless_config(&followers).id("keyless")).unwrap();
    keyless.wait_synced(Some(LONG)).unwrap();

    service.reconfigure("seal_force", "on").unwrap();
    service.reconfigure("seal", "require").unwrap();
    // Without waiting: the commands must not pass on even the first write.
    service.share("secret", "value").unwrap();
    ids.iter().for_each(|id| drop(until_mode(&service, id, SealMode::Require)));
    until("the keyless member is cut off", || keyless.members().unwrap().len() == 1);
    assert!(keyless.get_shared("secret").unwrap().is_none());
    keyless.close().unwrap();

    service.leave(None).unwrap();
    cluster.assert_closed(followers[0], "the absence of the service is no rollback");

    let restarted = cluster.member(SealMode::Accept, &followers);
    ids.iter().for_each(|id| drop(until_mode(&restarted, id, SealMode::Accept)));
    assert_eq!(cluster.read_plaintext(followers[0], "secret"), "value");
}
