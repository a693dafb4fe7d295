#!/usr/bin/env bash
# Persistent actors on three standalone nodes, and on Akka.Persistence.Sql with PostgreSQL and a synchronous standby. Both acknowledge after two fsyncs on
# two servers, over loopback TCP.
#   persistence.sh [SECONDS_PER_ROUND]
# ACTORPHYSICS and BENCHMARKS name programs that are built already. The data goes to TMPDIR, which must be on a real disk.
set -euo pipefail
source "$(dirname "$0")/cluster.sh"
seconds=${1:-5}
bin=$(ls -d /usr/lib/postgresql/*/bin 2> /dev/null | sort -V | tail -1) || { tell "PostgreSQL is missing (Debian: postgresql)"; exit 1; }
if [ -n "${ACTORPHYSICS:-}" ]; then ours=$(realpath "$ACTORPHYSICS"); else publish; fi
[ -n "${BENCHMARKS:-}" ] || build_release tests/ActorPhysics.Benchmarks
benchmarks=$(realpath "${BENCHMARKS:-$(release tests/ActorPhysics.Benchmarks ActorPhysics.Benchmarks)}")

# The server refuses to run as root.
pg() { if [ "$(id -u)" -eq 0 ]; then runuser -u postgres -- "$bin/$1" "${@:2}"; else "$bin/$1" "${@:2}"; fi; }
data=$(mktemp -d)
[ "$(id -u)" -ne 0 ] || chown postgres "$data"
cd "$data"
clean_up() {
  stop
  for server in standby primary; do pg pg_ctl -D "$server" -m immediate stop > /dev/null 2>&1 || true; done
  rm -rf "$data"
}
trap clean_up EXIT

port=$((first_port + 10))
pg initdb -D primary -U benchmark --auth=trust > /dev/null
pg pg_ctl -D primary -l primary.log -w -o "-h 127.0.0.1 -p $port -k '$data' -c max_connections=200 -c synchronous_standby_names='*'" start > /dev/null
pg pg_basebackup -D standby -h 127.0.0.1 -p "$port" -U benchmark --write-recovery-conf --checkpoint=fast
pg pg_ctl -D standby -l standby.log -w -o "-h '' -p $((port + 1)) -k '$data' -c max_connections=200" start > /dev/null
is_synchronous() { [ "$(pg psql -h 127.0.0.1 -p "$port" -U benchmark -Atc 'SELECT sync_state FROM pg_stat_replication' postgres)" = sync ]; }
await is_synchronous

settle 3 'actorphysics { groups = [ { id = 1, name = config, machine = config, members = [1, 2, 3] } ], config.group = 1 }'
start_nodes 3
pg postgres --version
"$benchmarks" persistence "$nodes" "Host=127.0.0.1;Port=$port;Username=benchmark;Database=postgres" "$seconds" || { tail -n 10 n?.log >&2; exit 1; }
