//! Fits the rows of statements into datagrams.

use crate::engine::link::outbox::Outbox;
use crate::wire::frame::DigestRow;

/// Upper bound on the bytes of a statement besides its rows: purpose, id, digest and range.
const STATEMENT_HEAD: usize = 64;

impl Outbox {
    /// Bytes that the rows of one statement may have to fit a datagram.
    pub(in crate::engine) fn rows_room(&self) -> usize {
        self.room().saturating_sub(STATEMENT_HEAD)
    }

    /// Splits rows into parts that fit a datagram each. Returns at least one part.
    pub(in crate::engine) fn split_rows(&self, rows: Vec<DigestRow>) -> Vec<Vec<DigestRow>> {
        let room = self.rows_room();
        let mut parts = Vec::new();
        let (mut part, mut bytes, mut buffer) = (Vec::new(), 0, Vec::new());
        for row in rows {
            buffer.clear();
            row.put(&mut buffer);
            if bytes + buffer.len() > room && bytes > 0 {
                parts.push(std::mem::take(&mut part));
                bytes = 0;
            }
            bytes += buffer.len();
            part.push(row);
        }
        parts.push(part);
        parts
    }
}
