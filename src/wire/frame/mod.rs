//! The frames of a packet. [`Frame::decode`] is the only decoder of frames.
//!
//! A frame's number is never used for another frame. A receiver ignores frames with unknown
//! numbers, and unknown fields at the end of a frame, so that later versions can add both. Each
//! file has the frames of one room of the engine. They know only bytes and the types of `model`.

mod content;
mod copy;
mod fragment;
mod join;
mod lease;
mod messages;
mod part;
mod probe;
mod readable;
mod record;
mod refused;
mod rumor;
mod stage;
mod statement;
#[cfg(test)]
mod tests;
mod voters;
mod vouch;

pub use content::{Buckets, ContentQuery, ContentRow, ContentRows};
pub use copy::{CopyStep, Salt};
pub use fragment::{FRAGMENT_HEAD, FRAGMENTED_MAX, FRAGMENTS_MAX, Fragment, FragmentNack};
pub use join::{Challenge, Join, Observe};
pub use lease::{Lease, LeaseAnswer, LeaseStep, LeaseVerdict};
pub use messages::{Messages, MessagesAck};
pub use part::{PART_HEAD, Part};
pub use probe::{Accusation, Ping, PingReq};
pub use readable::Readable;
pub use record::{COUNTER_LIMIT, Record};
pub use refused::Refused;
pub use rumor::{Announcement, Batch, Claims, Group, Rumor, Segments};
pub use stage::{BootstrapVote, Search};
pub use statement::{DigestRow, Purpose, Statement};
pub use voters::{
    DelegatedVotes, RegistryReport, VotedLease, VoterIdentity, VotersStep, VotersUpdate,
};
pub use vouch::{SideQuery, Vouch, VouchQuery};

use super::codec::{Decoded, Malformed, Put, Reader};
use super::segment::Segment;
use crate::model::LifeId;

/// Maximum size in bytes of a frame without entries. It must fit a datagram.
const BODY_MAX: usize = 64 << 10;

