//! Look-ups at a name server of the test, on loopback.

use std::io::{Read, Write};
use std::net::{TcpListener, UdpSocket};

use simple_dns::rdata::{CNAME, SRV};
use simple_dns::{CLASS, PacketFlag, ResourceRecord};

use super::*;
use crate::config::address::HostPort;
use crate::runtime::net::seeds::list::Listed;

fn name(text: &str) -> Name<'static> {
    Name::new(text).unwrap().into_owned()
}

fn record(of: &str, data: RData<'static>) -> ResourceRecord<'static> {
    ResourceRecord::new(name(of), CLASS::IN, 5, data)
}

fn srv(of: &str, target: &str, port: u16) -> ResourceRecord<'static> {
    record(of, RData::SRV(SRV { priority: 0, weight: 0, port, target: name(target) }))
}

/// The whole answer to a question.
fn reply(query: &[u8]) -> Packet<'_> {
    let mut packet = Packet::parse(query).unwrap().into_reply();
    let asked = packet.questions[0].qname.to_string();
    let alias = |to| record(&asked, RData::CNAME(CNAME(name(to))));
    match asked.as_str() {
        "few.shop.test" => {
            packet.answers =
                vec![srv("FEW.shop.test", "a.test", 1), srv("other.test", "x.test", 2)];
            packet.answers.extend([srv(&asked, "b.test", 0), srv(&asked, "", 3)]);
            let a = RData::A(std::net::Ipv4Addr::new(127, 0, 0, 9).into());
            packet.additional_records.push(record("A.test", a));
        }
        "many.test" => packet.answers = (1..=200).map(|i| srv(&asked, "a.test", i)).collect(),
        "pods.test" => {
            let pod = |n| record(&asked, RData::A(std::net::Ipv4Addr::new(127, 0, 0, n).into()));
            packet.answers = (1..=20).map(pod).collect();
        }
        "v4.shop.test" if packet.questions[0].qtype == TYPE::AAAA.into() => {
            *packet.rcode_mut() = RCODE::ServerFailure;
        }
        "v4.shop.test" => {
            let address = std::net::Ipv4Addr::new(127, 0, 0, 9);
            packet.answers.push(record(&asked, RData::A(address.into())));
        }
        "alias.test" => packet.answers.push(alias("few.shop.test")),
        "circle.test" => packet.answers.push(alias("circle.test")),
        "few.broken.test" => *packet.rcode_mut() = RCODE::ServerFailure,
        _ => *packet.rcode_mut() = RCODE::NameError,
    }
    packet
}

/// Starts a name server. Before each answer it sends garbage, and answers with another id and to
/// another question. Without `has_tcp` it closes connections at once.
fn server(has_tcp: bool) -> SocketAddr {
    let both = || {
        let udp = UdpSocket::bind("127.0.0.1:0").ok()?;
        Some((TcpListener::bind(udp.local_addr().ok()?).ok()?, udp))
    };
    let (tcp, udp) = std::iter::repeat_with(both).flatten().next().unwrap();
    let address = udp.local_addr().unwrap();
    std::thread::spawn(move || {
        let mut query = [0; 512];
        while let Ok((size, from)) = udp.recv_from(&mut query) {
            let mut packet = reply(&query[..size]);
            if packet.answers.len() > 10 {
                packet.answers.truncate(10);
                packet.set_flags(PacketFlag::TRUNCATION);
            }
            let mut wrong = [packet.clone(), packet.clone()];
            wrong[0].set_id(!packet.id());
            wrong[1].questions[0].qname = name("other.test");
            udp.send_to(b"\xff", from).unwrap();
            for mut wrong in wrong {
                wrong.answers.clear();
                wrong.remove_flags(PacketFlag::TRUNCATION);
                udp.send_to(&wrong.build_bytes_vec().unwrap(), from).unwrap();
            }
            udp.send_to(&packet.build_bytes_vec_compressed().unwrap(), from).unwrap();
        }
    });
    std::thread::spawn(move || {
        for mut stream in tcp.incoming().flatten().filter(|_| has_tcp) {
            let mut length = [0; 2];
            stream.read_exact(&mut length).unwrap();
            let mut query = vec![0; u16::from_be_bytes(length).into()];
            stream.read_exact(&mut query).unwrap();
            let answer = reply(&query).build_bytes_vec_compressed().unwrap();
            stream.write_all(&(answer.len() as u16).to_be_bytes()).unwrap();
            stream.write_all(&answer).unwrap();
        }
    });
    address
}

fn resolver(servers: &[SocketAddr]) -> Resolver {
    let text = b"search broken.test none.test shop.test\noptions ndots:2 timeout:30 unknown\n";
    Resolver { servers: servers.into(), ..Resolver::new(text) }
}

#[test]
fn full_names_follow_ndots() {
    let resolver = Resolver::new(b"nonsense\nsearch a. . b\noptions ndots:2\nnameserver ::1\n");
    assert_eq!(resolver.servers, ["[::1]:53".parse().unwrap()]);
    assert_eq!(resolver.full_names("x.y"), ["x.y.a", "x.y.b", "x.y"]);
    assert_eq!(resolver.full_names("x.y.z"), ["x.y.z", "x.y.z.a", "x.y.z.b"]);
    assert_eq!(resolver.full_names("x."), ["x"]);
}

