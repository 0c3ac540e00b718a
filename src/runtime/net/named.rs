//! Follows what the setting `advertise` names: a host name, an interface or a subnet.
//!
//! A word such as `eth0` may be both a host name and an interface. The host name wins only if it
//! has an address of this host, so the interface also serves while the look-up runs or fails.

#![allow(clippy::disallowed_methods, reason = "repeats look-ups")]

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

use crate::config::address::Host;
use crate::model::Family;
use crate::runtime::host::interfaces::{self, HostAddress};
use crate::runtime::net::inbox::Input;
use crate::runtime::net::local::{matching, rank};
use crate::runtime::net::resolve::{look_up, reachable};

/// Interval of the look-ups of a name. Shorter than the time after which other members declare a
/// silent member dead.
const NAME_INTERVAL: Duration = Duration::from_secs(5);
/// Interval and number of the first look-ups of a name that has no address yet.
const NAME_RETRY: Duration = Duration::from_secs(1);
const NAME_RETRIES: u32 = 10;
/// Interval of the look-ups of a name that is known as an interface only.
const INTERFACE_INTERVAL: Duration = Duration::from_secs(60);
/// Time after which the host is warned of a running look-up. One dead name server takes less.
const HANG_TIME: Duration = Duration::from_secs(8);
/// Number of failed look-ups in a row until the first warning, and from one warning to the next.
/// The very first look-up may fail before the host has subscribed to warnings.
const FAILURES_UNTIL_WARNING: u32 = 2;
const FAILURES_BETWEEN_WARNINGS: u32 = 10;

/// The address of this host at an interface or in a subnet. `current` stays unless one is better.
pub(crate) fn own_address(
    named: &Host,
    host: &[HostAddress],
    family: Family,
    current: Option<IpAddr>,
) -> Option<IpAddr> {
    let usable = matching(named, host).into_iter().filter(|a| family.reaches((a.ip, 0).into()));
    usable.min_by_key(|a| (rank(a, host), Some(a.ip) != current)).map(|a| a.ip)
}

/// Whether somebody who writes this host name means a loopback address.
pub(crate) fn means_loopback(name: &str) -> bool {
    let words = ["localhost", "localhost4", "localhost6", "ip6-localhost", "ip6-loopback"];
    // The system reads a number as an address.
    name.bytes().all(|b| b.is_ascii_digit())
        || name.split('.').any(|label| words.iter().any(|word| label.eq_ignore_ascii_case(word)))
}

/// Looks up a name again and again. Reports its address when that changes, and failures now and
/// then.
pub(crate) async fn follow(name: String, family: Family, inbox: mpsc::Sender<Input>) {
    let (mut current, mut failures, mut hangs) = (None, 0, 0);
    loop {
        let job = look_up(&name);
        if timeout(HANG_TIME, job.ended()).await.is_err() {
            if hangs % FAILURES_BETWEEN_WARNINGS == 0 {
                let seconds = HANG_TIME.as_secs();
                let why = format!("no name server responded for {name} within {seconds} s");
                let _ = inbox.send(Input::Advertise(Err(why))).await;
            }
            hangs += 1;
        }
        let found = job.ended().await.map_err(|why| format!("cannot resolve {name}: {why}"));
        let result = found.and_then(|all| reachable(&name, all, family)).map(|all| {
            // Name servers change the order of the addresses.
            let ips = all.iter().map(SocketAddr::ip);
            let best = ips.min_by_key(|ip| (ip.is_loopback(), Some(*ip) != current));
            best.expect("`reachable` fails without an address")
        });
        let is_news = match &result {
            Ok(ip) => {
                failures = 0;
                current.replace(*ip) != Some(*ip)
            }
            Err(_) => {
                failures += 1;
                failures % FAILURES_BETWEEN_WARNINGS == FAILURES_UNTIL_WARNING
            }
        };
        if is_news && inbox.send(Input::Advertise(result)).await.is_err() {
            return;
        }
        let is_interface = || interfaces::addresses().iter().any(|a| a.interface == name);
        let pause = match current {
            None if is_interface() => INTERFACE_INTERVAL,
            None if failures < NAME_RETRIES => NAME_RETRY,
            _ => NAME_INTERVAL,
        };
        sleep(pause).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runtime::net::local::tests::host;

    #[test]
    fn own_address_stays_until_it_is_gone_or_one_is_better() {
        let own = |has: &[&str], family, current: &str| {
            let named = Host::Interface("eth0".into());
            own_address(&named, &host(has), family, current.parse().ok()).map(|ip| ip.to_string())
        };
        let has = ["eth0 fd00::5", "eth0 10.0.0.5", "eth0 10.0.0.6", "eth1 10.1.0.5"];
        assert_eq!(own(&has, Family::Dual, "10.0.0.6").unwrap(), "10.0.0.6");
        assert_eq!(own(&has, Family::Dual, "10.0.0.7").unwrap(), "10.0.0.5");
        assert_eq!(own(&has, Family::Dual, "fd00::5").unwrap(), "10.0.0.5");
        assert_eq!(own(&has, Family::V6, "").unwrap(), "fd00::5");
        assert_eq!(own(&has[..1], Family::V4, ""), None);
    }
}
