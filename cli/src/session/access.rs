//! Gets into the cluster.

use std::collections::BTreeSet;
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

use cluster_gossip::{Config, ErrorKind, Member, Node, NodeState, SealMode, cluster_names};

use crate::failure::{Failure, Outcome};
use crate::options::Access;
use crate::output::author;
use crate::output::progress::Progress;
use crate::output::{note, time};
use crate::session::guest::{self, COMMAND_TAG, Guest, TRANSIENT_TAG, given_seeds, with_any_port};
use crate::session::interrupt::leave_on_signal;
use crate::session::neighbors::{check_alone, several_clusters};
use crate::session::no_access::explain;
use crate::session::sources::{self, is_option, lacks_name};

/// Interval at which the progress is looked at.
const LOOK_INTERVAL: Duration = Duration::from_millis(250);

/// Time for the request of the cluster's name.
const NAME_TIMEOUT: Duration = Duration::from_secs(2);

/// Requests the name of the cluster from all seeds at once, so that dead ones delay nothing.
fn request_name(seeds: &str, timeout: Duration) -> Receiver<BTreeSet<String>> {
    let (sender, names) = channel();
    for seed in seeds.split(',') {
        let (sender, seed) = (sender.clone(), seed.trim().to_owned());
        std::thread::spawn(move || {
            if let Ok(found) = cluster_names(&seed, timeout)
                && !found.is_empty()
            {
                // Another seed may have answered first.
                let _ = sender.send(found);
            }
        });
    }
    names
}

/// The name of the cluster at the first seed that answers, if the settings lack one. A command
/// that changes the cluster also makes sure that there is no other.
pub fn missing_name(
    config: &Config,
    access: &Access,
    spare: Option<&str>,
) -> Outcome<Option<String>> {
    if !lacks_name(config)? {
        return Ok(None);
    }
    if let Some(name) = access.detected_cluster.get() {
        return Ok(Some(name.clone()));
    }
    // The node needs the rest of the time to find out why a seed is silent.
    let timeout = NAME_TIMEOUT.min(access.timeout / 2);
    // The spare address counts last, because a member of another cluster may have it.
    let of_spare = spare.map(|seed| request_name(seed, timeout));
    let deadline = Instant::now() + timeout;
    let first = |names: Receiver<BTreeSet<String>>| {
        names.recv_timeout(deadline.saturating_duration_since(Instant::now())).ok()
    };
    let given = given_seeds(&config.get("seeds")?, spare);
    let answer = first(request_name(&given, timeout)).map(|names| (given.as_str(), names));
    let Some((seeds, mut names)) = answer.or_else(|| spare.zip(first(of_spare?))) else {
        return Ok(None);
    };
    if names.len() > 1 {
        return Err(several_clusters(&names));
    }
    let name = names.pop_first().expect("an answer has a name");
    if access.is_writer {
        check_alone(seeds, &name, timeout)?;
        access.detected_cluster.get_or_init(|| name.clone());
    }
    Ok(Some(name))
}

/// Sets `seal=off` for a member that would listen on loopback, if its local seed belongs to a
/// cluster that is already on the network in plaintext. Its other members must reach this one.
pub fn adopt_plaintext(config: Config, access: &Access) -> Outcome<Config> {
    let is_local = !config.is_given("bind") && !config.get("bind")?.starts_with(':');
    if !is_local || config.get("seeds")?.is_empty() {
        return Ok(config);
    }
    let mut visitor = Config::new().observer(true).visitor();
    for name in ["cluster", "seeds"] {
        visitor.set(name, &config.get(name)?)?;
    }
    let visitor = Node::open(&visitor)?;
    // The member itself explains a silent seed, and fails if it meets other hosts later.
    let _ = visitor.wait_synced(Some(NAME_TIMEOUT.min(access.timeout / 2)));
    let is_networked = visitor.members()?.iter().any(|member| !member.address().ip().is_loopback());
    Ok(if is_networked { config.seal(SealMode::Off) } else { config })
}

