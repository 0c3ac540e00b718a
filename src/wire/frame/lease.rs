//! The frames with which candidates request, grant and give back a lease.

use super::{COUNTER_LIMIT, Decoded, Malformed, Put, Reader};

/// What the sender of a `LEASE` wants.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaseStep {
    /// A first lease, for a new term.
    Request = 0,
    /// A further lease. The sender leads.
    Renewal = 1,
    /// It gives back what was granted in this round and the earlier ones.
    Release = 2,
}

/// Body of `LEASE`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lease {
    /// Name of the election.
    pub name: String,
    /// What the sender wants.
    pub step: LeaseStep,
    /// Grows with each round of the sender.
    pub round: u64,
    /// The term in which the sender leads, or wants to.
    pub term: u64,
    /// The sender's quorum.
    pub quorum: u64,
    /// The sender's lease in milliseconds.
    pub lease_ms: u64,
}

/// What a candidate answers to a request. It does not answer while its grant is taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaseVerdict {
    /// It grants the lease.
    Granted = 0,
    /// It is in its first lease as a candidate, and grants to nobody.
    Starting = 1,
    /// It knows a term that is as high.
    Outdated = 2,
}

/// Body of `LEASE_ANSWER`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeaseAnswer {
    /// Name of the election.
    pub name: String,
    /// The answer.
    pub verdict: LeaseVerdict,
    /// The round of the request.
    pub round: u64,
    /// The highest term that the sender knows.
    pub term: u64,
}

/// Reads a term, which each language must hold exactly.
fn term(r: &mut Reader<'_>) -> Decoded<u64> {
    Some(r.varint()?).filter(|term| *term < COUNTER_LIMIT).ok_or(Malformed)
}

impl Lease {
    pub(super) fn read(r: &mut Reader<'_>) -> Decoded<Lease> {
        let steps = [LeaseStep::Request, LeaseStep::Renewal, LeaseStep::Release];
        Ok(Lease {
            name: r.key()?.to_owned(),
            step: *steps.get(usize::from(r.u8()?)).ok_or(Malformed)?,
            round: r.varint()?,
            term: term(r)?,
            quorum: r.varint()?,
            lease_ms: r.varint()?,
        })
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        out.put_text(&self.name);
        out.push(self.step as u8);
        for number in [self.round, self.term, self.quorum, self.lease_ms] {
            out.put_varint(number);
        }
    }
}

impl LeaseAnswer {
    pub(super) fn read(r: &mut Reader<'_>) -> Decoded<LeaseAnswer> {
        let verdicts = [LeaseVerdict::Granted, LeaseVerdict::Starting, LeaseVerdict::Outdated];
        Ok(LeaseAnswer {
            name: r.key()?.to_owned(),
            verdict: *verdicts.get(usize::from(r.u8()?)).ok_or(Malformed)?,
            round: r.varint()?,
            term: term(r)?,
        })
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        out.put_text(&self.name);
        out.push(self.verdict as u8);
        out.put_varint(self.round);
        out.put_varint(self.term);
    }
}
