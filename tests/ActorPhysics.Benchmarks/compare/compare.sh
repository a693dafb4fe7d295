#!/usr/bin/env bash
# Measures both hosts of ActorPhysics beside other systems, in turn on the same disk:
#   tests/ActorPhysics.Benchmarks/compare/compare.sh [--rounds 3] [--seconds 4] [--clients "1 64 1000"] [--operations "write read"]
#                                                    [--systems "etcd dotnext kommander actorphysics akka-wal akka-sql"]
#                                                    [--value-bytes 256] [--keys 10000] [--out docs/performance] [--work FOLDER [--built]]
# Systems: actorphysics is the standalone host. akka-wal and akka-sql are the Akka.NET host on its write-ahead log with the direct link, and with its defaults. There are also postgres, and light,
# our transport and journal without consensus.
# Operations: write and read; counter, a typed machine, and bank, the sample, both with 64 clients only; failover; transfer, between two of 100,000 accounts; across, the same
# between two groups. A system skips those that it lacks. With --clients 1000/100, they share a hundred connections instead of one.
# Prints medians with their spread and the ratio to etcd; writes comparison.json and comparison.svg. Installs what is missing from Debian's packages
# (so it runs as root), listens on loopback only, and deletes its data. Twenty minutes with the defaults; on a machine that is not quiet for so long,
# runs with the same --work add their rounds to those before (--built: nothing is built again).
# "compare.sh service" measures a bank behind HTTP beside Orleans, Restate and Temporal instead; see "compare.sh service --help".
# "compare.sh shop" measures an order service with transactions beside PostgreSQL; see "compare.sh shop --help".
# "compare.sh size" measures entities with gigabytes of data; see "compare.sh size --help".
# "compare.sh trouble" measures surges, sick nodes and crashes; see "compare.sh trouble --help".
# "compare.sh cost" measures what a request costs two builds; see "compare.sh cost --help".
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
[ "${1:-}" != service ] || exec "$here/service.sh" "${@:2}"
[ "${1:-}" != shop ] || exec "$here/shop.sh" "${@:2}"
[ "${1:-}" != size ] || exec "$here/size.sh" "${@:2}"
[ "${1:-}" != trouble ] || exec "$here/trouble.sh" "${@:2}"
[ "${1:-}" != cost ] || exec "$here/cost.sh" "${@:2}"
. "$here/cluster.sh"
. "$here/postgres.sh"
rounds=3 seconds=4 clients="1 64 1000" systems="etcd dotnext kommander actorphysics akka-wal akka-sql" operations="write read"
out=$repository/docs/performance work= built= value_bytes=256 keys=10000
while [ $# -gt 0 ]; do
  case $1 in
    --built) built=yes; shift; continue ;;
    --rounds) rounds=$2 ;; --seconds) seconds=$2 ;; --clients) clients=$2 ;; --systems) systems=$2 ;;
    --operations) operations=$2 ;; --out) out=$2 ;; --work) work=$2 ;;
    --value-bytes) value_bytes=$2 ;; --keys) keys=$2 ;;
    *) sed -n '2,17p' "$0" | cut -c3-; exit 2 ;;
  esac
  shift 2
done
[ "$(id -u)" = 0 ] || { echo "run this as root: it installs packages and starts PostgreSQL as its own user" >&2; exit 2; }
work=${work:-$(mktemp -d)}
mkdir -p "$work" "$out"
results=$work/results.jsonl
touch "$results"
warmup=2 accounts=100000 fast_failover="--heartbeat-interval=10 --election-timeout=100"
# A system that runs on the JIT needs so many seconds of load until its code is optimized.
jit_warmup=35
groups='actorphysics.groups = [ { id = 1, name = kv, machine = kv, members = [1, 2, 3] }, { id = 2, name = counter, machine = counter, members = [1, 2, 3] } ]'
# For transfers across groups: a space of four, led by one node as PostgreSQL is, beside the group that is measured otherwise.
shards='actorphysics { config { group = 9, leaders = together }, spaces = [ { name = bank, shards = 4 } ], groups = [
  { id = 9, name = config, machine = config, members = [1, 2, 3] }, { id = 1, name = kv, machine = kv, members = [1, 2, 3] },
  { id = 2, name = counter, machine = counter, members = [1, 2, 3] } ] }'
