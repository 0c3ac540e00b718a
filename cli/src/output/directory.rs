//! Names and short ids of members: what the command shows, and what it accepts for an id.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::ops::Bound::{Excluded, Unbounded};

use cluster_gossip::{Accusation, Event, Member, MemberStatus, Node};

use crate::failure::{Failure, Outcome};
use crate::output::author;
use crate::output::text::{escape, fits};

/// Number of digits of a short id, as in log lines, unless more are needed to make it unique.
const SHORT_DIGITS: usize = 8;

/// Fewer digits would match a random id by chance.
const PREFIX_DIGITS_MIN: usize = 4;

/// Number of digits of an id that the library draws.
const RANDOM_DIGITS: usize = 32;

/// Maximum number of candidates in a message.
const CANDIDATES_MAX: usize = 20;

/// What a text looks like.
#[derive(Clone, Copy, PartialEq)]
enum Form {
    /// A whole id of the library, or a UUID.
    Random,
    /// The beginning of one, as tables show it.
    Short,
    /// Anything that people choose, such as `web-1`.
    Chosen,
}

fn form(text: &str) -> Form {
    let digits = text.bytes().filter(u8::is_ascii_hexdigit).count();
    match digits {
        _ if !text.bytes().all(|c| c.is_ascii_hexdigit() || c == b'-') => Form::Chosen,
        RANDOM_DIGITS => Form::Random,
        SHORT_DIGITS..RANDOM_DIGITS if digits == text.len() => Form::Short,
        _ => Form::Chosen,
    }
}

/// Whether a member ID was generated, so that it changes with every restart.
pub fn is_random(id: &str) -> bool {
    form(id) == Form::Random
}

/// Whether two texts differ only in case, or in two swapped neighbours. Swapped digits do not
/// count, because `web-12` and `web-21` are both meant.
fn is_slip(text: &str, other: &str) -> bool {
    let [a, b] = [text, other].map(|text| text.to_lowercase().chars().collect::<Vec<_>>());
    let same = a.iter().zip(&b).take_while(|(a, b)| a == b).count();
    match (&a[same..], &b[same..]) {
        ([], []) => true,
        ([a1, a2, a @ ..], [b1, b2, b @ ..]) => {
            (a1, a2, a) == (b2, b1, b) && !a1.is_numeric() && !a2.is_numeric()
        }
        _ => false,
    }
}

struct Known {
    /// `None` for an id that only a ban has.
    address: Option<SocketAddr>,
    name: String,
    status: MemberStatus,
}

/// The members, the accused and the banned ids that a node knows.
#[derive(Default)]
pub struct Directory {
    by_id: BTreeMap<String, Known>,
}

impl Directory {
    /// What the node knows now.
    pub fn read(node: &Node) -> cluster_gossip::Result<Directory> {
        let mut directory = Directory::default();
        for accused in node.accusations()? {
            directory.add(&accused.member, &accused.name, accused.status, Some(accused.address));
        }
        for member in node.all_members()? {
            directory.add_member(&member);
        }
        for ban in node.bans()? {
            let name = directory.name(&ban.member).to_owned();
            let address = directory.by_id.get(&ban.member).and_then(|known| known.address);
            directory.add(&ban.member, &name, MemberStatus::Banned, address);
        }
        Ok(directory)
    }

    /// Adds members that the member list no longer has.
    pub fn with_departed(mut self, departed: &[Accusation]) -> Directory {
        for each in departed {
            if !self.has(&each.member) {
                self.add(&each.member, &each.name, each.status, Some(each.address));
            }
        }
        self
    }

    fn add(&mut self, id: &str, name: &str, status: MemberStatus, address: Option<SocketAddr>) {
        self.by_id.insert(id.to_owned(), Known { address, name: name.to_owned(), status });
    }

    fn add_member(&mut self, member: &Member) {
        self.add(member.id(), member.name(), member.status(), Some(member.address()));
    }

    /// Stays up to date, if it gets all events about members.
    pub fn follow(&mut self, event: &Event) {
        match (event, event.member()) {
            (Event::MemberRemoved(member), _) => drop(self.by_id.remove(member.id())),
            (_, Some(member)) => self.add_member(member),
            _ => {}
        }
    }

