#!/bin/bash
# Writes per second of 64 clients under each kind of authority, and their ratio to the first kind. The kinds take turns, and the median counts.
#   authority.sh [--program PATH] [--host standalone|akka] [--seconds 10] [--warmup 5] [--rounds 3] [--kinds "elected assigned byzantine"]
# Without --program it publishes the Native AOT build, which has no Akka.NET host.
set -euo pipefail
source "$(dirname "$0")/cluster.sh"
program= host=standalone seconds=10 warmup=5 rounds=3 kinds="elected assigned byzantine"
while [ $# -gt 0 ]; do
  case $1 in
    --program | --host | --seconds | --warmup | --rounds | --kinds) declare "${1#--}=${2:?$1 needs a value}"; shift 2 ;;
    *) tell "unknown option $1"; exit 2 ;;
  esac
done
if [ -n "$program" ]; then ours=$program; else publish; fi
mkdir -p "$repository/artifacts"
data=$(mktemp -d "$repository/artifacts/authority.XXXXXX")
trap 'kill "${pids[@]}" 2>/dev/null || true; wait; rm -rf "$data"' EXIT

# Starts a cluster unless it runs, and sets flags to what its clients need.
cluster() { # name options...
  if [ ! -e "$data/$1.log" ]; then
    "$ours" cluster --host "$host" --data "$data/$1" --base-port $((first_port + 40 * ${#pids[@]})) "${@:2}" > "$data/$1.log" 2>&1 &
    pids+=($!)
    await grep '^ready: ' "$data/$1.log"
  fi
  flags=$(sed -n 's/^ready: //p' "$data/$1.log")
}
space() { # name options...
  cluster crash-tolerant --nodes 3
  await "$ours" spaces create "$@" $flags
  flags+=" --space $1"
}

# One function for each kind. With min-in-sync 2, no write counts that has only one copy.
prepare_elected() { space elected --replicas 3; }
prepare_assigned() { space assigned --authority assigned --replicas 2 --min-in-sync 2; }
prepare_byzantine() { cluster byzantine --nodes 4 --failure-model byzantine; }

declare -A flags_of
load() { "$ours" bench write --clients 64 --json ${flags_of[$1]} "${@:2}"; }
for kind in $kinds; do
  "prepare_$kind"
  flags_of[$kind]=$flags
  load "$kind" --warmup 0 --seconds "$warmup" > /dev/null
done
for _ in $(seq "$rounds"); do
  for kind in $kinds; do load "$kind" --warmup 1 --seconds "$seconds" >> "$data/$kind.json"; done
done

median() { jq -s 'map(.perSecond) | sort | .[length / 2 | floor] | round' "$data/$1.json"; }
printf '| Kind | Writes/s | Ratio |\n|---|---|---|\n'
for kind in $kinds; do
  echo "| $kind | $(median "$kind") | $(jq -n "$(median "$kind") / $(median "${kinds%% *}") * 100 | round / 100") |"
done