trap 'stop; [ -d "$work/pg" ] && stop_postgres || true' EXIT

install_missing() {
  local packages=()
  command -v etcd >/dev/null || packages+=(etcd-server)
  [ -d /usr/share/gocode/src/go.etcd.io/etcd/clientv3 ] || packages+=(golang-go golang-etcd-server-dev)
  [ -x $postgres_bin/postgres ] || packages+=(postgresql-15)
  command -v jq >/dev/null || packages+=(jq)
  command -v gnuplot >/dev/null || packages+=(gnuplot-nox)
  command -v clang >/dev/null || command -v gcc >/dev/null || packages+=(gcc libc6-dev zlib1g-dev)
  [ ${#packages[@]} -eq 0 ] && return
  tell "installing ${packages[*]}"
  apt-get update -qq && apt-get install -y -qq --no-install-recommends "${packages[@]}" >&2
}

build() {
  tell "building"
  publish
  [[ $systems != *akka* ]] || build_release src/ActorPhysics.Cli
  [[ $systems != *light* ]] || build_release tests/ActorPhysics.Benchmarks
  [[ $systems != *dotnext* && $systems != *kommander* ]] || build_release tests/ActorPhysics.Peers
  [[ $operations != *bank* ]] || build_release samples/Banking
  mkdir -p "$work/go/src"
  ln -sfn "$here/etcd-load" "$work/go/src/etcd-load"
  GO111MODULE=off GOFLAGS= GOCACHE=$work/gocache GOPATH=$work/go:/usr/share/gocode go build -o "$work/etcd-load" etcd-load
}
light=$(release tests/ActorPhysics.Benchmarks ActorPhysics.Benchmarks)
peers=$(release tests/ActorPhysics.Peers ActorPhysics.Peers) peers_port=27791
bank=$(release samples/Banking Banking)

# Hundredths of a second of processor time that the servers have taken so far.
processor_time() {
  local sum=0 pid
  for pid in $(server_pids); do
    [ -r "/proc/$pid/stat" ] && sum=$((sum + $(sed 's/.*) //' "/proc/$pid/stat" | awk '{ print $12 + $13 }')))
  done
  echo "$sum"
}
server_pids() { if [ "$system" = postgres ]; then pgrep -u postgres || true; else echo "${pids[@]}"; fi; }

start_etcd() {
  local i cluster="n1=http://127.0.0.1:23801,n2=http://127.0.0.1:23802,n3=http://127.0.0.1:23803"
  for i in 1 2 3; do
    etcd --name n$i --data-dir "$data/n$i" --listen-client-urls http://127.0.0.1:2379$i --advertise-client-urls http://127.0.0.1:2379$i \
      --listen-peer-urls http://127.0.0.1:2380$i --initial-advertise-peer-urls http://127.0.0.1:2380$i --initial-cluster "$cluster" \
      --logger zap --log-level error $1 > "$data/n$i.log" 2>&1 &
    pids+=($!)
  done
  nodes=127.0.0.1:23791,127.0.0.1:23792,127.0.0.1:23793
}
start_actorphysics() { settle 3 "$groups"$'\n'"$1"; start_nodes 3; }
start_akka-sql() { start_akka_nodes 3 "$groups"$'\n'"$1"; }
start_akka-wal() { start_akka-sql "$1"$'\n''actorphysics { persistence.journal = "actorphysics.wal", node.direct-link = on }'; }
start_peer() {
  local i
  for i in 1 2 3; do "$peers" node "$system" $i $peers_port "$data/n$i" > "$data/n$i.log" 2>&1 & pids+=($!); done
}
start_dotnext() { start_peer; }
start_kommander() { start_peer; }
start_light() {
  local i
  for i in 1 2 3; do "$light" light $i 25791 "$data/n$i" > "$data/n$i.log" 2>&1 & pids+=($!); done
  nodes=127.0.0.1:25791
}
start_postgres() {
  start_postgres_servers
  psql -q -c "create table kv (k int primary key, v bytea not null)" -c "insert into kv select g, decode(repeat('5a', $value_bytes), 'hex') from generate_series(1, $keys) g"
  printf '%s\n' "\\set k random(1, $keys)" "update kv set v = decode(repeat('5b', $value_bytes), 'hex') where k = :k;" > "$work/pg/write.sql"
  printf '%s\n' "\\set k random(1, $keys)" "select v from kv where k = :k;" > "$work/pg/read.sql"
  # Always the lower account first: they never wait for each other in a circle.
  psql -q -c "create table account (id int primary key, balance bigint not null)" -c "insert into account select g, 1000 from generate_series(1, $accounts) g" \
    -c "create function transfer(a int, b int) returns void language plpgsql as 'begin update account set balance = balance - 1 where id = least(a, b);
        update account set balance = balance + 1 where id = greatest(a, b); end'" -c "vacuum analyze"
  printf '%s\n' "\\set a random(1, $accounts)" "\\set b random(1, $accounts)" "select transfer(:a, :b);" > "$work/pg/transfer.sql"
}

# Runs a load and prints its JSON line.
load() { # operation clients connections
  case $system in
    actorphysics | akka-*)
      local what=("$1" --value-bytes $value_bytes --keys $keys)
      case $1 in
        transfer) what=(transfer --accounts $accounts) ;;
        across) what=(transfer --accounts $accounts --space bank) ;;
        counter) what=(counter --group 2) ;;
      esac
      "$ours" bench "${what[@]}" --clients "$2" --connections "$3" --warmup $warmup --seconds "$seconds" --nodes "$nodes" --json ;;
    etcd) "$work/etcd-load" -operation "$1" -clients "$2" -connections "$3" -warmup ${warmup}s -duration ${seconds}s -value-bytes $value_bytes -keys $keys -nodes "$nodes" ;;
    dotnext | kommander) "$peers" load $peers_port --clients "$2" --warmup $warmup --seconds "$seconds" --value-bytes $value_bytes --keys $keys ;;
    light) "$ours" bench "$1" --clients "$2" --connections "$3" --warmup $warmup --seconds "$seconds" --value-bytes $value_bytes --keys $keys --nodes "$nodes" --json ;;
    postgres)
      # Every client of PostgreSQL has a connection and a process of its own.
      local log=$work/pg/latencies threads=$(($2 > 1 ? 2 : 1)) tps
      # Transfers have to be serializable, as ours are; one that meets another is tried again.
      [ "$1" = transfer ] && export PGOPTIONS="-c default_transaction_isolation=serializable"
      # Hundreds of new processes take long to settle, every time.
      local settles=$(($2 / 32))
      pgbench -n -M prepared -T $((warmup + settles)) -c "$2" -j $threads -f "$work/pg/$1.sql" postgres > /dev/null 2>&1
      tps=$(pgbench -n -M prepared --max-tries=20 -T $((seconds + settles)) -c "$2" -j $threads -f "$work/pg/$1.sql" -l --sampling-rate=0.2 --log-prefix="$log" postgres 2>/dev/null | sed -n 's/^tps = \([0-9.]*\).*/\1/p')
      cat "$log".* | awk '$3 ~ /^[0-9]+$/ { print $3 }' | sort -n | jq -s --argjson tps "$tps" --argjson seconds $((seconds + 2 * settles)) \
        '{perSecond: $tps, operations: ($tps * $seconds), seconds: $seconds, errors: 0, loaderCpuSeconds: null, latency: {p50Ms: (.[length / 2 | floor] / 1000), p99Ms: (.[length * 0.99 | floor] / 1000)}}'
      unset PGOPTIONS
      rm -f "$log".* ;;
  esac
}
answers() { (seconds=1 warmup=0; load write 1 1); }

