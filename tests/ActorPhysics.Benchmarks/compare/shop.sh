#!/usr/bin/env bash
# compare.sh shop: an order service of five transactions, derived from TPC-C, on entities with partitions and on
# PostgreSQL, in turn. Prints a Markdown table, and fails unless the rows add up. Variables, with their defaults:
#   SYSTEMS="entity postgres" ROUNDS=3 WAREHOUSES=2 CLIENTS="1 4 20" WARMUP=60 SECS=15
#   BUILD=yes              "no" runs what is in artifacts/service; "only" measures nothing.
# Needs root, jq, curl, iproute2 and postgresql-15. The data lies in TMPDIR, and is kept after a failure.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
. "$here/cluster.sh"
. "$here/postgres.sh"
. "$here/service-systems.sh"
: "${SYSTEMS:=entity postgres}" "${ROUNDS:=3}" "${WAREHOUSES:=2}" "${CLIENTS:=1 4 20}"
: "${WARMUP:=60}" "${SECS:=15}" "${BUILD:=yes}"
builds=$repository/artifacts/service
results=$builds/shop.jsonl

refuse() { tell "$*"; sed -n '2,/^set /s/^# //p' "$0" >&2; exit 2; }

build_shop() {
  create_template shop --empty
  rm "$builds/shop/Usings.cs"
  cp "$sources"/{Shop,TemplateShop}/*.cs "$builds/shop"
  publish_template shop
}
start_shop_entity() { start_template shop; }
start_shop_postgres() {
  local i
  start_postgres_servers
  psql -q -f "$sources/PostgresShop/schema.sql"
  for i in 1 2 3; do
    launch_peer n$i 0 shop http://127.0.0.1:510$i "Host=$PGHOST;Port=$PGPORT;Username=$PGUSER"
    await_http http://127.0.0.1:510$i/readyz
  done
}
stop_all() { stop; [ ! -d "$work/pg" ] || stop_postgres; }

if [ "$*" != --isolated ]; then
  [ $# = 0 ] || refuse "this takes variables, not arguments"
  for word in $SYSTEMS; do [[ $word =~ ^(entity|postgres)$ ]] || refuse "unknown system: $word"; done
  for word in $ROUNDS $WAREHOUSES $CLIENTS $WARMUP $SECS; do
    [[ $word =~ ^[1-9][0-9]*$ ]] || refuse "$word is no positive whole number"
  done
  mkdir -p "$builds"
  [ "$BUILD" = no ] || { build_release tests/ActorPhysics.Peers; build_shop; }
  [ "$BUILD" != only ] || exit 0
  exec unshare --net "$here/shop.sh" --isolated
fi

ip link set lo up
export no_proxy=127.0.0.1 NO_PROXY=127.0.0.1
work=$(mktemp -d)
data=$work/data
cd "$work"
trap 'stop_all; rmdir "$work" 2> /dev/null || tell "logs and data: $data"' EXIT
: > "$results"
for round in $(seq "$ROUNDS"); do
  for system in $SYSTEMS; do
    mkdir "$data"
    "start_shop_$system"
    "$(release tests/ActorPhysics.Peers ActorPhysics.Peers)" shop-load "$WAREHOUSES" "$WARMUP" "$SECS" $CLIENTS |
      jq --unbuffered -c "{system: \"$system\", round: $round} + ." | tee -a "$results" >&2
    stop_all
    rm -rf "$data"
  done
done
jq -rs --arg systems "$SYSTEMS" '
  def median: sort | .[length / 2 | floor];
  ($systems / " ") as $names | . as $all
  | "| each second | \($names | join(" | ")) |", "|---|\($names | map("---:|") | add)",
    (map(select(.round == 1 and .system == $names[0]).operation)[] as $operation
      | [$names[] as $name | $all | map(select(.operation == $operation and .system == $name).perSecond) | median]
      | "| \($operation) | \(map(round | tostring) | join(" | ")) |")' "$results"
tell "every single run: $results"
