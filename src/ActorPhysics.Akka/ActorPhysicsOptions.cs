using System.Text.Json.Serialization;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka.Machines;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using Akka.Actor;
using Akka.Hosting;

namespace ActorPhysics.Akka;

/// <summary>The common settings of a node under Akka.Hosting. The properties can be bound from <c>IConfiguration</c>; one that is not set leaves the HOCON setting in force.</summary>
public sealed class ActorPhysicsOptions
{
    /// <summary>Part of all stored data, so it never changes. <c>local</c> by default.</summary>
    public string? ClusterId { get; set; }

    /// <summary>
    /// Turns continuous backup on: a folder that all nodes reach, or an address in S3 or Azure Blob Storage, such as <c>s3://backups/shop</c>.
    /// An archive belongs to one cluster. In Production the health is degraded until this is set, if only to <c>none</c>.
    /// See docs/operations/continuous-backup.md.
    /// </summary>
    public string? Archive { get; set; }

    /// <summary>How many days back a restore from <see cref="Archive"/> can go. 7 by default.</summary>
    public int? ArchiveRetentionDays { get; set; }

    /// <summary>
    /// What nodes with empty storage start from: the folder that <c>actorphysics restore --data</c> wrote, or, with <see cref="RestoreTo"/>, another
    /// cluster's archive. The restored cluster's new id overrides <see cref="ClusterId"/>. To remove this option later, put that id there.
    /// </summary>
    public string? RestoreFrom { get; set; }

    /// <summary>
    /// The time to which the archive at <see cref="RestoreFrom"/> is restored, such as <c>2027-01-31T14:05:00Z</c>, or <c>latest</c>.
    /// <see cref="Archive"/> must name an empty archive.
    /// </summary>
    public string? RestoreTo { get; set; }

    /// <summary>With <see cref="RestoreTo"/>: whether timers, calls and effects wait for <c>actorphysics outbox resume --all</c>.</summary>
    public bool? RestoreHeld { get; set; }

    /// <summary>With <see cref="RestoreTo"/>: whether entities that were erased after that time come back too.</summary>
    public bool? RestoreErased { get; set; }

    /// <summary>This node's number, from 1. It belongs to the node's database and is never given to another node. Required in a cluster of several.</summary>
    public long? NodeId { get; set; }

    /// <summary>The <c>host:port</c> of each node's Akka.Remote, node 1 first. Empty for a single node without remoting, and with <see cref="DiscoveryService"/>.</summary>
    /// <remarks>After <c>actorphysics nodes remove</c>, the word <c>removed</c> keeps that node's place, and frees its address for another.</remarks>
    public IList<string> Nodes { get; set; } = [];

    /// <summary>The service under which Akka.Discovery lists the nodes. Requires <see cref="NodeId"/> and <see cref="Founders"/>.</summary>
    public string? DiscoveryService { get; set; }

    /// <summary>With <see cref="DiscoveryService"/>, this node's <c>host:port</c>. By default that of the remoting that is configured already.</summary>
    public string? Address { get; set; }

    /// <summary>Nodes 1 to this number found the groups. It is the same on all nodes and never changes. By default the number of <see cref="Nodes"/>, at most three.</summary>
    public int? Founders { get; set; }

    /// <summary>
    /// With fewer than three <see cref="Founders"/>: whether the config group, the entities and the spaces without a number of replicas grow to three
    /// copies as nodes join. On by default.
    /// </summary>
    public bool? AutoGrow { get; set; }

    /// <summary>Whether the entities' shards split by themselves as their data and the cluster grow. On by default.</summary>
    public bool? AutoSplit { get; set; }

    /// <summary>This node's failure domain, such as a rack or an availability zone. The replicas of each shard are spread over zones.</summary>
    public string? Zone { get; set; }

    /// <summary>
    /// True if the first start needs every founder, so that lost disks cannot lead to an empty cluster. With fewer than three founders it needs
    /// every listed node. On by default.
    /// </summary>
    public bool? NeedsAllFounders { get; set; }

    /// <summary>The ids that a node logs when it stops for an older cluster of its name. With them it serves again, without the older data.</summary>
    public string? KeepFounding { get; set; }

    /// <summary>False for a system that only uses the groups of others.</summary>
    public bool? TakesReplicas { get; set; }

    /// <summary>True if each member of the Akka cluster is meant to run a single node, with leases and persistent actors of its own. Otherwise these fail in such a cluster.</summary>
    public bool? IsIndependent { get; set; }

    /// <summary>
    /// Keeps a node running that has lost the majority of its Akka cluster, so that its groups can be recovered from it. It ends only when it hears
    /// that the majority has removed it. Ignored in a system with cluster singletons or Cluster Sharding, which would run twice.
    /// On by default with <c>AddActorPhysics</c>, and off with <c>WithActorPhysics</c>.
    /// </summary>
    public bool? StaysInMinority { get; set; }

