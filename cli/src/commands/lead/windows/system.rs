//! Safe wrappers for the Windows calls that `lead` needs.

use std::io;
use std::os::windows::io::{AsRawHandle, FromRawHandle, OwnedHandle};
use std::os::windows::process::CommandExt;
use std::process::{Child, Command};
use std::ptr::{null, null_mut};
use std::time::Duration;

use windows_sys::Win32::Foundation::{
    DUPLICATE_SAME_ACCESS, DuplicateHandle, HANDLE, INVALID_HANDLE_VALUE,
};
use windows_sys::Win32::System::Console::{CTRL_BREAK_EVENT, GenerateConsoleCtrlEvent};
use windows_sys::Win32::System::Diagnostics::ToolHelp::{
    CreateToolhelp32Snapshot, TH32CS_SNAPTHREAD, THREADENTRY32, Thread32First, Thread32Next,
};
use windows_sys::Win32::System::JobObjects::{
    AssignProcessToJobObject, CreateJobObjectW, JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE,
    JOBOBJECT_BASIC_ACCOUNTING_INFORMATION, JOBOBJECT_EXTENDED_LIMIT_INFORMATION,
    JobObjectBasicAccountingInformation, JobObjectExtendedLimitInformation,
    QueryInformationJobObject, SetInformationJobObject, TerminateJobObject,
};
use windows_sys::Win32::System::Performance::{QueryPerformanceCounter, QueryPerformanceFrequency};
use windows_sys::Win32::System::Threading::{
    CREATE_NEW_PROCESS_GROUP, CREATE_SUSPENDED, GetCurrentProcess, OpenThread, ResumeThread,
    THREAD_SUSPEND_RESUME,
};

/// The exit status of a terminated process: the same as after SIGKILL on Unix.
const KILLED: u32 = 137;

/// Reads the clock of leases, which all processes share and which counts the host's sleep.
pub fn now() -> Duration {
    let (mut ticks, mut frequency) = (0, 1);
    // SAFETY: each call writes one integer, and cannot fail.
    unsafe {
        QueryPerformanceCounter(&raw mut ticks);
        QueryPerformanceFrequency(&raw mut frequency);
    }
    Duration::from_micros((i128::from(ticks) * 1_000_000 / i128::from(frequency)) as u64)
}

fn check(result: i32) -> io::Result<()> {
    if result == 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}

/// # Safety
/// `handle` must be the result of a call that has just tried to create it.
unsafe fn owned(handle: HANDLE) -> io::Result<OwnedHandle> {
    if handle.is_null() || handle == INVALID_HANDLE_VALUE {
        return Err(io::Error::last_os_error());
    }
    // SAFETY: the handle is valid, and has no other owner.
    Ok(unsafe { OwnedHandle::from_raw_handle(handle) })
}

/// Terminates a job, given the result of [`Tree::share_with`].
pub fn kill_shared(job: usize) {
    // SAFETY: the call accesses no memory, and fails if the number is not a job handle.
    unsafe { TerminateJobObject(job as HANDLE, KILLED) };
}

/// A process and all its descendants. Dropping it kills them.
pub struct Tree {
    job: OwnedHandle,
    main: Child,
}

impl Tree {
    /// Creates the process suspended, so that it cannot start a child before it is in the job.
    pub fn spawn(command: &mut Command) -> io::Result<Tree> {
        // SAFETY: both arguments are optional, and the handle is new.
        let job = unsafe { owned(CreateJobObjectW(null(), null())) }?;
        let mut limits = JOBOBJECT_EXTENDED_LIMIT_INFORMATION::default();
        limits.BasicLimitInformation.LimitFlags = JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE;
        let (class, size) = (JobObjectExtendedLimitInformation, size_of_val(&limits) as u32);
        // SAFETY: the handle is open, and `limits` has the type and size of this class.
        check(unsafe {
            SetInformationJobObject(job.as_raw_handle(), class, (&raw const limits).cast(), size)
        })?;
        let mut main =
            command.creation_flags(CREATE_SUSPENDED | CREATE_NEW_PROCESS_GROUP).spawn()?;
        // SAFETY: both handles are open.
        check(unsafe { AssignProcessToJobObject(job.as_raw_handle(), main.as_raw_handle()) })
            .inspect_err(|_| _ = main.kill())?;
        Ok(Tree { job, main })
    }

    /// Lets the new process run. `Child` does not expose its thread, so this has to search for it.
    pub fn resume(&self) -> io::Result<()> {
        let mut entry = THREADENTRY32::default();
        entry.dwSize = size_of_val(&entry) as u32;
        // SAFETY: the handles are new and stay open, and `entry` is writable and states its size.
        unsafe {
            let threads = owned(CreateToolhelp32Snapshot(TH32CS_SNAPTHREAD, 0))?;
            check(Thread32First(threads.as_raw_handle(), &raw mut entry))?;
            loop {
                if entry.th32OwnerProcessID == self.pid() {
                    let thread = owned(OpenThread(THREAD_SUSPEND_RESUME, 0, entry.th32ThreadID))?;
                    check((ResumeThread(thread.as_raw_handle()) != u32::MAX).into())?;
                }
                if Thread32Next(threads.as_raw_handle(), &raw mut entry) == 0 {
                    return Ok(());
                }
            }
        }
    }

    pub fn pid(&self) -> u32 {
        self.main.id()
    }

    /// The exit status of the main process. Larger codes become 255, so none is mistaken for 0.
    pub fn status(&mut self) -> io::Result<Option<u8>> {
        let code = self.main.try_wait()?.and_then(|status| status.code());
        Ok(code.map(|code| u8::try_from(code).unwrap_or(u8::MAX)))
    }

    pub fn is_empty(&self) -> io::Result<bool> {
        let mut counts = JOBOBJECT_BASIC_ACCOUNTING_INFORMATION::default();
        let (class, size) = (JobObjectBasicAccountingInformation, size_of_val(&counts) as u32);
        let job = self.job.as_raw_handle();
        // SAFETY: the handle is open, and `counts` has the type and size of this class.
        check(unsafe {
            QueryInformationJobObject(job, class, (&raw mut counts).cast(), size, null_mut())
        })?;
        Ok(counts.ActiveProcesses == 0)
    }

    /// Gives another process a handle of the job, and returns its value in that process.
    pub fn share_with(&self, process: &Child) -> io::Result<usize> {
        let (job, to, mut copy) = (self.job.as_raw_handle(), process.as_raw_handle(), null_mut());
        // SAFETY: the handles are open, and `copy` is writable.
        check(unsafe {
            DuplicateHandle(
                GetCurrentProcess(),
                job,
                to,
                &raw mut copy,
                0,
                0,
                DUPLICATE_SAME_ACCESS,
            )
        })?;
        Ok(copy as usize)
    }

    /// Sends Ctrl-Break to the process group. Fails if `lead` has no console.
    pub fn interrupt(&self) -> io::Result<()> {
        // SAFETY: the call accesses no memory.
        check(unsafe { GenerateConsoleCtrlEvent(CTRL_BREAK_EVENT, self.pid()) })
    }

    pub fn kill(&self) {
        kill_shared(self.job.as_raw_handle() as usize);
    }
}

impl Drop for Tree {
    fn drop(&mut self) {
        self.kill();
    }
}