macro_rules! frames {
    (metrics $label:literal) => {
        ($label, [
            concat!("frames_sent_", $label),
            concat!("frame_bytes_sent_", $label),
            concat!("frames_received_", $label),
        ])
    };
    ($($number:literal $kind:ident $label:literal $doc:literal,)*) => {
        /// Numbers of the frames.
        pub mod kind {
            $(#[doc = $doc] pub const $kind: u8 = $number;)*

            /// Number and name in metrics of each frame.
            pub const ALL: &[(u8, &str)] = &[$(($number, $label),)*];

            /// The name of each frame in the order of [`ALL`], and the flat names of its counters:
            /// sent, bytes sent, received. Unknown frames come first.
            pub const METRICS: &[(&str, [&str; 3])] =
                &[frames!(metrics "other"), $(frames!(metrics $label),)*];
        }
    };
}

frames! {
    1 JOIN "join" "A newcomer requests admission from the process at an address.",
    2 CHALLENGE "challenge" "Answers a first `JOIN`. The newcomer returns its token to prove its \
        address.",
    3 MEMBERS "members" "Records of members.",
    4 MEMBERS_REQUEST "members_request" "Lives whose records the sender requests.",
    5 STATEMENT "statement" "What the sender knows of members and holds of their entries.",
    6 SEGMENT "segment" "Entries of one owner.",
    7 WRONG_TARGET "wrong_target" "The address belongs to another life than the packet was for.",
    8 RUMOR "rumor" "Fresh entries, to be passed on within a range of the ring.",
    9 PING "ping" "A probe. The receiver answers with `ACK`.",
    10 ACK "ack" "Answers a `PING`, directly or through a relay.",
    11 PING_REQ "ping_req" "Requests that the receiver probes a member.",
    12 NACK "nack" "The target of a `PING_REQ` has not answered in time.",
    13 SUSPECT_QUERY "suspect_query" "The sender suspects a member. Requests that the receiver \
        probes it.",
    14 SUSPECT_VOTE "suspect_vote" "The sender cannot reach the suspect either.",
    15 CLAIMS "claims" "Fresh records, to be passed on within a range of the ring.",
    16 ANNOUNCEMENT "announcement" "The sender holds entries that the receiver can request.",
    17 COMPRESSED "compressed" "Other frames, compressed with LZ4. On streams only, and never \
        nested.",
    18 BUSY "busy" "The sender serves as many streams as it may. Names a member to ask instead, \
        or 0.",
    19 BUCKETS "buckets" "Sums of fingerprints over ranges of lives.",
    20 CONTENT "content" "Checks whether equal sequence numbers stand for equal entries.",
    21 CONTENT_ROWS "content_rows" "Checksums of single owners' entries.",
    22 PADDING "padding" "No meaning. Makes a packet larger, so that the answer may be as large.",
    23 TRANSFER_BEGIN "transfer_begin" "The sender begins to send entries on a stream.",
    24 PROVE "prove" "Asks the receiver to return a token, which proves its address.",
    25 PROOF "proof" "Returns the token of a `PROVE`.",
    26 PART "part" "A part of a value that is too large for one packet.",
    27 OBSERVE "observe" "An observer requests to be served by the process at an address.",
    28 CLUSTER "cluster" "Requests the name of the cluster at an address, or returns it.",
    29 BATCH "batch" "Fresh entries of several owners, to be passed on or collected.",
    30 BATCH_ACK "batch_ack" "Acknowledges a `BATCH`.",
    31 GROUP "group" "Fresh records of many members, to be passed on or collected.",
    32 GROUP_ACK "group_ack" "Acknowledges a `GROUP`.",
    33 VOUCH_QUERY "vouch_query" "Requests which of many lives the receiver holds to be alive.",
    34 VOUCH "vouch" "Answers a `VOUCH_QUERY` or a `SIDE_QUERY`.",
    35 SIDE_QUERY "side_query" "Requests in which ranges the receiver holds a side to be alive.",
    36 REFUSED "refused" "Entries that the receiver lacks, and that the sender does not keep.",
    37 ORPHANS "orphans" "Records of departed members whose journals the sender holds.",
    38 WITHHOLDING "withholding" "The sender cannot read all that it holds of the receiver.",
    39 READABLE_QUERY "readable_query" "Requests which entries of the sender the receiver can read.",
    40 READABLE "readable" "Answers a `READABLE_QUERY`.",
    43 SALT "salt" "A packet of the receiver counts as a replay. States its latest salt.",
    44 COPY "copy" "Settles which of two processes with one life stays.",
    45 LEASE "lease" "A candidate requests a lease, renews it, or gives it back.",
    46 LEASE_ANSWER "lease_answer" "Answers a `LEASE`.",
    47 MESSAGES "messages" "Bytes of the sender's messages, requests and replies.",
    48 MESSAGES_ACK "messages_ack" "Acknowledges `MESSAGES`.",
    49 VOTED_LEASE "voted_lease" "A `LEASE` with the voter configuration of an automatic quorum.",
    50 VOTERS "voters" "Exchanges the voter configuration of an election.",
    51 BOOTSTRAP_VOTE "bootstrap_vote" "An unsynced member states whether its group may bootstrap.",
    52 FRAGMENT "fragment" "A part of a frame that is too large for one datagram.",
    53 FRAGMENT_NACK "fragment_nack" "Lists the missing fragments of a frame.",
    54 DELEGATIONS "delegations" "Names the voters that cast the votes of leaving voters.",
    55 LOG_END "log_end" "The entries that follow omit keys that may have a later number.",
    63 DEATHS "deaths" "Records of members that died before the receiver joined.",
}

/// A decoded frame.
#[derive(Clone, Debug)]
pub enum Frame<'a> {
    /// See [`kind::JOIN`].
    Join(Join),
    /// See [`kind::CHALLENGE`].
    Challenge(Challenge),
    /// See [`kind::MEMBERS`].
    Members(Vec<Record>),
    /// See [`kind::MEMBERS_REQUEST`].
    MembersRequest(Vec<LifeId>),
    /// See [`kind::STATEMENT`].
    Statement(Statement),
    /// See [`kind::SEGMENT`].
    Segment(Segment<'a>),
    /// See [`kind::WRONG_TARGET`]: the life that the packet was for, and the token of the `PROVE`
    /// in that packet; 0 if it had none.
    WrongTarget(LifeId, u64),
    /// See [`kind::RUMOR`].
    Rumor(Rumor<'a>),
    /// See [`kind::PING`].
    Ping(Ping),
    /// See [`kind::ACK`].
    Ack(Ping),
    /// See [`kind::PING_REQ`].
    PingReq(PingReq),
    /// See [`kind::NACK`]: number of the probe.
    Nack(u32),
    /// See [`kind::SUSPECT_QUERY`].
    SuspectQuery(Accusation),
    /// See [`kind::SUSPECT_VOTE`].
    SuspectVote(Accusation),
    /// See [`kind::CLAIMS`].
    Claims(Claims),
    /// See [`kind::ANNOUNCEMENT`].
    Announcement(Announcement),
    /// See [`kind::COMPRESSED`]: the compressed frames; see [`super::compress::decompress`].
    Compressed(&'a [u8]),
    /// See [`kind::BUSY`]: the member to ask instead.
    Busy(LifeId),
    /// See [`kind::BUCKETS`].
    Buckets(Buckets),
    /// See [`kind::CONTENT`].
    Content(ContentQuery),
    /// See [`kind::CONTENT_ROWS`].
    ContentRows(ContentRows),
    /// See [`kind::PADDING`]: size in bytes.
    Padding(usize),
    /// See [`kind::TRANSFER_BEGIN`]: the owner, and the last number that is under way; 0 if the
    /// entries come as datagrams after all.
    TransferBegin(LifeId, u64),
    /// See [`kind::LOG_END`]: the owner, and the highest number that such a key may have.
    LogEnd(LifeId, u64),
    /// See [`kind::PROVE`]: the token.
    Prove(u64),
    /// See [`kind::PROOF`]: the token.
    Proof(u64),
    /// See [`kind::PART`].
    Part(Part<'a>),
    /// See [`kind::OBSERVE`].
    Observe(Observe),
    /// See [`kind::CLUSTER`]: the name; empty in a request.
    Cluster(String),
    /// See [`kind::BATCH`].
    Batch(Batch<'a>),
    /// See [`kind::BATCH_ACK`]: id of the batch.
    BatchAck(u32),
    /// See [`kind::GROUP`].
    Group(Group),
    /// See [`kind::GROUP_ACK`]: id of the group.
    GroupAck(u32),
    /// See [`kind::VOUCH_QUERY`].
    VouchQuery(VouchQuery),
    /// See [`kind::VOUCH`].
    Vouch(Vouch),
    /// See [`kind::SIDE_QUERY`].
    SideQuery(SideQuery),
    /// See [`kind::REFUSED`].
    Refused(Refused),
    /// See [`kind::ORPHANS`].
    Orphans(Vec<Record>),
    /// See [`kind::DEATHS`].
    Deaths(Vec<Record>),
    /// See [`kind::WITHHOLDING`].
    Withholding,
    /// See [`kind::READABLE_QUERY`]: the number above which the answer begins.
    ReadableQuery(u64),
    /// See [`kind::READABLE`].
    Readable(Readable),
    /// See [`kind::SALT`].
    Salt(Salt),
    /// See [`kind::COPY`].
    Copy(CopyStep),
    /// See [`kind::LEASE`].
    Lease(Lease),
    /// See [`kind::LEASE_ANSWER`].
    LeaseAnswer(LeaseAnswer),
    /// See [`kind::MESSAGES`].
    Messages(Messages<'a>),
    /// See [`kind::MESSAGES_ACK`].
    MessagesAck(MessagesAck),
    /// See [`kind::VOTED_LEASE`].
    VotedLease(Box<VotedLease>),
    /// See [`kind::VOTERS`].
    Voters(Box<VotersUpdate>),
    /// See [`kind::BOOTSTRAP_VOTE`].
    BootstrapVote(BootstrapVote),
    /// See [`kind::FRAGMENT`].
    Fragment(Fragment<'a>),
    /// See [`kind::FRAGMENT_NACK`].
    FragmentNack(FragmentNack),
    /// See [`kind::DELEGATIONS`].
    Delegations(Box<DelegatedVotes>),
    /// A frame of a later version.
    Unknown(u8),
}

impl<'a> Frame<'a> {
    /// Decodes the body of a frame. Total: any bytes give a frame or an error.
    pub fn decode(kind: u8, body: &'a [u8]) -> Decoded<Frame<'a>> {
        let r = &mut Reader::new(body);
        Ok(match kind {
            kind::SEGMENT => Frame::Segment(Segment::decode(body)?),
            kind::PART => Frame::Part(Part::read(r)?),
            kind::COMPRESSED => Frame::Compressed(body),
            kind::JOIN..=kind::PROOF | kind::OBSERVE..=kind::READABLE if body.len() > BODY_MAX => {
                return Err(Malformed);
            }
            kind::JOIN => Frame::Join(Join::read(r)?),
            kind::CHALLENGE => Frame::Challenge(Challenge::read(r)?),
            kind::MEMBERS => Frame::Members(Record::read_all(r)?),
            kind::MEMBERS_REQUEST => Frame::MembersRequest(read_lives(r)?),
            kind::STATEMENT => Frame::Statement(Statement::read(r)?),
            kind::WRONG_TARGET => {
                Frame::WrongTarget(r.life()?, if r.is_empty() { 0 } else { r.u64()? })
            }
            kind::RUMOR => Frame::Rumor(Rumor::read(r)?),
            kind::PING => Frame::Ping(Ping::read(r)?),
            kind::ACK => Frame::Ack(Ping::read(r)?),
            kind::PING_REQ => Frame::PingReq(PingReq::read(r)?),
            kind::NACK => Frame::Nack(r.u32()?),
            kind::SUSPECT_QUERY => Frame::SuspectQuery(Accusation::read(r)?),
            kind::SUSPECT_VOTE => Frame::SuspectVote(Accusation::read(r)?),
            kind::CLAIMS => Frame::Claims(Claims::read(r)?),
            kind::ANNOUNCEMENT => Frame::Announcement(Announcement::read(r)?),
            kind::BUSY => Frame::Busy(r.life()?),
            kind::BUCKETS => Frame::Buckets(Buckets::read(r)?),
            kind::CONTENT => Frame::Content(ContentQuery::read(r)?),
            kind::CONTENT_ROWS => Frame::ContentRows(ContentRows::read(r)?),
            kind::PADDING => Frame::Padding(body.len()),
            kind::TRANSFER_BEGIN => Frame::TransferBegin(r.life()?, r.varint()?),
            kind::LOG_END => Frame::LogEnd(r.life()?, r.varint()?),
            kind::PROVE => Frame::Prove(r.u64()?),
            kind::PROOF => Frame::Proof(r.u64()?),
            kind::OBSERVE => Frame::Observe(Observe::read(r)?),
            kind::CLUSTER => {
                Frame::Cluster(String::from_utf8(body.to_vec()).map_err(|_| Malformed)?)
            }
            kind::BATCH => Frame::Batch(Batch::read(r)?),
            kind::BATCH_ACK => Frame::BatchAck(r.u32()?),
            kind::GROUP => Frame::Group(Group::read(r)?),
            kind::GROUP_ACK => Frame::GroupAck(r.u32()?),
            kind::VOUCH_QUERY => Frame::VouchQuery(VouchQuery::read(r)?),
            kind::VOUCH => Frame::Vouch(Vouch::read(r)?),
            kind::SIDE_QUERY => Frame::SideQuery(SideQuery::read(r)?),
            kind::REFUSED => Frame::Refused(Refused::read(r)?),
            kind::DEATHS => Frame::Deaths(Record::read_all(r)?),
            kind::ORPHANS => Frame::Orphans(Record::read_all(r)?),
            kind::WITHHOLDING => Frame::Withholding,
            kind::READABLE_QUERY => Frame::ReadableQuery(r.varint()?),
            kind::READABLE => Frame::Readable(Readable::read(r)?),
            kind::SALT => Frame::Salt(Salt::read(r)?),
            kind::COPY => Frame::Copy(CopyStep::read(r)?),
            kind::LEASE => Frame::Lease(Lease::read(r)?),
            kind::LEASE_ANSWER => Frame::LeaseAnswer(LeaseAnswer::read(r)?),
            kind::MESSAGES => Frame::Messages(Messages::read(r)?),
            kind::MESSAGES_ACK => Frame::MessagesAck(MessagesAck::read(r)?),
            kind::VOTED_LEASE => Frame::VotedLease(Box::new(VotedLease::read(r)?)),
            kind::VOTERS => Frame::Voters(Box::new(VotersUpdate::read(r)?)),
            kind::BOOTSTRAP_VOTE => Frame::BootstrapVote(BootstrapVote::read(r)?),
            kind::FRAGMENT => Frame::Fragment(Fragment::read(r)?),
            kind::FRAGMENT_NACK => Frame::FragmentNack(FragmentNack::read(r)?),
            kind::DELEGATIONS => Frame::Delegations(Box::new(DelegatedVotes::read(r)?)),
            unknown => Frame::Unknown(unknown),
        })
    }

    /// The frame's number.
    pub fn kind(&self) -> u8 {
        match self {
            Frame::Join(_) => kind::JOIN,
            Frame::Challenge(_) => kind::CHALLENGE,
            Frame::Members(_) => kind::MEMBERS,
            Frame::MembersRequest(_) => kind::MEMBERS_REQUEST,
            Frame::Statement(_) => kind::STATEMENT,
            Frame::Segment(_) => kind::SEGMENT,
            Frame::WrongTarget(..) => kind::WRONG_TARGET,
            Frame::Rumor(_) => kind::RUMOR,
            Frame::Ping(_) => kind::PING,
            Frame::Ack(_) => kind::ACK,
            Frame::PingReq(_) => kind::PING_REQ,
            Frame::Nack(_) => kind::NACK,
            Frame::SuspectQuery(_) => kind::SUSPECT_QUERY,
            Frame::SuspectVote(_) => kind::SUSPECT_VOTE,
            Frame::Claims(_) => kind::CLAIMS,
            Frame::Announcement(_) => kind::ANNOUNCEMENT,
            Frame::Compressed(_) => kind::COMPRESSED,
            Frame::Busy(_) => kind::BUSY,
            Frame::Buckets(_) => kind::BUCKETS,
            Frame::Content(_) => kind::CONTENT,
            Frame::ContentRows(_) => kind::CONTENT_ROWS,
            Frame::Padding(_) => kind::PADDING,
            Frame::TransferBegin(..) => kind::TRANSFER_BEGIN,
            Frame::LogEnd(..) => kind::LOG_END,
            Frame::Prove(_) => kind::PROVE,
            Frame::Proof(_) => kind::PROOF,
            Frame::Part(_) => kind::PART,
            Frame::Observe(_) => kind::OBSERVE,
            Frame::Cluster(_) => kind::CLUSTER,
            Frame::Batch(_) => kind::BATCH,
            Frame::BatchAck(_) => kind::BATCH_ACK,
            Frame::Group(_) => kind::GROUP,
            Frame::GroupAck(_) => kind::GROUP_ACK,
            Frame::VouchQuery(_) => kind::VOUCH_QUERY,
            Frame::Vouch(_) => kind::VOUCH,
            Frame::SideQuery(_) => kind::SIDE_QUERY,
            Frame::Refused(_) => kind::REFUSED,
            Frame::Deaths(_) => kind::DEATHS,
            Frame::Orphans(_) => kind::ORPHANS,
            Frame::Withholding => kind::WITHHOLDING,
            Frame::ReadableQuery(_) => kind::READABLE_QUERY,
            Frame::Readable(_) => kind::READABLE,
            Frame::Salt(_) => kind::SALT,
            Frame::Copy(_) => kind::COPY,
            Frame::Lease(_) => kind::LEASE,
            Frame::LeaseAnswer(_) => kind::LEASE_ANSWER,
            Frame::Messages(_) => kind::MESSAGES,
            Frame::MessagesAck(_) => kind::MESSAGES_ACK,
            Frame::VotedLease(_) => kind::VOTED_LEASE,
            Frame::Voters(_) => kind::VOTERS,
            Frame::BootstrapVote(_) => kind::BOOTSTRAP_VOTE,
            Frame::Fragment(_) => kind::FRAGMENT,
            Frame::FragmentNack(_) => kind::FRAGMENT_NACK,
            Frame::Delegations(_) => kind::DELEGATIONS,
            Frame::Unknown(kind) => *kind,
        }
    }

    /// Encodes the body.
    pub fn encode(&self) -> Vec<u8> {
        // Enough for probes and acknowledgements, which would otherwise grow several times.
        let mut out = Vec::with_capacity(64);
        match self {
            Frame::Join(join) => join.put(&mut out),
            Frame::Challenge(challenge) => challenge.put(&mut out),
            Frame::Members(records) | Frame::Orphans(records) | Frame::Deaths(records) => {
                records.iter().for_each(|record| record.put(&mut out))
            }
            Frame::MembersRequest(lives) => {
                lives.iter().for_each(|life| out.extend_from_slice(&life.to_le_bytes()))
            }
            Frame::Statement(statement) => statement.put(&mut out),
            Frame::Segment(segment) => out.extend_from_slice(segment.bytes()),
            Frame::WrongTarget(life, token) => {
                out.extend_from_slice(&life.to_le_bytes());
                if *token != 0 {
                    out.extend_from_slice(&token.to_le_bytes());
                }
            }
            Frame::Busy(life) => out.extend_from_slice(&life.to_le_bytes()),
            Frame::Rumor(rumor) => out = Rumor::encode(rumor.range, rumor.segment.bytes()),
            Frame::Ping(ping) | Frame::Ack(ping) => ping.put(&mut out),
            Frame::PingReq(request) => request.put(&mut out),
            Frame::Nack(seq) => out.extend_from_slice(&seq.to_le_bytes()),
            Frame::SuspectQuery(accusation) | Frame::SuspectVote(accusation) => {
                accusation.put(&mut out)
            }
            Frame::Claims(claims) => claims.put(&mut out),
            Frame::Announcement(announcement) => announcement.put(&mut out),
            Frame::Compressed(body) => out.extend_from_slice(body),
            Frame::Buckets(buckets) => buckets.put(&mut out),
            Frame::Content(query) => query.put(&mut out),
            Frame::ContentRows(rows) => rows.put(&mut out),
            Frame::Padding(size) => out.resize(*size, 0),
            Frame::TransferBegin(owner, to) | Frame::LogEnd(owner, to) => {
                out.extend_from_slice(&owner.to_le_bytes());
                out.put_varint(*to);
            }
            Frame::Prove(token) | Frame::Proof(token) => {
                out.extend_from_slice(&token.to_le_bytes())
            }
            Frame::Part(part) => {
                out = Part::encode(part.offset, part.total, part.segment.bytes(), part.bytes);
            }
            Frame::Observe(observe) => observe.put(&mut out),
            Frame::Cluster(name) => out.extend_from_slice(name.as_bytes()),
            Frame::Batch(batch) => {
                out = Batch::encode(batch.id, batch.range, batch.segments.bytes())
            }
            Frame::Group(group) => group.put(&mut out),
            Frame::VouchQuery(query) => query.put(&mut out),
            Frame::SideQuery(query) => query.put(&mut out),
            Frame::Refused(refused) => refused.put(&mut out),
            Frame::Vouch(vouch) => vouch.put(&mut out),
            Frame::BatchAck(id) | Frame::GroupAck(id) => out.extend_from_slice(&id.to_le_bytes()),
            Frame::ReadableQuery(from) => out.put_varint(*from),
            Frame::Readable(readable) => readable.put(&mut out),
            Frame::Salt(salt) => salt.put(&mut out),
            Frame::Copy(step) => step.put(&mut out),
            Frame::Lease(lease) => lease.put(&mut out),
            Frame::LeaseAnswer(answer) => answer.put(&mut out),
            Frame::Messages(messages) => messages.put(&mut out),
            Frame::MessagesAck(ack) => ack.put(&mut out),
            Frame::VotedLease(lease) => lease.put(&mut out),
            Frame::Voters(update) => update.put(&mut out),
            Frame::BootstrapVote(vote) => vote.put(&mut out),
            Frame::Fragment(fragment) => fragment.put(&mut out),
            Frame::FragmentNack(nack) => nack.put(&mut out),
            Frame::Delegations(votes) => votes.put(&mut out),
            Frame::Withholding => out.push(0), // flags of later versions
            Frame::Unknown(_) => {}
        }
        out
    }
}

fn read_lives(r: &mut Reader<'_>) -> Decoded<Vec<LifeId>> {
    let mut lives = Vec::with_capacity(r.len() / 8);
    while !r.is_empty() {
        lives.push(r.life()?);
    }
    Ok(lives)
}
