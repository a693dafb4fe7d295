# Sourced by compare.sh and curves.sh: node processes on loopback, started and ended by the script that sources it.
# That one sets data, the folder of all that a cluster writes.
repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
# The program as machine code, where there is a linker, and else compiled beforehand.
published=$repository/artifacts/compare
# With --built, ACTORPHYSICS names another program, such as that of an earlier commit.
ours=${ACTORPHYSICS:-$published/actorphysics}
runtime=linux-x64
[ "$(uname -m)" != aarch64 ] || runtime=linux-arm64
publish() {
  local how=--self-contained
  { command -v clang || command -v gcc; } >/dev/null && how=-p:PublishAot=true
  rm -rf "$published"
  dotnet publish -c Release -r $runtime $how -p:RunAnalyzers=false -v quiet -o "$published" "$repository/src/ActorPhysics.Cli" >&2
}
# A project's Release build, which runs on the JIT.
build_release() { dotnet build -c Release -p:RunAnalyzers=false -v quiet "$repository/$1" >&2; }
release() { echo "$repository/$1/bin/Release/net11.0/$2"; } # project program
# The Native AOT build has no Akka.NET host.
ours_with_akka=$(release src/ActorPhysics.Cli actorphysics)
first_port=24791
# What a system needs to run.
pids=()
stop() { [ ${#pids[@]} -eq 0 ] || { kill -9 "${pids[@]}" 2>/dev/null; wait "${pids[@]}" 2>/dev/null; } || true; pids=(); }
tell() { echo "$*" >&2; }

# Begins a command again and again until it succeeds.
await() {
  local i
  for i in $(seq 150); do "$@" > /dev/null 2>&1 && return; sleep 0.2; done
  tell "in vain: $*; the nodes say: $(tail -qn 3 "$data"/*.log)"
  exit 1
}

# Writes the settings of so many nodes, with further ones for all of them.
settle() { # nodes settings
  local i list=
  nodes=
  for i in $(seq "$1"); do
    list+="${list:+, }{ id = $i, name = n$i, address = \"127.0.0.1:$((first_port + i - 1))\" }"
    nodes+=${nodes:+,}127.0.0.1:$((first_port + i - 1))
    printf 'include required(file("cluster.conf"))\nactorphysics.node { id = %s, data-dir = "%s" }\n' "$i" "$data/n$i" > "$data/n$i.conf"
  done
  printf 'actorphysics.cluster { id = compare, nodes = [ %s] }\n%s\n' "$list" "${2:-}" > "$data/cluster.conf"
}
# Processors on which the nodes run; empty: all.
node_processors=
start_node() { # number
  ${node_processors:+taskset -c "$node_processors"} "$ours" node --config "$data/n$1.conf" >> "$data/n$1.log" 2>&1 &
  pids[$1 - 1]=$!
}
start_akka_nodes() { # nodes settings
  local i
  settle "$1" "$2"
  # The addresses of cluster.nodes are those of Akka.Remote, and clients get ports of their own.
  nodes=
  for i in $(seq "$1"); do
    nodes+=${nodes:+,}127.0.0.1:$((first_port + i + 19))
    mkdir -p "$data/n$i"
    printf 'actorphysics { node { data-dir = null, client-address = "%s" }, journal.connection-string = "Data Source=%s" }\n' "${nodes##*,}" "$data/n$i/node.db" >> "$data/n$i.conf"
    "$ours_with_akka" node --host akka --config "$data/n$i.conf" >> "$data/n$i.log" 2>&1 &
    pids[i - 1]=$!
  done
}
start_nodes() { local i; for i in $(seq "$1"); do start_node "$i"; done; }

# The node that leads group 1.
leader() { "$ours" status --nodes "$nodes" --json | jq -e 'first(.groups[] | select(.group == 1) | .leader | values)'; }

# Sets pause to how many ms nobody got an answer when something happened while a load ran, whose last words are JSON; after so many seconds of calm.
# A busy machine pauses at other times, too: where the load tells when, only what began before the event was over counts.
calm=2.5
pause_of() { # what happens, the load...
  local loader from to
  "${@:2}" > "$data/load" 2> /dev/null & loader=$!
  sleep "$calm"
  from=$(date +%s%3N)
  { $1; } 2> /dev/null
  to=$(date +%s%3N)
  wait $loader
  # An answer may still have been on its way.
  pause=$(jq "if .pauses then [.pauses[] | select(.endedAtUnixMs >= $from and .endedAtUnixMs - .ms <= $to + 10) | .ms] | max // 0 else .longestPauseMs end" "$data/load")
}