can() { # operation clients connections
  case $system:$1 in
    *:failover | *:bank) false ;;
    actorphysics:counter | akka-*:counter) [ "$2" = 64 ] ;;
    actorphysics:* | akka-*:* | etcd:write | etcd:read | light:write) ;;
    dotnext:write | kommander:write) [ "$3" = 1 ] ;;
    postgres:write | postgres:read | postgres:transfer) [ "$2" -le 256 ] ;;
    *) false ;;
  esac
}
measure() { # operation clients connections
  can "$@" || return 0
  local before line
  before=$(processor_time)
  line=$(load "$1" "$2" "$3")
  record "$1" "$2" "$3" $(($(processor_time) - before)) <<< "$line"
}
# The sample starts its own nodes and tellers, all on the JIT. Its state grows with every transfer, so it gets a short warm-up, and time for several snapshots.
measure_bank() {
  local host=(--host standalone)
  case $system in actorphysics) ;; akka-*) host=(--host akka-processes --journal "${system#akka-}") ;; *) return 0 ;; esac
  TMPDIR=$work "$bank" bench "${host[@]}" --clients 64 --accounts 10000 --warmup 10 --seconds $((2 * seconds)) | record bank 64 1 null
}
record() { # operation clients connections ticks; reads the load's JSON line
  # The servers' processor time is that of warm-up and measurement together, spread over as many operations as both had.
  jq -c --arg system "$system" --arg operation "$1" --argjson clients "$2" --argjson connections "$3" --argjson round "$round" --argjson ticks "$4" --argjson warmup $warmup \
    '{system: $system, operation: $operation, clients: $clients, connections: $connections, round: $round, perSecond, p50Ms: .latency.p50Ms, p99Ms: .latency.p99Ms, errors,
      serverCpuUs: (if $ticks then $ticks * 10000 / (.perSecond * (.seconds + $warmup)) else null end),
      loaderCpuUs: (if .loaderCpuSeconds then .loaderCpuSeconds * 1e6 / .operations else null end)}' | tee -a "$results" >&2
}

