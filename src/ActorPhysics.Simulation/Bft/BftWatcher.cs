using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Bft;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Wire.Bft;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Bft;

/// <summary>Gives the members their keys, and shows the <see cref="BftJudge"/> what they send, store and apply.</summary>
/// <param name="sites">The cluster's first machines.</param>
internal sealed class BftWatcher(BftGroup group, BftSite[] sites, BftJudge judge) : IReplicaWatcher
{
    private (byte[] Encoded, BftMessage Message) _lastSent = ([], null!);

    /// <summary>Takes the messages in place of the nodes' connections; null where nobody lies.</summary>
    public Action<BftSite, NodeId, BftMessage, byte[]>? Carry { get; init; }

    /// <summary>Adds the group to a node's settings. Line replicas take these sizes from the plan instead.</summary>
    public static NodeOptions Configure(NodeOptions options, BftGroup group, int checkpointBytes, int chunkBytes) => options with
    {
        Groups = [.. options.Groups, SimulatedSettings.Group(group.Id, "byzantine", "kv", group.Members) with { FailureModel = GroupFailureModel.Byzantine }],
        Snapshots = options.Snapshots with { EveryLogBytes = checkpointBytes, ChunkBytes = chunkBytes },
    };

    bool IReplicaWatcher.Watches(GroupId id) => id == group.Id;

    public NodePorts Adjust(SimulatedNode node, NodePorts ports) => sites.ElementAtOrDefault(node.Index) is not { } site ? ports : ports with
    {
        Keys = (_, _) => new MemberKeys(site.PublicKeys ?? group, SimulatedKeys.SignerOf(site.Key), MembersText: "", static client => client == SimulatedKeys.Client),

        // Twins share a binding.
        NewIdentity = site.Liar is null ? ports.NewIdentity : static () => 1,
    };

    public void Opened(SimulatedNode node, AttachedReplica replica)
    {
        (BftSite site, var member) = (sites[node.Index], (HostedBftMember)replica);
        site.Opened(member);
        member.OnApplied = entry => judge.Applied(site, entry, member.Driver!.Executor.State);
    }

    public void Failed(SimulatedNode node, Exception fault) => judge.Report(Symptom.InvariantThrown, $"{node.Node}: {fault}");

    public bool Sends(SimulatedNode node, NodeId to, in ClientRequest request)
    {
        if (request.Kind != RequestKind.Byzantine)
        {
            return true;
        }

        // A broadcast is decoded once.
        if (!request.Operation.SequenceEqual(_lastSent.Encoded))
        {
            _lastSent = (request.Operation.ToArray(), BftCodec.DecodeMessage(request.Operation)!);
        }

        judge.Sent(sites[node.Index], _lastSent.Message, request.Operation.Length);
        Carry?.Invoke(sites[node.Index], to, _lastSent.Message, _lastSent.Encoded);
        return Carry is null;
    }

    public void TurnBegins(SimulatedNode node)
    {
        if (node.Index < sites.Length)
        {
            judge.ReadDisk(sites[node.Index]);
            sites[node.Index].Liar?.KeepVoting();
        }
    }

    public void TurnEnded(SimulatedNode node)
    {
        if (node.Index < sites.Length && sites[node.Index].Driver is { } driver)
        {
            judge.CheckBounds(sites[node.Index], driver);
        }
    }
}