#[test]
fn search_passes_failures_and_aliases_and_takes_only_what_it_asked_for() {
    let mut resolver = resolver(&[server(true)]);
    let host = |text| HostPort::parse(text).unwrap();
    let expected = [
        Listed { host: host("a.test.:1"), ips: vec![[127, 0, 0, 9].into()] },
        Listed { host: host("b.test."), ips: Vec::new() },
    ];
    for asked in ["few", "few.shop.test", "alias.test"] {
        let list = resolver.search(asked).unwrap();
        assert_eq!(list.hosts, expected, "{asked}");
        assert_eq!(list.faults.text().unwrap(), "the target \".\" is not a valid host");
    }
    for (asked, why) in [
        ("nothing", "no SRV records"),
        ("circle.test.", "aliases"),
        ("few.broken.test.", "name server 127.0.0.1: it returned ServerFailure"),
    ] {
        let error = resolver.search(asked).unwrap_err();
        assert!(error.contains(why), "{asked}: {error}");
    }
}

#[test]
fn addresses_count_with_their_ttl_although_the_query_for_ipv6_fails() {
    let mut resolver = Resolver { kinds: &[TYPE::A, TYPE::AAAA], ..resolver(&[server(true)]) };
    let list = resolver.search("v4").unwrap();
    assert_eq!((list.hosts.len(), list.ttl), (1, Some(Duration::from_secs(5))));
}

#[test]
fn cut_answer_is_repeated_over_tcp_or_used_as_it_is() {
    for (has_tcp, count) in [(true, 200), (false, 10)] {
        let list = resolver(&[server(has_tcp)]).search("many.test.").unwrap();
        assert_eq!((list.hosts.len(), list.faults.text().is_none()), (count, has_tcp));
    }
}

#[test]
fn silent_server_is_passed_and_comes_last_then() {
    let silent = UdpSocket::bind("127.0.0.1:0").unwrap();
    let servers = [silent.local_addr().unwrap(), server(true)];
    let mut resolver = resolver(&servers);
    (resolver.config.timeout, resolver.config.attempts) = (1, ATTEMPTS_MAX);
    assert!(resolver.search("few.shop.test").is_ok());
    assert_eq!(resolver.servers, [servers[1], servers[0]]);
}

/// Starts a UDP server. `edit` gets each usual reply and whether the query had EDNS, and returns
/// whether to send the reply.
fn scripted(edit: fn(&mut Packet<'_>, bool) -> bool) -> SocketAddr {
    let udp = UdpSocket::bind("127.0.0.1:0").unwrap();
    let address = udp.local_addr().unwrap();
    std::thread::spawn(move || {
        let mut query = [0; 512];
        while let Ok((size, from)) = udp.recv_from(&mut query) {
            let mut packet = reply(&query[..size]);
            if edit(&mut packet, Packet::parse(&query[..size]).unwrap().opt().is_some()) {
                udp.send_to(&packet.build_bytes_vec_compressed().unwrap(), from).unwrap();
            }
        }
    });
    address
}

#[test]
fn edns_is_used_unless_the_server_rejects_it() {
    let modern = scripted(|packet, has_edns| {
        packet.answers.truncate(if has_edns { 40 } else { 3 });
        true
    });
    let old = scripted(|packet, has_edns| {
        packet.answers.truncate(5);
        *packet.rcode_mut() = if has_edns { RCODE::FormatError } else { RCODE::NoError };
        true
    });
    for (server, count) in [(modern, 40), (old, 5)] {
        let mut resolver = resolver(&[server]);
        resolver.config.attempts = 1;
        assert_eq!(resolver.search("many.test.").unwrap().hosts.len(), count);
    }
}

#[test]
fn timeout_does_not_fall_through_to_the_next_search_domain() {
    let server = scripted(|packet, _| packet.questions[0].qname != name("few.broken.test"));
    let mut resolver = resolver(&[server]);
    (resolver.config.timeout, resolver.config.attempts) = (1, 1);
    assert!(resolver.search("few").unwrap_err().contains("no answer"));
}

#[test]
fn server_without_recursion_is_skipped() {
    let referring = scripted(|packet, _| {
        packet.answers.clear();
        true
    });
    assert!(resolver(&[referring, server(true)]).search("few.shop.test.").is_ok());
}

#[test]
fn address_lookup_reports_the_ttl_and_a_truncation() {
    for has_tcp in [true, false] {
        let kinds = &[TYPE::A, TYPE::AAAA];
        let list = Resolver { kinds, ..resolver(&[server(has_tcp)]) }.search("pods.test.").unwrap();
        assert_eq!(list.ttl, Some(Duration::from_secs(5)));
        assert_eq!(list.hosts.len() == 20, has_tcp);
        assert_eq!(list.faults.text().is_none(), has_tcp);
    }
}
