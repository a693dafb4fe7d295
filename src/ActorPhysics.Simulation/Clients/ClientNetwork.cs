using System.Buffers;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Network;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Spaces.Control;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.ControlPlane;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Clients;

/// <summary>Carries requests from clients to simulated nodes and the replies back. It delays and drops them; partitions between nodes do not affect it.</summary>
internal sealed class ClientNetwork(EventQueue events, SimulatedNetwork network, NetworkWeather weather, IReadOnlyList<SimulatedNode> nodes, SeededRandom random)
{
    private const ulong Source = 1;

    private readonly Dictionary<ulong, Action<ClientReply>> _waiting = [];
    private ulong _requests;

    public EventQueue Events => events;
    public IReadOnlyList<SimulatedNode> Nodes => nodes;
    public ITraceWriter? Trace { get; init; }
    public GroupId ConfigGroup { get; init; }

    /// <summary>In a space without a config group, every node answers for <see cref="ConfigGroup"/> with this.</summary>
    public Func<SpaceAnswer>? StandInConfig { get; init; }

    /// <summary>The sessions that clients have opened, by nonce.</summary>
    public Dictionary<ulong, SessionId> Sessions { get; } = [];

    /// <summary>Sends a command or a query to a node's replica of a group.</summary>
    /// <param name="moment">For a snapshot read.</param>
    public void Ask(int node, GroupId group, byte[] encoded, ConsistencyLevel level, LogTime? moment, KeyRange? scope, Action<ClientReply> reply) => Reach(nodes[node], reply, () =>
    {
        if (IsStandIn(group))
        {
            Carry(TimeSpan.Zero, () => reply(Served(ConfigCodec.Encode(StandInConfig!()))));
        }
        else if (nodes[node].Find(group) is { Actor: not null } replica)
        {
            _waiting.Add(++_requests, reply);
            replica.Offer(new RequestToken(Source, _requests), encoded, level, moment, scope);
        }
        else
        {
            Carry(TimeSpan.Zero, () => reply(new ClientReply.Undelivered(ResponseOutcome.NoSuchGroup)));
        }
    });

    /// <summary>Sends a whole encoded request to a node's <see cref="SimulatedNode.Levels"/>.</summary>
    public void AskLevels(int node, byte[] request, Action<ClientReply> reply) => Reach(nodes[node], reply, () =>
        nodes[node].Levels!.Accept(request, (response, proof) => Carry(nodes[node].Stall, () => reply(new ClientReply.Encoded(response, proof)))));

    /// <summary>Asks a node for as much of a group's status as a leader search reads.</summary>
    public void AskStatus(int node, GroupId group, Action<ClientReply> reply) => Reach(nodes[node], reply, () =>
    {
        NodeId self = nodes[node].Node;
        GroupStatus? status = IsStandIn(group) ? StatusOf(group, default, self)
            : nodes[node].Find(group)?.Actor is { Role: not LineRole.Retired } actor ? StatusOf(group, actor.Epoch, actor.LeaderNode)
            : null;
        var bytes = new ArrayBufferWriter<byte>();
        new NodeStatus(self, default, default, "", status is null ? [] : [status]).WriteTo(bytes);
        Carry(TimeSpan.Zero, () => reply(Served(bytes.WrittenSpan.ToArray())));
    });

    public void Answer(SimulatedReplica from, ulong request, ClientReply reply)
    {
        from.Group.Observatory.Note(from.Subject, reply);
        _waiting.Remove(request, out Action<ClientReply>? waiter);
        Carry(from.Node.Stall, () => waiter!(reply));
    }

    private bool IsStandIn(GroupId group) => group == ConfigGroup && StandInConfig is not null;

    private static GroupStatus StatusOf(GroupId group, LeaderEpoch epoch, NodeId leader) =>
        new(group, default, "", default, epoch, default, leader, leader == default ? "" : ProcessDesk.AddressOf(leader), []);

    private static ClientReply.Served Served(byte[] answer) => new(QueryOutcome.Answered, answer, default, default, default);

    private void Reach(SimulatedNode node, Action<ClientReply> reply, Action arrive) => Carry(TimeSpan.Zero, () =>
    {
        if (node.IsRunning)
        {
            node.Act(arrive);
        }
        else if (network.IsHealed || random.OneIn(2))
        {
            // A dead node's machine refuses the connection, or says nothing.
            Carry(TimeSpan.Zero, () => reply(new ClientReply.Undelivered(ResponseOutcome.Unavailable)));
        }
    });

    private void Carry(TimeSpan departsAfter, Action arrive)
    {
        if (network.IsHealed || !random.Chance(weather.DropsPerMillion))
        {
            events.Plan(events.Now + departsAfter + network.DrawLatency(), arrive);
        }
    }
}
