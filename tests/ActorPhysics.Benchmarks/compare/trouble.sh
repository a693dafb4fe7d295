#!/usr/bin/env bash
# compare.sh trouble: three nodes of the template with TLS, under overload and with a sick node. Prints a Markdown table. Variables, with their defaults:
#   ROWS="rate calls transactions stall throttle import crash"    They run in the given order. "rate" needs BASELINE, and is no default without it.
#   BASELINE                     The folder of another build of the service, such as artifacts/service/entity/deploy/app of another checkout.
#   SECS=8 WARMUP=40             Seconds of one measurement, and of the first load on a cluster.
#   CLIENTS=64 ACCOUNTS=10000    The clients that measure a rate or the capacity.
#   ROUNDS=6 ROUND_SECS=4        For the row "rate".
#   TIMES="2 4" SURGES=3 SURGE=12 AFTER=3    Multiples of the capacity, surges of each, and seconds during and after one.
#   LIMIT=64                     The running requests of a node in a surge's control.
#   GRACE=10 FAULT_SECS=12 FAULT_RATE=150    Seconds from a fault to its measurement, seconds of that, and its requests a second.
#   MB=400 IMPORT_CLIENTS="1 32" CRASH_SECS=20    The size of the import, the clients beside it, and the seconds of load before a restart.
#   BUILD=yes                    "no" runs the folder SERVICE and the program CLI, by default those of the last build; "only" measures nothing.
# Needs root, gcc, openssl, jq, curl and iproute2. The data lies in TMPDIR. See docs/performance/trouble.md.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
. "$here/cluster.sh"
. "$here/figures.sh"
. "$here/service-systems.sh"
builds=$repository/artifacts/service system=entity ports=5101,5102,5103 imported=0 helper=
: "${BASELINE:=}" "${ROWS:=${BASELINE:+rate} calls transactions stall throttle import crash}" "${SECS:=8}" "${WARMUP:=40}" "${CLIENTS:=64}"
: "${ACCOUNTS:=10000}" "${ROUNDS:=6}" "${ROUND_SECS:=4}" "${SURGE:=12}" "${GRACE:=10}" "${FAULT_SECS:=12}" "${FAULT_RATE:=150}" "${MB:=400}"
: "${IMPORT_CLIENTS:=1 32}" "${CRASH_SECS:=20}" "${BUILD:=yes}" "${SERVICE:=$builds/entity/deploy/app}" "${CLI:=$ours_with_akka}"
: "${TIMES:=2 4}" "${SURGES:=3}" "${AFTER:=3}" "${LIMIT:=64}"
export LC_ALL=C

refuse() { tell "$*"; sed -n '2,13s/^# //p' "$0" >&2; exit 2; }
check_input() {
  local word
  for word in SECS WARMUP CLIENTS ACCOUNTS ROUNDS ROUND_SECS SURGE{,S} AFTER LIMIT GRACE FAULT_{SECS,RATE} MB \
    CRASH_SECS; do
    [[ ${!word} =~ ^[1-9][0-9]*$ ]] || refuse "$word must be a positive whole number"
  done
  for word in $IMPORT_CLIENTS $TIMES; do
    [[ $word =~ ^[1-9][0-9]*$ ]] || refuse "IMPORT_CLIENTS and TIMES must be positive whole numbers"
  done
  [ "$SURGE" -gt 5 ] || refuse "SURGE must be over 5"
  for word in $ROWS; do declare -F "row_$word" > /dev/null || refuse "unknown row: $word"; done
  [[ $BUILD =~ ^(yes|no|only)$ ]] || refuse "BUILD must be yes, no or only"
  [[ $ROWS != *rate* || -x $BASELINE/Service ]] || refuse "BASELINE must be a folder with the program Service"
  [[ $BUILD != no || (-x $SERVICE/Service && -x $CLI) ]] || refuse "$SERVICE/Service or $CLI is not built"
  [ "$(id -u)" = 0 ] || refuse "a network namespace needs root"
  for word in gcc openssl jq curl ip unshare; do command -v "$word" > /dev/null || refuse "$word is missing"; done
}

# The cluster