/// Gives a member any free port, because the default range is for the workers of a service.
fn with_default_bind(config: Config, access: &Access) -> Outcome<Config> {
    if config.is_given("bind") || config.get("observer")? == "on" {
        return Ok(config);
    }
    let config = adopt_plaintext(config, access)?;
    let bind = with_any_port(&config.get("bind")?);
    Ok(config.bind(bind).imply_bind())
}

/// Opens a node that has the state of the cluster.
fn open(access: &Access, mut config: Config, spare: Option<&str>) -> Outcome<Node> {
    let start = Instant::now();
    if let Some(name) = missing_name(&config, access, spare)? {
        config.set("cluster", &name)?;
    }
    let config = with_default_bind(config, access)?;
    let open = || Ok(guest::open(&config, access)?);
    let node = if config.get("observer")? == "on" { open() } else { leave_on_signal(open) }?;
    match catch_up(&node, start, access.timeout, spare, Some(Progress::start())) {
        Ok(()) => Ok(node),
        Err(why) => Err(Failure::NoAccess(format!("cannot connect to the cluster {why}"))),
    }
}

/// Opens an observer.
pub fn observer(access: &Access) -> Outcome<Node> {
    Ok(observer_and_spare(access)?.0)
}

/// As [`observer`], with its [`Guest::spare`].
pub fn observer_and_spare(access: &Access) -> Outcome<(Node, Option<String>)> {
    let Guest { config, spare, .. } = guest::read(access)?;
    Ok((open(access, config.observer(true), spare.as_deref())?, spare))
}

/// Opens a member for a command that keeps running.
pub fn member(access: &Access, command: &str) -> Outcome<Node> {
    let Guest { config, spare, .. } = member_settings(access)?;
    open(access, with_command_tag(config, access, command), spare.as_deref())
}

/// The user's own tags stay as they are, because they may be at the size limit.
fn with_command_tag(config: Config, access: &Access, command: &str) -> Config {
    if is_option(access, "tags") { config } else { config.tag(COMMAND_TAG, command) }
}

/// Opens a member for one command. Its tag lets handlers ignore its arrival and departure.
pub fn transient_member(access: &Access) -> Outcome<Node> {
    let Guest { config, spare, .. } = member_settings(access)?;
    open(access, as_command(config, access)?, spare.as_deref())
}

/// Tags a member as transient, and names it after its author, unless options say otherwise.
fn as_command(mut config: Config, access: &Access) -> Outcome<Config> {
    let author = author::current();
    for (setting, value) in [("id", author::new_id(&author)), ("name", author)] {
        if !is_option(access, setting) {
            config.set(setting, &value)?;
        }
    }
    Ok(config.tag(TRANSIENT_TAG, "1"))
}

/// Leaves, and allows `timeout` for handing off more writes than `leave_timeout` is meant for.
pub fn flush_and_leave(node: &Node, timeout: Duration) -> cluster_gossip::Result<()> {
    set_leave_timeout(node, timeout)?;
    node.leave(None)
}

/// Sets `leave_timeout`, within its bounds.
pub fn set_leave_timeout(node: &Node, timeout: Duration) -> cluster_gossip::Result<()> {
    /// The upper bound of `leave_timeout`.
    const TIMEOUT_MAX: Duration = Duration::from_secs(600);

    node.reconfigure("leave_timeout", &format!("{}ms", timeout.min(TIMEOUT_MAX).as_millis()))
}

/// Opens a member that uses the service's `shared_file`, as one more worker of the service would.
pub fn saving_member(access: &Access) -> Outcome<Node> {
    let mut service = sources::read_leniently(access, &[])?;
    sources::apply_options(&mut service, access)?;
    let path = service.get("shared_file")?;
    if path.is_empty() {
        let text = "--wait-saved needs a file: pass the service's --config, or -o shared_file=PATH";
        return Err(Failure::Usage(text.into()));
    }
    let Guest { config, spare, .. } = member_settings(access)?;
    open(access, as_command(config.shared_file(path), access)?, spare.as_deref())
}

