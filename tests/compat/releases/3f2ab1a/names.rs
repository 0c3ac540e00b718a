//! Uses each public name of a release with its signature. Written by freeze.py; never edit.
#![allow(dead_code, deprecated, non_snake_case, unused, clippy::all)]

use cluster_gossip::{
    Accusation, Agreement, Ban, BanOptions, Candidate, Cause, ChangeStream, Changes, Config,
    Consensus, Election, Entry, EntryView, Error, ErrorKind, Event, EventKinds, Filter, Format,
    Holders, Lead, LeaderOptions, Level, Member, MemberStatus, MemberView, Merge, Metric, Metrics,
    Node, NodeState, OwnerOptions, Profile, Query, Reloaded, Result, Roster, RosterRule, SealMode,
    SetOptions, Status, Subscription, Topology, Value, View, ViewChange, cluster_name, kind,
    new_key,
};

fn fields_Accusation(it: Accusation) {
    let Accusation {
        member: f0,
        name: f1,
        address: f2,
        tags: f3,
        status: f4,
        age: f5,
        by: f6,
        cause: f7,
        ..
    } = it;
    let f0: String = f0;
    let f1: String = f1;
    let f2: std::net::SocketAddr = f2;
    let f3: std::collections::BTreeMap<String, String> = f3;
    let f4: MemberStatus = f4;
    let f5: std::time::Duration = f5;
    let f6: Option<String> = f6;
    let f7: Cause = f7;
}
fn traits_1() {
    fn is<
        It: Clone
            + Send
            + Sync
            + std::cmp::Eq
            + std::cmp::PartialEq
            + std::fmt::Debug
            + std::fmt::Display
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<Accusation>();
}
fn Agreement_on(a0: impl Into<String>) {
    let _: Agreement = Agreement::on(a0);
}
fn Agreement_on_field(a0: impl Into<String>, a1: impl Into<String>) {
    let _: Agreement = Agreement::on_field(a0, a1);
}
fn Agreement_computed(
    a0: impl Into<String>,
    a1: impl std::ops::Fn(&Entry) -> Option<Vec<u8>> + Send + Sync + 'static,
) {
    let _: Agreement = Agreement::computed(a0, a1);
}
fn Agreement_topology() {
    let _: Agreement = Agreement::topology();
}
fn Agreement_and(a0: Agreement, a1: impl Into<String>) {
    let _: Agreement = Agreement::and(a0, a1);
}
fn Agreement_and_field(a0: Agreement, a1: impl Into<String>, a2: impl Into<String>) {
    let _: Agreement = Agreement::and_field(a0, a1, a2);
}
fn Agreement_members_min(a0: Agreement, a1: usize) {
    let _: Agreement = Agreement::members_min(a0, a1);
}
fn Agreement_tag(a0: Agreement, a1: impl Into<String>, a2: impl Into<String>) {
    let _: Agreement = Agreement::tag(a0, a1, a2);
}
fn traits_2<'any>() {
    fn is<'any, It: From<&'any str>>() {}
    is::<Agreement>();
}
fn traits_3() {
    fn is<It: Clone + From<String> + Send + Sync + std::fmt::Debug + std::marker::Unpin>() {}
    is::<Agreement>();
}
fn fields_Ban(it: Ban) {
    let Ban { member: f0, by: f1, reason: f2, left: f3, .. } = it;
    let f0: String = f0;
    let f1: String = f1;
    let f2: String = f2;
    let f3: Option<std::time::Duration> = f3;
}
fn traits_4() {
    fn is<
        It: Clone
            + Send
            + Sync
            + std::cmp::Eq
            + std::cmp::PartialEq
            + std::fmt::Debug
            + std::fmt::Display
            + std::hash::Hash
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<Ban>();
}
fn BanOptions_new() {
    let _: BanOptions = BanOptions::new();
}
fn BanOptions_reason(a0: BanOptions, a1: impl Into<String>) {
    let _: BanOptions = BanOptions::reason(a0, a1);
}
fn BanOptions_duration(a0: BanOptions, a1: std::time::Duration) {
    let _: BanOptions = BanOptions::duration(a0, a1);
}
fn traits_5() {
    fn is<
        It: Clone
            + Send
            + Sync
            + std::cmp::Eq
            + std::cmp::PartialEq
            + std::default::Default
            + std::fmt::Debug
            + std::hash::Hash
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<BanOptions>();
}
fn Candidate_lead(a0: &Candidate, a1: Option<std::time::Duration>) {
    let _: Result<Lead<'_>> = Candidate::lead(a0, a1);
}
fn Candidate_lead_async(a0: &Candidate) {
    fn is<'any>(_: impl Future<Output = Result<Lead<'any>>> + Send) {}
    is(Candidate::lead_async(a0));
}
fn traits_6() {
    fn is<It: Send + Sync + std::fmt::Debug + std::marker::Unpin>() {}
    is::<Candidate>();
}
fn variants_Cause(it: Cause) {
    match it {
        Cause::None => {}
        Cause::Silent => {}
        Cause::Stalled => {}
        Cause::Refused => {}
        Cause::Replaced => {}
        _ => {}
    }
}
const _: () = assert!(Cause::None as i64 == 0);
const _: () = assert!(Cause::Silent as i64 == 1);
const _: () = assert!(Cause::Stalled as i64 == 2);
const _: () = assert!(Cause::Refused as i64 == 3);
const _: () = assert!(Cause::Replaced as i64 == 4);
fn Cause_text(a0: Cause) {
    let _: &'static str = Cause::text(a0);
}
fn traits_7() {
    fn is<
        It: Clone
            + Copy
            + Send
            + Sync
            + std::cmp::Eq
            + std::cmp::Ord
            + std::cmp::PartialEq
            + std::cmp::PartialOrd
            + std::default::Default
            + std::fmt::Debug
            + std::fmt::Display
            + std::hash::Hash
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<Cause>();
}
fn traits_8() {
    fn is<
        It: Send
            + Sync
            + futures_core::FusedStream
            + futures_core::Stream<Item = Event>
            + std::fmt::Debug
            + std::marker::Unpin,
    >() {
    }
    is::<ChangeStream>();
}
fn Changes_next_timeout(a0: &mut Changes, a1: std::time::Duration) {
    let _: Option<Event> = Changes::next_timeout(a0, a1);
}
fn Changes_next_async(a0: &mut Changes) {
    fn is(_: impl Future<Output = Option<Event>> + Send) {}
    is(Changes::next_async(a0));
}
fn Changes_into_stream(a0: Changes) {
    let _: ChangeStream = Changes::into_stream(a0);
}
fn Changes_has_ended(a0: &Changes) {
    let _: bool = Changes::has_ended(a0);
}
fn traits_9() {
    fn is<
        It: Send
            + Sync
            + std::fmt::Debug
            + std::iter::FusedIterator
            + std::iter::Iterator<Item = Event>
            + std::marker::Unpin,
    >() {
    }
    is::<Changes>();
}
fn Config_cluster(a0: Config, a1: impl Into<String>) {
    let _: Config = Config::cluster(a0, a1);
}
fn Config_bind(a0: Config, a1: impl std::string::ToString) {
    let _: Config = Config::bind(a0, a1);
}
fn Config_seeds<T: std::string::ToString>(a0: Config, a1: impl std::iter::IntoIterator<Item = T>) {
    let _: Config = Config::seeds::<T>(a0, a1);
}
fn Config_keys_file(a0: Config, a1: impl Into<String>) {
    let _: Config = Config::keys_file(a0, a1);
}
fn Config_seal(a0: Config, a1: SealMode) {
    let _: Config = Config::seal(a0, a1);
}
fn Config_id(a0: Config, a1: impl Into<String>) {
    let _: Config = Config::id(a0, a1);
}
fn Config_name(a0: Config, a1: impl Into<String>) {
    let _: Config = Config::name(a0, a1);
}
fn Config_tag(a0: Config, a1: impl Into<String>, a2: impl Into<String>) {
    let _: Config = Config::tag(a0, a1, a2);
}
fn Config_zone(a0: Config, a1: impl Into<String>) {
    let _: Config = Config::zone(a0, a1);
}
fn Config_advertise(a0: Config, a1: impl std::string::ToString) {
    let _: Config = Config::advertise(a0, a1);
}
fn Config_observer(a0: Config, a1: bool) {
    let _: Config = Config::observer(a0, a1);
}
fn Config_log_level(a0: Config, a1: impl Into<Option<Level>>) {
    let _: Config = Config::log_level(a0, a1);
}
fn Config_profile(a0: Config, a1: Profile) {
    let _: Config = Config::profile(a0, a1);
}
fn Config_state_file(a0: Config, a1: impl Into<String>) {
    let _: Config = Config::state_file(a0, a1);
}
fn Config_bootstrap_timeout(a0: Config, a1: std::time::Duration) {
    let _: Config = Config::bootstrap_timeout(a0, a1);
}
fn Config_cluster_alias(a0: Config, a1: impl Into<String>) {
    let _: Config = Config::cluster_alias(a0, a1);
}
fn Config_join_retry(a0: Config, a1: std::time::Duration) {
    let _: Config = Config::join_retry(a0, a1);
}
fn Config_join_retry_max(a0: Config, a1: std::time::Duration) {
    let _: Config = Config::join_retry_max(a0, a1);
}
fn Config_seed_interval(a0: Config, a1: std::time::Duration) {
    let _: Config = Config::seed_interval(a0, a1);
}
fn Config_leave_timeout(a0: Config, a1: std::time::Duration) {
    let _: Config = Config::leave_timeout(a0, a1);
}
fn Config_leave_acks(a0: Config, a1: usize) {
    let _: Config = Config::leave_acks(a0, a1);
}
fn Config_keys(a0: Config, a1: &str) {
    let _: Result<Config> = Config::keys(a0, a1);
}
fn Config_seal_force(a0: Config, a1: bool) {
    let _: Config = Config::seal_force(a0, a1);
}
fn Config_max_members(a0: Config, a1: usize) {
    let _: Config = Config::max_members(a0, a1);
}
fn Config_max_observers(a0: Config, a1: usize) {
    let _: Config = Config::max_observers(a0, a1);
}
fn Config_max_keys_per_member(a0: Config, a1: usize) {
    let _: Config = Config::max_keys_per_member(a0, a1);
}
fn Config_max_state_size_per_member(a0: Config, a1: usize) {
    let _: Config = Config::max_state_size_per_member(a0, a1);
}
fn Config_max_state_size(a0: Config, a1: usize) {
    let _: Config = Config::max_state_size(a0, a1);
}
fn Config_max_value_size(a0: Config, a1: usize) {
    let _: Config = Config::max_value_size(a0, a1);
}
fn Config_tombstone_grace(a0: Config, a1: std::time::Duration) {
    let _: Config = Config::tombstone_grace(a0, a1);
}
fn Config_departed_grace(a0: Config, a1: std::time::Duration) {
    let _: Config = Config::departed_grace(a0, a1);
}
fn Config_departed_record(a0: Config, a1: std::time::Duration) {
    let _: Config = Config::departed_record(a0, a1);
}
fn Config_probe_interval(a0: Config, a1: std::time::Duration) {
    let _: Config = Config::probe_interval(a0, a1);
}
fn Config_probe_random_interval(a0: Config, a1: std::time::Duration) {
    let _: Config = Config::probe_random_interval(a0, a1);
}
fn Config_probe_timeout(a0: Config, a1: std::time::Duration) {
    let _: Config = Config::probe_timeout(a0, a1);
}
fn Config_indirect_probes(a0: Config, a1: usize) {
    let _: Config = Config::indirect_probes(a0, a1);
}
fn Config_tcp_probes(a0: Config, a1: bool) {
    let _: Config = Config::tcp_probes(a0, a1);
}
fn Config_lifeguard(a0: Config, a1: bool) {
    let _: Config = Config::lifeguard(a0, a1);
}
fn Config_health_max(a0: Config, a1: usize) {
    let _: Config = Config::health_max(a0, a1);
}
fn Config_confirmers(a0: Config, a1: usize) {
    let _: Config = Config::confirmers(a0, a1);
}
fn Config_confirmations(a0: Config, a1: usize) {
    let _: Config = Config::confirmations(a0, a1);
}
fn Config_suspicion_refused(a0: Config, a1: std::time::Duration) {
    let _: Config = Config::suspicion_refused(a0, a1);
}
fn Config_suspicion_min(a0: Config, a1: std::time::Duration) {
    let _: Config = Config::suspicion_min(a0, a1);
}
fn Config_suspicion_silent(a0: Config, a1: std::time::Duration) {
    let _: Config = Config::suspicion_silent(a0, a1);
}
fn Config_suspicion_stalled(a0: Config, a1: std::time::Duration) {
    let _: Config = Config::suspicion_stalled(a0, a1);
}
fn Config_dead_probe_interval(a0: Config, a1: std::time::Duration) {
    let _: Config = Config::dead_probe_interval(a0, a1);
}
fn Config_max_packet(a0: Config, a1: usize) {
    let _: Config = Config::max_packet(a0, a1);
}
fn Config_rumors(a0: Config, a1: bool) {
    let _: Config = Config::rumors(a0, a1);
}
fn Config_gossip_interval(a0: Config, a1: std::time::Duration) {
    let _: Config = Config::gossip_interval(a0, a1);
}
fn Config_gossip_fanout(a0: Config, a1: usize) {
    let _: Config = Config::gossip_fanout(a0, a1);
}
fn Config_gossip_max_send(a0: Config, a1: usize) {
    let _: Config = Config::gossip_max_send(a0, a1);
}
fn Config_gossip_settle(a0: Config, a1: std::time::Duration) {
    let _: Config = Config::gossip_settle(a0, a1);
}
fn Config_content_interval(a0: Config, a1: std::time::Duration) {
    let _: Config = Config::content_interval(a0, a1);
}
fn Config_heartbeat_interval(a0: Config, a1: std::time::Duration) {
    let _: Config = Config::heartbeat_interval(a0, a1);
}
fn Config_heartbeat_expiration(a0: Config, a1: std::time::Duration) {
    let _: Config = Config::heartbeat_expiration(a0, a1);
}
fn Config_heartbeat_bans(a0: Config, a1: bool) {
    let _: Config = Config::heartbeat_bans(a0, a1);
}
fn Config_topology_members(a0: Config, a1: usize) {
    let _: Config = Config::topology_members(a0, a1);
}
fn Config_weight(a0: Config, a1: usize) {
    let _: Config = Config::weight(a0, a1);
}
fn Config_owners_min(a0: Config, a1: usize) {
    let _: Config = Config::owners_min(a0, a1);
}
fn Config_max_shared_size(a0: Config, a1: usize) {
    let _: Config = Config::max_shared_size(a0, a1);
}
fn Config_roster_key(a0: Config, a1: impl Into<String>) {
    let _: Config = Config::roster_key(a0, a1);
}
fn Config_roster_rule(a0: Config, a1: RosterRule) {
    let _: Config = Config::roster_rule(a0, a1);
}
fn Config_roster_timeout(a0: Config, a1: std::time::Duration) {
    let _: Config = Config::roster_timeout(a0, a1);
}
fn Config_roster_join_timeout(a0: Config, a1: std::time::Duration) {
    let _: Config = Config::roster_join_timeout(a0, a1);
}
fn Config_roster_founders(a0: Config, a1: usize) {
    let _: Config = Config::roster_founders(a0, a1);
}
fn Config_worker_threads(a0: Config, a1: usize) {
    let _: Config = Config::worker_threads(a0, a1);
}
fn Config_prometheus_flat(a0: Config, a1: bool) {
    let _: Config = Config::prometheus_flat(a0, a1);
}
fn Config_from_text(a0: &str) {
    let _: Result<Config> = Config::from_text(a0);
}
fn Config_read_text(a0: &mut Config, a1: &str) {
    let _: Result<()> = Config::read_text(a0, a1);
}
fn Config_warnings(a0: &Config) {
    let _: &[String] = Config::warnings(a0);
}
fn Config_parse_duration(a0: &str) {
    let _: Option<std::time::Duration> = Config::parse_duration(a0);
}
fn Config_new() {
    let _: Config = Config::new();
}
fn Config_set(a0: &mut Config, a1: &str, a2: &str) {
    let _: Result<()> = Config::set(a0, a1, a2);
}
fn Config_get(a0: &Config, a1: &str) {
    let _: Result<String> = Config::get(a0, a1);
}
fn Config_names() {
    fn is(_: impl std::iter::Iterator<Item = &'static str>) {}
    is(Config::names());
}
fn Config_describe(a0: &str) {
    let _: Result<&'static str> = Config::describe(a0);
}
fn Config_from_file(a0: impl std::convert::AsRef<std::path::Path>) {
    let _: Result<Config> = Config::from_file(a0);
}
fn Config_from_env() {
    let _: Result<Config> = Config::from_env();
}
fn Config_read_file(a0: &mut Config, a1: impl std::convert::AsRef<std::path::Path>) {
    let _: Result<()> = Config::read_file(a0, a1);
}
fn Config_read_env(a0: &mut Config) {
    let _: Result<()> = Config::read_env(a0);
}
fn Config_read_variables(
    a0: &mut Config,
    a1: impl std::iter::IntoIterator<
        Item = (impl std::convert::AsRef<str>, impl std::convert::AsRef<str>),
    >,
) {
    let _: Result<()> = Config::read_variables(a0, a1);
}
fn traits_10() {
    fn is<
        It: Clone
            + Send
            + Sync
            + std::default::Default
            + std::fmt::Debug
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<Config>();
}
fn Consensus_entry(a0: &Consensus) {
    let _: Result<Option<Entry>> = Consensus::entry(a0);
}
fn Consensus_wait(a0: &Consensus, a1: Option<std::time::Duration>) {
    let _: Result<Entry> = Consensus::wait(a0, a1);
}
fn Consensus_wait_next(a0: &Consensus, a1: Option<std::time::Duration>) {
    let _: Result<Entry> = Consensus::wait_next(a0, a1);
}
fn Consensus_wait_async(a0: &Consensus) {
    fn is(_: impl Future<Output = Result<Entry>> + Send) {}
    is(Consensus::wait_async(a0));
}
fn Consensus_wait_next_async(a0: &Consensus) {
    fn is(_: impl Future<Output = Result<Entry>> + Send) {}
    is(Consensus::wait_next_async(a0));
}
fn Consensus_changes(a0: &Consensus) {
    let _: Result<Changes> = Consensus::changes(a0);
}
fn traits_11() {
    fn is<It: Send + Sync + std::fmt::Debug + std::marker::Unpin>() {}
    is::<Consensus>();
}
fn fields_Election(it: Election) {
    let Election { name: f0, leader: f1, candidates: f2, .. } = it;
    let f0: String = f0;
    let f1: Option<(Member, u64)> = f1;
    let f2: Vec<(Member, LeaderOptions)> = f2;
}
fn traits_12() {
    fn is<
        It: Clone
            + Send
            + Sync
            + std::fmt::Debug
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<Election>();
}
fn Entry_member(a0: &Entry) {
    let _: &str = Entry::member(a0);
}
fn Entry_member_status(a0: &Entry) {
    let _: MemberStatus = Entry::member_status(a0);
}
fn Entry_key(a0: &Entry) {
    let _: &str = Entry::key(a0);
}
fn Entry_value(a0: &Entry) {
    let _: Option<Value> = Entry::value(a0);
}
fn Entry_type_url(a0: &Entry) {
    let _: &str = Entry::type_url(a0);
}
fn Entry_bytes(a0: &Entry) {
    let _: &[u8] = Entry::bytes(a0);
}
fn Entry_seq(a0: &Entry) {
    let _: u64 = Entry::seq(a0);
}
fn Entry_generation(a0: &Entry) {
    let _: u64 = Entry::generation(a0);
}
fn Entry_age(a0: &Entry) {
    let _: std::time::Duration = Entry::age(a0);
}
fn Entry_delay(a0: &Entry) {
    let _: std::time::Duration = Entry::delay(a0);
}
fn Entry_gap(a0: &Entry) {
    let _: bool = Entry::gap(a0);
}
fn Entry_changes(a0: &Entry) {
    let _: u64 = Entry::changes(a0);
}
fn Entry_to_message<M: prost::Message + prost::Name + std::default::Default>(a0: &Entry) {
    let _: Result<M> = Entry::to_message::<M>(a0);
}
fn traits_13() {
    fn is<
        It: Clone
            + Send
            + Sync
            + std::fmt::Debug
            + std::fmt::Display
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<Entry>();
}
fn alias_EntryView(it: EntryView) -> Entry {
    it
}
fn Error_kind(a0: &Error) {
    let _: ErrorKind = Error::kind(a0);
}
fn Error_status(a0: &Error) {
    let _: Status = Error::status(a0);
}
fn Error_can_retry(a0: &Error) {
    let _: bool = Error::can_retry(a0);
}
fn Error_message(a0: &Error) {
    let _: &str = Error::message(a0);
}
fn traits_14() {
    fn is<It: From<Error>>() {}
    is::<std::io::Error>();
}
fn traits_15() {
    fn is<
        It: Clone
            + From<std::convert::Infallible>
            + Send
            + Sync
            + std::cmp::Eq
            + std::cmp::PartialEq
            + std::error::Error
            + std::fmt::Debug
            + std::fmt::Display
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<Error>();
}
fn variants_ErrorKind(it: ErrorKind) {
    match it {
        ErrorKind::InvalidArgument => {}
        ErrorKind::Closed => {}
        ErrorKind::Timeout => {}
        ErrorKind::NotFound => {}
        ErrorKind::UnknownSetting => {}
        ErrorKind::BadSetting => {}
        ErrorKind::NotLive => {}
        ErrorKind::ReservedKey => {}
        ErrorKind::InvalidKey => {}
        ErrorKind::ValueTooLarge => {}
        ErrorKind::Limit => {}
        ErrorKind::WouldDeadlock => {}
        ErrorKind::Forked => {}
        ErrorKind::Bind => {}
        ErrorKind::Advertise => {}
        ErrorKind::IdTaken => {}
        ErrorKind::Left => {}
        ErrorKind::Banned => {}
        ErrorKind::WrongType => {}
        ErrorKind::Observer => {}
        ErrorKind::NoResources => {}
        ErrorKind::Failed => {}
        ErrorKind::Internal => {}
        ErrorKind::Excluded => {}
        ErrorKind::NotReady => {}
        _ => {}
    }
}
fn traits_16() {
    fn is<
        It: Clone
            + Copy
            + Send
            + Sync
            + std::cmp::Eq
            + std::cmp::PartialEq
            + std::fmt::Debug
            + std::fmt::Display
            + std::hash::Hash
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<ErrorKind>();
}
fn variants_Event(it: Event) {
    match it {
        Event::EntryChanged { 0: f0 } => {
            let f0: Entry = f0;
            Event::EntryChanged { 0: f0 };
        }
        Event::EntryDeleted { 0: f0 } => {
            let f0: Entry = f0;
            Event::EntryDeleted { 0: f0 };
        }
        Event::Appended { 0: f0 } => {
            let f0: Entry = f0;
            Event::Appended { 0: f0 };
        }
        Event::Merged { 0: f0 } => {
            let f0: Entry = f0;
            Event::Merged { 0: f0 };
        }
        Event::EntryRefused { member: f0, key: f1, reason: f2, .. } => {
            let f0: Member = f0;
            let f1: std::sync::Arc<str> = f1;
            let f2: std::sync::Arc<str> = f2;
        }
        Event::MemberJoined { 0: f0 } => {
            let f0: Member = f0;
            Event::MemberJoined { 0: f0 };
        }
        Event::MemberSuspected { 0: f0 } => {
            let f0: Member = f0;
            Event::MemberSuspected { 0: f0 };
        }
        Event::MemberAlive { 0: f0 } => {
            let f0: Member = f0;
            Event::MemberAlive { 0: f0 };
        }
        Event::MemberDead { 0: f0 } => {
            let f0: Member = f0;
            Event::MemberDead { 0: f0 };
        }
        Event::MemberLeft { 0: f0 } => {
            let f0: Member = f0;
            Event::MemberLeft { 0: f0 };
        }
        Event::MemberRestarted { 0: f0 } => {
            let f0: Member = f0;
            Event::MemberRestarted { 0: f0 };
        }
        Event::MemberUpdated { 0: f0 } => {
            let f0: Member = f0;
            Event::MemberUpdated { 0: f0 };
        }
        Event::MemberBanned { 0: f0 } => {
            let f0: Member = f0;
            Event::MemberBanned { 0: f0 };
        }
        Event::MemberUnbanned { 0: f0 } => {
            let f0: Member = f0;
            Event::MemberUnbanned { 0: f0 };
        }
        Event::MemberRemoved { 0: f0 } => {
            let f0: Member = f0;
            Event::MemberRemoved { 0: f0 };
        }
        Event::NodeState { state: f0, reason: f1, .. } => {
            let f0: NodeState = f0;
            let f1: std::sync::Arc<str> = f1;
        }
        Event::Synced => {}
        Event::Topology { members: f0, hash: f1, topology: f2, .. } => {
            let f0: usize = f0;
            let f1: u64 = f1;
            let f2: Topology = f2;
        }
        Event::Owners => {}
        Event::ConsensusReached { 0: f0 } => {
            let f0: Entry = f0;
            Event::ConsensusReached { 0: f0 };
        }
        Event::ConsensusChanged { 0: f0 } => {
            let f0: Entry = f0;
            Event::ConsensusChanged { 0: f0 };
        }
        Event::ConsensusLost => {}
        Event::Warning { 0: f0 } => {
            let f0: Error = f0;
            Event::Warning { 0: f0 };
        }
        Event::Log { level: f0, target: f1, text: f2, .. } => {
            let f0: Level = f0;
            let f1: std::sync::Arc<str> = f1;
            let f2: std::sync::Arc<str> = f2;
        }
        Event::InitialDone => {}
        Event::Closed { 0: f0 } => {
            let f0: Error = f0;
            Event::Closed { 0: f0 };
        }
        _ => {}
    }
}
fn Event_name(a0: &Event) {
    let _: &'static str = Event::name(a0);
}
fn Event_entry(a0: &Event) {
    let _: Option<&Entry> = Event::entry(a0);
}
fn Event_member(a0: &Event) {
    let _: Option<&Member> = Event::member(a0);
}
fn traits_17() {
    fn is<
        It: Clone
            + Send
            + Sync
            + std::fmt::Debug
            + std::fmt::Display
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<Event>();
}
const _: EventKinds = EventKinds::ENTRY_CHANGED;
const _: EventKinds = EventKinds::ENTRY_DELETED;
const _: EventKinds = EventKinds::ENTRY_REFUSED;
const _: EventKinds = EventKinds::APPENDED;
const _: EventKinds = EventKinds::MEMBER_JOINED;
const _: EventKinds = EventKinds::MEMBER_SUSPECTED;
const _: EventKinds = EventKinds::MEMBER_ALIVE;
const _: EventKinds = EventKinds::MEMBER_DEAD;
const _: EventKinds = EventKinds::MEMBER_LEFT;
const _: EventKinds = EventKinds::MEMBER_RESTARTED;
const _: EventKinds = EventKinds::MEMBER_UPDATED;
const _: EventKinds = EventKinds::MEMBER_BANNED;
const _: EventKinds = EventKinds::MEMBER_UNBANNED;
const _: EventKinds = EventKinds::MEMBER_REMOVED;
const _: EventKinds = EventKinds::NODE_STATE;
const _: EventKinds = EventKinds::SYNCED;
const _: EventKinds = EventKinds::TOPOLOGY;
const _: EventKinds = EventKinds::WARNING;
const _: EventKinds = EventKinds::LOG;
const _: EventKinds = EventKinds::ENTRIES;
const _: EventKinds = EventKinds::MEMBERS;
const _: EventKinds = EventKinds::NODE;
const fn EventKinds_contains(a0: EventKinds, a1: EventKinds) -> bool {
    EventKinds::contains(a0, a1)
}
fn traits_18() {
    fn is<It: From<EventKinds>>() {}
    is::<Filter>();
}
fn traits_19() {
    fn is<
        It: Clone
            + Copy
            + Send
            + Sync
            + std::cmp::Eq
            + std::cmp::PartialEq
            + std::fmt::Debug
            + std::hash::Hash
            + std::marker::Unpin
            + std::ops::BitOr<Output = EventKinds>
            + std::ops::BitOrAssign
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<EventKinds>();
}
fn fields_Filter(it: Filter) {
    let Filter { what: f0, member: f1, key: f2, prefix: f3, initial: f4, no_self: f5, .. } = it;
    let f0: u32 = f0;
    let f1: Option<String> = f1;
    let f2: Option<String> = f2;
    let f3: bool = f3;
    let f4: bool = f4;
    let f5: bool = f5;
}
fn Filter_new(a0: EventKinds) {
    let _: Filter = Filter::new(a0);
}
fn Filter_entries() {
    let _: Filter = Filter::entries();
}
fn Filter_members() {
    let _: Filter = Filter::members();
}
fn Filter_journal(a0: impl Into<String>) {
    let _: Filter = Filter::journal(a0);
}
fn Filter_merged(a0: impl Into<String>, a1: Merge) {
    let _: Filter = Filter::merged(a0, a1);
}
fn Filter_shared() {
    let _: Filter = Filter::shared();
}
fn Filter_owners(a0: &OwnerOptions) {
    let _: Filter = Filter::owners(a0);
}
fn Filter_after(a0: Filter, a1: impl Into<String>, a2: u64) {
    let _: Filter = Filter::after(a0, a1, a2);
}
fn Filter_member(a0: Filter, a1: impl Into<String>) {
    let _: Filter = Filter::member(a0, a1);
}
fn Filter_key(a0: Filter, a1: impl Into<String>) {
    let _: Filter = Filter::key(a0, a1);
}
fn Filter_prefix(a0: Filter, a1: impl Into<String>) {
    let _: Filter = Filter::prefix(a0, a1);
}
fn Filter_initial(a0: Filter) {
    let _: Filter = Filter::initial(a0);
}
fn Filter_view(a0: Filter) {
    let _: Filter = Filter::view(a0);
}
fn Filter_no_self(a0: Filter) {
    let _: Filter = Filter::no_self(a0);
}
fn traits_20() {
    fn is<
        It: Clone
            + From<EventKinds>
            + Send
            + Sync
            + std::cmp::Eq
            + std::cmp::PartialEq
            + std::default::Default
            + std::fmt::Debug
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<Filter>();
}
fn variants_Format(it: Format) {
    match it {
        Format::Protobuf => {}
        Format::Json => {}
        Format::Prometheus => {}
    }
}
fn traits_21() {
    fn is<
        It: Clone
            + Copy
            + Send
            + Sync
            + std::cmp::Eq
            + std::cmp::PartialEq
            + std::fmt::Debug
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<Format>();
}
fn variants_Holders(it: Holders) {
    match it {
        Holders::All => {}
        Holders::Majority => {}
        Holders::Count { 0: f0 } => {
            let f0: usize = f0;
            Holders::Count { 0: f0 };
        }
        Holders::Members { 0: f0 } => {
            let f0: Vec<String> = f0;
            Holders::Members { 0: f0 };
        }
        _ => {}
    }
}
fn traits_22() {
    fn is<
        It: Clone
            + Send
            + Sync
            + std::cmp::Eq
            + std::cmp::PartialEq
            + std::fmt::Debug
            + std::hash::Hash
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<Holders>();
}
fn Lead_term(a0: &Lead<'_>) {
    let _: u64 = Lead::term(a0);
}
fn Lead_left(a0: &Lead<'_>) {
    let _: std::time::Duration = Lead::left(a0);
}
fn Lead_is_held(a0: &Lead<'_>) {
    let _: bool = Lead::is_held(a0);
}
fn Lead_wait_end(a0: &Lead<'_>, a1: Option<std::time::Duration>) {
    let _: bool = Lead::wait_end(a0, a1);
}
fn Lead_ended(a0: &Lead<'_>) {
    fn is(_: impl Future<Output = ()> + Send) {}
    is(Lead::ended(a0));
}
fn Lead_run<T>(a0: &Lead<'_>, a1: impl std::future::Future<Output = T> + Send) {
    fn is<T>(_: impl Future<Output = Option<T>> + Send) {}
    is(Lead::run::<T>(a0, a1));
}
fn traits_23<'a>() {
    fn is<'a, It: Send>() {}
    is::<Lead<'a>>();
}
fn traits_24<'a>() {
    fn is<'a, It: Sync>() {}
    is::<Lead<'a>>();
}
fn traits_25<'a>() {
    fn is<'a, It: std::marker::Unpin>() {}
    is::<Lead<'a>>();
}
fn traits_26<'a>() {
    fn is<'a, It: Clone>() {}
    is::<Lead<'a>>();
}
fn traits_27<'a>() {
    fn is<'a, It: Copy>() {}
    is::<Lead<'a>>();
}
fn traits_28<'a>() {
    fn is<'a, It: std::fmt::Debug>() {}
    is::<Lead<'a>>();
}
fn fields_LeaderOptions(it: LeaderOptions) {
    let LeaderOptions { quorum: f0, lease: f1, .. } = it;
    let f0: usize = f0;
    let f1: std::time::Duration = f1;
}
fn LeaderOptions_new() {
    let _: LeaderOptions = LeaderOptions::new();
}
fn LeaderOptions_quorum(a0: LeaderOptions, a1: usize) {
    let _: LeaderOptions = LeaderOptions::quorum(a0, a1);
}
fn LeaderOptions_lease(a0: LeaderOptions, a1: std::time::Duration) {
    let _: LeaderOptions = LeaderOptions::lease(a0, a1);
}
fn traits_29() {
    fn is<
        It: Clone
            + Copy
            + Send
            + Sync
            + std::cmp::Eq
            + std::cmp::PartialEq
            + std::default::Default
            + std::fmt::Debug
            + std::hash::Hash
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<LeaderOptions>();
}
fn variants_Level(it: Level) {
    match it {
        Level::Error => {}
        Level::Warn => {}
        Level::Info => {}
        Level::Debug => {}
        Level::Trace => {}
        _ => {}
    }
}
const _: () = assert!(Level::Error as i64 == 1);
const _: () = assert!(Level::Warn as i64 == 2);
const _: () = assert!(Level::Info as i64 == 3);
const _: () = assert!(Level::Debug as i64 == 4);
const _: () = assert!(Level::Trace as i64 == 5);
fn traits_30() {
    fn is<
        It: Clone
            + Copy
            + Send
            + Sync
            + std::cmp::Eq
            + std::cmp::Ord
            + std::cmp::PartialEq
            + std::cmp::PartialOrd
            + std::fmt::Debug
            + std::fmt::Display
            + std::hash::Hash
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<Level>();
}
fn Member_id(a0: &Member) {
    let _: &str = Member::id(a0);
}
fn Member_name(a0: &Member) {
    let _: &str = Member::name(a0);
}
fn Member_generation(a0: &Member) {
    let _: u64 = Member::generation(a0);
}
fn Member_address(a0: &Member) {
    let _: std::net::SocketAddr = Member::address(a0);
}
fn Member_tags(a0: &Member) {
    let _: &std::collections::BTreeMap<String, String> = Member::tags(a0);
}
fn Member_status(a0: &Member) {
    let _: MemberStatus = Member::status(a0);
}
fn Member_status_age(a0: &Member) {
    let _: std::time::Duration = Member::status_age(a0);
}
fn Member_rtt(a0: &Member) {
    let _: Option<std::time::Duration> = Member::rtt(a0);
}
fn Member_seal(a0: &Member) {
    let _: SealMode = Member::seal(a0);
}
fn Member_has_keys(a0: &Member) {
    let _: bool = Member::has_keys(a0);
}
fn Member_is_self(a0: &Member) {
    let _: bool = Member::is_self(a0);
}
fn traits_31() {
    fn is<
        It: Clone
            + Send
            + Sync
            + std::fmt::Debug
            + std::fmt::Display
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<Member>();
}
fn variants_MemberStatus(it: MemberStatus) {
    match it {
        MemberStatus::Alive => {}
        MemberStatus::Suspect => {}
        MemberStatus::Dead => {}
        MemberStatus::Leaving => {}
        MemberStatus::Left => {}
        MemberStatus::Banned => {}
        _ => {}
    }
}
const _: () = assert!(MemberStatus::Alive as i64 == 1);
const _: () = assert!(MemberStatus::Suspect as i64 == 2);
const _: () = assert!(MemberStatus::Dead as i64 == 3);
const _: () = assert!(MemberStatus::Leaving as i64 == 4);
const _: () = assert!(MemberStatus::Left as i64 == 5);
const _: () = assert!(MemberStatus::Banned as i64 == 6);
fn MemberStatus_code(a0: MemberStatus) {
    let _: i32 = MemberStatus::code(a0);
}
fn MemberStatus_is_present(a0: MemberStatus) {
    let _: bool = MemberStatus::is_present(a0);
}
fn MemberStatus_is_accused(a0: MemberStatus) {
    let _: bool = MemberStatus::is_accused(a0);
}
fn MemberStatus_word(a0: MemberStatus) {
    let _: &'static str = MemberStatus::word(a0);
}
fn traits_32() {
    fn is<
        It: Clone
            + Copy
            + Send
            + Sync
            + std::cmp::Eq
            + std::cmp::Ord
            + std::cmp::PartialEq
            + std::cmp::PartialOrd
            + std::fmt::Debug
            + std::fmt::Display
            + std::hash::Hash
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<MemberStatus>();
}
fn alias_MemberView(it: MemberView) -> Member {
    it
}
fn variants_Merge(it: Merge) {
    match it {
        Merge::Union => {}
        Merge::Max => {}
        Merge::Min => {}
        Merge::Sum => {}
        Merge::Count => {}
        Merge::Version => {}
        _ => {}
    }
}
const _: [Merge; 6] = Merge::ALL;
fn traits_33() {
    fn is<
        It: Clone
            + Copy
            + Send
            + Sync
            + std::cmp::Eq
            + std::cmp::PartialEq
            + std::fmt::Debug
            + std::fmt::Display
            + std::hash::Hash
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<Merge>();
}
fn fields_Metric(it: Metric) {
    let Metric { name: f0, help: f1, gauge: f2, value: f3 } = it;
    let f0: &'static str = f0;
    let f1: &'static str = f1;
    let f2: bool = f2;
    let f3: u64 = f3;
    Metric { name: f0, help: f1, gauge: f2, value: f3 };
}
fn traits_34() {
    fn is<
        It: Clone
            + Copy
            + Send
            + Sync
            + std::cmp::Eq
            + std::cmp::PartialEq
            + std::fmt::Debug
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<Metric>();
}
fn Metrics_get(a0: &Metrics, a1: &str) {
    let _: Option<u64> = Metrics::get(a0, a1);
}
fn Metrics_record(a0: &Metrics) {
    let _: () = Metrics::record(a0);
}
fn Metrics_iter(a0: &Metrics) {
    let _: std::slice::Iter<'_, Metric> = Metrics::iter(a0);
}
fn traits_35<'a>() {
    fn is<
        'a,
        It: std::iter::IntoIterator<Item = &'a Metric, IntoIter = std::slice::Iter<'a, Metric>>,
    >() {
    }
    is::<&'a Metrics>();
}
fn traits_36() {
    fn is<
        It: Clone
            + Send
            + Sync
            + std::fmt::Debug
            + std::fmt::Display
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<Metrics>();
}
fn Node_consensus(a0: &Node, a1: impl Into<Agreement>) {
    let _: Result<Consensus> = Node::consensus(a0, a1);
}
fn Node_wait_held(a0: &Node, a1: u64, a2: Holders, a3: Option<std::time::Duration>) {
    let _: Result<()> = Node::wait_held(a0, a1, a2, a3);
}
fn Node_wait_held_async(a0: &Node, a1: u64, a2: Holders) {
    fn is(_: impl Future<Output = Result<()>> + Send) {}
    is(Node::wait_held_async(a0, a1, a2));
}
fn Node_set_and_wait(
    a0: &Node,
    a1: &str,
    a2: impl std::convert::TryInto<Value, Error: Into<Error>>,
    a3: Holders,
    a4: Option<std::time::Duration>,
) {
    let _: Result<u64> = Node::set_and_wait(a0, a1, a2, a3, a4);
}
fn Node_set_and_wait_async(
    a0: &Node,
    a1: &str,
    a2: impl std::convert::TryInto<Value, Error: Into<Error>> + Send,
    a3: Holders,
) {
    fn is(_: impl Future<Output = Result<u64>> + Send) {}
    is(Node::set_and_wait_async(a0, a1, a2, a3));
}
fn Node_snapshot_as(a0: &Node, a1: Format) {
    let _: Result<Vec<u8>> = Node::snapshot_as(a0, a1);
}
fn Node_metrics_as(a0: &Node, a1: Format) {
    let _: Result<String> = Node::metrics_as(a0, a1);
}
fn Node_bans_json(a0: &Node) {
    let _: Result<String> = Node::bans_json(a0);
}
fn Node_set_value(a0: &Node, a1: &str, a2: impl Into<Value>) {
    let _: Result<u64> = Node::set_value(a0, a1, a2);
}
fn Node_set_value_with(a0: &Node, a1: &str, a2: impl Into<Value>, a3: SetOptions) {
    let _: Result<u64> = Node::set_value_with(a0, a1, a2, a3);
}
fn Node_entries(a0: &Node, a1: &str) {
    let _: Result<Vec<Entry>> = Node::entries(a0, a1);
}
fn Node_get_of(a0: &Node, a1: &str, a2: &str, a3: bool) {
    let _: Result<Option<Entry>> = Node::get_of(a0, a1, a2, a3);
}
fn Node_now(a0: &Node) {
    let _: _ = Node::now(a0);
}
fn Node_end(a0: &Node, a1: Subscription) {
    let _: Result<()> = Node::end(a0, a1);
}
fn Node_end_nowait(a0: &Node, a1: Subscription) {
    let _: Result<()> = Node::end_nowait(a0, a1);
}
fn Node_subscribe_callback(
    a0: &Node,
    a1: Filter,
    a2: u64,
    a3: Box<(dyn std::ops::FnMut(&Event) + Send)>,
) {
    let _: std::result::Result<(), (Error, Box<(dyn std::ops::FnMut(&Event) + Send)>)> =
        Node::subscribe_callback(a0, a1, a2, a3);
}
fn Node_unsubscribe(a0: &Node, a1: u64) {
    let _: Result<()> = Node::unsubscribe(a0, a1);
}
fn Node_unsubscribe_nowait(a0: &Node, a1: u64) {
    let _: Result<()> = Node::unsubscribe_nowait(a0, a1);
}
fn Node_heartbeats(a0: &Node) {
    let _: Result<std::collections::BTreeMap<String, std::collections::BTreeMap<String, i64>>> =
        Node::heartbeats(a0);
}
fn Node_candidate(a0: &Node, a1: &str, a2: LeaderOptions) {
    let _: Result<Candidate> = Node::candidate(a0, a1, a2);
}
fn Node_leader(a0: &Node, a1: &str) {
    let _: Result<Option<Member>> = Node::leader(a0, a1);
}
fn Node_elections(a0: &Node) {
    let _: Result<Vec<Election>> = Node::elections(a0);
}
fn Node_get_state<M: prost::Message + prost::Name + std::default::Default>(a0: &Node, a1: &str) {
    let _: Result<std::collections::BTreeMap<String, M>> = Node::get_state::<M>(a0, a1);
}
fn Node_id(a0: &Node) {
    let _: &str = Node::id(a0);
}
fn Node_name(a0: &Node) {
    let _: Result<String> = Node::name(a0);
}
fn Node_address(a0: &Node) {
    let _: Result<std::net::SocketAddr> = Node::address(a0);
}
fn Node_me(a0: &Node) {
    let _: Result<Member> = Node::me(a0);
}
fn Node_members(a0: &Node) {
    let _: Result<Vec<Member>> = Node::members(a0);
}
fn Node_all_members(a0: &Node) {
    let _: Result<Vec<Member>> = Node::all_members(a0);
}
fn Node_state(a0: &Node) {
    let _: NodeState = Node::state(a0);
}
fn Node_ban(a0: &Node, a1: &str) {
    let _: Result<()> = Node::ban(a0, a1);
}
fn Node_ban_with(a0: &Node, a1: &str, a2: BanOptions) {
    let _: Result<()> = Node::ban_with(a0, a1, a2);
}
fn Node_unban(a0: &Node, a1: &str) {
    let _: Result<()> = Node::unban(a0, a1);
}
fn Node_bans(a0: &Node) {
    let _: Result<Vec<Ban>> = Node::bans(a0);
}
fn Node_forget(a0: &Node, a1: &str) {
    let _: Result<()> = Node::forget(a0, a1);
}
fn Node_set_statistic(a0: &Node, a1: &str, a2: Option<i64>) {
    let _: Result<()> = Node::set_statistic(a0, a1, a2);
}
fn Node_leave(a0: &Node, a1: Option<std::time::Duration>) {
    let _: Result<()> = Node::leave(a0, a1);
}
fn Node_leave_async(a0: &Node) {
    fn is(_: impl Future<Output = Result<()>> + Send) {}
    is(Node::leave_async(a0));
}
fn Node_leave_nowait(a0: &Node) {
    let _: Result<()> = Node::leave_nowait(a0);
}
fn Node_close(a0: &Node) {
    let _: Result<()> = Node::close(a0);
}
fn Node_close_async(a0: &Node) {
    fn is(_: impl Future<Output = Result<()>> + Send) {}
    is(Node::close_async(a0));
}
fn Node_is_closed(a0: &Node) {
    let _: bool = Node::is_closed(a0);
}
fn Node_close_nowait(a0: &Node) {
    let _: Result<()> = Node::close_nowait(a0);
}
fn Node_set(a0: &Node, a1: &str, a2: impl std::convert::TryInto<Value, Error: Into<Error>>) {
    let _: Result<u64> = Node::set(a0, a1, a2);
}
fn Node_set_with(
    a0: &Node,
    a1: &str,
    a2: impl std::convert::TryInto<Value, Error: Into<Error>>,
    a3: SetOptions,
) {
    let _: Result<u64> = Node::set_with(a0, a1, a2, a3);
}
fn Node_delete(a0: &Node, a1: &str) {
    let _: Result<u64> = Node::delete(a0, a1);
}
fn Node_get<'a>(a0: &Node, a1: impl Into<Query<'a>>) {
    let _: Result<Vec<Entry>> = Node::get(a0, a1);
}
fn Node_entry(a0: &Node, a1: &str, a2: &str) {
    let _: Result<Option<Entry>> = Node::entry(a0, a1, a2);
}
fn Node_value(a0: &Node, a1: &str, a2: &str) {
    let _: Result<Option<Value>> = Node::value(a0, a1, a2);
}
fn Node_merged(a0: &Node, a1: &str, a2: Merge) {
    let _: Result<Option<Value>> = Node::merged(a0, a1, a2);
}
fn Node_get_own(a0: &Node, a1: &str) {
    let _: Result<Option<Entry>> = Node::get_own(a0, a1);
}
fn Node_changes(a0: &Node, a1: impl Into<Filter>) {
    let _: Result<Changes> = Node::changes(a0, a1);
}
fn Node_on_change(
    a0: &Node,
    a1: impl Into<Filter>,
    a2: impl std::ops::FnMut(Event) + Send + 'static,
) {
    let _: Result<Subscription> = Node::on_change(a0, a1, a2);
}
fn Node_on_fold<T: std::cmp::PartialEq + Send + 'static>(
    a0: &Node,
    a1: &str,
    a2: impl std::ops::FnMut(&[Entry]) -> T + Send + 'static,
    a3: impl std::ops::FnMut(&T) + Send + 'static,
) {
    let _: Result<Subscription> = Node::on_fold::<T>(a0, a1, a2, a3);
}
fn Node_append(
    a0: &Node,
    a1: &str,
    a2: impl std::convert::TryInto<Value, Error: Into<Error>>,
    a3: usize,
) {
    let _: Result<u64> = Node::append(a0, a1, a2, a3);
}
fn Node_read_journal(a0: &Node, a1: &str, a2: &str, a3: u64, a4: usize) {
    let _: Result<Vec<Entry>> = Node::read_journal(a0, a1, a2, a3, a4);
}
fn Node_delete_journal(a0: &Node, a1: &str) {
    let _: Result<()> = Node::delete_journal(a0, a1);
}
fn Node_delete_journal_seq(a0: &Node, a1: &str) {
    let _: Result<u64> = Node::delete_journal_seq(a0, a1);
}
fn Node_owners(a0: &Node, a1: impl std::convert::AsRef<[u8]>, a2: usize) {
    let _: Result<Vec<Member>> = Node::owners(a0, a1, a2);
}
fn Node_owners_with(a0: &Node, a1: impl std::convert::AsRef<[u8]>, a2: &OwnerOptions) {
    let _: Result<Vec<Member>> = Node::owners_with(a0, a1, a2);
}
fn Node_owns(a0: &Node, a1: impl std::convert::AsRef<[u8]>) {
    let _: Result<bool> = Node::owns(a0, a1);
}
fn Node_owner_place(a0: &Node, a1: impl std::convert::AsRef<[u8]>, a2: &OwnerOptions) {
    let _: Result<Option<usize>> = Node::owner_place(a0, a1, a2);
}
fn Node_reload(a0: &Node, a1: &Config) {
    let _: Result<Reloaded> = Node::reload(a0, a1);
}
fn Node_reconfigure(a0: &Node, a1: &str, a2: &str) {
    let _: Result<()> = Node::reconfigure(a0, a1, a2);
}
fn Node_setting(a0: &Node, a1: &str) {
    let _: Result<String> = Node::setting(a0, a1);
}
fn Node_describe(a0: &Node) {
    let _: Result<String> = Node::describe(a0);
}
fn Node_accusations(a0: &Node) {
    let _: Result<Vec<Accusation>> = Node::accusations(a0);
}
fn Node_ring(a0: &Node) {
    let _: Result<Vec<String>> = Node::ring(a0);
}
fn Node_metrics(a0: &Node) {
    let _: Result<Metrics> = Node::metrics(a0);
}
fn Node_offsets(a0: &Node) {
    let _: Result<std::collections::BTreeMap<String, std::collections::BTreeMap<String, u64>>> =
        Node::offsets(a0);
}
fn Node_snapshot(a0: &Node) {
    let _: Result<Vec<u8>> = Node::snapshot(a0);
}
fn Node_next_roster(a0: &Node, a1: u64, a2: Option<std::time::Duration>) {
    let _: Result<Roster> = Node::next_roster(a0, a1, a2);
}
fn Node_next_roster_async(a0: &Node, a1: u64) {
    fn is(_: impl Future<Output = Result<Roster>> + Send) {}
    is(Node::next_roster_async(a0, a1));
}
fn Node_share(a0: &Node, a1: &str, a2: impl std::convert::TryInto<Value, Error: Into<Error>>) {
    let _: Result<u64> = Node::share(a0, a1, a2);
}
fn Node_share_with(
    a0: &Node,
    a1: &str,
    a2: impl std::convert::TryInto<Value, Error: Into<Error>>,
    a3: SetOptions,
) {
    let _: Result<u64> = Node::share_with(a0, a1, a2, a3);
}
fn Node_unshare(a0: &Node, a1: &str) {
    let _: Result<u64> = Node::unshare(a0, a1);
}
fn Node_get_shared(a0: &Node, a1: &str) {
    let _: Result<Option<Entry>> = Node::get_shared(a0, a1);
}
fn Node_get_shared_prefix(a0: &Node, a1: &str) {
    let _: Result<Vec<Entry>> = Node::get_shared_prefix(a0, a1);
}
fn Node_topology(a0: &Node) {
    let _: Result<Topology> = Node::topology(a0);
}
fn Node_wait_topology(a0: &Node, a1: &Topology, a2: Option<std::time::Duration>) {
    let _: Result<()> = Node::wait_topology(a0, a1, a2);
}
fn Node_wait_topology_async(a0: &Node, a1: &Topology) {
    fn is(_: impl Future<Output = Result<()>> + Send) {}
    is(Node::wait_topology_async(a0, a1));
}
fn Node_wait_for_members(a0: &Node, a1: usize, a2: Option<std::time::Duration>) {
    let _: Result<()> = Node::wait_for_members(a0, a1, a2);
}
fn Node_wait_for_members_async(a0: &Node, a1: usize) {
    fn is(_: impl Future<Output = Result<()>> + Send) {}
    is(Node::wait_for_members_async(a0, a1));
}
fn Node_wait_synced(a0: &Node, a1: Option<std::time::Duration>) {
    let _: Result<()> = Node::wait_synced(a0, a1);
}
fn Node_wait_synced_async(a0: &Node) {
    fn is(_: impl Future<Output = Result<()>> + Send) {}
    is(Node::wait_synced_async(a0));
}
fn Node_open(a0: &Config) {
    let _: Result<Node> = Node::open(a0);
}
fn Node_view(a0: &Node, a1: &str) {
    let _: View = Node::view(a0, a1);
}
fn Node_view_prefix(a0: &Node, a1: &str) {
    let _: View = Node::view_prefix(a0, a1);
}
fn Node_view_shared(a0: &Node, a1: &str) {
    let _: View = Node::view_shared(a0, a1);
}
fn traits_37() {
    fn is<It: Clone + Send + Sync + std::fmt::Debug + std::marker::Unpin>() {}
    is::<Node>();
}
fn variants_NodeState(it: NodeState) {
    match it {
        NodeState::Starting => {}
        NodeState::Joined => {}
        NodeState::Alone => {}
        NodeState::Leaving => {}
        NodeState::Left => {}
        NodeState::Banned => {}
        NodeState::Failed => {}
        _ => {}
    }
}
const _: () = assert!(NodeState::Starting as i64 == 1);
const _: () = assert!(NodeState::Joined as i64 == 2);
const _: () = assert!(NodeState::Alone as i64 == 3);
const _: () = assert!(NodeState::Leaving as i64 == 4);
const _: () = assert!(NodeState::Left as i64 == 5);
const _: () = assert!(NodeState::Banned as i64 == 6);
const _: () = assert!(NodeState::Failed as i64 == 7);
fn NodeState_word(a0: NodeState) {
    let _: &'static str = NodeState::word(a0);
}
fn traits_38() {
    fn is<
        It: Clone
            + Copy
            + Send
            + Sync
            + std::cmp::Eq
            + std::cmp::PartialEq
            + std::fmt::Debug
            + std::fmt::Display
            + std::hash::Hash
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<NodeState>();
}
fn OwnerOptions_new() {
    let _: OwnerOptions = OwnerOptions::new();
}
fn OwnerOptions_count(a0: OwnerOptions, a1: usize) {
    let _: OwnerOptions = OwnerOptions::count(a0, a1);
}
fn OwnerOptions_tag(a0: OwnerOptions, a1: &str, a2: &str) {
    let _: OwnerOptions = OwnerOptions::tag(a0, a1, a2);
}
fn OwnerOptions_zones(a0: OwnerOptions) {
    let _: OwnerOptions = OwnerOptions::zones(a0);
}
fn traits_39() {
    fn is<
        It: Clone
            + Send
            + Sync
            + std::cmp::Eq
            + std::cmp::PartialEq
            + std::default::Default
            + std::fmt::Debug
            + std::hash::Hash
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<OwnerOptions>();
}
fn variants_Profile(it: Profile) {
    match it {
        Profile::Local => {}
        Profile::Lan => {}
        Profile::Wan => {}
        _ => {}
    }
}
fn traits_40() {
    fn is<
        It: Clone
            + Copy
            + Send
            + Sync
            + std::cmp::Eq
            + std::cmp::PartialEq
            + std::default::Default
            + std::fmt::Debug
            + std::fmt::Display
            + std::hash::Hash
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<Profile>();
}
fn Query_key<'a>(a0: &'a str) {
    let _: Query<'a> = Query::key(a0);
}
fn Query_prefix<'a>(a0: &'a str) {
    let _: Query<'a> = Query::prefix(a0);
}
fn Query_member<'a>(a0: Query<'a>, a1: &'a str) {
    let _: Query<'a> = Query::member(a0, a1);
}
fn Query_departed<'a>(a0: Query<'a>) {
    let _: Query<'a> = Query::departed(a0);
}
fn traits_41<'a>() {
    fn is<'a, It: Send>() {}
    is::<Query<'a>>();
}
fn traits_42<'a>() {
    fn is<'a, It: Sync>() {}
    is::<Query<'a>>();
}
fn traits_43<'a>() {
    fn is<'a, It: std::marker::Unpin>() {}
    is::<Query<'a>>();
}
fn traits_44<'a>() {
    fn is<'a, It: std::panic::UnwindSafe>() {}
    is::<Query<'a>>();
}
fn traits_45<'a>() {
    fn is<'a, It: std::panic::RefUnwindSafe>() {}
    is::<Query<'a>>();
}
fn traits_46<'a>() {
    fn is<'a, It: Clone>() {}
    is::<Query<'a>>();
}
fn traits_47<'a>() {
    fn is<'a, It: Copy>() {}
    is::<Query<'a>>();
}
fn traits_48<'a>() {
    fn is<'a, It: std::fmt::Debug>() {}
    is::<Query<'a>>();
}
fn traits_49<'a>() {
    fn is<'a, It: std::cmp::PartialEq>() {}
    is::<Query<'a>>();
}
fn traits_50<'a>() {
    fn is<'a, It: std::cmp::Eq>() {}
    is::<Query<'a>>();
}
fn traits_51<'a>() {
    fn is<'a, It: std::hash::Hash>() {}
    is::<Query<'a>>();
}
fn traits_52<'a, T: std::convert::AsRef<str> + ?std::marker::Sized>()
where
    T: 'a,
{
    fn is<'a, T: std::convert::AsRef<str> + ?std::marker::Sized, It: From<&'a T>>()
    where
        T: 'a,
    {
    }
    is::<T, Query<'a>>();
}
fn fields_Reloaded(it: Reloaded) {
    let Reloaded { changed: f0, not_live: f1, .. } = it;
    let f0: Vec<&'static str> = f0;
    let f1: Vec<&'static str> = f1;
}
fn traits_53() {
    fn is<
        It: Clone
            + Send
            + Sync
            + std::cmp::Eq
            + std::cmp::PartialEq
            + std::default::Default
            + std::fmt::Debug
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<Reloaded>();
}
fn alias_Result<T>(it: Result<T>) -> std::result::Result<T, Error> {
    it
}
fn Roster_version(a0: &Roster) {
    let _: u64 = Roster::version(a0);
}
fn Roster_entries(a0: &Roster) {
    let _: &[Entry] = Roster::entries(a0);
}
fn traits_54() {
    fn is<
        It: Clone
            + Send
            + Sync
            + std::fmt::Debug
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<Roster>();
}
fn variants_RosterRule(it: RosterRule) {
    match it {
        RosterRule::Majority => {}
        RosterRule::Strict => {}
        RosterRule::Local => {}
        _ => {}
    }
}
fn traits_55() {
    fn is<
        It: Clone
            + Copy
            + Send
            + Sync
            + std::cmp::Eq
            + std::cmp::PartialEq
            + std::default::Default
            + std::fmt::Debug
            + std::fmt::Display
            + std::hash::Hash
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<RosterRule>();
}
fn variants_SealMode(it: SealMode) {
    match it {
        SealMode::Off => {}
        SealMode::Accept => {}
        SealMode::Require => {}
        _ => {}
    }
}
const _: [SealMode; 3] = SealMode::ALL;
fn SealMode_word(a0: SealMode) {
    let _: &'static str = SealMode::word(a0);
}
fn traits_56() {
    fn is<
        It: Clone
            + Copy
            + Send
            + Sync
            + std::cmp::Eq
            + std::cmp::Ord
            + std::cmp::PartialEq
            + std::cmp::PartialOrd
            + std::default::Default
            + std::fmt::Debug
            + std::fmt::Display
            + std::hash::Hash
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<SealMode>();
}
fn fields_SetOptions(it: SetOptions) {
    let SetOptions { ttl: f0, if_changed: f1 } = it;
    let f0: Option<std::time::Duration> = f0;
    let f1: bool = f1;
    SetOptions { ttl: f0, if_changed: f1 };
}
fn SetOptions_new() {
    let _: SetOptions = SetOptions::new();
}
fn SetOptions_ttl(a0: SetOptions, a1: std::time::Duration) {
    let _: SetOptions = SetOptions::ttl(a0, a1);
}
fn SetOptions_if_changed(a0: SetOptions) {
    let _: SetOptions = SetOptions::if_changed(a0);
}
fn traits_57() {
    fn is<
        It: Clone
            + Copy
            + Send
            + Sync
            + std::cmp::Eq
            + std::cmp::PartialEq
            + std::default::Default
            + std::fmt::Debug
            + std::hash::Hash
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<SetOptions>();
}
fn variants_Status(it: Status) {
    match it {
        Status::Ok => {}
        Status::InvalidArgument => {}
        Status::InvalidHandle => {}
        Status::Closed => {}
        Status::Timeout => {}
        Status::NotFound => {}
        Status::UnknownSetting => {}
        Status::BadSetting => {}
        Status::NotLive => {}
        Status::ReservedKey => {}
        Status::InvalidKey => {}
        Status::ValueTooLarge => {}
        Status::Limit => {}
        Status::Busy => {}
        Status::WouldDeadlock => {}
        Status::Forked => {}
        Status::Bind => {}
        Status::Advertise => {}
        Status::IdTaken => {}
        Status::Left => {}
        Status::Banned => {}
        Status::WrongType => {}
        Status::NotSupported => {}
        Status::NoResources => {}
        Status::Panic => {}
        Status::Failed => {}
        Status::Interrupted => {}
        Status::Observer => {}
        Status::Excluded => {}
        Status::NotReady => {}
    }
}
const _: () = assert!(Status::Ok as i64 == 0);
const _: () = assert!(Status::InvalidArgument as i64 == -1);
const _: () = assert!(Status::InvalidHandle as i64 == -2);
const _: () = assert!(Status::Closed as i64 == -3);
const _: () = assert!(Status::Timeout as i64 == -4);
const _: () = assert!(Status::NotFound as i64 == -5);
const _: () = assert!(Status::UnknownSetting as i64 == -6);
const _: () = assert!(Status::BadSetting as i64 == -7);
const _: () = assert!(Status::NotLive as i64 == -8);
const _: () = assert!(Status::ReservedKey as i64 == -9);
const _: () = assert!(Status::InvalidKey as i64 == -10);
const _: () = assert!(Status::ValueTooLarge as i64 == -11);
const _: () = assert!(Status::Limit as i64 == -12);
const _: () = assert!(Status::Busy as i64 == -13);
const _: () = assert!(Status::WouldDeadlock as i64 == -14);
const _: () = assert!(Status::Forked as i64 == -15);
const _: () = assert!(Status::Bind as i64 == -16);
const _: () = assert!(Status::Advertise as i64 == -17);
const _: () = assert!(Status::IdTaken as i64 == -18);
const _: () = assert!(Status::Left as i64 == -19);
const _: () = assert!(Status::Banned as i64 == -20);
const _: () = assert!(Status::WrongType as i64 == -21);
const _: () = assert!(Status::NotSupported as i64 == -22);
const _: () = assert!(Status::NoResources as i64 == -23);
const _: () = assert!(Status::Panic as i64 == -24);
const _: () = assert!(Status::Failed as i64 == -25);
const _: () = assert!(Status::Interrupted as i64 == -26);
const _: () = assert!(Status::Observer as i64 == -27);
const _: () = assert!(Status::Excluded as i64 == -28);
const _: () = assert!(Status::NotReady as i64 == -29);
const _: &'static [Status] = Status::ALL;
const fn Status_code(a0: Status) -> i32 {
    Status::code(a0)
}
fn Status_from_code(a0: i32) {
    let _: Option<Status> = Status::from_code(a0);
}
fn Status_c_name(a0: Status) {
    let _: &'static std::ffi::CStr = Status::c_name(a0);
}
fn Status_name(a0: Status) {
    let _: &'static str = Status::name(a0);
}
fn Status_c_text(a0: Status) {
    let _: &'static std::ffi::CStr = Status::c_text(a0);
}
fn Status_text(a0: Status) {
    let _: &'static str = Status::text(a0);
}
fn Status_can_retry(a0: Status) {
    let _: bool = Status::can_retry(a0);
}
fn traits_58() {
    fn is<
        It: Clone
            + Copy
            + Send
            + Sync
            + std::cmp::Eq
            + std::cmp::PartialEq
            + std::fmt::Debug
            + std::fmt::Display
            + std::hash::Hash
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<Status>();
}
fn Subscription_end(a0: Subscription) {
    let _: Result<()> = Subscription::end(a0);
}
fn Subscription_detach(a0: Subscription) {
    let _: () = Subscription::detach(a0);
}
fn traits_59() {
    fn is<It: Send + Sync + std::fmt::Debug + std::marker::Unpin>() {}
    is::<Subscription>();
}
fn Topology_version(a0: &Topology) {
    let _: u64 = Topology::version(a0);
}
fn Topology_hash(a0: &Topology) {
    let _: u64 = Topology::hash(a0);
}
fn Topology_members(a0: &Topology) {
    let _: Vec<Member> = Topology::members(a0);
}
fn Topology_joined(a0: &Topology) {
    let _: Vec<Member> = Topology::joined(a0);
}
fn Topology_left(a0: &Topology) {
    let _: Vec<Member> = Topology::left(a0);
}
fn Topology_banned(a0: &Topology) {
    let _: Vec<Member> = Topology::banned(a0);
}
fn Topology_member(a0: &Topology, a1: &str) {
    let _: Option<Member> = Topology::member(a0, a1);
}
fn Topology_tagged(a0: &Topology, a1: &str, a2: &str) {
    let _: Vec<Member> = Topology::tagged(a0, a1, a2);
}
fn traits_60() {
    fn is<
        It: Clone
            + Send
            + Sync
            + std::fmt::Debug
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<Topology>();
}
fn variants_Value(it: Value) {
    match it {
        Value::Bytes { 0: f0 } => {
            let f0: Vec<u8> = f0;
            Value::Bytes { 0: f0 };
        }
        Value::Text { 0: f0 } => {
            let f0: String = f0;
            Value::Text { 0: f0 };
        }
        Value::Bool { 0: f0 } => {
            let f0: bool = f0;
            Value::Bool { 0: f0 };
        }
        Value::Int { 0: f0 } => {
            let f0: i64 = f0;
            Value::Int { 0: f0 };
        }
        Value::Double { 0: f0 } => {
            let f0: f64 = f0;
            Value::Double { 0: f0 };
        }
        Value::Json { 0: f0 } => {
            let f0: String = f0;
            Value::Json { 0: f0 };
        }
        Value::Message { type_url: f0, bytes: f1 } => {
            let f0: String = f0;
            let f1: Vec<u8> = f1;
            Value::Message { type_url: f0, bytes: f1 };
        }
        _ => {}
    }
}
fn Value_of(a0: &Entry) {
    let _: Option<Value> = Value::of(a0);
}
fn Value_encode(a0: &Value) {
    let _: (&str, Vec<u8>) = Value::encode(a0);
}
fn Value_message<M: prost::Message + prost::Name>(a0: &M) {
    let _: Value = Value::message::<M>(a0);
}
fn Value_as_text(a0: &Value) {
    let _: Option<&str> = Value::as_text(a0);
}
fn Value_as_json(a0: &Value) {
    let _: Option<&str> = Value::as_json(a0);
}
fn Value_as_int(a0: &Value) {
    let _: Option<i64> = Value::as_int(a0);
}
fn Value_as_double(a0: &Value) {
    let _: Option<f64> = Value::as_double(a0);
}
fn Value_as_bool(a0: &Value) {
    let _: Option<bool> = Value::as_bool(a0);
}
fn Value_as_bytes(a0: &Value) {
    let _: Option<&[u8]> = Value::as_bytes(a0);
}
fn traits_61<'any>() {
    fn is<'any, It: From<&'any str>>() {}
    is::<Value>();
}
fn traits_62<'any>() {
    fn is<'any, It: From<&'any String>>() {}
    is::<Value>();
}
fn traits_63<'any>() {
    fn is<'any, It: From<std::borrow::Cow<'any, str>>>() {}
    is::<Value>();
}
fn traits_64<'any>() {
    fn is<'any, It: From<&'any std::borrow::Cow<'any, str>>>() {}
    is::<Value>();
}
fn traits_65<'any>() {
    fn is<'any, It: From<&'any std::sync::Arc<str>>>() {}
    is::<Value>();
}
fn traits_66<'any>() {
    fn is<'any, It: From<&'any [u8]>>() {}
    is::<Value>();
}
fn traits_67<'any>() {
    fn is<'any, It: From<std::borrow::Cow<'any, [u8]>>>() {}
    is::<Value>();
}
fn traits_68<'any>() {
    fn is<'any, It: From<&'any Vec<u8>>>() {}
    is::<Value>();
}
fn traits_69<'any>() {
    fn is<'any, It: From<&'any bool>>() {}
    is::<Value>();
}
fn traits_70<'any>() {
    fn is<'any, It: From<&'any i64>>() {}
    is::<Value>();
}
fn traits_71<'any>() {
    fn is<'any, It: From<&'any i32>>() {}
    is::<Value>();
}
fn traits_72<'any>() {
    fn is<'any, It: From<&'any i16>>() {}
    is::<Value>();
}
fn traits_73<'any>() {
    fn is<'any, It: From<&'any i8>>() {}
    is::<Value>();
}
fn traits_74<'any>() {
    fn is<'any, It: From<&'any u32>>() {}
    is::<Value>();
}
fn traits_75<'any>() {
    fn is<'any, It: From<&'any u16>>() {}
    is::<Value>();
}
fn traits_76<'any>() {
    fn is<'any, It: From<&'any u8>>() {}
    is::<Value>();
}
fn traits_77<'any>() {
    fn is<'any, It: From<&'any f64>>() {}
    is::<Value>();
}
fn traits_78<'any>() {
    fn is<'any, It: From<&'any f32>>() {}
    is::<Value>();
}
fn traits_79<'any>() {
    fn is<'any, It: From<&'any Value>>() {}
    is::<Value>();
}
fn traits_80<'any, const N: usize>() {
    fn is<'any, const N: usize, It: From<&'any [u8; N]>>() {}
    is::<N, Value>();
}
fn traits_81<'any>() {
    fn is<'any, It: std::convert::TryFrom<&'any u64, Error = Error>>() {}
    is::<Value>();
}
fn traits_82<'any>() {
    fn is<'any, It: std::convert::TryFrom<&'any usize, Error = Error>>() {}
    is::<Value>();
}
fn traits_83<'any>() {
    fn is<'any, It: std::convert::TryFrom<&'any isize, Error = Error>>() {}
    is::<Value>();
}
fn traits_84<'any>() {
    fn is<'any, It: std::convert::TryFrom<&'any i128, Error = Error>>() {}
    is::<Value>();
}
fn traits_85<'any>() {
    fn is<'any, It: std::convert::TryFrom<&'any u128, Error = Error>>() {}
    is::<Value>();
}
fn traits_86<'any>() {
    fn is<'any, It: std::convert::TryFrom<&'any Value, Error = Error>>() {}
    is::<i128>();
}
fn traits_87() {
    fn is<It: std::convert::TryFrom<Value, Error = Error>>() {}
    is::<i128>();
}
fn traits_88<'any>() {
    fn is<'any, It: std::convert::TryFrom<&'any Value, Error = Error>>() {}
    is::<i64>();
}
fn traits_89() {
    fn is<It: std::convert::TryFrom<Value, Error = Error>>() {}
    is::<i64>();
}
fn traits_90<'any>() {
    fn is<'any, It: std::convert::TryFrom<&'any Value, Error = Error>>() {}
    is::<i32>();
}
fn traits_91() {
    fn is<It: std::convert::TryFrom<Value, Error = Error>>() {}
    is::<i32>();
}
fn traits_92<'any>() {
    fn is<'any, It: std::convert::TryFrom<&'any Value, Error = Error>>() {}
    is::<i16>();
}
fn traits_93() {
    fn is<It: std::convert::TryFrom<Value, Error = Error>>() {}
    is::<i16>();
}
fn traits_94<'any>() {
    fn is<'any, It: std::convert::TryFrom<&'any Value, Error = Error>>() {}
    is::<i8>();
}
fn traits_95() {
    fn is<It: std::convert::TryFrom<Value, Error = Error>>() {}
    is::<i8>();
}
fn traits_96<'any>() {
    fn is<'any, It: std::convert::TryFrom<&'any Value, Error = Error>>() {}
    is::<isize>();
}
fn traits_97() {
    fn is<It: std::convert::TryFrom<Value, Error = Error>>() {}
    is::<isize>();
}
fn traits_98<'any>() {
    fn is<'any, It: std::convert::TryFrom<&'any Value, Error = Error>>() {}
    is::<u128>();
}
fn traits_99() {
    fn is<It: std::convert::TryFrom<Value, Error = Error>>() {}
    is::<u128>();
}
fn traits_100<'any>() {
    fn is<'any, It: std::convert::TryFrom<&'any Value, Error = Error>>() {}
    is::<u64>();
}
fn traits_101() {
    fn is<It: std::convert::TryFrom<Value, Error = Error>>() {}
    is::<u64>();
}
fn traits_102<'any>() {
    fn is<'any, It: std::convert::TryFrom<&'any Value, Error = Error>>() {}
    is::<u32>();
}
fn traits_103() {
    fn is<It: std::convert::TryFrom<Value, Error = Error>>() {}
    is::<u32>();
}
fn traits_104<'any>() {
    fn is<'any, It: std::convert::TryFrom<&'any Value, Error = Error>>() {}
    is::<u16>();
}
fn traits_105() {
    fn is<It: std::convert::TryFrom<Value, Error = Error>>() {}
    is::<u16>();
}
fn traits_106<'any>() {
    fn is<'any, It: std::convert::TryFrom<&'any Value, Error = Error>>() {}
    is::<u8>();
}
fn traits_107() {
    fn is<It: std::convert::TryFrom<Value, Error = Error>>() {}
    is::<u8>();
}
fn traits_108<'any>() {
    fn is<'any, It: std::convert::TryFrom<&'any Value, Error = Error>>() {}
    is::<usize>();
}
fn traits_109() {
    fn is<It: std::convert::TryFrom<Value, Error = Error>>() {}
    is::<usize>();
}
fn traits_110<'any>() {
    fn is<'any, It: std::convert::TryFrom<&'any Value, Error = Error>>() {}
    is::<f64>();
}
fn traits_111() {
    fn is<It: std::convert::TryFrom<Value, Error = Error>>() {}
    is::<f64>();
}
fn traits_112<'any>() {
    fn is<'any, It: std::convert::TryFrom<&'any Value, Error = Error>>() {}
    is::<f32>();
}
fn traits_113() {
    fn is<It: std::convert::TryFrom<Value, Error = Error>>() {}
    is::<f32>();
}
fn traits_114<'any>() {
    fn is<'any, It: std::convert::TryFrom<&'any Value, Error = Error>>() {}
    is::<bool>();
}
fn traits_115() {
    fn is<It: std::convert::TryFrom<Value, Error = Error>>() {}
    is::<bool>();
}
fn traits_116<'any>() {
    fn is<'any, It: std::convert::TryFrom<&'any Value, Error = Error>>() {}
    is::<char>();
}
fn traits_117() {
    fn is<It: std::convert::TryFrom<Value, Error = Error>>() {}
    is::<char>();
}
fn traits_118<'any>() {
    fn is<'any, It: std::convert::TryFrom<&'any Value, Error = Error>>() {}
    is::<String>();
}
fn traits_119() {
    fn is<It: std::convert::TryFrom<Value, Error = Error>>() {}
    is::<String>();
}
fn traits_120<'any>() {
    fn is<'any, It: std::convert::TryFrom<&'any Value, Error = Error>>() {}
    is::<Vec<u8>>();
}
fn traits_121() {
    fn is<It: std::convert::TryFrom<Value, Error = Error>>() {}
    is::<Vec<u8>>();
}
fn traits_122() {
    fn is<
        It: Clone
            + From<Box<[u8]>>
            + From<Box<str>>
            + From<String>
            + From<Vec<u8>>
            + From<bool>
            + From<char>
            + From<f32>
            + From<f64>
            + From<i16>
            + From<i32>
            + From<i64>
            + From<i8>
            + From<std::rc::Rc<[u8]>>
            + From<std::rc::Rc<str>>
            + From<std::sync::Arc<[u8]>>
            + From<std::sync::Arc<str>>
            + From<u16>
            + From<u32>
            + From<u8>
            + Send
            + Sync
            + std::cmp::PartialEq
            + std::convert::TryFrom<i128, Error = Error>
            + std::convert::TryFrom<isize, Error = Error>
            + std::convert::TryFrom<u128, Error = Error>
            + std::convert::TryFrom<u64, Error = Error>
            + std::convert::TryFrom<usize, Error = Error>
            + std::fmt::Debug
            + std::fmt::Display
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<Value>();
}
fn View_entries(a0: &View) {
    let _: Result<Vec<Entry>> = View::entries(a0);
}
fn View_get(a0: &View, a1: &str) {
    let _: Result<Option<Entry>> = View::get(a0, a1);
}
fn View_on_change(a0: &View, a1: impl std::ops::FnMut(ViewChange) + Send + 'static) {
    let _: Result<Subscription> = View::on_change(a0, a1);
}
fn traits_123() {
    fn is<It: Clone + Send + Sync + std::fmt::Debug + std::marker::Unpin>() {}
    is::<View>();
}
fn variants_ViewChange(it: ViewChange) {
    match it {
        ViewChange::Added { 0: f0 } => {
            let f0: Entry = f0;
            ViewChange::Added { 0: f0 };
        }
        ViewChange::Changed { 0: f0 } => {
            let f0: Entry = f0;
            ViewChange::Changed { 0: f0 };
        }
        ViewChange::Removed { 0: f0 } => {
            let f0: Entry = f0;
            ViewChange::Removed { 0: f0 };
        }
    }
}
fn traits_124() {
    fn is<
        It: Clone
            + Send
            + Sync
            + std::fmt::Debug
            + std::marker::Unpin
            + std::panic::RefUnwindSafe
            + std::panic::UnwindSafe,
    >() {
    }
    is::<ViewChange>();
}
fn call_cluster_name(a0: &str, a1: std::time::Duration) {
    let _: Result<Option<String>> = cluster_name(a0, a1);
}
const _: u32 = kind::CLOSED;
const _: () = assert!(kind::CLOSED == 536_870_912u32);
const _: u32 = kind::CONSENSUS;
const _: () = assert!(kind::CONSENSUS == 262_144u32);
const _: u32 = kind::ENTRIES;
const _: () = assert!(kind::ENTRIES == 7u32);
const _: u32 = kind::ENTRY_CHANGED;
const _: () = assert!(kind::ENTRY_CHANGED == 1u32);
const _: u32 = kind::ENTRY_DELETED;
const _: () = assert!(kind::ENTRY_DELETED == 2u32);
const _: u32 = kind::ENTRY_REFUSED;
const _: () = assert!(kind::ENTRY_REFUSED == 4u32);
const _: u32 = kind::INITIAL_DONE;
const _: () = assert!(kind::INITIAL_DONE == 268_435_456u32);
const _: u32 = kind::LOG;
const _: () = assert!(kind::LOG == 2_097_152u32);
const _: u32 = kind::MEMBER_ALIVE;
const _: () = assert!(kind::MEMBER_ALIVE == 64u32);
const _: u32 = kind::MEMBER_BANNED;
const _: () = assert!(kind::MEMBER_BANNED == 2_048u32);
const _: u32 = kind::MEMBER_DEAD;
const _: () = assert!(kind::MEMBER_DEAD == 128u32);
const _: u32 = kind::MEMBER_JOINED;
const _: () = assert!(kind::MEMBER_JOINED == 16u32);
const _: u32 = kind::MEMBER_LEFT;
const _: () = assert!(kind::MEMBER_LEFT == 256u32);
const _: u32 = kind::MEMBER_REMOVED;
const _: () = assert!(kind::MEMBER_REMOVED == 8_192u32);
const _: u32 = kind::MEMBER_RESTARTED;
const _: () = assert!(kind::MEMBER_RESTARTED == 512u32);
const _: u32 = kind::MEMBER_SUSPECTED;
const _: () = assert!(kind::MEMBER_SUSPECTED == 32u32);
const _: u32 = kind::MEMBER_UNBANNED;
const _: () = assert!(kind::MEMBER_UNBANNED == 4_096u32);
const _: u32 = kind::MEMBER_UPDATED;
const _: () = assert!(kind::MEMBER_UPDATED == 1_024u32);
const _: u32 = kind::MEMBERS;
const _: () = assert!(kind::MEMBERS == 16_368u32);
const _: u32 = kind::NODE;
const _: () = assert!(kind::NODE == 983_040u32);
const _: u32 = kind::NODE_STATE;
const _: () = assert!(kind::NODE_STATE == 65_536u32);
const _: u32 = kind::SYNCED;
const _: () = assert!(kind::SYNCED == 131_072u32);
const _: u32 = kind::TOPOLOGY;
const _: () = assert!(kind::TOPOLOGY == 524_288u32);
const _: u32 = kind::WARNING;
const _: () = assert!(kind::WARNING == 1_048_576u32);
const _: u32 = kind::VALID;
const _: () = assert!(kind::VALID == 4_145_143u32);
fn call_new_key() {
    let _: Result<String> = new_key();
}
