"""Proto.Actor on a provider, under partitions and crashes.

Each scenario takes the command of a member program. Its arguments are `member` or `client`, the
address of the host, and settings as NAME=VALUE. It answers each line with a line of JSON:

    state      its id, whether it has started and stopped, why, its members, its active actors
    visit N    for each of N actors, the id of the member that responded, or an empty text
"""

import collections
import itertools
import json
import os
import time

from netns.cluster import PORT, Lab
from support.waiting import until

ACTORS = 30
RESTARTS = int(os.environ.get("ACTORS_RESTARTS", "4"))
# Shorter than the default, to save time. The smaller side has half of it to stop its actors.
TIMEOUT_SECONDS = 6


class Process:
    """A member or client on a host."""

    def __init__(self, cluster, host, role, settings):
        lab = cluster.lab
        self.host, self.role = host, role
        words = [f"{name}={value}" for name, value in settings.items()]
        command = [*cluster.program, role, lab.address(host), *words]
        self.process = lab.start(host, command, stderr=lab.errors)
        self.id = self.state()["id"]
        lab.say(f"the {role} {self.id} is started on host {host}")

    def ask(self, line):
        return json.loads(self.process.request(line))

    def state(self):
        return self.ask("state")

    def visit(self):
        return self.ask(f"visit {ACTORS}")


class Cluster:
    """Members on the first hosts of a lab. They start at once, with the same seeds."""

    def __init__(self, lab, program, size, **settings):
        self.lab, self.program, self.alive = lab, program, []
        hosts = lab.hosts[:size]
        self.settings = {
            "bind": f"0.0.0.0:{PORT}",
            "seal": "off",
            "seeds": ",".join(f"{lab.address(host)}:{PORT}" for host in hosts),
            "roster_timeout": f"{TIMEOUT_SECONDS}s",
            **settings,
        }
        self.members = [self.start(host) for host in hosts]
        self.serves(self.members)

    def start(self, host, role="member", **settings):
        self.alive.append(Process(self, host, role, {**self.settings, **settings}))
        return self.alive[-1]

    def kill(self, victim):
        self.lab.say(f"the process on host {victim.host} is killed")
        victim.process.kill()
        self.alive.remove(victim)

    def list_each_other(self, side):
        """Waits until these processes list exactly the members among them."""
        ids = {each.id for each in side if each.role == "member"}

        def agrees(process):
            state = process.state()
            assert not state["stopped"] and not state["reason"], f"host {process.host}: {state}"
            return state["started"] and set(state["members"]) == ids

        until(f"hosts {[each.host for each in side]} agree", lambda: all(map(agrees, side)), 90)

    def serves(self, side):
        """Waits until this side reaches each actor at one place, and no other process has one."""
        self.list_each_other(side)

        def reach_the_same():
            first, *others = [process.visit() for process in side]
            return all(first) and all(places == first for places in others)

        def active_once():
            counts = collections.Counter(
                name for process in self.alive for name in process.state()["active"]
            )
            return len(counts) == counts.total() == ACTORS

        until("all reach each actor at one place", reach_the_same, 90)
        until("each actor is active once", active_once, 60)
        self.list_each_other(side)

    def splits(self, stays, stops):
        """Waits until one side runs alone. The other must have stopped its actors by then."""
        since = time.monotonic()
        for process in (each for each in stops if each.role == "member"):
            until(
                f"host {process.host} is dropped",
                lambda gone=process.id: any(gone not in each.state()["members"] for each in stays),
                90,
            )
            state = process.state()
            assert state["stopped"] and not state["active"], f"host {process.host}: {state}"
            assert state["reason"], f"host {process.host} has no reason"
            running = {each.id for each in stays if each.role == "member"}
            assert running <= set(state["members"]), f"host {process.host} has dropped one"
            self.lab.say(f"host {process.host} has stopped: {state['reason']}")
        self.lab.figure(f"the smaller side is dropped after {time.monotonic() - since:.1f} s")
        self.serves(stays)

    def recovers(self, stays):
        """Heals the network, and starts a newcomer on the last host. It must harm nobody."""
        self.lab.heal()
        self.serves([*stays, self.start(self.lab.hosts[-1])])


def partition(name, program, size, cut_off, *, inward=True, outward=True):
    with Lab(name, size + 1) as lab:
        # At exactly half, the half with the oldest member stays. So those to be cut off come later.
        cluster = Cluster(lab, program, size - cut_off)
        later = [cluster.start(host) for host in lab.hosts[size - cut_off : size]]
        members = cluster.members + later
        cluster.serves(members)
        stays, stops = members[:-cut_off], members[-cut_off:]
        hosts = [member.host for member in stops]
        if outward:
            lab.block(hosts, lab.others(hosts))
        if inward:
            lab.block(lab.others(hosts), hosts)
        cluster.splits(stays, stops)
        cluster.recovers(stays)
        return lab


def one_of_three(program):
    return partition("actors_1of3", program, 3, 1)


def two_of_five(program):
    return partition("actors_2of5", program, 5, 2)


def two_of_four(program):
    return partition("actors_2of4", program, 4, 2)


def deaf_member(program):
    return partition("actors_deaf", program, 3, 1, outward=False)


def mute_member(program):
    return partition("actors_mute", program, 3, 1, inward=False)


def short_cut(program):
    with Lab("actors_short", 4) as lab:
        cluster = Cluster(lab, program, 3, roster_timeout="20s")
        lab.cut([3])
        # Long enough for the nodes to hold each other dead.
        time.sleep(8)
        lab.heal()
        # No timer of the cut may end a member later.
        time.sleep(25)
        cluster.recovers(cluster.members)
        return lab


