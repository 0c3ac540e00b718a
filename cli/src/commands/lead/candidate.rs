//! The campaign loop: waits to be elected, runs the program, and decides whether to campaign again.

use std::ops::ControlFlow::{self, Break, Continue};
use std::time::{Duration, Instant};

use cluster_gossip::{
    ErrorKind, JobOptions, Lead, LeaderJob, LeaderOptions, Member, Node, NodeState,
};

use super::job::Job;
use super::log::Log;
use super::program;
use super::reminder::Reminder;
use super::schedule::{self, Cause, POLL_INTERVAL};
use super::signals::Signals;
use crate::commands::common::exporter::Exporter;
use crate::failure::{Failure, Outcome};
use crate::options::Options;
use crate::output::directory::Directory;
use crate::session::access::resident;
use crate::session::guest;

/// Longest time for which a waiting candidate does not check for signals.
const WAIT_INTERVAL: Duration = Duration::from_millis(200);

/// Campaigns until the program exits by itself, or a stop signal arrives.
pub fn run(options: &Options, job: &Job) -> Outcome {
    let access = &options.access;
    program::check(&job.program[0])?;
    schedule::check(job)?;
    if cfg!(windows) && job.stop.keep_daemons {
        let text = "--keep-daemons is not supported on Windows; run the daemon as a service";
        return Err(Failure::Usage(text.into()));
    }
    let mut signals = Signals::catch()
        .map_err(|e| Failure::Other(format!("cannot install signal handlers: {e}")))?;
    let mut log = Log::new(&job.name, options.json);
    let exporter = job.metrics_listen.map(Exporter::start).transpose()?;
    exporter.iter().for_each(|exporter| log.add("metrics", None, &exporter.url));
    let keeps_trying = !job.once && !access.is_timeout_given;
    let node = signals.exit_during(|| {
        let guest = guest::read(access)?;
        if let Some(bind) = &guest.unused_bind {
            let text = format!(
                "the port in bind={bind} is left to the service, so lead uses a random port; if \
                 the port is meant for lead, pass -o bind={bind}"
            );
            log.add("warning", None, &text);
        }
        let mut reminder = Reminder::after(Duration::ZERO);
        resident(access, guest, keeps_trying, |why| {
            log.waiting(why);
            if let Some(seconds) = reminder.take_due(Instant::now()) {
                let text = format!(
                    "the cluster has been unreachable for {seconds} s, and lead waits without a \
                     limit; pass --timeout to exit instead, for example in a crontab"
                );
                log.add("warning", None, &text);
            }
        })
    })?;
    exporter.iter().for_each(|exporter| exporter.attach(&node));
    log.follow(&node)?;
    let mut campaign = Campaign { node: &node, job, timeout: access.timeout, signals, log };
    let status = campaign.run();
    // The program's status matters more than a failure to leave.
    if let Err(error) = node.leave(None)
        && status.is_ok()
    {
        campaign.log.add("warning", None, error.message());
    }
    match status? {
        0 => Ok(()),
        status => Err(Failure::Program(status)),
    }
}

struct Campaign<'a> {
    node: &'a Node,
    job: &'a Job,
    timeout: Duration,
    signals: Signals,
    log: Log,
}

