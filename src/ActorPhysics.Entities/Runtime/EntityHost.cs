using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Actors.Stores;
using ActorPhysics.Client;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Types;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Wire.Machines;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Entities.Runtime;

/// <summary>What a host needs to run entities. A node without entities creates neither client nor threads. Thread-safe.</summary>
/// <param name="services">For the entities' constructors; null if the host has none.</param>
/// <param name="connect">Returns the node's own client. Called once.</param>
internal sealed class EntityHost(StateMachineRegistry machines, IServiceProvider? services, Func<ActorPhysicsClient> connect)
{
    private const int InitialShards = 4;
    private const int MaxReplicas = 3;

    private readonly Lazy<EntityClient> _client = new(() => new EntityClient(connect(), EntityTypes.Of(machines), services));

    public EntityClient Client => _client.Value;

    /// <summary>The simulator replaces it.</summary>
    public Action<Action> RunHandlers { get; init; } = static work => HandlerThreads.Shared.Run(work);

    /// <summary>For <see cref="NodePorts.Entities"/>.</summary>
    public IEntityRuntime Attach(NodeCore node) => new EntityRuntime(node, services, Client.Caller, RunHandlers);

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

        SpaceSetting? declared = options.Spaces.FirstOrDefault(space => space.Name == EntityRequests.Name);
        string? problem = !options.Config.IsOn
            ? "entities need a config group. Add { id = 1000, name = config, machine = config, members = [1, 2, 3] } to actorphysics.groups, name the members of every group, and set actorphysics.config.group = 1000"
            : declared is { Machine: not EntityRequests.Name } ? $"the space '{EntityRequests.Name}' holds the entities, so it needs machine = {EntityRequests.Name}"
            : services?.GetService<IServiceProviderIsService>() is { } registered ? types.Select(type => type.MissingService(registered)).FirstOrDefault(each => each is not null)
            : null;
        if (problem is not null)
        {
            throw new NodeStartException(problem);
        }

        return declared is not null || options.Groups.FirstOrDefault(group => group.Id == options.Config.Group) is not { } config ? options : options with
        {
            Spaces = options.Spaces.Add(new SpaceSetting
            {
                Name = EntityRequests.Name,
                Machine = EntityRequests.Name,
                Storage = NodeStore.Obstacle is null && (options.Store.Dir ?? storeFolder) is not null ? StateStorage.Disk : StateStorage.Memory,
                Sharding = SpaceSharding.Hash,
                Shards = InitialShards,
                SplitKeys = [],
                Replicas = Math.Min(options.MembersOf(config).Length, MaxReplicas),
                Witnesses = 0,
                FailureModel = GroupFailureModel.CrashRecovery,
                Quorum = new SpaceQuorumSettings { Kind = SpaceQuorumKind.Majority, Election = null, Commit = null },
            }),
        };
    }

    public ValueTask CloseAsync() => _client.IsValueCreated ? Client.Caller.Client.GetCore().DisposeAsync() : default;
}
