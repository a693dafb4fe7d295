#!/usr/bin/env bash
# compare.sh cost: what a request costs two builds of the template's service. Both run at the same time and at one
# fixed rate, so they share the machine's noise. Prints a Markdown table. Variables, with their defaults:
#   SERVICE, BASELINE          Folders with the program Service. Both are the last build of "compare.sh service".
#   LOADS="deposits:80 totals-50:300"    Operations of that script, and the requests a second that each build gets.
#   ROUNDS=40 SECS=1 WARMUP=15 The warm-up's seconds are those of each load.
#   PLANT                      A percentage. Each round is measured again, with so much CPU time added to SERVICE.
# Needs root, gcc, jq, curl and iproute2. The data lies in TMPDIR. See docs/performance/costs.md.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
. "$here/cluster.sh"
. "$here/figures.sh"
. "$here/service-systems.sh"
built=$repository/artifacts/service/entity/deploy/app system=entity keys=1000
: "${SERVICE:=$built}" "${BASELINE:=$built}" "${LOADS:=deposits:80 totals-50:300}"
: "${ROUNDS:=40}" "${SECS:=1}" "${WARMUP:=15}" "${PLANT:=}"
export LC_ALL=C

refuse() { tell "$*"; sed -n '2,/^set /s/^# //p' "$0" >&2; exit 2; }
check_input() {
  local word operation='(deposits|(changes|totals)-(1|50|500)|sends-1|processes)'
  for word in $LOADS; do [[ $word =~ ^$operation:[1-9][0-9]*$ ]] || refuse "unknown load: $word"; done
  for word in ROUNDS SECS WARMUP ${PLANT:+PLANT}; do
    [[ ${!word} =~ ^[1-9][0-9]*$ ]] || refuse "$word must be a positive whole number"
  done
  for word in "$SERVICE" "$BASELINE"; do [ -x "$word/Service" ] || refuse "$word/Service is not built"; done
  [ "$(id -u)" = 0 ] || refuse "a network namespace needs root"
  for word in gcc jq curl ip unshare; do command -v "$word" > /dev/null || refuse "$word is missing"; done
}

# SERVICE is cluster 0, and BASELINE is cluster 1. Node N of cluster C serves HTTP at port 51CN.
# Each method is compiled once and optimized. Tiers would give each process other code, and go on compiling for minutes.
start_cluster() { # cluster, folder
  local i peers=()
  for i in 1 2 3; do peers+=("Physics__Nodes__$((i - 1))=127.0.0.1:40$1$i"); done
  for i in 1 2 3; do
    install -D -t "$data/n$1$i" "$2/appsettings.json"
    launch "n$1$i" "${peers[@]}" Physics__NeedsAuthorization=false Physics__Archive=none Physics__ClusterId=bank \
      Physics__NodeId=$i Physics__ClientAddress="127.0.0.1:72$1$i" Physics__DataDirectory="$data/n$1$i/node" \
      DOTNET_USE_POLLING_FILE_WATCHER=1 DOTNET_TieredCompilation=0 DOTNET_ReadyToRun=0 \
      "$2/Service" --urls "http://127.0.0.1:51$1$i"
  done
  for i in 1 2 3; do await_http "http://127.0.0.1:51$1$i/readyz"; done
}

# Of a cluster's processes: changes of thread, microseconds of CPU time, and allocated bytes.
counters() { # cluster
  local own=("${pids[@]:3 * $1:3}") pid
  for pid in "${own[@]}"; do cat "/proc/$pid"/task/*/schedstat 2> /dev/null || true; done |
    awk '{ sum += $3 } END { printf "%.0f ", sum }'
  http --write-out '\n' "http://127.0.0.1:51$1[1-3]/used" |
    awk '{ cpu += $1; bytes += $2 } END { printf "%.0f %.0f\n", cpu, bytes }'
}

offer() { # operation, phase
  local cluster loaders=()
  for cluster in 0 1; do
    ./http-load "$1" $keys 30 "$(seq -s , -f "51$cluster%g" 3)" "$2" > "requests-$cluster" & loaders+=($!)
  done
  wait "${loaders[@]}"
}

# Appends each cluster's three figures for one request to the file SERIES-C.
measure_round() { # series, operation, rate
  local cluster before=("$(counters 0)" "$(counters 1)") after
  offer "$2" "rate:$3:$SECS"
  after=("$(counters 0)" "$(counters 1)")
  ! grep -qv ' 200$' requests-? || { tell "requests of $2 failed: lower its rate"; exit 1; }
  for cluster in 0 1; do
    awk -v n=$(($3 * SECS)) '{ printf "%.2f %.1f %.0f\n", ($4 - $1) / n, ($5 - $2) / n, ($6 - $3) / n }' \
      <<< "${before[cluster]} ${after[cluster]}" >> "$1-$cluster"
  done
}
median() { cut -d ' ' -f "$2" "$1" | quantile 0.5; } # file, figure
both() { echo "$(median "$1-1" "$2"); $(median "$1-0" "$2")"; } # series, figure

# The median ignores the few rounds with a collection or a checkpoint. Its interval has a confidence of 95%.
report() { # title, series
  local margin q ratio=()
  paste -d ' ' "$2-0" "$2-1" | awk '{ printf "%.3f\n", $2 / $5 }' > ratios
  margin=$(jq -n "[0.98 / ($ROUNDS | sqrt), 0.5] | min")
  for q in 0.5 "$(jq -n "0.5 - $margin")" "$(jq -n "0.5 + $margin")"; do ratio+=("$(quantile "$q" < ratios)"); done
  echo "| $1 | $(both "$2" 2) | ${ratio[0]} (${ratio[1]} to ${ratio[2]}) | $(both "$2" 1) | $(both "$2" 3) |"
}
plant() { http --request POST "http://127.0.0.1:510[1-3]/planted/$1" > /dev/null; } # microseconds

if [ "$*" != --isolated ]; then
  [ $# = 0 ] || refuse "this takes variables, not arguments"
  check_input
  SERVICE=$(realpath "$SERVICE") BASELINE=$(realpath "$BASELINE") exec unshare --net "$here/cost.sh" --isolated
fi

ip link set lo up
export no_proxy=127.0.0.1 NO_PROXY=127.0.0.1
data=$(mktemp -d)
cd "$data"
trap 'stop; rm -rf "$data"' EXIT
gcc -O2 -o http-load "$here/http-load.c"
start_cluster 0 "$SERVICE"
start_cluster 1 "$BASELINE"

echo '| Baseline; service | CPU, µs | Ratio of CPU | Changes of thread | Bytes allocated |'
echo '|---|---:|---:|---:|---:|'
for load in $LOADS; do
  operation=${load%:*} rate=${load#*:}
  if [[ $operation == totals-* ]]; then
    http --parallel --request POST "http://127.0.0.1:51{0,1}1/orders/${operation#*-}/[1-$keys]" > /dev/null
  fi
  offer "$operation" "clients:8:$WARMUP"
  rm -f plain-? planted-?
  for _ in $(seq "$ROUNDS"); do
    measure_round plain "$operation" "$rate"
    if [ -n "$PLANT" ]; then
      plant "$(jq -n "$(median plain-0 2) * $PLANT / 100")"
      measure_round planted "$operation" "$rate"
      plant 0
    fi
  done
  report "$operation" plain
  [ -z "$PLANT" ] || report "$operation, with $PLANT% planted" planted
done
