//! Describes each frame of a packet in one line, without tokens, hashes and other random numbers.

use cluster_gossip::model::{JoinStage, LifeId, Voters};
use cluster_gossip::wire::compress::decompress;
use cluster_gossip::wire::frame::{self, DigestRow, Frame, Lease, LeaseStep, Record, Statement};
use cluster_gossip::wire::packet;
use cluster_gossip::wire::segment::Segment;
use gossip_sim::world::{Sent, World};

/// Maximum size in bytes of decompressed frames.
const PLAIN_MAX: usize = 1 << 20;

pub(super) fn lines(world: &World, sent: &Sent) -> Vec<String> {
    let sender = &world.nodes[sent.sender].id;
    let receiver = world.at(sent.to).map_or("?", |node| &world.nodes[node].id);
    let arrow = if sent.is_stream { "=>" } else { "->" };
    let (_, frames) = packet::open(&sent.bytes, packet::cluster_tag(&world.base.cluster)).unwrap();
    describe(frames).iter().map(|text| format!("{sender} {arrow} {receiver}  {text}")).collect()
}

fn describe(frames: packet::Frames<'_>) -> Vec<String> {
    let mut lines = Vec::new();
    for (kind, body) in frames.map(Result::unwrap) {
        match Frame::decode(kind, body).unwrap() {
            // The failure detector's probes run all the time, whatever a transcript is about.
            Frame::Ping(_) | Frame::Ack(_) | Frame::Padding(_) => {}
            Frame::Compressed(body) => {
                lines.extend(describe(packet::frames(&decompress(body, PLAIN_MAX).unwrap())));
            }
            frame => {
                let (_, name) = frame::kind::ALL.iter().find(|known| known.0 == kind).unwrap();
                let line = format!("{} {}", name.to_uppercase(), details(&frame));
                lines.push(line.trim_end().to_owned());
            }
        }
    }
    lines
}

fn details(frame: &Frame<'_>) -> String {
    match frame {
        Frame::Join(join) if join.token == 0 => format!("{}, no token", record(&join.record)),
        Frame::Join(join) => format!("{}, with the token", record(&join.record)),
        Frame::Members(records) | Frame::Orphans(records) | Frame::Deaths(records) => {
            list(records.iter().map(record))
        }
        Frame::Claims(claims) => list(claims.records.iter().map(record)),
        Frame::MembersRequest(lives) => instances(lives),
        Frame::Statement(body) => statement(body),
        Frame::Segment(body) => segment(body),
        Frame::Rumor(rumor) => segment(&rumor.segment),
        Frame::Readable(readable) => format!("up to #{}", readable.range.1),
        Frame::Lease(body) => lease(body),
        Frame::VotedLease(body) => format!("{}, {}", lease(&body.lease), voters(&body.voters)),
        Frame::LeaseAnswer(answer) => format!("{} round {}", word(answer.verdict), answer.round),
        Frame::Voters(update) => format!("{}, {}", word(update.step), voters(&update.voters)),
        _ => String::new(),
    }
}

fn word(variant: impl std::fmt::Debug) -> String {
    format!("{variant:?}").to_lowercase()
}

fn list(items: impl Iterator<Item = String>) -> String {
    items.collect::<Vec<_>>().join(", ")
}

/// The session replaces instance IDs with node names.
fn instances(lives: &[LifeId]) -> String {
    list(lives.iter().map(|life| format!("{life:?}")))
}

fn record(record: &Record) -> String {
    let stage = if record.stage == JoinStage::Synced { "" } else { " (not synced)" };
    format!("{} {}{stage}", record.id, record.status.word())
}

fn statement(statement: &Statement) -> String {
    let row =
        |row: &DigestRow| format!("{:?} {} #{}", row.nonce, row.status.word(), row.held.watermark);
    match (statement.rows.is_empty(), statement.digest) {
        (true, Some(_)) => format!("{}: digest", word(statement.purpose)),
        (true, None) => word(statement.purpose),
        (false, _) => {
            format!("{}: {}", word(statement.purpose), list(statement.rows.iter().map(row)))
        }
    }
}

fn segment(segment: &Segment<'_>) -> String {
    let entries = segment.entries().map(|entry| {
        format!("#{} {}{}", entry.seq, entry.key, if entry.deleted { " deleted" } else { "" })
    });
    format!("of {:?}: {}", segment.head.owner, list(entries))
}

fn lease(lease: &Lease) -> String {
    match lease.step {
        LeaseStep::Release => format!("release round {}", lease.round),
        step => format!("{} round {}, term {}", word(step), lease.round, lease.term),
    }
}

fn voters(voters: &Voters) -> String {
    match (&voters.current[..], &voters.next[..]) {
        ([], _) => "no voters".to_owned(),
        (current, []) => format!("voters [{}]", instances(current)),
        (current, next) => format!("voters [{}] and [{}]", instances(current), instances(next)),
    }
}
