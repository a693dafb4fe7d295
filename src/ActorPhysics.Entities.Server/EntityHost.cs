using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Client;
using ActorPhysics.Entities.Crashes;
using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Entities.Server.Crashes;
using ActorPhysics.Entities.Server.Execution;
using ActorPhysics.Entities.Server.Reads;
using ActorPhysics.Entities.Types;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Server;

/// <summary>What a host needs to run entities. A node without entities creates neither client nor threads. Thread-safe.</summary>
/// <param name="services">For the entities' constructors; null if the host has none.</param>
/// <param name="connect">Returns the node's own client. Called once.</param>
[Experimental("APINTERNAL")]
public sealed class EntityHost(StateMachineRegistry machines, IServiceProvider? services, Func<ActorPhysicsClient> connect) : IEntityHost
{
    private const int InitialShards = 4;
    private const int MaxReplicas = 3;

    private readonly CrashGuard _crashes = new();
    private EntityClient? _client;
    private object? _clientGate;
    private EntityStorage? _storage;

    public EntityClient Client => Volatile.Read(ref _client) ?? LazyInitializer.EnsureInitialized(ref _client, ref _clientGate, Connect);

    /// <summary>For <see cref="NodePorts.UsesEntities"/>.</summary>
    public bool HasClient() => Volatile.Read(ref _client) is not null;

    /// <summary>The simulator replaces it.</summary>
    public Action<Action> RunHandlers { get; init; } = static work =>
    {
        HandlerThreads.Shared.MeasureWait();
        HandlerThreads.Shared.Run(work, isDelivery: work.Target is Batch { HasClients: false });
    };

    /// <summary>The entity whose handlers some work of <see cref="RunHandlers"/> runs; null for other work.</summary>
    public static string? EntityOf(Action work) => (work.Target as Batch)?.Owner.Key.ToStringUtf8();

    /// <summary>Names the way by which the first call of such work has come, so that the simulator can tell that it tries each.</summary>
    public static string WayOf(Action work) => (work.Target as Batch)?.Calls[0] switch
    {
        { IsEarlyAnswer: true } => "EarlyAnswer",
        { Run: not null, Call.Settles: null } => "RunAcrossShards",
        { Run: not null } => "RunWithinShard",
        { Call.Settles: not null } => "DeliveryWithinShard",
        _ => "SingleCall",
    };

    /// <summary>Whether some work of <see cref="RunHandlers"/> runs a handler for a local read.</summary>
    public static bool IsLocalRead(Action work) => work.Target is LocalCall;

    IEntityRuntime IEntityHost.Attach(NodeCore node) => new EntityRuntime(node, services, Client, RunHandlers);

    /// <summary>Checks that the registered entities can run, and adds their space unless the settings describe it.</summary>
    /// <param name="storeFolder">See <see cref="NodePorts.StoreFolder"/>.</param>
    /// <exception cref="NodeStartException">They cannot run.</exception>
    public NodeOptions Prepare(NodeOptions options, string? storeFolder)
    {
        IReadOnlyList<EntityType> types = EntityTypes.Of(machines).All;
        if (types.Count == 0)
        {
            return options;
        }

        SpaceSetting? declared = options.Spaces.FirstOrDefault(space => space.Name == EntityEnvelope.Name);
        Check(options, declared, types);
        _storage = new EntityStorage(isDeclared: declared is not null, hasFolder: (options.Store.Dir ?? storeFolder) is not null);
        if (declared is not null || options.Groups.FirstOrDefault(group => group.Id == options.Config.Group) is not { } config)
        {
            return options;
        }

        return options with
        {
            RefusedSpace = _storage.Refusal is { } refusal ? (EntityEnvelope.Name, refusal) : null,
            Spaces = options.Spaces.Add(new SpaceSetting
            {
                Name = EntityEnvelope.Name,
                Machine = EntityEnvelope.Name,
                Storage = _storage.Default,
                Sharding = SpaceSharding.Hash,
                Shards = InitialShards,
                SplitKeys = [],
                Replicas = Math.Min(options.MembersOf(config).Length, MaxReplicas),
                Grows = options.MembersOf(config).Length < MaxReplicas,
                Splits = true,
                Witnesses = 0,
                FailureModel = GroupFailureModel.CrashRecovery,
                Quorum = new SpaceQuorumSettings { Kind = SpaceQuorumKind.Majority, Election = null, Commit = null },
            }),
        };
    }

    void IEntityHost.AnnounceStorage(NodeCore node) =>
        _storage?.Announce(node, services?.GetService<ILoggerFactory>()?.CreateLogger("ActorPhysics.Entities.Storage") ?? node.Logger);

    IDisposable? IEntityHost.WatchCrashes(NodeCore node)
    {
        // A simulated node has no process that could end.
        IReadOnlyList<EntityType> types = EntityTypes.Of(machines).All;
        if (types.Count == 0 || node.Ports.Store.Files is not LocalStoreFiles)
        {
            return null;
        }

        _crashes.SetBuild(ApplicationBuild.Identify(types.Select(type => type.Class.Assembly)));
        return CrashWatch.Start(node, _crashes);
    }

    byte[] IEntityHost.ExchangeEvidence(CrashEvidence theirs)
    {
        _crashes.Learn(Incident.AllIn(theirs));
        return _crashes.Evidence.Encode();
    }

    ByteString IEntityHost.ReadErasures(BackupSections backup, ulong after) => LaterErasures.Read(backup, after);

    private EntityClient Connect() => new(connect(), EntityTypes.Of(machines), services, isOfNode: true) { Crashes = _crashes };

    private void Check(NodeOptions options, SpaceSetting? declared, IReadOnlyList<EntityType> types)
    {
        if (!options.Config.IsOn)
        {
            throw new NodeStartException(
                "entities need a config group. Add { id = 1000, name = config, machine = config, members = [1, 2, 3] } to actorphysics.groups, "
                + "name the members of every group, and set actorphysics.config.group = 1000");
        }

        if (declared is { Machine: not EntityEnvelope.Name })
        {
            throw new NodeStartException($"the space '{EntityEnvelope.Name}' holds the entities, so it needs machine = {EntityEnvelope.Name}");
        }

        if (services?.GetService<IServiceProviderIsService>() is { } registered
            && types.Select(type => type.MissingService(registered)).FirstOrDefault(each => each is not null) is { } missing)
        {
            throw new NodeStartException(missing);
        }
    }
}
