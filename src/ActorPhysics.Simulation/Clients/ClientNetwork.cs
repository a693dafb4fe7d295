using System.Buffers;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.ControlPlane;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Clients;

/// <summary>Carries requests from clients to simulated nodes and the replies back. It delays and drops them; partitions between nodes do not affect it.</summary>
internal sealed class ClientNetwork(SimulatedCluster cluster, SeededRandom random)
{
    public SimulatedCluster Cluster => cluster;
    public EventQueue Events => cluster.Events;
    public ITraceWriter? Trace => cluster.Trace;
    public GroupId ConfigGroup { get; init; }

    /// <summary>Whether connections lose nothing, as over TCP.</summary>
    public bool IsReliable { get; init; }

    /// <summary>Whether a share of the requests goes to a random node.</summary>
    public bool Misdirects { get; set; } = true;

    /// <summary>Whether clients are killed in the middle of their transactions, as their plan says.</summary>
    public bool MayDie { get; set; } = true;

    /// <summary>How much later than usual a request arrives, by its kind and operation; null for never.</summary>
    public Func<RequestKind, ReadOnlySpan<byte>, TimeSpan>? DelayOf { get; init; }

    private bool IsLossy => !IsReliable && !cluster.Network.IsHealed;

    /// <summary>In a space without a config group, every node answers for <see cref="ConfigGroup"/> with this.</summary>
    public Func<SpaceAnswer>? StandInConfig { get; init; }

    /// <summary>Null if the clients pass no admission.</summary>
    public SimulatedRoute? Route { get; init; }

    /// <inheritdoc cref="SimulatedRoute.RunAsync"/>
    public Task AdmitAsync(Func<Task> operation) => Route?.RunAsync(operation) ?? operation();

    /// <param name="reply">Gets null if the connection breaks after the request was sent.</param>
    public void Ask(SimulatedNode node, in ClientRequest request, Action<ClientReply?> reply)
    {
        (byte[] bytes, bool isStandIn, RequestKind kind) = (ProcessNetwork.Encode(request), request.Group == ConfigGroup && StandInConfig is not null, request.Kind);
        Carry(DelayOf?.Invoke(kind, request.Operation) ?? TimeSpan.Zero, () =>
        {
            if (node.Process is { } process)
            {
                process.Act(isStandIn ? () => Answer(AnswerOfStandIn(node.Node, kind)) : () => process.Network.AcceptFromClient(bytes, Answer));
            }
            else if (!IsLossy || random.OneIn(2))
            {
                // A dead node's machine refuses the connection, or says nothing.
                Carry(TimeSpan.Zero, () => reply(IsReliable ? null : ClientReply.Of(ResponseOutcome.Unavailable)));
            }
        });

        void Answer(ClientReply? answer) => Carry(node.Stall, () => reply(answer));
    }

    private ClientReply AnswerOfStandIn(NodeId self, RequestKind kind)
    {
        if (kind != RequestKind.Status)
        {
            return ClientReply.Of(ResponseOutcome.Ok, ConfigCodec.Encode(StandInConfig!()));
        }

        var bytes = new ArrayBufferWriter<byte>();
        new NodeStatus(self, default, default, "", [new GroupStatus(ConfigGroup, default, "", default, default, default, self, SimulatedSettings.AddressOf(self).ToString(), [])]).WriteTo(bytes);
        return ClientReply.Of(ResponseOutcome.Ok, bytes.WrittenSpan);
    }

    private void Carry(TimeSpan departsAfter, Action arrive)
    {
        if (!IsLossy || !random.Chance(cluster.Plan.Network.DropsPerMillion))
        {
            Events.Plan(Events.Now + departsAfter + cluster.Network.DrawLatency(), arrive);
        }
    }
}
