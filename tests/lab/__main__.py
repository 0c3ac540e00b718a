"""A network for programs in other languages: python3 -m lab HOSTS

Prints a JSON list with the `pid` and the command `prefix` of each host. Then each input line is a
JSON list with a method of `Network` and its arguments, such as ["cut", [1, 2]], and is answered
with the JSON of the result. The network and all its processes end with the input.
"""

import json
import sys

from . import Network, UnavailableError, require


def main(count: int) -> None:
    require("nft")
    with Network(count, has_ipv6=False) as network:
        hosts = [
            {"pid": network.namespace(host).pid, "prefix": network.within(host)}
            for host in network.hosts
        ]
        print(json.dumps(hosts), flush=True)
        for line in sys.stdin:
            method, *arguments = json.loads(line)
            print(json.dumps(getattr(network, method)(*arguments)), flush=True)


if __name__ == "__main__":
    if len(sys.argv) != 2 or not sys.argv[1].isdigit():
        sys.exit(__doc__)
    try:
        main(int(sys.argv[1]))
    except UnavailableError as error:
        sys.exit(f"unavailable: {error}")