certify() { # name, its alternative names
  openssl ecparam -genkey -noout -name prime256v1 -out "$1.key"
  local signer=()
  [ "$1" = ca ] || signer=(-CA ca.crt -CAkey ca.key -addext basicConstraints=critical,CA:false -addext "subjectAltName=$2")
  openssl req -new -x509 -key "$1.key" -subj "/CN=$1" -days 365 "${signer[@]}" -out "$1.crt"
}

# The service under test is cluster 0, and the baseline is cluster 1. Node N of cluster C serves HTTP at port 51CN.
launch_node() { # cluster, number
  local apps=("$SERVICE" "$BASELINE") i peers=()
  for i in 1 2 3; do peers+=("Physics__Nodes__$((i - 1))=127.0.0.1:40$1$i"); done
  ! grep -qa NeedsAuthorization "${apps[$1]}/Service.dll" || peers+=(Physics__NeedsAuthorization=false Physics__Archive=none)
  install -D -t "$data/n$1$2" "${apps[$1]}/appsettings.json"
  launch "n$1$2" "${peers[@]}" Physics__ClusterId=bank Physics__NodeId="$2" Physics__ClientAddress="127.0.0.1:72$1$2" Physics__DataDirectory="$data/n$1$2/node" \
    Physics__Tls__Certificate="$data/node-$2.crt" Physics__Tls__Key="$data/node-$2.key" Physics__Tls__Ca="$data/ca.crt" \
    Physics__Tls__NodeNamePattern='node-{node}.bank' Physics__Tls__Admins__0=admin.bank Physics__Tls__CoversRemoting=true \
    DOTNET_USE_POLLING_FILE_WATCHER=1 LD_PRELOAD="$data/hung-disk.so" "${apps[$1]}/Service" --urls "http://127.0.0.1:51$1$2"
}
await_ready() { local i; for i in 1 2 3; do patience=600 await_http "http://127.0.0.1:51$1$i/readyz"; done; }
start_cluster() { local i; for i in 1 2 3; do launch_node "$1" $i; done; await_ready "$1"; }
cli() { # cluster, command
  "$CLI" "${@:2}" --nodes "$(seq -s , -f "127.0.0.1:72$1%g" 3)" --timeout 60 \
    --ca ca.crt --certificate admin.crt --key admin.key --node-name-pattern 'node-{node}.bank'
}
found_cluster() {
  start_cluster "$1"
  seq -f '{"type":"account","id":"a%.0f","state":{"cents":1000000}}' "$ACCOUNTS" | cli "$1" entities import - >> commands.log 2>&1
  ports=$(seq -s , -f "51$1%g" 3) load warm-up deposits "clients:$CLIENTS:$WARMUP"
}

# Loads and their figures

load() { ./http-load "$2" "$ACCOUNTS" 2 "$ports" "${@:3}" > "$1.requests"; } # name, operation, phases
figure() { echo "| $1 | $2 | $3 | $4 |"; }
ratio() { awk -v a="$1" -v b="$2" 'BEGIN { if (a == "-" || b + 0 == 0) print "-"; else printf "%.2f\n", a / b }'; }
compare() { figure "$1" "$2" "$3" "$(ratio "$3" "$2")"; } # title, control, figure

# These take the name of a load, and the seconds between which its requests were due.
between() { awk -v from="$2" -v to="$3" '$1 >= from && $1 < to' "$1.requests"; }
rate() { between "$@" | awk -v from="$2" -v to="$3" '$3 == 200 { n++ } END { printf "%.0f\n", n / (to - from) }'; }
p99() { between "$@" | awk '$3 == 200 { print $2 }' | quantile 0.99; }
failures() { between "$@" | awk '$3 == 503 { refused++ } $3 != 503 && $3 != 200 { other++ } END { printf "%d; %d of %d\n", refused, other, NR }'; }

# The rows

