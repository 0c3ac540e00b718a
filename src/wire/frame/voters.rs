//! The frames of elections with an automatic quorum, which carry a voter configuration.

use std::net::SocketAddr;
use std::time::Duration;

use super::{COUNTER_LIMIT, Decoded, Lease, Malformed, Put, Reader};
use crate::model::{Delegation, LifeId, MemberId, VOTERS_MAX, Voters, VotersVersion};

/// Body of `VOTED_LEASE`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VotedLease {
    /// The request or release.
    pub lease: Lease,
    /// The sender's configuration.
    pub voters: Voters,
}

/// Why a member sends its configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VotersStep {
    /// It wants the receiver's configuration in return.
    Query = 0,
    /// It answers a query, or rejects a request that has an older configuration.
    Reply = 1,
    /// It is leaving the cluster, holds no lease, and will never request or grant one again.
    Retire = 2,
}

/// Body of `VOTERS`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VotersUpdate {
    /// Name of the election.
    pub name: String,
    /// Why it is sent.
    pub step: VotersStep,
    /// The sender's configuration.
    pub voters: Voters,
    /// One bit per voter, in the order of [`Voters::iter`]: it has terminated.
    pub terminated: u64,
    /// The same for the terminated voters whose leases have ended too.
    pub expired: u64,
    /// Who some of the other voters are.
    pub identities: Vec<VoterIdentity>,
    /// Present if the sender obeys a registry.
    pub registry: Option<RegistryReport>,
}

/// What the sender of `VOTERS` knows from its registry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RegistryReport {
    /// The hash of the registry's name.
    pub name_hash: u64,
    /// The sender is a serving voter that the registry does not keep out of the election.
    pub is_sponsor: bool,
    /// One bit per identity in the frame: that voter obeys the same registry.
    pub obeying: u64,
    /// The same for the voters that the registry has listed at that address.
    pub listed: u64,
}

/// Body of `DELEGATIONS`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DelegatedVotes {
    /// Name of the election.
    pub name: String,
    /// The sender's configuration, which is no older than that of any delegating voter.
    pub voters: Voters,
    /// The delegations of the sender, or of voters that have left.
    pub delegations: Vec<Delegation>,
}

/// What a node needs to probe a voter, or to recognize its ban or its replacement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VoterIdentity {
    /// Its instance.
    pub life: LifeId,
    /// Its member ID.
    pub id: MemberId,
    /// Its advertised address.
    pub address: SocketAddr,
}

impl VoterIdentity {
    /// Encoded size without the ID's bytes, with an IPv6 address.
    pub const OVERHEAD: usize = 8 + 1 + 19;

    fn read(r: &mut Reader<'_>) -> Decoded<VoterIdentity> {
        Ok(VoterIdentity {
            life: r.life()?,
            id: MemberId::new(r.text()?).ok_or(Malformed)?,
            address: r.address()?,
        })
    }
}

/// A duplicate would count one grant twice.
fn read_set(r: &mut Reader<'_>) -> Decoded<Vec<LifeId>> {
    let set: Vec<LifeId> = (0..r.count(VOTERS_MAX)?).map(|_| r.life()).collect::<Decoded<_>>()?;
    let has_duplicate = (0..set.len()).any(|at| set[..at].contains(&set[at]));
    if has_duplicate { Err(Malformed) } else { Ok(set) }
}

fn read_voters(r: &mut Reader<'_>) -> Decoded<Voters> {
    let current = read_set(r)?;
    if current.is_empty() {
        return Ok(Voters::default());
    }
    let next = read_set(r)?;
    let version = VotersVersion { term: r.varint()?, leader: r.life()?, changes: r.varint()? };
    if version.term.max(version.changes) >= COUNTER_LIMIT {
        return Err(Malformed);
    }
    Ok(Voters { version, current, next })
}

fn put_set(set: &[LifeId], out: &mut Vec<u8>) {
    out.put_varint(set.len() as u64);
    set.iter().for_each(|life| out.extend(life.to_le_bytes()));
}