    /// Whether a member or a ban has this id.
    pub fn has(&self, id: &str) -> bool {
        self.by_id.contains_key(id)
    }

    /// The ids that a ban hides.
    pub fn banned(&self) -> impl Iterator<Item = &str> {
        let banned = self.by_id.iter().filter(|(_, known)| known.status == MemberStatus::Banned);
        banned.map(|(id, _)| id.as_str())
    }

    /// The name of a member, not escaped; empty if it is unknown. The ID of a command that has
    /// exited still names its author.
    pub fn name<'a>(&'a self, id: &'a str) -> &'a str {
        let author = || author::split(id).map_or("", |(author, _)| author);
        self.by_id.get(id).map_or_else(author, |known| &known.name)
    }

    /// The name of a member, or its short id if it has none. Not escaped.
    pub fn display_name<'a>(&'a self, id: &'a str) -> &'a str {
        Some(self.name(id)).filter(|name| !name.is_empty()).unwrap_or_else(|| self.short(id))
    }

    /// A beginning of a random id that no other id has. Other ids stay whole. Not escaped.
    pub fn short<'a>(&self, id: &'a str) -> &'a str {
        if let Some((_, digits)) = author::split(id) {
            return digits;
        }
        if form(id) != Form::Random {
            return id;
        }
        let before = self.by_id.range::<str, _>((Unbounded, Excluded(id))).next_back();
        let after = self.by_id.range::<str, _>((Excluded(id), Unbounded)).next();
        let shared = |(other, _): (&String, _)| {
            id.bytes().zip(other.bytes()).take_while(|(a, b)| a == b).count()
        };
        let shared = before.into_iter().chain(after).map(shared).max().unwrap_or(0);
        &id[..(shared + 1).clamp(SHORT_DIGITS, id.len())]
    }

    /// A member for people: `web-1 (5f3a9c01)`.
    pub fn label(&self, id: &str) -> String {
        self.label_as(id, self.name(id))
    }

    /// The same with a given name.
    pub fn label_as(&self, id: &str, name: &str) -> String {
        let short = self.short(id);
        escape(&if name.is_empty() || name == short {
            short.to_owned()
        } else {
            format!("{name} ({short})")
        })
    }

    /// The id that a user means by an id, a short id, a label, a name or an address.
    ///
    /// A text that matches nobody is the id of an absent member if it has the form of a random id,
    /// or of an id in this cluster. Otherwise it is a mistake, as are a pattern and a slip.
    pub fn resolve(&self, text: &str) -> Outcome<String> {
        // A program that has restarted with a new id leaves its name behind.
        self.resolve_among(text, |status| status.is_present() || status == MemberStatus::Banned)
    }

    /// As [`Directory::resolve`], but of several members with one name, the banned one is meant.
    pub fn resolve_banned(&self, text: &str) -> Outcome<String> {
        self.resolve_among(text, |status| status == MemberStatus::Banned)
    }

    /// As [`Directory::resolve`], but of several members with one name, the dead one is meant.
    pub fn resolve_dead(&self, text: &str) -> Outcome<String> {
        self.resolve_among(text, |status| status == MemberStatus::Dead)
    }

    /// The dead members on a host, which is an IP address or the `web1` of the name `web1/52`.
    /// Empty if the text also means one particular member.
    pub fn dead_on_host(&self, host: &str) -> Vec<String> {
        if self.has(host) || !self.candidates(host, |_| true).is_empty() {
            return Vec::new();
        }
        let ip = host.parse::<IpAddr>().ok();
        let is_on_host = |known: &Known| match ip {
            Some(ip) => known.address.is_some_and(|address| address.ip() == ip),
            None => known.name.rsplit_once('/').is_some_and(|(name, _process)| name == host),
        };
        let dead = self.by_id.iter().filter(|(_, known)| known.status == MemberStatus::Dead);
        dead.filter(|(_, known)| is_on_host(known)).map(|(id, _)| id.clone()).collect()
    }

    fn resolve_among(&self, text: &str, is_preferred: fn(MemberStatus) -> bool) -> Outcome<String> {
        if self.has(text) {
            return Ok(text.to_owned());
        }
        match self.candidates(text, is_preferred).as_slice() {
            [id] => Ok((*id).to_owned()),
            [] => self.absent(text),
            several => Err(self.ambiguous(text, several)),
        }
    }

    /// A text that matches nobody as the id of an absent member.
    fn absent(&self, text: &str) -> Outcome<String> {
        let is_near =
            |other: &str| !other.is_empty() && (is_slip(text, other) || fits(text, other));
        let near = self.by_id.iter().filter(|(id, known)| {
            [id, self.short(id), &known.name, &self.label(id)].into_iter().any(is_near)
        });
        let near: Vec<&str> = near.map(|(id, _)| id.as_str()).collect();
        let is_pattern = text.contains('*');
        if near.is_empty() && !is_pattern && self.may_be_id(text) {
            return Ok(text.to_owned());
        }
        let mut message = nobody(text);
        if is_pattern {
            message += ". Wildcards are not supported here";
        }
        message += ". If this is the full id of an absent member, add --exact-id";
        if !near.is_empty() {
            message += &format!("\nDid you mean:{}", self.lines(&near));
        }
        Err(Failure::NotFound(message))
    }

    fn candidates(&self, text: &str, is_preferred: fn(MemberStatus) -> bool) -> Vec<&str> {
        let select = |fits: &dyn Fn(&str, &Known) -> bool| -> Vec<&str> {
            let fitting = self.by_id.iter().filter(|(id, known)| fits(id, known));
            fitting.map(|(id, _)| id.as_str()).collect()
        };
        // What a table shows as an id wins over a name, so that it always works.
        let shown = select(&|id, _| escape(self.short(id)) == text || self.label(id) == text);
        if !shown.is_empty() {
            return shown;
        }
        let address = text.parse::<SocketAddr>().ok();
        let is_named = |known: &Known| {
            let has_name = !text.is_empty() && (known.name == text || escape(&known.name) == text);
            has_name || (address.is_some() && known.address == address)
        };
        let has_preferred = self.by_id.values().any(|k| is_named(k) && is_preferred(k.status));
        // Only random ids have short forms: `web-1` must never mean `web-10`.
        let begins = |id: &str| {
            text.len() >= PREFIX_DIGITS_MIN && form(id) == Form::Random && id.starts_with(text)
        };
        select(&|id, known| {
            begins(id) || (is_named(known) && (!has_preferred || is_preferred(known.status)))
        })
    }

    fn may_be_id(&self, text: &str) -> bool {
        let like = form(text);
        like == Form::Random
            || self.by_id.keys().any(|id| form(id) == like && author::split(id).is_none())
    }

    fn ambiguous(&self, text: &str, ids: &[&str]) -> Failure {
        let (count, lines) = (ids.len(), self.lines(ids));
        Failure::Usage(format!("{text:?} matches {count} members. Use one of these ids:{lines}"))
    }

    /// A line for each candidate, to append to a message.
    fn lines(&self, ids: &[&str]) -> String {
        let mut message = String::new();
        for id in ids.iter().take(CANDIDATES_MAX) {
            let Known { name, status, .. } = &self.by_id[*id];
            let (short, name) = (escape(self.short(id)), escape(name));
            message += &format!("\n  {short}  {name}  {}", status.word());
        }
        if ids.len() > CANDIDATES_MAX {
            message += "\n  and more: see `members --all`";
        }
        message
    }
}