row_rate() {
  local round cluster rates=()
  found_cluster 1
  for round in $(seq "$ROUNDS"); do
    for cluster in $((round % 2)) $((1 - round % 2)); do
      ports=$(seq -s , -f "51$cluster%g" 3) load round deposits "clients:$CLIENTS:$ROUND_SECS"
      rates[cluster]=$(rate round 0 "$ROUND_SECS")
      echo "${rates[cluster]}" >> "rates-$cluster"
    done
    ratio "${rates[@]}" >> ratios
  done
  figure "No trouble: calls a second, against the baseline" "$(quantile 0.5 < rates-1)" "$(quantile 0.5 < rates-0)" \
    "$(spread ratios)"
  local own=("${pids[@]:0:3}")
  pids=("${pids[@]:3}")
  stop
  pids=("${own[@]}")
}

# Appends a surge's figures to the files NAME.onset, NAME.later, NAME.p99 and NAME.normal.
surge_once() { # name, operation, capacity, how many times that
  local calm=2 half=$(($3 / 2))
  local steady=$((calm + 5)) end=$((calm + SURGE))
  load "$1" "$2" "rate:$half:$calm" "rate:$(($4 * $3)):$SURGE" "rate:$half:$AFTER"
  rate "$1" $calm $steady >> "$1.onset"
  rate "$1" $steady $end >> "$1.later"
  p99 "$1" $calm $end >> "$1.p99"
  awk -v end=$end '($3 != 200 || $2 > 1000) && $1 - end > last { last = $1 - end } END { printf "%.1f\n", last }' \
    "$1.requests" >> "$1.normal"
}
compare_rounds() { # title, file of the control, file of the figure
  paste "$3" "$2" | while read -r own control; do ratio "$own" "$control"; done > "$3.ratios"
  figure "$1" "$(quantile 0.5 < "$2")" "$(quantile 0.5 < "$3")" "$(spread "$3.ratios")"
}
surge() { # title, operation
  local capacity times own fixed
  load "$2-capacity" "$2" "clients:$CLIENTS:$SECS"
  capacity=$(rate "$2-capacity" 0 "$SECS")
  figure "$1: capacity, a second" "" "$capacity" ""
  for times in $TIMES; do
    own=$2-$times fixed=$2-$times-fixed
    for _ in $(seq "$SURGES"); do
      surge_once "$own" "$2" "$capacity" "$times"
      PREFIX=/limit/$LIMIT surge_once "$fixed" "$2" "$capacity" "$times"
    done
    compare_rounds "$1 at $times times: answered a second, first 5 s" "$fixed.onset" "$own.onset"
    compare_rounds "$1 at $times times: answered a second, later" "$fixed.later" "$own.later"
    figure "$1 at $times times: p99, ms" "$(spread "$fixed.p99")" "$(spread "$own.p99")" ""
    figure "$1 at $times times: normal again after, s" "$(spread "$fixed.normal")" "$(spread "$own.normal")" ""
  done
}
row_calls() { surge "Surge of calls" deposits; }
row_transactions() {
  load warm-up transfers "clients:$CLIENTS:$(((WARMUP + 1) / 2))"
  surge "Surge of transactions" transfers
}

# These last until they get SIGTERM.
stall() {
  trap "rm n0$1/hung; exit" TERM
  touch "n0$1/hung"
  while true; do sleep 0.2; done
}
throttle() {
  local pid=${pids[$1 - 1]}
  trap "kill -CONT $pid; exit" TERM
  while kill -STOP "$pid"; do sleep 0.3; kill -CONT "$pid"; sleep 0.1; done
}
end_helper() { [ -z "$helper" ] || { kill "$helper"; wait "$helper"; } 2> /dev/null || true; helper=; }

sick_node() { # title, fault
  local node ports end=$((GRACE + FAULT_SECS))
  node=$(cli 0 status --json | jq -e '[.groups[] | select(.name | startswith("entities")) | .leader | values] | group_by(.) | max_by(length)[0]')
  ports=$(seq 5101 5103 | grep -v "510$node" | paste -s -d ,)
  load "$2-control" mixed "rate:$FAULT_RATE:$((2 + FAULT_SECS))"
  "$2" "$node" & helper=$!
  load "$2" mixed "rate:$FAULT_RATE:$end"
  end_helper
  compare "$1: p99 at the other nodes, ms" "$(p99 "$2-control" 2 $((2 + FAULT_SECS)))" "$(p99 "$2" "$GRACE" $end)"
  figure "$1: 503; failed or late" "$(failures "$2-control" 2 $((2 + FAULT_SECS)))" "$(failures "$2" "$GRACE" $end)" ""
}
row_stall() { sick_node "Hung disk" stall; }
row_throttle() { sick_node "Throttled node" throttle; }