/// Opens the member of `lead`. With a `bind` of its own it may be the first of the seeds, which
/// founds the cluster only after `bootstrap_timeout`.
///
/// With `keeps_trying`, a network that is not ready is reported to `on_retry` instead of failing.
pub fn resident(
    access: &Access,
    guest: Guest,
    keeps_trying: bool,
    mut on_retry: impl FnMut(&str),
) -> Outcome<Node> {
    /// Avoids a busy loop when attempts fail immediately.
    const RETRY_DELAY: Duration = Duration::from_millis(500);

    let Guest { config, spare, .. } = as_member(guest, access)?;
    let config = with_command_tag(config, access, "lead");
    let founding = Config::parse_duration(&config.get("bootstrap_timeout")?);
    let founding = founding.filter(|_| is_option(access, "bind")).unwrap_or_default();
    let (timeout, spare) = (access.timeout.saturating_add(founding), spare.as_deref());
    let mut joined = None;
    loop {
        let (start, mut config) = (Instant::now(), config.clone());
        if let Some(name) = missing_name(&config, access, spare)? {
            config.set("cluster", &name)?;
        }
        if joined.is_none() {
            config = with_default_bind(config, access)?;
        }
        // A node that has reached nobody is replaced, because its cluster name and its local
        // address were chosen without a network.
        let why = match joined.take().map_or_else(|| guest::open(&config, access), Ok) {
            Ok(node) => {
                let Err(why) = catch_up(&node, start, timeout, spare, Some(Progress::start()))
                else {
                    return Ok(node);
                };
                let why = format!("cannot connect to the cluster {why}");
                match node.state() {
                    state if !keeps_trying || state == NodeState::Failed => {
                        return Err(Failure::NoAccess(why));
                    }
                    NodeState::Joined | NodeState::Banned => joined = Some(node),
                    _ => node.close()?,
                }
                why
            }
            Err(error) if keeps_trying && is_address_missing(&error) => error.message().into(),
            Err(error) => return Err(error.into()),
        };
        on_retry(&format!("{why}; retrying"));
        std::thread::sleep(RETRY_DELAY);
    }
}

/// Whether binding may succeed once the network is up, unlike a port that is taken or privileged.
fn is_address_missing(error: &cluster_gossip::Error) -> bool {
    let is_permanent = ["in use", "denied"].iter().any(|text| error.message().contains(text));
    error.kind() == ErrorKind::Bind && !is_permanent
}

fn member_settings(access: &Access) -> Outcome<Guest> {
    as_member(guest::read(access)?, access)
}

fn as_member(guest: Guest, access: &Access) -> Outcome<Guest> {
    let mut config = guest.config.observer(false);
    // A member that leaves at once has no addresses to keep. Observers only read the file.
    if !is_option(access, "state_file") {
        config.set("state_file", "")?;
    }
    Ok(Guest { config, ..guest })
}

/// The settings of an observer beside another node of this command, which has any fixed port.
fn second_observer(access: &Access) -> Outcome<Guest> {
    let guest = guest::read(access)?;
    let mut config = guest.config.observer(true);
    if config.is_given("bind") {
        config.set("bind", &with_any_port(&config.get("bind")?))?;
    }
    Ok(Guest { config, ..guest })
}

/// Opens an observer that runs beside [`member`].
pub fn witness(access: &Access) -> Outcome<Node> {
    let Guest { config, spare, .. } = second_observer(access)?;
    open(access, config, spare.as_deref())
}

/// Asks individual members for their view of the cluster.
pub struct Visitor {
    access: Access,
    config: Config,
    is_quiet: bool,
}