/// Says that a text matches no member, and where to look.
pub fn nobody(text: &str) -> String {
    format!("no member has the name, id or short id {text:?}: `members --all` lists them")
}

#[cfg(test)]
mod tests {
    use super::*;
    use MemberStatus::{Alive, Banned, Dead};

    fn id(start: &str) -> String {
        format!("{start:0<32}")
    }

    fn directory(members: &[(&str, &str, MemberStatus)]) -> Directory {
        let mut directory = Directory::default();
        members.iter().for_each(|(id, name, status)| directory.add(id, name, *status, None));
        directory
    }

    #[test]
    fn short_ids_are_unique_and_accepted() {
        let ids = [id("aaaaaaaa11"), id("aaaaaaaa12"), id("bbbb"), id("cccc"), "cccc0000".into()];
        let members = ids.each_ref().map(|id| (id.as_str(), "bbbb0000", Alive));
        let directory = directory(&members);
        let shorts = ids.each_ref().map(|id| directory.short(id));
        assert_eq!(shorts, ["aaaaaaaa11", "aaaaaaaa12", "bbbb0000", "cccc00000", "cccc0000"]);
        assert_eq!(shorts.map(|short| directory.resolve(short).unwrap()), ids);
        let Err(Failure::Usage(why)) = directory.resolve("aaaa") else { panic!("not refused") };
        assert!(why.contains("aaaaaaaa11") && why.contains("aaaaaaaa12"), "{why}");
    }

