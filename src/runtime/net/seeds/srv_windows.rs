//! Looks up SRV records with the Windows resolver, which knows the DNS policies of VPNs. Blocks.

use std::ffi::{CStr, CString};
use std::io;
use std::net::IpAddr;
use std::ptr::null_mut;

use windows_sys::Win32::Foundation::{DNS_ERROR_RCODE_NAME_ERROR, DNS_INFO_NO_RECORDS};
use windows_sys::Win32::NetworkManagement::Dns::{
    DNS_QUERY_STANDARD, DNS_RECORDA, DNS_TYPE_A, DNS_TYPE_AAAA, DNS_TYPE_SRV, DnsFree,
    DnsFreeRecordList, DnsQuery_UTF8,
};

use crate::runtime::host::blocking::Outcome;
use crate::runtime::net::seeds::list::List;

/// The records of a response.
#[derive(Default)]
struct Records {
    targets: Vec<(String, u16)>,
    addresses: Vec<(String, IpAddr)>,
}

/// The targets of the SRV records of `name`. The error is a clause.
pub(super) fn look_up(name: &str) -> Outcome<List> {
    let records = query(name).map_err(|error| format!("the system's resolver failed: {error}"))?;
    if records.targets.is_empty() {
        return Err("the name has no SRV records".into());
    }
    let mut list = List::default();
    for (target, port) in &records.targets {
        let known = records.addresses.iter().filter(|(host, _)| host.eq_ignore_ascii_case(target));
        list.add_srv_target(target, *port, known.map(|(_, ip)| *ip).collect());
    }
    Ok(list)
}

fn query(name: &str) -> io::Result<Records> {
    let (name, mut first) = (CString::new(name)?, null_mut());
    // SAFETY: the name is NUL-terminated, `first` is writable, and the other pointers are optional.
    let status = unsafe {
        let (name, options) = (name.as_ptr().cast(), DNS_QUERY_STANDARD);
        DnsQuery_UTF8(name, DNS_TYPE_SRV, options, null_mut(), &raw mut first, null_mut())
    };
    // SAFETY: `first` is null or the resolver's list, which is not used after it is freed.
    let records = unsafe {
        let records = copy(first);
        DnsFree(first.cast(), DnsFreeRecordList);
        records
    };
    if [0, DNS_ERROR_RCODE_NAME_ERROR, DNS_INFO_NO_RECORDS as u32].contains(&status) {
        return Ok(records);
    }
    Err(io::Error::from_raw_os_error(status as i32))
}

/// # Safety
/// `record` must be null, or a list that `DnsQuery_UTF8` has returned.
unsafe fn copy(mut record: *const DNS_RECORDA) -> Records {
    let mut records = Records::default();
    while !record.is_null() {
        // SAFETY: `wType` selects the union's field, and names are NUL-terminated. A record may be
        // allocated with only the size of its own type, so no reference to all of it is created.
        unsafe {
            let text = |name: *mut u8| {
                CStr::from_ptr(name.cast()).to_string_lossy().trim_end_matches('.').to_owned()
            };
            let mut add = |ip| records.addresses.push((text((*record).pName), ip));
            match (*record).wType {
                DNS_TYPE_A => add((*record).Data.A.IpAddress.to_ne_bytes().into()),
                DNS_TYPE_AAAA => add((*record).Data.AAAA.Ip6Address.IP6Byte.into()),
                DNS_TYPE_SRV => {
                    let srv = (*record).Data.SRV;
                    records.targets.push((text(srv.pNameTarget), srv.wPort));
                }
                _ => {}
            }
            record = (*record).pNext;
        }
    }
    records
}