fn put_voters(voters: &Voters, out: &mut Vec<u8>) {
    put_set(&voters.current, out);
    if !voters.is_empty() {
        put_set(&voters.next, out);
        out.put_varint(voters.version.term);
        out.extend(voters.version.leader.to_le_bytes());
        out.put_varint(voters.version.changes);
    }
}

impl VotedLease {
    pub(super) fn read(r: &mut Reader<'_>) -> Decoded<VotedLease> {
        Ok(VotedLease { lease: Lease::read(r)?, voters: read_voters(r)? })
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        self.lease.put(out);
        put_voters(&self.voters, out);
    }
}

impl VotersUpdate {
    pub(super) fn read(r: &mut Reader<'_>) -> Decoded<VotersUpdate> {
        let steps = [VotersStep::Query, VotersStep::Reply, VotersStep::Retire];
        Ok(VotersUpdate {
            name: r.key()?.to_owned(),
            step: *steps.get(usize::from(r.u8()?)).ok_or(Malformed)?,
            voters: read_voters(r)?,
            terminated: r.varint()?,
            expired: r.varint()?,
            identities: (0..r.count(2 * VOTERS_MAX)?)
                .map(|_| VoterIdentity::read(r))
                .collect::<Decoded<_>>()?,
            registry: if r.is_empty() { None } else { Some(RegistryReport::read(r)?) },
        })
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        out.put_text(&self.name);
        out.push(self.step as u8);
        put_voters(&self.voters, out);
        out.put_varint(self.terminated);
        out.put_varint(self.expired);
        out.put_varint(self.identities.len() as u64);
        for VoterIdentity { life, id, address } in &self.identities {
            out.extend(life.to_le_bytes());
            out.put_text(id.as_str());
            out.put_address(*address);
        }
        if let Some(report) = &self.registry {
            report.put(out);
        }
    }
}

impl RegistryReport {
    fn read(r: &mut Reader<'_>) -> Decoded<RegistryReport> {
        Ok(RegistryReport {
            name_hash: r.u64()?,
            is_sponsor: r.u8()? == 1,
            obeying: r.varint()?,
            listed: r.varint()?,
        })
    }

    fn put(&self, out: &mut Vec<u8>) {
        out.extend(self.name_hash.to_le_bytes());
        out.push(self.is_sponsor.into());
        out.put_varint(self.obeying);
        out.put_varint(self.listed);
    }
}

fn read_delegation(r: &mut Reader<'_>) -> Decoded<Delegation> {
    let delegation = Delegation {
        voter: r.life()?,
        delegates: read_set(r)?,
        highest_term: r.varint()?,
        grantee: r.life()?,
        grant_left: Duration::from_micros(r.varint()?),
    };
    let is_valid = delegation.delegates.len() <= Delegation::DELEGATES_MAX
        && delegation.highest_term < COUNTER_LIMIT;
    if is_valid { Ok(delegation) } else { Err(Malformed) }
}

impl DelegatedVotes {
    /// Maximum number of delegations in a frame, so that it fits one datagram.
    pub const DELEGATIONS_MAX: usize = 6;

    /// Whether the frame contains this voter's delegation.
    pub fn has_vote_of(&self, voter: LifeId) -> bool {
        self.delegations.iter().any(|delegation| delegation.voter == voter)
    }

    pub(super) fn read(r: &mut Reader<'_>) -> Decoded<DelegatedVotes> {
        Ok(DelegatedVotes {
            name: r.key()?.to_owned(),
            voters: read_voters(r)?,
            delegations: (0..r.count(Self::DELEGATIONS_MAX)?)
                .map(|_| read_delegation(r))
                .collect::<Decoded<_>>()?,
        })
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        out.put_text(&self.name);
        put_voters(&self.voters, out);
        out.put_varint(self.delegations.len() as u64);
        for delegation in &self.delegations {
            out.extend(delegation.voter.to_le_bytes());
            put_set(&delegation.delegates, out);
            out.put_varint(delegation.highest_term);
            out.extend(delegation.grantee.to_le_bytes());
            out.put_varint(delegation.grant_left.as_micros() as u64);
        }
    }
}