impl Visitor {
    /// Visits the members of the cluster that `node` observes.
    pub fn new(access: &Access, node: &Node) -> Outcome<Visitor> {
        let mut config = second_observer(access)?.config;
        config.set("cluster", &node.setting("cluster")?)?;
        Ok(Visitor { access: access.clone(), config, is_quiet: false })
    }

    /// Prints neither progress nor warnings, for visits in the background.
    pub fn quiet(self) -> Visitor {
        Visitor { is_quiet: true, ..self }
    }

    /// Waits for a member no longer than `limit`.
    pub fn within(mut self, limit: Duration) -> Visitor {
        self.access.timeout = self.access.timeout.min(limit);
        self
    }

    /// The member list of the member at `address`.
    pub fn members_at(&self, address: &str) -> Outcome<Vec<Member>> {
        let mut config = self.config.clone();
        config.set("seeds", address)?;
        config.set("registry", "")?;
        let node = guest::open(&config, &self.access)?;
        let bar = (!self.is_quiet).then(Progress::start);
        let failed = |why| Failure::NoAccess(format!("cannot connect {why}"));
        catch_up(&node, Instant::now(), self.access.timeout, None, bar).map_err(failed)?;
        Ok(node.members()?)
    }
}

/// Waits until the node has the state of the cluster, as long as more of it arrives. Shows the
/// progress if that takes long. The error has the time since `start`, and the cause.
fn catch_up(
    node: &Node,
    start: Instant,
    timeout: Duration,
    spare: Option<&str>,
    mut bar: Option<Progress>,
) -> Result<(), String> {
    let failed = |why: &str| format!("after {:.1} s: {why}", start.elapsed().as_secs_f64());
    let broken = |error: cluster_gossip::Error| failed(error.message());
    let is_observer = node.setting("observer").map_err(broken)? == "on";
    let (mut last, mut progress, mut names) = (start, (0, 0), None);
    loop {
        match node.wait_synced(Some(LOOK_INTERVAL)) {
            Err(error) if error.kind() == ErrorKind::Timeout => {}
            result => return result.map_err(broken),
        }
        let metrics = node.metrics().map_err(broken)?;
        let figure = |name| metrics.get(name).unwrap_or(0);
        // A member counts itself, which is no progress.
        let is_joined = node.state() == NodeState::Joined;
        let now = (figure("members_present"), figure("state_bytes"));
        if is_joined && now != progress {
            (last, progress) = (Instant::now(), now);
        }
        let left = timeout.saturating_sub(last.elapsed());
        if left.is_zero() && is_joined && is_observer && figure("members_unsynced") == now.0 {
            // Operators must be able to inspect members that are still waiting for their seeds.
            if let Some(bar) = bar {
                drop(bar);
                note("warning: no member is synced yet, so the cluster's state may be incomplete");
            }
            return Ok(());
        } else if left <= NAME_TIMEOUT && names.is_none() {
            // A failure is near, and its cause must be known by then.
            let seeds = node.setting("seeds").map_err(broken)?;
            names = Some(request_name(&given_seeds(&seeds, spare), NAME_TIMEOUT));
        } else if left.is_zero() {
            let mut found = names.and_then(|names| names.try_recv().ok()).unwrap_or_default();
            let own = found.take(&node.setting("cluster").map_err(broken)?);
            let name = own.or_else(|| found.pop_first());
            return Err(failed(&explain(node, name.as_deref(), spare).map_err(broken)?));
        }
        let Some(bar) = &mut bar else { continue };
        let (members, mib) = (now.0, now.1 as f64 / f64::from(1 << 20));
        if is_joined {
            // No member announces the size of the state.
            bar.sweep(&format!("reading the state: {members} members, {mib:.1} MiB"));
        } else {
            let text = format!("waiting up to {} for a response", time(timeout));
            bar.fill(last.elapsed().div_duration_f64(timeout), &text);
        }
    }
}