    #[test]
    fn id_wins_over_name_and_chosen_id_has_no_short_form() {
        let directory = directory(&[("a", "b", Alive), ("b", "c", Alive), ("web-10", "", Alive)]);
        let meant = ["b", "c", "web-1"].map(|text| directory.resolve(text).unwrap());
        assert_eq!(meant, ["b", "b", "web-1"]);
    }

    #[test]
    fn name_means_the_running_member_or_the_banned_one() {
        let directory = directory(&[
            ("old", "web", Dead),
            ("new", "web", Alive),
            ("bad", "db", Banned),
            ("good", "db", Alive),
        ]);
        assert_eq!(directory.resolve("web").unwrap(), "new");
        assert_eq!(directory.resolve_banned("db").unwrap(), "bad");
        assert!(matches!(directory.resolve("db"), Err(Failure::Usage(_))));
    }

    #[test]
    fn host_means_its_dead_workers_unless_a_member_has_that_name() {
        let mut directory = directory(&[("db", "db", Dead), ("job", "db/7", Dead)]);
        for (id, name, status, address) in [
            ("a", "web1/52", Dead, "10.0.0.1:4711"),
            ("b", "web1/53", Dead, "10.0.0.1:4712"),
            ("c", "web1/54", Alive, "10.0.0.1:4713"),
            ("d", "web10/52", Dead, "10.0.0.10:4711"),
        ] {
            directory.add(id, name, status, address.parse().ok());
        }
        assert_eq!(directory.dead_on_host("web1"), ["a", "b"]);
        assert_eq!(directory.dead_on_host("10.0.0.1"), ["a", "b"]);
        for other in ["db", "web", "web1/52", "10.0.0.2"] {
            assert!(directory.dead_on_host(other).is_empty(), "{other}");
        }
    }

    #[test]
    fn label_and_address_mean_the_member_and_slips_are_refused() {
        let (web, address) = (id("8329c4ed"), "127.0.0.1:4711");
        let mut directory = directory(&[("db-12", "", Alive)]);
        directory.add(&web, "web-2", Alive, address.parse().ok());
        directory.add("former", "", Dead, address.parse().ok());
        for text in ["web-2 (8329c4ed)", address] {
            assert_eq!(directory.resolve(text).unwrap(), web);
        }
        let slips =
            [("wbe-2", "web-2"), ("WEB-2", "web-2"), ("web-*", "web-2"), ("bd-12", "db-12")];
        for (text, meant) in slips.into_iter().chain([("x*", "Wildcards")]) {
            let Err(Failure::NotFound(why)) = directory.resolve(text) else { panic!("{text}") };
            assert!(why.contains(meant) && why.contains("--exact-id"), "{why}");
        }
        for absent in ["x", "web-3", "db-21"] {
            assert_eq!(directory.resolve(absent).unwrap(), absent);
        }
    }

    #[test]
    fn unknown_text_is_an_id_only_if_it_has_the_form_of_one() {
        let is_id = |directory: &Directory, text: &str| directory.resolve(text).is_ok();
        let random = directory(&[(&id("ab"), "web", Alive)]);
        assert!(is_id(&random, &id("cd")));
        assert!(!["wbe", "ab", "", "12345678"].iter().any(|text| is_id(&random, text)));
        let mixed = directory(&[(&id("ab"), "web", Alive), ("db-1", "", Alive)]);
        assert!(is_id(&mixed, "db-2") && !is_id(&mixed, "12345678"));
    }
}
