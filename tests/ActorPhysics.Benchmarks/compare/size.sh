#!/usr/bin/env bash
# compare.sh size: the template's service with gigabytes of orders of 5 KB. Prints a line for each figure. Variables, with their defaults:
#   MB=4000 NODES=3        The size of the data, and 1 or 3 nodes.
#   STEPS="split restart replace bases deploy orleans"    What follows the import. One node cannot be replaced.
#   AUTO_SPLIT=false       Whether shards split by themselves. The step "split" needs a time without any for its comparison.
#   SECS=20 WARMUP=40      Seconds of one load, and of the first.
#   BUILD=yes              "no" runs what is in artifacts/service.
# It fails if a call fails or an order is missing. Needs root, wrk, jq, curl and iproute2, and postgresql-15 for Orleans. The data lies in TMPDIR.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
. "$here/cluster.sh"
. "$here/postgres.sh"
. "$here/service-systems.sh"
: "${MB:=4000}" "${NODES:=3}" "${STEPS=split restart replace bases deploy orleans}" "${AUTO_SPLIT:=false}" "${SECS:=20}" "${WARMUP:=40}" "${BUILD:=yes}"
builds=$repository/artifacts/service url=http://127.0.0.1:5101 system=entity small=8000 failed=0 added=0 perhaps_added=0
build=entity settings=()

refuse() { tell "$*"; sed -n '2,8s/^# //p' "$0" >&2; exit 2; }
check_input() {
  local word needed free tools=(wrk jq curl ip unshare)
  for word in MB SECS WARMUP; do [[ ${!word} =~ ^[1-9][0-9]*$ ]] || refuse "$word must be a positive whole number"; done
  for word in $STEPS; do [[ $word =~ ^(split|restart|replace|bases|deploy|orleans)$ ]] || refuse "unknown step: $word"; done
  [[ $NODES =~ ^[13]$ && $MB -gt 40 ]] || refuse "NODES must be 1 or 3, and MB above 40"
  [[ $NODES = 3 || $STEPS != *replace* ]] || refuse "one node cannot be replaced"
  [ "$(id -u)" = 0 ] || refuse "a network namespace needs root"
  [[ $STEPS != *orleans* ]] || tools+=("$postgres_bin/postgres")
  for word in "${tools[@]}"; do command -v "$word" > /dev/null || refuse "$word is missing"; done
  needed=$((NODES * (2 * MB + 2000))) free=$(df --output=avail --block-size=MB "${TMPDIR:-/tmp}" | tr -dc 0-9)
  [ "$free" -ge $needed ] || refuse "this needs $needed MB of free disk, and ${TMPDIR:-/tmp} has $free"
}

# The next version of the service has an index, and the one after it also a migration step.
build_version() { # name, the line for the order's items
  mkdir -p "$builds/$1"
  cp -r "$builds/entity"/{*.*,Properties} "$builds/$1"
  replace "$builds/$1/Orders.cs" 'public long Items { get; set; }' "$2"
  publish_template "$1"
}
build_next() {
  local indexed='[Indexed] public long Items { get; set; }'
  build_version entity-indexed "$indexed"
  build_version entity-migrating "$indexed"'
    public string Currency { get; set; } = "EUR";
    [MigrationStep(1)] private static void AddCurrency(System.Text.Json.Nodes.JsonObject json) => json["currency"] = "EUR";'
}

cli() { "$(release src/ActorPhysics.Cli actorphysics)" "$@" --nodes "$(seq -s , -f 127.0.0.1:720%g "$NODES")"; }
figure() { printf '%-52s %s\n' "$1" "$2"; }
seconds_since() { jq -n "($(date +%s.%N) - $1) * 10 | round / 10"; }

# Only an election begins with a pre-vote; a planned change of leader does not. This counts those of the groups that the cluster began with.
pre_votes() {
  http "http://127.0.0.1:520[1-$NODES]/metrics" |
    awk '/role="PreCandidate"/ && /group="(config|entities\/sh[1-4])"/ { sum += $2 } END { print sum + 0 }'
}

