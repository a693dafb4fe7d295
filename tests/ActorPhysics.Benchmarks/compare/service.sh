#!/usr/bin/env bash
# compare.sh service: a bank and orders behind HTTP on each system, in turn. Prints Markdown tables. Variables, with their defaults:
#   SYSTEMS="entity entity-sqlite machine machine-fastest orleans restate temporal"
#                          There are also entity-fastest, and entity-base, which is built from the commit BASE.
#                          A system can be kept to some operations, as in restate:processes,deposits.
#   LOADS                  Operations and their numbers of clients, such as "deposits:1 changes-50:64". By default all that a system has:
#                          deposits, balances, transfers, hot-transfers; changes-N and totals-N for orders of 1, 50 or 500 lines;
#                          sends-1, a change that sends a message; processes; last, watched-1. cold-deposits takes the first 30 s after the start.
#   ROUNDS=3 SECS=6 ACCOUNTS=10000 ORDERS=1000 WATCHES=20000
#   WARMUP=30              Seconds with 64 clients for the first operation. Each other one gets a third of that, and processes always all of it.
#                          cold-deposits counts as the first warm-up.
#   BUILD=yes              "no" runs what is in artifacts/service; "only" measures nothing.
#   ORLEANS_SERVER_GC=1    The server collector, with which Orleans is faster; 0 is the workstation collector.
# Needs root, wrk, jq, curl and iproute2; postgresql-15 for Orleans, Node.js 26 for Restate, and the program temporal for Temporal.
# The data lies in TMPDIR, and is kept after a failure.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
. "$here/cluster.sh"
. "$here/postgres.sh"
. "$here/service-systems.sh"
: "${SYSTEMS:=entity entity-sqlite machine machine-fastest orleans restate temporal}"
: "${LOADS:=cold-deposits:64 deposits:1 $(echo {deposits,balances,{,hot-}transfers,{changes,totals}-{1,50,500},sends-1,processes,watched-1}:64)}"
: "${ROUNDS:=3}" "${SECS:=6}" "${ACCOUNTS:=10000}" "${ORDERS:=1000}" "${WATCHES:=20000}" "${WARMUP:=30}" "${BUILD:=yes}"
builds=$repository/artifacts/service url=http://127.0.0.1:5101 opening_cents=1000000 seed=$RANDOM
results=$builds/results.jsonl

refuse() { tell "$*"; sed -n '2,/^set /s/^# //p' "$0" >&2; exit 2; }
check_input() {
  local word tools=(wrk jq curl ip unshare)
  local operation='((cold-)?deposits|balances|(hot-)?transfers|(changes|totals)-(1|50|500)|(sends|watched)-1|processes)'
  local system='((machine|entity)(-fastest)?|entity-(sqlite|base)|orleans|restate|temporal)'
  for word in $SYSTEMS; do [[ $word =~ ^$system(:$operation(,$operation)*)?$ ]] || refuse "unknown system: $word"; done
  for word in $LOADS; do [[ $word =~ ^$operation:[1-9][0-9]*$ ]] || refuse "unknown load: $word"; done
  for word in ROUNDS SECS ACCOUNTS ORDERS WATCHES WARMUP; do [[ ${!word} =~ ^[1-9][0-9]*$ ]] || refuse "$word must be a positive whole number"; done
  [ "$ACCOUNTS" -gt 1 ] || refuse "a transfer needs two accounts"
  [[ $BUILD =~ ^(yes|no|only)$ ]] || refuse "BUILD must be yes, no or only"
  if [[ $SYSTEMS == *entity-base* && $BUILD != no ]]; then
    git -C "$repository" cat-file -e "${BASE:-}^{commit}" 2> /dev/null || refuse "entity-base needs a commit in BASE"
  fi
  [ "$BUILD" != only ] || return 0
  [ "$(id -u)" = 0 ] || refuse "a network namespace needs root"
  [[ $SYSTEMS != *orleans* ]] || tools+=("$postgres_bin/postgres")
  [[ $SYSTEMS != *restate* ]] || tools+=(node npm)
  [[ $SYSTEMS != *temporal* ]] || tools+=(temporal)
  for word in "${tools[@]}"; do command -v "$word" > /dev/null || refuse "$word is missing"; done
  [[ $SYSTEMS != *restate* ]] || node -e 'process.exitCode = +(parseInt(process.versions.node) < 22)' || refuse "Node.js $(node --version) is too old"
}

