//! Options of sockets that only Windows needs.

use std::ffi::c_void;
use std::io;
use std::os::windows::io::{AsRawSocket, RawSocket};
use std::ptr::{null, null_mut};

use crate::runtime::host::clock;

const SIO_UDP_CONNRESET: u32 = 0x9800_000C;
const SIO_UDP_NETRESET: u32 = 0x9800_000F;
const SIO_TCP_INITIAL_RTO: u32 = 0x9800_0011;

/// The error of a port that the system has reserved.
const WSAEACCES: i32 = 10013;

/// First of the dynamic ports (RFC 6335).
const DYNAMIC_MIN: u16 = 0xc000;

/// `TCP_INITIAL_RTO_PARAMETERS` of `mstcpip.h`.
#[repr(C)]
struct InitialRto {
    rtt: u16,
    max_syn_retransmissions: u8,
}

/// Sets an option. Best effort: older systems lack some.
#[allow(unsafe_code)]
fn control<T>(socket: &impl AsRawSocket, code: u32, input: &T) {
    #[link(name = "ws2_32")]
    unsafe extern "system" {
        fn WSAIoctl(
            socket: RawSocket,
            code: u32,
            input: *const c_void,
            input_size: u32,
            output: *mut c_void,
            output_size: u32,
            output_written: *mut u32,
            overlapped: *mut c_void,
            completed: *const c_void,
        ) -> i32;
    }
    let mut written = 0u32;
    // SAFETY: `input` and `written` are valid until the call returns, which it does at once because
    // it is not overlapped. There is no output.
    let _ = unsafe {
        WSAIoctl(
            socket.as_raw_socket(),
            code,
            std::ptr::from_ref(input).cast(),
            size_of::<T>() as u32,
            null_mut(),
            0,
            &raw mut written,
            null_mut(),
            null(),
        )
    };
}

/// Sets `SO_EXCLUSIVEADDRUSE`. Without it, another socket can bind 127.0.0.1:4711 while this socket
/// has 0.0.0.0:4711, and takes over its local traffic.
#[allow(unsafe_code)]
pub(crate) fn use_exclusively(socket: &impl AsRawSocket) -> io::Result<()> {
    use windows_sys::Win32::Networking::WinSock::{
        SO_EXCLUSIVEADDRUSE, SOCKET, SOL_SOCKET, setsockopt,
    };

    let on = 1i32.to_ne_bytes();
    let socket = socket.as_raw_socket() as SOCKET;
    // SAFETY: the socket is open, and `on` is valid for the given length until the call returns.
    let result = unsafe {
        setsockopt(socket, SOL_SOCKET, SO_EXCLUSIVEADDRUSE, on.as_ptr(), on.len() as i32)
    };
    if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

/// Keeps "port unreachable" and "time exceeded" from failing later receives on a UDP socket.
pub(crate) fn ignore_reports(socket: &impl AsRawSocket) {
    for code in [SIO_UDP_CONNRESET, SIO_UDP_NETRESET] {
        control(socket, code, &0u32);
    }
}

/// Makes a connection send one SYN only. Windows repeats a refused one for about 2 s, which is
/// longer than a probe lasts.
pub(crate) fn try_once(socket: &impl AsRawSocket) {
    // `TCP_INITIAL_RTO_UNSPECIFIED_RTT` and `TCP_INITIAL_RTO_NO_SYN_RETRANSMISSIONS`.
    let parameters = InitialRto { rtt: u16::MAX, max_syn_retransmissions: 0xfe };
    control(socket, SIO_TCP_INITIAL_RTO, &parameters);
}

/// Whether a port cannot be bound because the system has reserved it, as Hyper-V does. A port that
/// is free for UDP may be reserved for TCP.
pub(crate) fn is_reserved(e: &io::Error) -> bool {
    e.raw_os_error() == Some(WSAEACCES)
}

/// A random dynamic port. The system would choose the neighbour of a reserved port, and it reserves
/// hundreds in a row.
pub(crate) fn dynamic_port() -> u16 {
    clock::random_u64().map_or(0, |bits| DYNAMIC_MIN | bits as u16)
}
