//! Writes without `--cluster`, when several applications share the seeds.

use super::scripts::Shop;
use super::*;

#[test]
fn write_refuses_to_choose_between_two_clusters() {
    let shop = Shop::open();
    let mut encrypted = Config::new().cluster("billing");
    encrypted.set("secret", &new_key().unwrap()).unwrap();
    for other in [Config::new().cluster("billing"), encrypted] {
        let other = Node::open(&other.bind("127.0.0.1:0")).unwrap();
        let seeds = format!("{},{}", shop.seed, other.address().unwrap());
        for write in [&["share", "k", "v"][..], &["append", "k", "v"], &["ban", "a"]] {
            let (status, why) = failure(&[&["-a", &seeds], write].concat());
            assert!(status == 2 && why.contains("--cluster NAME"), "{write:?}: {why}");
        }
        assert_eq!((shop.shared("k"), shop.node.all_members().unwrap().len()), (None, 1));
    }
}

#[test]
fn write_goes_to_the_named_cluster_even_if_its_name_is_the_default() {
    let shop = Shop::open();
    let mut share = command(&["-a", &shop.seed, "--timeout", "1", "share", "k", "v"]);
    let output = share.env("CLUSTER_GOSSIP_CLUSTER", "default").output().unwrap();
    assert_eq!((output.status.code(), shop.shared("k")), (Some(3), None), "{output:?}");
}

#[cfg(unix)]
#[test]
fn paused_member_is_not_another_cluster() {
    let ([a, _b], seed) = cluster(&Config::new().cluster("cli-paused-neighbor"));
    let mut agent = command(&["-a", &seed, "agent", "-o", "bind=127.0.0.1:0", "-o", "id=paused"]);
    let agent = Running(agent.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap());
    a.wait_for_members(3, Some(LONG)).unwrap();
    let paused = a.members().unwrap().into_iter().find(|member| member.id() == "paused").unwrap();
    let stop = Command::new("kill").args(["-STOP", &agent.0.id().to_string()]).status();
    assert!(stop.unwrap().success());
    let seeds = format!("{},{seed}", paused.address());
    text(&["-a", &seeds, "--timeout", "60", "set", "k", "v", "--for", "0"]);
}