# Of the whole machine: busy CPU time in microseconds, changes of thread, and bytes written to disk.
counters() {
  awk -v tick=$((1000000 / $(getconf CLK_TCK))) '
    $1 == "cpu" { cpu = ($2 + $3 + $4 + $7 + $8) * tick }
    $1 == "ctxt" { switches = $2 }
    $1 == "pgpgout" { written = $2 * 1024 }
    END { printf "[%.0f, %.0f, %.0f]", cpu, switches, written }' /proc/stat /proc/vmstat
}

# Appends a line to the cluster's list of loads, which the audit reads.
load() { # operation clients seconds
  local before result keys=$ACCOUNTS limit=$3 delivery=0
  [[ $1 != *-[0-9]* ]] || keys=$ORDERS
  [ "$1" != processes ] || limit=$(($3 + 60)) # That load ends itself.
  seed=$((seed + 1))
  before=$(counters)
  result=$(wrk --threads 1 --connections "$2" --duration "$limit" --timeout 60 --script "$here/service.lua" $url \
    -- "$system" "$1" "$keys" $seed "$3" | tail -n 1)
  [[ $1 != sends-* ]] || delivery=$(http --max-time 300 --write-out '%{time_total}' $url/delivered)
  jq -c --argjson before "$before" --argjson after "$(counters)" "
    def each(i): (\$after[i] - \$before[i]) / ([.acknowledged, 1] | max);
    {system: \"$system\", round: $round, operation: \"$1\", clients: $2, perSecond: (.acknowledged / (.seconds + $delivery)),
     deliverySeconds: $delivery, cpuUs: each(0), switches: each(1), diskBytes: each(2)} + ." <<< "$result" >> "$data/loads.jsonl"
}

measure() { # operation:clients seconds
  load "${1%:*}" "${1#*:}" "$2"
  tail -n 1 "$data/loads.jsonl" | tee -a "$data/measured.jsonl" >&2
}