launch_node() { # number
  local alone=()
  [ "$NODES" = 3 ] || alone=(env -u Physics__Nodes__0 -u Physics__Nodes__1 -u Physics__Nodes__2)
  launch_template $build "$1" Physics__AutoSplit="$AUTO_SPLIT" "${alone[@]}" "${settings[@]}"
}
start_all() {
  local i
  stop
  for i in $(seq "$NODES"); do launch_node "$i"; done
  for i in $(seq "$NODES"); do await_http http://127.0.0.1:510$i/readyz; done
}
stop_last_node() { kill "${pids[-1]}"; wait "${pids[-1]}" || true; unset 'pids[-1]'; }
start_last_node() { launch_node "$NODES"; patience=3600 await_http "http://127.0.0.1:510$NODES/readyz"; }

# Clients change random orders for as long as a command runs. Sets seconds to that time.
load() { # title, clients, orders, command
  local loader
  wrk --threads 1 --connections "$2" --duration 10h --timeout 60 --script "$here/service.lua" $url -- $system "${operation:-changes-50}" "$3" $SRANDOM > "$data/load" &
  loader=$!
  trap "kill $loader; finish" EXIT
  "${@:4}" >> "$data/commands.log" 2>&1
  sleep 1
  kill -INT $loader
  wait $loader
  trap finish EXIT
  seconds=$(tail -n 1 "$data/load" | jq '.seconds | floor')
  failed=$((failed + $(tail -n 1 "$data/load" | jq .failed)))
  figure "$1" "$(tail -n 1 "$data/load" | jq -r '
    "\(.acknowledged / .seconds | round) a second for \(.seconds | round) s, longest wait \(.longestMs | round) ms, \(.failed) failed"')"
}

import() { # first, last
  local began=$(date +%s.%N)
  awk -v first="$1" -v last="$2" -f "$here/orders.awk" | cli entities import - > "$data/import.log" 2>&1
  figure "import of $((($2 - $1 + 1) / 200)) MB" "$(jq -n "($2 - $1 + 1) / 20 / $(seconds_since "$began") | round / 10") MB a second" >&3
}

usage() { # title
  local kib=$(cd /proc && awk '$1 == "VmHWM:" && $2 > most { most = $2 } END { print most }' "${pids[@]/%//status}")
  figure "$1" "peak memory $((kib / 1024)) MiB, disk $(du -sm "$data/n1" 2> /dev/null | cut -f 1) MiB"
}

restart() { # title
  stop_last_node
  local began=$(date +%s.%N)
  start_last_node
  figure "$1" "$(seconds_since "$began") s"
}

grow() {
  operation=new-50 load "$1" 32 1 "${@:2}"
  added=$((added + $(tail -n 1 "$data/load" | jq .acknowledged)))
  perhaps_added=$((perhaps_added + $(tail -n 1 "$data/load" | jq .sent)))
}
step_split() {
  local before=$(pre_votes)
  grow "new orders during a split" cli split entities 1 --wait 3600
  local split=$seconds
  grow "new orders during a merge" cli merge entities 1 --wait 3600
  figure "pre-votes before the split; after the merge" "$before; $(pre_votes)"
  grow "new orders without either" sleep "$split"
  usage "after the split and the merge"
}

step_restart() { restart "restart to ready"; }

step_replace() {
  stop_last_node
  rm -rf "$data/n$NODES"
  load "changes while a lost node is replaced" 64 $orders start_last_node
}

await_bases() { until [ "$(find "$data/archive/bases" -type f -name '[0-9]*' 2> /dev/null | wc -l)" -ge "$1" ]; do sleep 1; done; }
base_mib() { # its place
  local name=$(ls "$data/archive/bases" | sed -n "$1p")
  du -smc "$data/archive/parts/${name%-*}"-* | tail -n 1 | cut -f 1
}
# A line from a backup also has its time, collections, timers and pending work.
last_order() { cli entities get order 50-$orders --json "$@" | jq 'del(.asOf, .collections, .timers, .work)'; }
step_bases() {
  settings=(Physics__Archive="$data/archive")
  start_all
  await_bases 1
  seq 1 $orders | shuf -n $((orders / 100)) | sed "s,^,url $url/orders/50/," | http --parallel --fail-early --request POST --config - > /dev/null
  settings+=("Hocon=actorphysics.archive.base-interval = 5 s")
  start_all
  await_bases 2
  figure "first base; second after 1% has changed" "$(base_mib 1) MiB; $(base_mib 2) MiB"
  local began=$(date +%s.%N)
  last_order --backup "$data/archive" > "$data/archived.json" 2> /dev/null
  last_order | diff - "$data/archived.json"
  figure "one order from the archive" "$(seconds_since "$began") s"

  load "warm-up" 64 $orders sleep "$WARMUP" >&2
  load "changes while bases are written" 64 $orders sleep $((18 * SECS))
  usage "with the archive"
  settings=()
  stop
  rm -rf "$data/archive"
  began=$(date +%s.%N)
  start_all
  figure "all nodes killed under load, to ready" "$(seconds_since "$began") s"
}

