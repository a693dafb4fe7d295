# Sourced by compare.sh and service.sh: PostgreSQL in $work/pg. The primary waits for one of its two standbys.
postgres_bin=/usr/lib/postgresql/15/bin
as_postgres() { runuser -u postgres -- "$@"; }
start_postgres_servers() {
  local i
  chmod 711 "$work"; rm -rf "$work/pg"; mkdir -p "$work/pg"; chown postgres "$work/pg" "$data"
  as_postgres $postgres_bin/initdb -D "$work/pg/n1" -A trust -U postgres > /dev/null
  printf '%s\n' "listen_addresses='127.0.0.1'" port=26791 "unix_socket_directories='$work/pg'" max_connections=300 shared_buffers=1GB max_wal_size=8GB >> "$work/pg/n1/postgresql.conf"
  as_postgres $postgres_bin/pg_ctl -D "$work/pg/n1" -l "$work/pg/n1.log" -w start > /dev/null
  for i in 2 3; do
    as_postgres $postgres_bin/pg_basebackup -h 127.0.0.1 -p 26791 -U postgres -D "$work/pg/n$i" -R -X stream -C -S slot$i --checkpoint=fast
    printf '%s\n' port=2679$i "primary_conninfo='host=127.0.0.1 port=26791 user=postgres application_name=s$i'" >> "$work/pg/n$i/postgresql.auto.conf"
    as_postgres $postgres_bin/pg_ctl -D "$work/pg/n$i" -l "$work/pg/n$i.log" -w start > /dev/null
  done
  export PGHOST=127.0.0.1 PGPORT=26791 PGUSER=postgres
  psql -q -c "alter system set synchronous_standby_names = 'ANY 1 (s2, s3)'" -c "select pg_reload_conf()" > /dev/null
}
stop_postgres() { local i; for i in 3 2 1; do as_postgres $postgres_bin/pg_ctl -D "$work/pg/n$i" -m immediate -w stop > /dev/null 2>&1 || true; done; rm -rf "$work/pg"; }