has_operation() { # operation
  case $system/$1 in
    entity* | restate/processes | temporal/processes) ;;
    temporal/* | */processes | */sends-* | */watched-*) false ;;
    orleans/*) ;;
    */*-[0-9]*) false ;;
  esac
}
loads_of_system() { # system[:operations]
  local one
  for one in $LOADS; do
    [[ $1 != *:* || ,${1#*:}, == *,${one%:*},* ]] || continue
    if has_operation "${one%:*}"; then echo "$one"; fi
  done
}

# Deposits go to the accounts a1, a2 and so on. Transfers have t1, t2 and so on, whose total never changes.
fund_transfers() {
  local i path=deposits
  for i in $(seq "$ACCOUNTS"); do
    [ "$system" != restate ] || path=accounts/t$i/change
    [ "$i" = 1 ] || echo next
    printf 'fail\nmax-time 60\nurl %s\njson {"account":"t%d","cents":%d}\n' "$url/$path" "$i" $opening_cents
  done | http --parallel --fail-early --config - > /dev/null
}
balances() { # prefix
  local path="accounts/$1[1-$ACCOUNTS]"
  [ "$system" != restate ] || path+=/read
  http --parallel --fail-early "$url/$path" | jq -s 'map(.cents)'
}
count() { jq -s "map(select(.operation | test(\"$1\")).$2) | add // 0" "$data/loads.jsonl"; } # pattern of operations, field

# A deposit that failed, or was in flight when its load ended, may have taken effect.
audit_deposits() {
  local total least most
  total=$(balances a | jq add)
  least=$(count deposits acknowledged) most=$(count deposits sent)
  tell "$system: the accounts hold $total cents; $least deposits were acknowledged and $most sent"
  ((least <= total && total <= most)) || { tell "the deposits do not add up"; exit 1; }
}
# Each order got its first item when it was created. An item costs 250 cents.
create_orders() { http --parallel --fail-early --request POST "$url/orders/$1" > /dev/null; } # path with a range
audit_orders() { # path with a range, pattern of operations
  local items cents least most
  read -r items cents < <(http --parallel --fail-early "$url/orders/$1" | jq -rs '"\(map(.items) | add) \(map(.cents) | add)"')
  least=$((ORDERS + $(count "$2" acknowledged))) most=$((ORDERS + $(count "$2" sent)))
  tell "$system: the orders $1 hold $items items; $least were acknowledged and $most sent"
  ((least <= items && items <= most && cents == 250 * items)) || { tell "the orders do not add up"; exit 1; }
}
audit_processes() {
  local finished receipts
  finished=$(count processes acknowledged) receipts=$(count processes receipts)
  tell "$system: $finished processes finished, and $receipts returned the replies of their three calls"
  ((finished > 0 && receipts == finished)) || { tell "the processes do not add up"; exit 1; }
}
# The accounts are not read at one moment, so a transfer that is still in flight can spoil a pass.
audit_transfers() {
  local excess changed
  for _ in 1 2 3 4 5; do
    sleep 2
    balances t > "$data/balances.json" || continue
    excess=$(jq "add - $ACCOUNTS * $opening_cents" "$data/balances.json") changed=$(jq ". - [$opening_cents] | length" "$data/balances.json")
    tell "$system: transfers changed $changed accounts, and their total by $excess cents"
    if ((excess == 0 && (changed > 0 || $(count transfers acknowledged) == 0))); then return; fi
  done
  tell "the transfers do not add up"
  exit 1
}

# All warm-ups come first, or the first load would be measured on colder code than the others. Orders of all sizes run the same code.
# Messages and processes warm up just before their own turn. Orleans has neither, and the JIT would go on compiling them during the other loads.
warm_up() { # loads
  local operation third=$(((WARMUP + 2) / 3)) seconds=$WARMUP
  [[ $1 != *cold-* ]] || seconds=$third
  for operation in $(sed -E '/^(cold|sends|processes)/d; s/:.*//; s/watched/changes/' <<< "$1" | awk -F - '!seen[$1]++'); do
    [[ $operation != deposits || $1 != *cold-* ]] || continue
    load "$operation" 64 "$seconds"
    seconds=$third
  done
}
await_requests_in_flight() { sleep "$(jq -s '[last.longestMs / 1000, 1] | min' "$data/loads.jsonl")"; }

stop_all() { stop; [ ! -d "$work/pg" ] || stop_postgres; }
run() { # system[:operations]
  local one lines loads sizes system=${1%:*} copies="1/[1-$ORDERS]-copy" began=$SECONDS
  loads=$(loads_of_system "$1")
  [ -n "$loads" ] || return 0
  sizes=$(sed -nE 's/^[a-z]+-([0-9]+):.*/\1/p' <<< "$loads" | sort -un)
  mkdir "$data"
  "start_${system%-fastest}"
  tell "$system, round $round: processes ${pids[*]}"
  for one in $loads; do [[ $one != cold-* ]] || measure "$one" 30; done
  [[ $loads != *transfers* ]] || fund_transfers
  for lines in $sizes; do create_orders "$lines/[1-$ORDERS]"; done
  [[ $loads != *sends* ]] || create_orders "$copies"
  warm_up "$loads"
  for one in $loads; do
    [[ $one != cold-* ]] || continue
    [[ $one != watched-* ]] || http --max-time 300 --request POST "$url/watches/$WATCHES"
    [[ $one != sends-* ]] || load "${one%:*}" 64 $(((WARMUP + 2) / 3))
    [[ $one != processes:* ]] || load processes 64 "$WARMUP"
    await_requests_in_flight
    measure "$one" "$SECS"
    [[ $one != sends-* ]] || audit_orders "$copies" sends # At once, so that it misses any message that is still on its way.
  done
  [[ $loads != *deposits* ]] || audit_deposits
  [[ $loads != *transfers* ]] || audit_transfers
  for lines in $sizes; do audit_orders "$lines/[1-$ORDERS]" "(changes|sends|watched)-$lines\$"; done
  [[ $loads != *processes* ]] || audit_processes
  cat "$data/measured.jsonl" >> "$results"
  stop_all
  rm -rf "$data"
  tell "$system, round $round: took $((SECONDS - began)) s"
}

# Restate looks for updates. So after the builds the script starts again, in a network namespace with only loopback.
if [ "$*" != --isolated ]; then
  [ $# = 0 ] || refuse "this takes variables, not arguments"
  check_input
  mkdir -p "$builds"
  [ "$BUILD" = no ] || for name in $(printf '%s\n' ${SYSTEMS//-fastest/} | cut -d : -f 1 | sort -u); do tell "building $name"; "build_$name"; done
  [ "$BUILD" != only ] || exit 0
  exec unshare --net "$here/service.sh" --isolated
fi

ip link set lo up
export no_proxy=127.0.0.1 NO_PROXY=127.0.0.1
work=$(mktemp -d)
data=$work/data
cd "$work"
trap 'stop_all; rmdir "$work" 2> /dev/null || tell "logs and data: $data"' EXIT
: > "$results"
for round in $(seq "$ROUNDS"); do
  for name in $SYSTEMS; do run "$name"; done
done
jq -rsf "$here/service-table.jq" "$results"
tell "every single run: $results"