    /// <summary>The <c>host:port</c> at which the node serves the command line and <c>ActorPhysicsClient</c>.</summary>
    public string? ClientAddress { get; set; }

    /// <summary>
    /// Whether nodes reach each other at their <see cref="ClientAddress"/>, which is faster than Akka.Remote. <c>AddActorPhysics</c> turns it on
    /// if that address is set. Otherwise it is off by default.
    /// </summary>
    public bool? DirectLink { get; set; }

    /// <summary>
    /// How many threads run this node's replicas. By default the processors decide, unless the application has state
    /// machines of its own. With several threads, whatever the machines of different groups share must be thread-safe.
    /// </summary>
    public int? Loops { get; set; }

    /// <summary>Refuses the transactions of clients that would run handlers in their own process. Off by default.</summary>
    public bool? HandlersOnNodesOnly { get; set; }

    /// <summary>Whether this node serves its own callers' reads of entities from its replicas, and not from the leaders. On by default.</summary>
    public bool? LocalReads { get; set; }

    /// <summary>How long an orderly stop waits for the running calls of entities, from 0 to 3,600. The default is 20.</summary>
    public int? DrainSeconds { get; set; }

    /// <summary>The <c>host:port</c> at which <c>AddActorPhysicsMonitoring</c> serves metrics and the dashboard.</summary>
    public string? HttpAddress { get; set; }

    /// <summary>What a viewer without a certificate must show to the dashboard. By default each start draws one, and logs it.</summary>
    public string? DashboardToken { get; set; }

    /// <summary>Turns TLS on for <see cref="ClientAddress"/> and <see cref="HttpAddress"/>, which need it off loopback.</summary>
    public ActorPhysicsTlsOptions? Tls { get; set; }

    /// <summary>Refuses to start if Akka.Remote listens off loopback without mutual TLS. On by default.</summary>
    public bool? NeedsRemoteTls { get; set; }

    /// <summary>
    /// Outside Development, <c>RunActorPhysicsAsync</c> refuses to start while a route has no rule for authorization.
    /// Off by default. The template turns it on.
    /// </summary>
    public bool? NeedsAuthorization { get; set; }

    /// <summary>
    /// The folder for this node's files: its log or SQLite file, and its entities. It is created if its parent exists. It replaces
    /// <see cref="WalDirectory"/>, and a <see cref="ConnectionString"/> for SQLite. Outside Development, a new node
    /// needs one of them, with an absolute path, or a database server. See docs/operations/settings.md.
    /// </summary>
    public string? DataDirectory { get; set; }

    /// <summary>The node's database. By default the SQLite file actorphysics.db in <see cref="DataDirectory"/> or the current directory.</summary>
    public string? ConnectionString { get; set; }

    /// <summary>The database's linq2db provider, such as <c>PostgreSQL.15</c>. SQLite by default.</summary>
    public string? ProviderName { get; set; }

    /// <summary>
    /// What stores the replicas. The default is the write-ahead log with <c>AddActorPhysics</c> and no <see cref="ProviderName"/>, and otherwise SQL.
    /// A node whose data lies in the other store refuses to start.
    /// </summary>
    public PhysicsJournalKind? Journal { get; set; }

    /// <summary>The folder of <see cref="PhysicsJournalKind.Wal"/>. By default the path of the SQLite file with <c>-log</c> added.</summary>
    public string? WalDirectory { get; set; }

    /// <summary>Set for entities and the persistence plugins, which create their spaces later.</summary>
    internal bool NeedsConfigGroup { get; set; }

    internal bool HasGroups => NeedsConfigGroup || Groups.Count + Spaces.Count > 0;

    internal List<(string Name, string Machine, long Id)> Groups { get; } = [];

    internal List<(string Name, string Machine, int Shards, int? Replicas)> Spaces { get; } = [];

    internal HashSet<string> CausalSpaces { get; } = [];

    internal Dictionary<Type, MachineRegistration> MachineClasses { get; } = [];

    internal List<Action<StateMachineRegistry, IServiceProvider>> MachineRegistrations { get; } = [];

    internal List<Action<EffectDeliverers, IServiceProvider>> EffectRegistrations { get; } = [];

    internal List<Action<ActorSystem, IActorRegistry>> EntityActors { get; } = [];

    internal string? LeaseGroup { get; private set; }

    /// <inheritdoc cref="EntityRegistration.AddEntity{TEntity}"/>
    /// <remarks>The actor registry gets an actor for <c>ShardingEnvelope</c>s, with the entity's class as key.</remarks>
    public ActorPhysicsOptions AddEntity<TEntity>(string name)
        where TEntity : Entity
    {
        EntityActors.Add((system, registry) => registry.TryRegister<TEntity>(system.ActorOf(system.GetActorPhysics().EntityProps<TEntity>(id: null), $"actorphysics-entity-{name}")));
        return ConfigureMachines((machines, _) => machines.AddEntity<TEntity>(name));
    }

