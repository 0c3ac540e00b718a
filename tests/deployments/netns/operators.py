"""What operators see and do: the command `check` behind firewalls, and a renamed cluster."""

import json
import subprocess
from functools import partial

from netns.cluster import BUILD, PORT, Lab
from support.checkout import ROOT
from support.waiting import until

COMMAND = ROOT / "target" / "debug" / "cluster-gossip"
KEY = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8="


def problems(lab, host):
    """What `check` reports on a host, as pairs of kind and subject."""
    words = [COMMAND, "-a", f"{lab.address(1)}:{PORT}", "check", "--json"]
    words = [*lab.within(host), *words]
    done = subprocess.run(words, check=False, capture_output=True, text=True, timeout=120)
    assert done.returncode in (0, 5), done.stderr
    lab.say(f"check: {done.stdout}")
    return {(each["kind"], each["subject"]) for each in json.loads(done.stdout)["problems"]}


def has_text(file, text):
    return file.exists() and text in file.read_text()


def checked():
    """Firewalls that kill nobody: `check` finds each, and nothing once it is gone."""
    with Lab("checked", 5, probe_random_interval="1s") as lab:
        lab.open_all(4)

        def reported(*expected):
            until(f"check reports {expected}", lambda: problems(lab, 5) == set(expected), 120)

        with lab.step("a healthy cluster has no problem"):
            reported()
        with lab.step("TCP to one member is blocked, and no member has needed it"):
            lab.block_to(3, "meta l4proto tcp")
            reported(("tcp", "h3"))
            lab.unblock(3)
        with lab.step("two members are cut off from each other"):
            lab.block_to(2, f"ip saddr {lab.address(4)}")
            reported(("cut", "h2"), ("cut", "h4"))
        with lab.step("the report ends with the cut"):
            lab.unblock(2)
            reported()
        return lab


def renamed():
    """The three rolling updates of docs/operations.md, in a sealed cluster named "default"."""
    with Lab("renamed", 3, cluster="default", keys=KEY, seal="require") as lab:
        files = {host: BUILD / f"renamed-{host}.state" for host in lab.hosts}
        for file in files.values():
            file.unlink(missing_ok=True)
        peers = lab.open_all()
        everybody = ",".join(f"{lab.address(host)}:{PORT}" for host in lab.hosts)
        updates = [("default", "shop"), ("shop", "default"), ("shop", "")]
        for update, (name, alias) in enumerate(updates, 1):
            with lab.step(f"update {update}: cluster={name} cluster_alias={alias}"):
                for at, old in enumerate(peers):
                    if update > 1:
                        name_in_file = f"cluster {updates[update - 2][0]}\n"
                        file = files[old.host]
                        until(name_in_file, partial(has_text, file, name_in_file))
                    old.ask("leave")
                    old.kill()
                    settings = {"cluster": name, "cluster_alias": alias, "seeds": everybody}
                    settings["state_file"] = files[old.host]
                    new = peers[at] = lab.open(old.host, f"u{update}h{old.host}", **settings)
                    until(f"{new.id} is synced", lambda new=new: new.ask("synced"))
                    lab.whole()
                    new.ask("set_large", "large", "200000")
                    lab.exchange(peers, new.id)
                    lab.agree(peers)
        for peer in lab.peers.values():
            assert not peer.told("dead"), peer.id
            for wrong in ("another cluster", "belongs to the cluster"):
                assert not peer.texts("warning", wrong), peer.id
        return lab


ALL = [checked, renamed]