write_orders() { # how many more
  awk -v first=$((imported + 1)) -v last=$((imported + $1)) -f "$here/orders.awk" > orders.jsonl
  sync orders.jsonl
  imported=$((imported + $1))
}
import_orders() { cli 0 entities import orders.jsonl >> commands.log 2>&1; }
seconds_since() { jq -n "($EPOCHREALTIME - $1) * 10 | round / 10"; }

# The first seconds belong to the command's start.
row_import() {
  local clients began seconds end beside start=3 count=$((orders / $(wc -w <<< "$IMPORT_CLIENTS")))
  for clients in $IMPORT_CLIENTS; do
    write_orders $count
    load "import-$clients-control" deposits "clients:$clients:$SECS"
    began=$EPOCHREALTIME
    ./http-load deposits "$ACCOUNTS" 2 $ports "clients:$clients:$((start + 2 * SECS))" > "import-$clients.requests" & helper=$!
    import_orders
    seconds=$(seconds_since "$began")
    end_helper
    end=$(jq -n "[$seconds, $start + 2 * $SECS] | min | floor") beside=-
    if ((end > start)); then beside=$(rate "import-$clients" $start "$end"); else tell "the import was too short to measure: raise MB"; fi
    compare "Import of $((count / 200)) MB in $seconds s: calls a second, $clients at a time" "$(rate "import-$clients-control" 0 "$SECS")" "$beside"
  done
}

# Sets seconds to the time from the new start until all nodes are ready.
restart_under_load() { # signal
  ./http-load changes-50 $orders 2 $ports "clients:$CLIENTS:3600" > "before-$1.requests" & helper=$!
  sleep "$CRASH_SECS"
  { kill "-$1" "${pids[@]}"; end_helper; wait "${pids[@]}" || true; } 2> /dev/null
  pids=()
  local began=$EPOCHREALTIME
  start_cluster 0
  seconds=$(seconds_since "$began")
}
row_crash() {
  local seconds killed
  ((imported >= orders)) || { write_orders $((orders - imported)); import_orders; }
  restart_under_load KILL
  killed=$seconds
  restart_under_load TERM
  compare "All nodes killed with $MB MB: ready after, s" "$seconds" "$killed"
  figure "All nodes killed: changes a second before that" "$(rate before-TERM 0 "$CRASH_SECS")" "$(rate before-KILL 0 "$CRASH_SECS")" ""
}

finish() { end_helper; stop; rm -rf "$data"/{n??,orders.jsonl,*.key}; tell "logs and requests: $data"; }

if [ "$*" != --isolated ]; then
  [ $# = 0 ] || refuse "this takes variables, not arguments"
  check_input
  if [ "$BUILD" != no ]; then
    mkdir -p "$builds"
    build_release src/ActorPhysics.Cli
    build_entity
  fi
  [ "$BUILD" != only ] || exit 0
  exec unshare --net "$here/trouble.sh" --isolated
fi

ip link set lo up
ulimit -n hard
export no_proxy=127.0.0.1 NO_PROXY=127.0.0.1
SERVICE=$(realpath "$SERVICE") CLI=$(realpath "$CLI") BASELINE=${BASELINE:+$(realpath "$BASELINE")}
data=$(mktemp -d) orders=$((MB * 200))
cd "$data"
trap finish EXIT
gcc -O2 -o http-load "$here/http-load.c"
gcc -O2 -shared -fPIC -o hung-disk.so "$here/hung-disk.c"
certify ca
for name in admin node-{1,2,3}; do certify "$name" "DNS:$name.bank,IP:127.0.0.1"; done

found_cluster 0
printf '| | Control | Measured | Ratio |\n|---|---:|---:|---:|\n'
for row in $ROWS; do
  await_ready 0
  "row_$row"
done
