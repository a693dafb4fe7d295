#!/bin/bash
# The typed counter and the bank on three standalone nodes with 64 clients, at this checkout and at an earlier commit. The two take turns, and the median of the
# rounds' ratios counts.
#   paired.sh --base COMMIT [--seconds 8] [--warmup 8] [--rounds 5] [--operations "counter bank"]
set -euo pipefail
source "$(dirname "$0")/cluster.sh"
base= seconds=8 warmup=8 rounds=5 operations="counter bank"
while [ $# -gt 0 ]; do
  case $1 in
    --base | --seconds | --warmup | --rounds | --operations) declare "${1#--}=${2:?$1 needs a value}"; shift 2 ;;
    *) tell "unknown option $1"; exit 2 ;;
  esac
done
[ -n "$base" ] || { tell "name the earlier commit with --base"; exit 2; }
earlier=$repository/artifacts/paired/$(git -C "$repository" rev-parse --short "$base^{commit}")
mkdir -p "$earlier"
[ -e "$earlier/ActorPhysics.sln" ] || git -C "$repository" archive "$base" | tar -x -C "$earlier"
declare -A checkout=([before]=$earlier [after]=$repository)
for side in before after; do
  for project in src/ActorPhysics.Cli samples/Banking; do repository=${checkout[$side]} build_release $project; done
done
work=$(mktemp -d "$repository/artifacts/paired.XXXXXX")
trap 'stop; rm -rf "$work"' EXIT

counter() {
  ours=$(repository=$1 release src/ActorPhysics.Cli actorphysics)
  settle 3 'actorphysics.groups = [ { id = 1, name = counter, machine = counter } ]'
  start_nodes 3
  await leader
  "$ours" bench counter --group 1 --clients 64 --warmup "$warmup" --seconds "$seconds" --nodes "$nodes" --json
  stop
}
bank() { TMPDIR=$data "$(repository=$1 release samples/Banking Banking)" bench --host standalone --clients 64 --accounts 10000 --warmup "$warmup" --seconds "$seconds"; }

printf '| Operation | Before, per second | After | Median ratio | Ratios |\n|---|---|---|---|---|\n'
for operation in $operations; do
  for round in $(seq "$rounds"); do
    sides="before after"
    [ $((round % 2)) = 1 ] || sides="after before"
    for side in $sides; do
      data=$(mktemp -d "$work/run.XXXXXX")
      "$operation" "${checkout[$side]}" >> "$work/$operation-$side.json"
      rm -rf "$data"
    done
  done
  jq -rn --arg operation "$operation" --slurpfile before "$work/$operation-before.json" --slurpfile after "$work/$operation-after.json" '
    def median: sort | .[length / 2 | floor];
    [$before, $after] | map(map(.perSecond)) | (transpose | map(.[1] / .[0] * 100 | round / 100)) as $ratios
    | "| \($operation) | \(.[0] | median | round) | \(.[1] | median | round) | \($ratios | median) | \($ratios | sort | join(" ")) |"'
done