deploy() { # build, title
  build=$1
  kill "${pids[@]}"
  wait "${pids[@]}" || true
  pids=()
  start_all
  load "warm-up" 64 $orders sleep "$WARMUP" >&2
  load "$2" 64 $orders sleep "$SECS"
  [ "$1" = entity ] || figure "left of that" "$(cli entities list | grep '^order:')"
}
# Until a shard has built its indexes, all its states count as outdated. The other shards end at about the same time as the first.
has_any_shard_built_index() { cli entities list | awk '$1 == "order:" && $NF == "rewrite" && $(NF - 3) == $2 { exit 1 }'; }
step_deploy() {
  deploy entity "changes after the same build is deployed"
  deploy entity-indexed "changes while an index is built"
  until has_any_shard_built_index; do sleep 2; done
  deploy entity-migrating "changes while a migration sweeps"
}

# A change would create an order that is missing, so this runs after each step.
audit() {
  local count=$(cli entities list | awk '$1 == "order:" { print $2 }')
  ((count >= orders + added && count <= orders + perhaps_added && failed == 0)) ||
    { tell "$count of $((orders + added)) orders are there, and $failed calls have failed"; exit 1; }
}

# Its table gets copies of the rows that the small load has made, since calls would take far longer.
measure_orleans() {
  stop
  rm -rf "$data"/n?
  system=orleans
  start_orleans
  http --parallel --fail-early --request POST "$url/orders/50/[1-$small]" > /dev/null
  load "warm-up" 64 $small sleep "$WARMUP" >&2
  load "Orleans: changes at 40 MB" 64 $small sleep "$SECS"
  psql -q -c "INSERT INTO grain_state
    SELECT regexp_replace(key, '[0-9]+$', '') || (substring(key from '[0-9]+$')::int + copy * $small), etag, state
    FROM grain_state, generate_series(1, ($orders - 1) / $small) AS copy WHERE key LIKE '%50-%'" -c CHECKPOINT
  load "warm-up" 64 $orders sleep "$SECS" >&2
  load "Orleans: changes at $MB MB" 64 $orders sleep "$SECS"
}

finish() { stop; [ ! -d "$work/pg" ] || stop_postgres; rm -rf "$data"/{n?,archive}; tell "logs: $data"; }

if [ "$*" != --isolated ]; then
  [ $# = 0 ] || refuse "this takes variables, not arguments"
  check_input
  mkdir -p "$builds"
  if [ "$BUILD" != no ]; then
    build_release src/ActorPhysics.Cli
    build_entity
    [[ $STEPS != *deploy* ]] || build_next
    [[ $STEPS != *orleans* ]] || build_orleans
  fi
  exec unshare --net "$here/size.sh" --isolated
fi

ip link set lo up
export no_proxy=127.0.0.1 NO_PROXY=127.0.0.1
work=$(mktemp -d)
data=$work/data orders=$((MB * 200))
mkdir "$data"
cd "$work"
trap finish EXIT
exec 3>&1

start_all
[[ $STEPS != *restart* ]] || restart "restart to ready, empty"
import 1 $small
load "warm-up" 64 $small sleep "$WARMUP" >&2
load "changes at 40 MB" 64 $small sleep "$SECS"
beside=$((small + (orders - small) / 20)) # an import yields to clients, so most of it runs alone
load "one client beside the import" 1 $small import $((small + 1)) $beside
import $((beside + 1)) $orders
audit
load "warm-up" 64 $orders sleep "$SECS" >&2
load "changes at $MB MB" 64 $orders sleep "$SECS"
usage "a node at $MB MB"
for step in ${STEPS/orleans/}; do "step_$step"; audit; done
[[ $STEPS != *orleans* ]] || measure_orleans