    /// <inheritdoc cref="EntityRegistration.AddRemovedEntity"/>
    public ActorPhysicsOptions AddRemovedEntity(string name) =>
        ConfigureMachines((machines, _) => machines.AddRemovedEntity(name));

    /// <inheritdoc cref="EntityRegistration.AddSchedule{TEntity}"/>
    public ActorPhysicsOptions AddSchedule<TEntity>(
        string name, string cron, string timeZone, Func<DateTimeOffset, (string Id, object Message)> message, bool catchUp = false)
        where TEntity : Entity => ConfigureMachines((machines, _) => machines.AddSchedule<TEntity>(name, cron, timeZone, message, catchUp));

    /// <summary>Adds a group that runs a built-in or registered machine.</summary>
    /// <param name="id">By default one more than the previous group's, from 1. It never changes, so add new groups last.</param>
    public ActorPhysicsOptions AddGroup(string name, string machine = "kv", long? id = null)
    {
        Groups.Add((name, machine, id ?? (Groups.LastOrDefault().Id + 1)));
        return this;
    }

    /// <summary>Adds a group and its machine, both under this name. The actor registry gets an actor for its commands and queries, with the machine's class as key.</summary>
    /// <typeparam name="TMachine">A state machine. Its constructor's arguments come from dependency injection.</typeparam>
    /// <param name="version">The machine's version.</param>
    public ActorPhysicsOptions AddGroup<TMachine>(string name, long? id = null, int version = 1)
        where TMachine : class => AddMachine<TMachine>(name, isSpace: false, version).AddGroup(name, name, id);

    /// <summary>Adds a space of CRDTs whose replicas each take reads and writes, also while they are cut off.</summary>
    /// <param name="replicas">By default the number of founders, at most three.</param>
    public ActorPhysicsOptions AddCausalSpace(string name, int? replicas = null)
    {
        CausalSpaces.Add(name);
        return AddSpace(name, replicas: replicas);
    }

    /// <summary>Protects cluster singletons and shards with a <see cref="Leases.PhysicsLease"/>, unless their <c>use-lease</c> names another.</summary>
    /// <param name="group">The <c>kv</c> group that keeps the leases. If there is none of that name yet, it is added as by <see cref="AddGroup"/>.</param>
    public ActorPhysicsOptions AddLeases(string group = "leases", long? id = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(group);
        LeaseGroup = group;
        return Groups.Exists(known => known.Name == group) ? this : AddGroup(group, "kv", id);
    }

    /// <summary>Adds a space that runs a built-in or registered machine.</summary>
    /// <param name="replicas">Of each shard. By default one for each founder, at most three, and three once three nodes run.</param>
    public ActorPhysicsOptions AddSpace(string name, string machine = "kv", int shards = 1, int? replicas = null)
    {
        Spaces.Add((name, machine, shards, replicas));
        return this;
    }

    /// <summary>As <see cref="AddGroup{TMachine}"/>, for a machine that implements <see cref="IPartitioned{TCommand, TQuery}"/>.</summary>
    public ActorPhysicsOptions AddSpace<TMachine>(string name, int shards = 1, int? replicas = null, int version = 1)
        where TMachine : class => AddMachine<TMachine>(name, isSpace: true, version).AddSpace(name, name, shards, replicas);

    /// <summary>Gives generated JSON metadata to a machine class and its actor. The stored bytes stay the same.</summary>
    /// <exception cref="InvalidOperationException">The class has not been added yet.</exception>
    public ActorPhysicsOptions UseJsonContext<TMachine>(JsonSerializerContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        MachineRegistration machine = MachineClasses.GetValueOrDefault(typeof(TMachine))
            ?? throw new InvalidOperationException($"Add {typeof(TMachine).Name} with AddGroup or AddSpace before UseJsonContext.");
        machine.Json = context;
        return this;
    }

    /// <summary>Registers machines with factories or codecs of their own.</summary>
    public ActorPhysicsOptions ConfigureMachines(Action<StateMachineRegistry, IServiceProvider> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        MachineRegistrations.Add(configure);
        return this;
    }

    /// <summary>Registers the deliverers of effects. They may depend on the node's clients, which answer once this has returned.</summary>
    public ActorPhysicsOptions ConfigureEffects(Action<EffectDeliverers, IServiceProvider> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        EffectRegistrations.Add(configure);
        return this;
    }

    private ActorPhysicsOptions AddMachine<TMachine>(string name, bool isSpace, int version)
    {
        MachineRegistration machine = MachineRegistration.Of<TMachine>(name, isSpace, version);
        return MachineClasses.TryAdd(typeof(TMachine), machine)
            ? ConfigureMachines(machine.AddTo)
            : throw new ArgumentException($"{typeof(TMachine).Name} is already a key of the actor registry. Add '{name}' with the machine's name instead.", nameof(name));
    }
}
