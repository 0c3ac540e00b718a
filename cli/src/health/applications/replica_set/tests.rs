use super::*;

/// A replica set that is updated every ten seconds.
struct Scene {
    set: ReplicaSet,
    cx: Context,
    running: BTreeMap<String, (Condition, Seconds)>,
    exits: Vec<Exit>,
}

impl Scene {
    fn with(members: &[&str]) -> Scene {
        let cx = Context { now: 0.0, keep: 600.0, accused: BTreeMap::new() };
        let running = members.iter().map(|id| ((*id).to_owned(), (Condition::Healthy, -100.0)));
        let (set, exits) = (ReplicaSet::default(), Vec::new());
        let mut scene = Scene { set, cx, running: running.collect(), exits };
        scene.pass(10.0);
        scene
    }

    fn pass(&mut self, time: Seconds) -> &mut Scene {
        self.cx.now += time;
        let seen = self.running.clone().into_iter().map(|(member, (condition, since))| Sighting {
            name: member.clone(),
            member,
            endpoint: String::new(),
            condition,
            since,
            started: since,
        });
        self.set.update(seen.collect(), &self.exits, &self.cx);
        self
    }

    fn set(&mut self, id: &str, condition: Condition) -> &mut Scene {
        self.running.insert(id.into(), (condition, self.cx.now + 1.0));
        self.pass(10.0)
    }

    fn start(&mut self, id: &str) -> &mut Scene {
        self.set(id, Condition::Healthy)
    }

    fn stop(&mut self, id: &str) -> &mut Scene {
        self.running.remove(id);
        self.pass(10.0)
    }

    fn kill(&mut self, id: &str) -> &mut Scene {
        let death = Accused { since: self.cx.now + 5.0, is_dead: true, successor: None };
        self.cx.accused.insert(id.into(), death);
        self.stop(id)
    }

    fn fail(&mut self, id: &str) -> &mut Scene {
        let (error, at) = ("no db".into(), self.cx.now + 5.0);
        let started = self.running.get(id).map_or(at, |(_, since)| *since);
        self.exits.push(Exit { member: id.into(), name: id.into(), error, started, at });
        self.stop(id)
    }

    fn lost(&self) -> Vec<String> {
        self.set.lost(&self.cx).into_iter().map(|lost| lost.member).collect()
    }

    fn is_down(&self) -> bool {
        self.set.is_down(&self.cx)
    }
}

#[test]
fn lost_replica_counts_until_it_is_replaced() {
    let mut scene = Scene::with(&["a", "b", "c"]);
    assert_eq!(scene.kill("a").fail("b").lost(), ["a", "b"]);
    assert!(!scene.is_down());
    assert_eq!(scene.start("d").lost(), ["a"]);
    assert_eq!(scene.stop("d").lost(), ["a"]);
}

#[test]
fn restart_of_a_sibling_hides_no_loss() {
    let mut scene = Scene::with(&["a", "b", "c"]);
    assert_eq!(scene.kill("a").stop("b").start("b2").lost(), ["a"]);
    assert!(scene.start("a2").lost().is_empty());
}

#[test]
fn restart_before_the_crash_is_noticed_replaces_the_replica() {
    let mut scene = Scene::with(&["a"]);
    assert_eq!(scene.start("a2").kill("a").lost(), ["a"]);
    scene.cx.accused.get_mut("a").unwrap().successor = Some("a2".into());
    assert!(scene.pass(1.0).lost().is_empty());
}

#[test]
fn last_replica_decides_between_down_and_stopped() {
    let both = || Scene::with(&["a", "b"]);
    assert!(both().stop("a").kill("b").is_down());
    assert!(both().stop("a").fail("b").is_down());
    assert!(both().stop("a").set("b", Condition::Unhealthy("no db".into())).stop("b").is_down());
    assert!(!both().kill("a").stop("b").is_down());
    assert!(!both().stop("a").set("b", Condition::Stopping).kill("b").is_down());
    assert!(!both().kill("a").set("b", Condition::Idle).is_down());
}

#[test]
fn crash_loop_stays_down_and_counts_once() {
    let mut scene = Scene::with(&["a"]);
    assert!(scene.fail("a").set("b", Condition::Idle).is_down());
    assert_eq!(scene.fail("b").fail("unseen").lost(), ["unseen"]);
    assert!(!scene.start("c").is_down() && scene.lost().is_empty());
}

#[test]
fn rollout_that_repairs_an_unhealthy_replica_loses_none() {
    let mut scene = Scene::with(&["a"]);
    scene.set("a", Condition::Unhealthy("no db".into())).start("b").stop("a");
    assert!(scene.lost().is_empty() && !scene.is_down());
}

#[test]
fn error_of_an_earlier_process_does_not_taint_a_fixed_id() {
    let mut scene = Scene::with(&["a"]);
    assert!(!scene.fail("a").start("a").stop("a").is_down());
}

#[test]
fn outage_ends_after_the_stated_time() {
    let mut scene = Scene::with(&["a", "b"]);
    assert!(scene.kill("a").fail("b").pass(590.0).is_down());
    assert!(scene.pass(20.0).set.is_empty());
    assert_eq!(Scene::with(&["a", "b"]).kill("a").pass(6000.0).lost(), ["a"]);
}
