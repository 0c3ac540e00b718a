"""Compares with Proto.Actor and zenoh, with one process for each member: run.py [MEMBERS]

`make bench-apart` runs this in a network namespace, whose loopback interface counts the bytes.

A member gets the addresses of all earlier members as arguments, and prints its own. It publishes
each line of its input. For each value of another member, it prints the value and the time in ns.
"""

import random
import signal
import statistics
import subprocess
import sys
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
PROGRAMS = {
    "ours": [sys.executable, HERE / "member.py", "ours"],
    "Proto.Actor": [HERE.parents[1] / "build" / "protoactor" / "member"],
    "zenoh": [sys.executable, HERE / "member.py", "zenoh"],
}
SETS = 41
IDLE_SECONDS = 10
# Ends a run in which a value is lost.
PATIENCE_SECONDS = 300


def loopback_bytes():
    return int(Path("/proc/net/dev").read_text().split("lo:")[1].split()[0])


def spread_ms(members):
    """Returns the time until a value of a random member is at all others."""
    # The pause varies, so that the sets do not fall into step with rounds of gossip.
    time.sleep(random.uniform(0.1, 0.4))
    writer, value = random.choice(members), random.randbytes(32).hex()
    start = time.time_ns()
    print(value, file=writer.stdin, flush=True)
    readers = [member.stdout for member in members if member is not writer]
    lines = [next(line for line in reader if line.startswith(value)) for reader in readers]
    return (max(int(line.split()[1]) for line in lines) - start) / 1e6


def measure(program, count):
    members, addresses = [], []
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    try:
        for _ in range(count):
            members.append(subprocess.Popen([*program, *addresses], **pipes))
            addresses.append(next(members[-1].stdout).strip())
        time.sleep(IDLE_SECONDS)  # the traffic of the start ends
        before = loopback_bytes()
        time.sleep(IDLE_SECONDS)
        idle = (loopback_bytes() - before) / IDLE_SECONDS / count
        times = [spread_ms(members) for _ in range(SETS)]
        return statistics.median(times), max(times), idle
    finally:
        for member in members:
            member.kill()
            member.wait()


def main(count="20"):
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    signal.signal(signal.SIGALRM, lambda *_: sys.exit("a member or a value is missing"))
    print(f"{count + ' members':<12}{'median, ms':>12}{'maximum, ms':>14}{'idle, B/s':>12}")
    for name, program in PROGRAMS.items():
        signal.alarm(PATIENCE_SECONDS)
        median, maximum, idle = measure(program, int(count))
        print(f"{name:<12}{median:>12.1f}{maximum:>14.1f}{idle:>12.0f}", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