def clients_on_both_sides(program):
    with Lab("actors_clients", 6) as lab:
        cluster = Cluster(lab, program, 3)
        stays = [*cluster.members[:2], cluster.start(4, "client")]
        stops = [cluster.members[2], cluster.start(5, "client")]
        cluster.serves(stays + stops)
        lab.cut([3, 5])
        cluster.splits(stays, stops)
        # The client of the smaller side follows the larger one after the healing.
        cluster.recovers([*stays, stops[1]])
        return lab


def client_alone(program):
    with Lab("actors_client", 5) as lab:
        cluster = Cluster(lab, program, 3)
        client = cluster.start(4, "client")
        cluster.serves([*cluster.members, client])
        lab.cut([4])
        time.sleep(3 * TIMEOUT_SECONDS)
        listed = set(client.state()["members"])
        assert listed == {member.id for member in cluster.members}, "the client dropped a member"
        lab.heal()
        cluster.serves([*cluster.members, client])
        cluster.recovers([*cluster.members, client])
        return lab


def newcomers_on_both_sides(program):
    with Lab("actors_newcomers", 6) as lab:
        cluster = Cluster(lab, program, 3)
        lab.cut([3, 5])
        admitted = cluster.start(4)
        refused = cluster.start(5, roster_join_timeout=f"{2 * TIMEOUT_SECONDS}s")
        until("the start on the smaller side fails", lambda: refused.state()["reason"], 90)
        assert not refused.state()["started"]
        cluster.serves([*cluster.members[:2], admitted])
        cluster.recovers([*cluster.members[:2], admitted])
        return lab


def seed_restarts_during_cut(program):
    with Lab("actors_founder", 4) as lab:
        cluster = Cluster(lab, program, 3)
        *stays, stops = cluster.members
        lab.cut([3])
        cluster.splits(stays, [stops])
        # As a supervisor does. Only roster_founders=1 lets a lone seed found a second roster.
        cluster.kill(stops)
        founder = cluster.start(3, roster_founders=1)
        cluster.list_each_other([founder])
        until("the founder serves", lambda: all(founder.visit()), 90)
        lab.heal()
        cluster.serves([*stays, founder])
        cluster.recovers([*stays, founder])
        return lab


def client_meets_second_roster(program):
    with Lab("actors_stranded", 5) as lab:
        cluster = Cluster(lab, program, 3)
        *stays, stops = cluster.members
        client = cluster.start(4, "client")
        cluster.serves([*cluster.members, client])
        lab.cut([3, 4])
        cluster.splits(stays, [stops])
        cluster.kill(stops)
        founder = cluster.start(3, roster_founders=1)
        until("the client is excluded", lambda: client.state()["reason"], 90)
        assert {each.id for each in stays} <= set(client.state()["members"])
        lab.heal()
        cluster.serves([*stays, founder])
        return lab


def local_rule(program):
    with Lab("actors_local", 3) as lab:
        cluster = Cluster(lab, program, 3, roster_rule="local")
        lab.cut([3])
        cluster.list_each_other(cluster.members[:2])
        cluster.list_each_other(cluster.members[2:])
        until("the smaller side serves", lambda: all(cluster.members[2].visit()), 90)
        return lab


def strict_rule_with_rejects(program):
    with Lab("actors_strict", 4) as lab:
        cluster = Cluster(lab, program, 3, roster_rule="strict")
        for host, others in ((1, [3]), (2, [3]), (3, [1, 2])):
            senders = f"ip saddr {{ {', '.join(map(lab.address, others))} }}"
            # The answers of the other firewalls pass, so each side looks killed to the other.
            rules = [
                f"{senders} tcp flags & rst == rst accept",
                f"{senders} meta l4proto tcp reject with tcp reset",
                f"{senders} meta l4proto udp reject",
                f"{senders} meta l4proto != icmp",
            ]
            lab.block_to(host, "\n".join(rules))
        cluster.splits(cluster.members[:2], cluster.members[2:])
        cluster.recovers(cluster.members[:2])
        return lab


def survivor_of_two(program):
    with Lab("actors_killed", 3) as lab:
        # So long that only the refused port can end the wait.
        cluster = Cluster(lab, program, 2, roster_timeout="5m")
        # The youngest member survives, because it would lose a tie.
        cluster.serves([*cluster.members, cluster.start(lab.hosts[2])])
        for victim in cluster.members:
            cluster.kill(victim)
            since = time.monotonic()
            cluster.list_each_other(cluster.alive)
            lab.figure(f"a killed process is out after {time.monotonic() - since:.1f} s")
            cluster.serves(cluster.alive)
        return lab


def quick_restarts(program):
    with Lab("actors_restart", 3) as lab:
        cluster = Cluster(lab, program, 3)
        for host in itertools.islice(itertools.cycle((3, 1, 3, 2)), RESTARTS):
            cluster.kill(next(each for each in cluster.alive if each.host == host))
            since = time.monotonic()
            cluster.start(host)
            cluster.list_each_other(cluster.alive)
            lab.figure(f"a restarted member is in after {time.monotonic() - since:.1f} s")
            cluster.serves(cluster.alive)
        return lab


ALL = [
    short_cut,
    client_alone,
    one_of_three,
    two_of_five,
    two_of_four,
    deaf_member,
    mute_member,
    clients_on_both_sides,
    newcomers_on_both_sides,
    seed_restarts_during_cut,
    client_meets_second_roster,
    local_rule,
    strict_rule_with_rejects,
    survivor_of_two,
    quick_restarts,
]
