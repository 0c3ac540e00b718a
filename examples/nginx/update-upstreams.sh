#!/bin/sh
# Handler for `cluster-gossip agent --snapshot --report-isolation --shared --prefix web/`. Writes
# one `server` line per backend to FILE, and reloads nginx.
#
# Usage: update-upstreams.sh FILE [NGINX OPTION]...
set -eu
file=$1
shift

# An isolated agent cannot tell which backends have failed, so it removes only drained backends.
current=
if [ "${NODE_ISOLATED:-0}" = 1 ] && [ -f "$file" ]; then
    current=$(cat "$file")
fi

# Any member can publish any value, so only IPV4:PORT may reach the configuration.
servers=$(jq -r --arg current "$current" '
    def is_address:
        type == "string" and test("\\A([0-9]{1,3}[.]){3}[0-9]{1,3}:[1-9][0-9]{0,4}\\z")
        and ([splits("[.:]") | tonumber] | (.[:4] | max) < 256 and .[4] < 65536);
    def is_on:
        if .value | type == "boolean" then .value else {not_a_boolean: .key} | debug | false end;
    [.entries[], .unreachable[]? | select(.key == "web/address") | .value]
    + [$current | scan("[0-9.]+:[0-9]+")]
    - [.shared[] | select(.key | startswith("web/drain/")) | select(is_on)
        | .key | ltrimstr("web/drain/")]
    | unique[]
    | if is_address then "server \(.);" else {ignored_address: .} | debug | empty end')

# An agent that starts during a partition knows no backends, although they still work.
if [ -z "$servers" ]; then
    echo "no backends found; keeping $file" >&2
    exit 0
fi

printf '%s\n' "$servers" >"$file.new"
mv "$file.new" "$file"
# This fails if nginx is not running or its configuration is invalid. The agent then retries.
nginx "$@" -s reload
