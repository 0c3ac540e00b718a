//! tables: rows of texts and a number

use std::ffi::c_char;

use super::types::{gossip_status, gossip_table};
use crate::error::Result;
use crate::ffi::support::guard::{guard, guard_or};
use crate::ffi::support::input;
use crate::ffi::support::row::Row;
use crate::ffi::support::text::{give, put_len};

/// Runs the body of an exported function whose result is a table.
pub(super) fn guard_table(
    out: *mut *mut gossip_table,
    call: impl FnOnce() -> Result<Vec<Row>>,
) -> gossip_status {
    guard(|| {
        // SAFETY: each exported function passes the `out` of its caller, which is NULL or a place
        // for a result.
        let place = unsafe { input::out(out) }?;
        place.put(Box::into_raw(Box::new(gossip_table { rows: call()? })));
        Ok(())
    })
}

/// Returns the number of rows; 0 for NULL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_table_len(table: *const gossip_table) -> usize {
    // SAFETY: the caller passes NULL or a table of ours that was not freed.
    guard_or(0, || unsafe { table.as_ref() }.map_or(0, |table| table.rows.len()))
}

/// Returns a text of a row, or NULL past the end. Columns count from 0. *len (may be NULL) excludes
/// the terminating NUL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_table_text(
    table: *const gossip_table,
    row: usize,
    column: usize,
    len: *mut usize,
) -> *const c_char {
    guard_or(std::ptr::null(), || {
        // SAFETY: the caller passes NULL or a table of ours that was not freed, and NULL or a place
        // for the length.
        unsafe {
            match table.as_ref().and_then(|table| table.rows.get(row)?.texts.get(column)) {
                Some(text) => give(text.with_nul(), len),
                None => {
                    put_len(len, 0);
                    std::ptr::null()
                }
            }
        }
    })
}

/// Returns the number of a row; 0 past the end.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_table_number(table: *const gossip_table, row: usize) -> i64 {
    guard_or(0, || {
        // SAFETY: the caller passes NULL or a table of ours that was not freed.
        unsafe { table.as_ref() }.and_then(|table| table.rows.get(row)).map_or(0, |row| row.number)
    })
}

/// Frees the table. NULL is allowed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_table_free(table: *mut gossip_table) {
    guard_or((), || {
        if !table.is_null() {
            // SAFETY: the caller gives back a box that a call of ours handed out, and uses it no
            // more.
            drop(unsafe { Box::from_raw(table) });
        }
    });
}
