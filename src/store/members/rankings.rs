//! Answers questions for owners. Keeps the ranking of each tag until the members change.

use crate::error::{Error, Result, Status, shown};
use crate::model::LifeId;
use crate::store::members::owners::{Choice, Ranking};
use crate::store::members::{MemberView, Members, Table};

/// Maximum number of tags whose rankings are kept. Hosts with more pay for a new one at each call.
const RANKINGS_MAX: usize = 64;

impl Members {
    /// Calls `read` with the ranking of a tag, unless it has fewer than `min` members.
    fn with_ranking<R>(
        &self,
        choice: &Choice<'_>,
        min: usize,
        read: impl FnOnce(&Table, &Ranking) -> R,
    ) -> Result<R> {
        let is_it = |ranking: &&Ranking| ranking.tag() == choice.tag;
        let checked = |table: &Table, ranking: &Ranking| match ranking.len() {
            count if count < min => Err(too_few(count, min, choice.tag)),
            _ => Ok(read(table, ranking)),
        };
        {
            let table = self.table.read();
            if let Some(ranking) = table.rankings.iter().find(is_it) {
                return checked(&table, ranking);
            }
        }
        let mut table = self.table.write();
        let ranking = table.rank(choice.tag);
        let result = checked(&table, &ranking);
        table.rankings.retain(|known| !is_it(&known));
        table.rankings.truncate(RANKINGS_MAX - 1);
        table.rankings.push(ranking);
        result
    }

    /// Lets a leaving node keep its keys in its own lookups until it has left. Its handlers may
    /// check that it owns the key of a request that it has already accepted.
    pub(crate) fn keep_own_keys(&self) {
        let mut table = self.table.write();
        table.own_with_keys = table.rows.get(table.own).cloned();
    }

    /// The owner of a key if only `candidates` existed. They must be sorted.
    pub(in crate::store) fn owner_among(
        &self,
        key: &[u8],
        candidates: &[LifeId],
    ) -> Option<LifeId> {
        let choice = Choice { count: 1, tag: None, zones: false };
        let is_candidate = |life| candidates.binary_search(&life).is_ok();
        self.with_ranking(&choice, 0, |_, ranking| ranking.best(key, is_candidate)).ok()?
    }

    /// The owners of a key, the first one first.
    ///
    /// # Errors
    /// `NotReady`: fewer than `min` members are eligible.
    pub fn owners(&self, key: &[u8], choice: &Choice<'_>, min: usize) -> Result<Vec<MemberView>> {
        self.with_ranking(choice, min, |table, ranking| {
            // The ranking is kept while a member changes between alive and suspect.
            let rows = ranking.first(key, choice).into_iter();
            rows.filter_map(|life| table.rows.get(life)).map(|r| table.view(r)).collect()
        })
    }

    /// This node's place among the owners of a key, from 1.
    ///
    /// # Errors
    /// Those of [`Members::owners`].
    pub fn owns(&self, key: &[u8], choice: &Choice<'_>, min: usize) -> Result<Option<usize>> {
        self.with_ranking(choice, min, |_, ranking| ranking.place(key, choice))
    }
}

impl Table {
    fn rank(&self, tag: Option<&str>) -> Ranking {
        let rows = self.rows.values().map(|row| match &self.own_with_keys {
            Some(own) if row.nonce == self.own && row.status.is_present() => own,
            _ => row,
        });
        Ranking::new(rows, self.own, tag)
    }
}

fn too_few(count: usize, min: usize, tag: Option<&str>) -> Error {
    let tag = tag.map_or(String::new(), |tag| format!(" and the tag {}", shown(tag)));
    let text = format!(
        "the number of members with a weight above 0{tag} is {count}, but owners_min is {min}; \
         wait for more members"
    );
    Error::new(Status::NotReady, text)
}