leader_pid() {
  local i
  if [ "$system" = etcd ]; then
    for i in 1 2 3; do
      # Not grep -q, which ends before all is sent: curl's complaint would count as no.
      if curl -s "http://127.0.0.1:2379$i/metrics" | grep '^etcd_server_is_leader 1' > /dev/null; then echo "${pids[$((i - 1))]}"; return; fi
    done
  else
    i=$(leader) && echo "${pids[i - 1]}"
  fi
}

kill_victim() { kill -9 "$victim"; wait "$victim" || true; }
# How long nobody gets an answer when the leader's process is killed, while 16 clients write.
fail_over() {
  [ "$system" = etcd ] || [ "$system" = actorphysics ] || return 0
  local load=("$ours" bench write --clients 16 --connections 1 --warmup 1 --seconds 4 --nodes "$nodes" --json)
  [ "$system" = etcd ] && load=("$work/etcd-load" -anywhere -clients 16 -connections 16 -warmup 1s -duration 4s -nodes "$nodes")
  victim=$(leader_pid)
  pause_of kill_victim "${load[@]}"
  jq -nc --arg system "$1" --argjson round "$round" --argjson pause "$pause" \
    '{system: $system, operation: "failover", clients: 16, connections: 1, round: $round, pauseMs: $pause}' | tee -a "$results" >&2
}

run() { # system, name in the results, further flags
  system=$1 data=$work/data
  rm -rf "$data"; mkdir -p "$data"
  "start_$system" "${3:-}"
  await answers
  # Compilers and caches settle first; whoever is measured first would pay for it.
  case $system in
    akka-*) (warmup=0 seconds=$((jit_warmup - 5)); load write 64 1; seconds=5; load read 64 1) ;;
    dotnext | kommander) (warmup=0 seconds=$jit_warmup; load write 64 1) ;;
    *) (warmup=1 seconds=3; load write 64 1) ;;
  esac > /dev/null
  if [ "$4" = failover ]; then fail_over "$2"; else
    for count in $clients; do for operation in $operations; do measure "$operation" "${count%/*}" "$([[ $count == */* ]] && echo "${count#*/}" || echo 1)"; done; done
  fi
  [ "$system" = postgres ] && stop_postgres
  stop
  rm -rf "$data"
}

install_missing
[ -n "$built" ] || build
for round in $(seq "$rounds"); do
  for name in $systems; do
    flags=
    [[ ($name == actorphysics || $name == akka-*) && $operations == *across* ]] && flags=$shards
    [[ $operations == failover || $operations == bank ]] || run "$name" "$name" "$flags" load
    [[ $operations != *bank* ]] || system=$name measure_bank
  done
  if [[ $operations == *failover* ]]; then
    for name in $systems; do
      case $name in
        etcd) run etcd etcd "" failover; run etcd etcd-fast "$fast_failover" failover ;;
        actorphysics)
          run actorphysics actorphysics "" failover
          run actorphysics actorphysics-without-leases "actorphysics.protocol.lease.enabled = false" failover ;;
      esac
    done
  fi
done
stop

"$here/report.sh" "$results" "$out"
tell "every single run: $results"
