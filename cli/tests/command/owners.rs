//! `owners`, and the weights of the command's own members.

use super::*;

fn ids(members: &Value) -> Vec<&str> {
    members.as_array().unwrap().iter().filter_map(|member| member["id"].as_str()).collect()
}

#[test]
fn owners_are_those_of_the_library() {
    let config = Config::new().cluster("cli-owners").bind("127.0.0.1:0");
    let first = Node::open(&config.clone().id("web-0").zone("eu")).unwrap();
    let seed = first.address().unwrap().to_string();
    let config = config.seeds([&seed]);
    let _second = Node::open(&config.clone().id("web-1").zone("us").tag("role", "db")).unwrap();
    let _third = Node::open(&config.id("web-2").zone("eu")).unwrap();
    first.wait_for_members(3, Some(LONG)).unwrap();
    let owners = |more: &[&str]| json(&[&["-a", &seed, "--json", "owners"], more].concat());

    assert_eq!(ids(&owners(&["job-0"])), ["web-2"]);
    let table = text(&["-a", &seed, "owners", "job-2"]);
    assert!(table.lines().count() == 2 && table.contains("web-1"), "{table}");
    assert_eq!(ids(&owners(&["job-0", "--count", "9", "--tag", "role=db"])), ["web-1"]);
    // Zones matter for a key whose first two owners are in one zone.
    let is_one_sided = |key: &String| first.owners(key, 3).unwrap()[2].id() == "web-1";
    let key = (0..).map(|n| format!("job-{n}")).find(is_one_sided).unwrap();
    let ranking = first.owners(&key, 2).unwrap();
    assert_eq!(ids(&owners(&[&key, "--count", "2"])), [ranking[0].id(), ranking[1].id()]);
    assert_eq!(ids(&owners(&[&key, "--count", "2", "--zones"])), [ranking[0].id(), "web-1"]);

    let nobody = run(&["-a", &seed, "--json", "owners", "k", "--tag", "role=none"]);
    assert_eq!((nobody.status.code(), nobody.stdout.as_slice()), (Some(1), &b"[]\n"[..]));
    for wrong in [["--count", "0"], ["--count", "-1"], ["--tag", "role"]] {
        let (status, why) = failure(&[&["-a", &seed, "owners", "k"], &wrong[..]].concat());
        assert!(status == 2 && why.contains(wrong[0]) && why.contains("expected "), "{why}");
    }
}

#[test]
fn agent_owns_keys_only_with_a_weight_of_its_settings() {
    let ([a, _b], seed) = cluster(&Config::new().cluster("cli-weight"));
    let folder = Folder::new("weight");
    let agent = |id: &str, settings: &str| {
        let file = folder.write(id, &format!("id={id}\nbind=127.0.0.1:0\n{settings}"));
        let mut agent = command(&["-a", &seed, "-c", "cli-weight", "--config", &file, "agent"]);
        Running(agent.stdout(Stdio::null()).spawn().unwrap())
    };
    let _agents = [agent("idle", ""), agent("worker", "weight=1")];
    a.wait_for_members(4, Some(LONG)).unwrap();
    let owners = json(&["-a", &seed, "--json", "owners", "k", "--count", "9"]);
    let mut ids = ids(&owners);
    ids.sort_unstable();
    assert_eq!(ids, ["a", "b", "worker"]);
}