impl Campaign<'_> {
    /// Returns the exit status, after resigning.
    fn run(&mut self) -> Outcome<u8> {
        let (node, job) = (self.node, self.job);
        let options = LeaderOptions::new().quorum(job.quorum).lease(job.lease);
        if self.skip_for_leader().is_some() {
            return Ok(job.skip_status);
        }
        // `lead` has its own rules for restarting the program.
        let election = node.leader_job(&job.name, JobOptions::from(options).no_retry())?;
        election.outlast_drain();
        loop {
            let lead = match self.wait_for_term(&election)? {
                Continue(lead) => lead,
                Break(status) => return Ok(status),
            };
            let (term, elected) = (lead.term(), Instant::now());
            self.log.leading(term);
            let (status, cause) = program::run(self.job, lead, &mut self.signals, &mut self.log)
                .map_err(|e| Failure::Other(format!("cannot run the program: {e}")))?;
            if cause == Cause::Exited || self.signals.should_stop() {
                let text = format!("the program exited with status {status}");
                self.log.add("ended", Some(term), &text);
                let hold = self.job.min_hold.unwrap_or_default();
                self.idle_while(|| elected.elapsed() < hold && lead.is_held());
                return Ok(status);
            }
            let (event, why) = match cause {
                Cause::Unhealthy => ("unhealthy", "the health check failed".to_owned()),
                Cause::Drained => ("drained", "this member is drained".to_owned()),
                _ => ("lost", self.why_lost()),
            };
            self.log.add(event, Some(term), &format!("{why}, so the program was stopped"));
            if self.job.once {
                return Err(Failure::Other("the program was stopped before it finished".into()));
            }
        }
    }

    /// Releases the previous term and waits for the next, or breaks with an exit status.
    fn wait_for_term<'j>(&mut self, election: &'j LeaderJob) -> Outcome<ControlFlow<u8, Lead<'j>>> {
        // The first election takes one lease, and a split vote can take another.
        let (start, limit) = (Instant::now(), self.timeout.saturating_add(self.job.lease * 2));
        loop {
            if let Some(leader) = self.skip_for_leader() {
                self.keep_voting_for(&leader);
                return Ok(Break(self.job.skip_status));
            }
            let waited = election.next_term(Some(WAIT_INTERVAL));
            if !self.tick() {
                return Ok(Break(0));
            }
            match waited {
                Ok(Some(lead)) => return Ok(Continue(lead)),
                Ok(None) => return Err(Failure::Other("this member has left the cluster".into())),
                Err(error) if error.kind() != ErrorKind::Timeout => return Err(error.into()),
                Err(error) if self.job.once && start.elapsed() >= limit => {
                    let text = format!("no leader was elected in {limit:?}: {}", error.message());
                    return Err(Failure::Other(text));
                }
                Err(error) => self.log.waiting(error.message()),
            }
        }
    }

    /// With `--once`, logs and returns the other member that runs the program instead.
    fn skip_for_leader(&self) -> Option<Member> {
        let leader = self.job.once.then(|| other_leader(self.node, &self.job.name))??;
        self.log.add("skipped", None, &format!("{} is the leader", self.label(&leader)));
        Some(leader)
    }

    /// A fixed quorum does not shrink, so the leader may need this vote until it has finished.
    /// That is why `--once` does not use `JobOptions::once`, whose losers withdraw immediately.
    fn keep_voting_for(&mut self, leader: &Member) {
        let (node, job) = (self.node, self.job);
        if (2..LeaderOptions::QUORUM_AUTO).contains(&job.quorum) {
            let leads = |current: Member| current.id() == leader.id();
            self.idle_while(|| other_leader(node, &job.name).is_some_and(leads));
        }
    }

    fn why_lost(&self) -> String {
        if self.node.state() == NodeState::Banned {
            return "this member is banned".to_owned();
        }
        match other_leader(self.node, &self.job.name) {
            Some(leader) => format!("{} has become the leader", self.label(&leader)),
            None => "the lease was not renewed in time".to_owned(),
        }
    }

    fn label(&self, member: &Member) -> String {
        Directory::read(self.node).map_or_else(|_| member.id().into(), |all| all.label(member.id()))
    }

    /// Waits while the condition holds, or until a stop signal arrives.
    fn idle_while(&mut self, condition: impl Fn() -> bool) {
        while self.tick() && condition() {
            std::thread::park_timeout(POLL_INTERVAL);
        }
    }

    /// Does the periodic work while no program runs. Returns false if `lead` must exit.
    fn tick(&mut self) -> bool {
        self.log.add_warnings();
        #[cfg(unix)]
        super::guard::reap_children();
        !self.signals.should_stop()
    }
}

fn other_leader(node: &Node, election: &str) -> Option<Member> {
    let me = node.me().ok()?;
    node.leader(election).ok()?.filter(|leader| leader.id() != me.id())
}
