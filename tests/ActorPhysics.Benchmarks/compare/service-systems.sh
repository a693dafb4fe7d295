# Sourced by the scripts that run services: builds and starts each bank. Node N serves HTTP at port 510N, as in the template.
sources=$repository/tests/ActorPhysics.Peers

http() { curl --no-progress-meter --fail --max-time 60 "$@"; }
await_http() {
  local deadline=$((SECONDS + ${patience:-180})) pid
  until http "$@" > /dev/null 2>&1; do
    for pid in "${pids[@]}"; do [ -d "/proc/$pid" ] || deadline=0; done
    [ $SECONDS -lt $deadline ] || { tell "$system does not answer at $1: $(tail -n 5 "$data"/*.log)"; exit 1; }
    sleep 0.5
  done
}

replace() { # file old new
  local text
  text=$(<"$1")
  [[ $text == *"$2"* ]] || { tell "the template's ${1##*/} no longer contains: $2"; exit 1; }
  printf '%s\n' "${text/"$2"/"$3"}" > "$1"
}
create_template() { # name, options of the template
  local hive=(--debug:custom-hive "$builds/hive")
  # Keeps the repository's build settings away from the service.
  echo '<Project />' | tee "$builds/Directory.Build.targets" > "$builds/Directory.Packages.props"
  rm -rf "$builds/hive" "$builds/$1"/*.cs "$builds/$1/deploy"
  dotnet new install "$repository/src/ActorPhysics.Templates/content" "${hive[@]}" > /dev/null
  dotnet new actorphysics --name Service --cluster-name bank --output "$builds/$1" --checkout "$repository" --force --no-update-check "${@:2}" "${hive[@]}" > /dev/null
  replace "$builds/$1/Program.cs" 'AddActorPhysics("bank", physics' 'AddActorPhysics("bank", beforeNode: (akka, _) =>
    akka.AddHocon(builder.Configuration["Hocon"] ?? "", HoconAddMode.Prepend), configure: physics'
  echo 'global using Akka.Hosting;' > "$builds/$1/Usings.cs"
}
# As the template's Dockerfile says.
publish_template() { dotnet publish "$builds/$1" --os linux --self-contained -o "$builds/$1/deploy/app" -p:RunAnalyzers=false -v quiet >&2; }

build_orders() { # name, options of the template
  create_template "$@"
  cp "$sources"/TemplateOrders/*.cs "$builds/$1"
  replace "$builds/$1/Program.cs" 'AddEntity<Account>("account")' \
    'AddEntity<Account>("account").AddEntity<Order>("order"); Checkout.Register(physics)'
  replace "$builds/$1/Program.cs" 'app.MapPost("/deposits"' 'Order.Map(app); Checkout.Map(app); app.MapPost("/deposits"'
  replace "$builds/$1/Program.cs" 'app.UseActorPhysics()' \
    'FixedLimit.Use(app); CostProbe.Use(app); app.UseActorPhysics()'
  publish_template "$1"
}
build_entity() { build_orders entity; }
build_entity-sqlite() { build_orders entity-sqlite --store sqlite; }
# The template and the libraries of the commit BASE, with this checkout's orders.
build_entity-base() {
  local earlier
  earlier=$repository/artifacts/paired/$(git -C "$repository" rev-parse --short "$BASE^{commit}")
  mkdir -p "$earlier"
  [ -e "$earlier/ActorPhysics.sln" ] || git -C "$repository" archive "$BASE" | tar -x -C "$earlier"
  rm -rf "$builds/entity-base" # It may hold newer files of another commit, which a build would keep.
  repository=$earlier build_orders entity-base
}
build_machine() {
  create_template machine --machine
  cp "$sources"/TemplateBank/*.cs "$builds/machine"
  replace "$builds/machine/Program.cs" 'AddGroup<Bank>("bank")' 'AddSpace<Bank>("bank", shards: 4)'
  replace "$builds/machine/Program.cs" 'api.MapPost("/deposits"' 'Transfers.Map(app); api.MapPost("/deposits"'
  publish_template machine
}
build_orleans() { build_release tests/ActorPhysics.Peers; }
build_temporal() { build_orleans; }
build_restate() {
  mkdir -p "$builds/restate"
  cp "$sources"/RestateBank/* "$builds/restate"
  npm install --prefix "$builds/restate" --ignore-scripts --no-audit --no-fund --no-update-notifier >&2
}

# Starts a process in a folder of its own, where it keeps its data.
launch() { # name, variables, command
  mkdir -p "$data/$1"
  env --chdir "$data/$1" "${@:2}" >> "$data/$1.log" 2>&1 &
  pids+=($!)
}

launch_template() { # name, number of the node, further variables
  local profile project=$builds/$1 settings=/dev/null
  [[ $system != *-fastest ]] || settings=$sources/TemplateBank/fastest.env
  install -D -t "$data/n$2" "$project"/deploy/app/appsettings*.json
  mapfile -t profile < <(jq -r ".profiles.node$2.environmentVariables | to_entries[] | .key + \"=\" + .value" "$project/Properties/launchSettings.json")
  profile=("${profile[@]/%=Development/=Production}")
  profile=("${profile[@]/DataDirectory=/DataDirectory=$(realpath "$data")/n$2/}")
  ! grep -q NeedsAuthorization "$project/Program.cs" || profile+=(Physics__NeedsAuthorization=false Physics__Archive=none)
  launch n$2 "${profile[@]}" "${@:3}" bash -aec '. "$0"; exec "$@"' "$settings" "$project/deploy/app/Service" --urls http://127.0.0.1:510$2
}
start_template() {
  local i
  for i in 1 2 3; do launch_template "$1" $i; done
  for i in 1 2 3; do await_http http://127.0.0.1:510$i/readyz; done
}
start_machine() { start_template machine; }
start_entity() { start_template entity; }
start_entity-base() { start_template entity-base; }
start_entity-sqlite() { start_template entity-sqlite; }

# With the template's settings of the runtime. Variables give their numbers in hexadecimal.
launch_peer() { # name, 1 for the server collector, arguments
  launch "$1" DOTNET_gcServer="$2" DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0 DOTNET_TC_CallCountThreshold=12c \
    "$(release tests/ActorPhysics.Peers ActorPhysics.Peers)" "${@:3}"
}

start_orleans() {
  local i
  start_postgres_servers
  for i in 1 2 3; do
    launch_peer n$i "${ORLEANS_SERVER_GC:-1}" silo $i http://127.0.0.1:510$i "Host=$PGHOST;Port=$PGPORT;Username=$PGUSER"
    await_http http://127.0.0.1:510$i/accounts/probe
  done
}

start_restate() {
  local i provisions=true
  for i in 1 2 3; do
    launch n$i RESTATE_NODE_NAME=n$i RESTATE_AUTO_PROVISION=$provisions RESTATE_BIND_PORT=512$i \
      RESTATE_INGRESS__BIND_ADDRESS=127.0.0.1:510$i RESTATE_ADMIN__BIND_ADDRESS=127.0.0.1:907$i \
      "$builds"/restate/node_modules/@restatedev/restate-server-linux-*/bin/restate-server --config-file "$builds/restate/restate.toml"
    provisions=false
  done
  launch handlers NODE_ENV=production RESTATE_LOGGING=WARN node "$builds/restate/bank.mjs"
  await_http http://127.0.0.1:9071/deployments --json '{"uri":"http://127.0.0.1:9080"}'
  for i in 1 2 3; do await_http http://127.0.0.1:510$i/accounts/probe/read; done
}

# No rate limit holds Temporal back, and its one worker needs only one partition of the task queue. SQLite fsyncs its log at each commit.
start_temporal() {
  local settings=(
    {frontend,history,matching}.{rps,persistenceMaxQPS}=1000000 frontend.namespaceRPS=1000000 matching.numTaskqueue{Read,Write}Partitions=1
    system.enable{EagerWorkflowStart,ActivityEagerExecution}=true frontend.enableServerVersionCheck=false)
  launch server TEMPORAL_VERSION_CHECK_DISABLED=1 GOGC=400 temporal server start-dev --headless --ip 127.0.0.1 --port 7233 --http-port 7243 \
    --db-filename temporal.db --sqlite-pragma={journal_mode=WAL,synchronous=FULL,cache_size=-262144} "${settings[@]/#/--dynamic-config-value=}"
  await_http http://127.0.0.1:7243/api/v1/namespaces/default
  launch_peer worker 0 worker http://127.0.0.1:5101 127.0.0.1:7233
  await_http http://127.0.0.1:5101/checkouts/probe/run --request POST
}
