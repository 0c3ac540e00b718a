//! Answers questions for owners. Keeps the ranking of each tag until the members change.

use crate::error::{Error, Result, Status, shown};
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
        let checked = |table: &Table, ranking: &Ranking| {
            if ranking.len() >= min {
                return Ok(read(table, ranking));
            }
            let last_resort = table.ranking_with_own_keys(choice.tag).filter(|it| it.len() >= min);
            let error = || too_few(ranking.len(), min, choice.tag);
            last_resort.map(|ranking| read(table, &ranking)).ok_or_else(error)
        };
        {
            let table = self.table.read();
            if let Some(ranking) = table.rankings.iter().find(is_it) {
                return checked(&table, ranking);
            }
        }
        let mut table = self.table.write();
        let ranking = Ranking::new(table.rows.values(), table.own, choice.tag);
        let result = checked(&table, &ranking);
        table.rankings.retain(|known| !is_it(&known));
        table.rankings.truncate(RANKINGS_MAX - 1);
        table.rankings.push(ranking);
        result
    }

    /// Lets this node's own lookups keep choosing it if too few other members are eligible. Call
    /// it before a leaving node gives up its keys, because its handlers are still running.
    pub(crate) fn keep_own_keys_as_last_resort(&self) {
        let mut table = self.table.write();
        table.own_with_keys = table.rows.get(table.own).cloned();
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
    /// The ranking as if this node had kept its keys; `None` unless it is draining.
    fn ranking_with_own_keys(&self, tag: Option<&str>) -> Option<Ranking> {
        let is_present = self.rows.get(self.own).is_some_and(|row| row.status.is_present());
        let own = self.own_with_keys.as_ref().filter(|_| is_present)?;
        let others = self.rows.values().filter(|row| row.nonce != self.own);
        Some(Ranking::new(others.chain([own]), self.own, tag))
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
