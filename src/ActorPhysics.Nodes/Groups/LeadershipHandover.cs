using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Fitness;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Runtime;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Groups;

/// <summary>Transfers the leadership of all groups that a node leads, or comes to lead, while it stops or its clock is wrong.</summary>
internal sealed class LeadershipHandover(LeaderShedding shedding) : Requester
{
    // Nodes that stop together would otherwise pass a group back and forth.
    private const int MaxTransfersPerGroup = 2;

    private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Dictionary<GroupId, (LeaderEpoch Epoch, int Count)> _transfers = [];
    private ulong _lastRequest;

    /// <summary>Call it on the loop. The handover is over when no request is pending.</summary>
    public static LeadershipHandover Begin(NodeCore node)
    {
        var handover = new LeadershipHandover(node.Fitness.Shedding);
        node.Handover = handover;
        node.Reporter?.Nudge();
        node.Router.Admit(handover);
        foreach (ReplicaActor replica in node.Leaders)
        {
            handover.PassOn(replica);
        }

        return handover;
    }

    /// <summary>Call it on the loop. Ends when every transfer has ended or the shutdown timeout has passed.</summary>
    public static async Task RunAsync(NodeCore node)
    {
        LeadershipHandover handover = Begin(node);
        try
        {
            if (handover.Pending > 0)
            {
                await handover._done.Task.WaitAsync(node.Options.Node.ShutdownTimeout, node.Ports.Time).ConfigureAwait(false);
            }
        }
        catch (TimeoutException)
        {
            NodeLog.HandOverTimedOut(node.Logger, handover.Pending, node.Options.Node.ShutdownTimeout);
        }
    }

    /// <summary>Starts a transfer if the replica leads, once in each epoch.</summary>
    public void PassOn(ReplicaActor replica)
    {
        (LeaderEpoch epoch, int count) = _transfers.GetValueOrDefault(replica.Group);
        bool hasSuccessor = replica.Role == LineRole.Leader && replica.Configurations.Newest.Members.Length > 1;
        if (!hasSuccessor || epoch == replica.Epoch || count == MaxTransfersPerGroup)
        {
            return;
        }

        _transfers[replica.Group] = (replica.Epoch, count + 1);
        if (replica.TryTell(new TransferMail(new RequestToken(Id, ++_lastRequest), shedding.FitSuccessorOf(replica)), MailClass.Request))
        {
            Pending++;
        }
    }

    public override void Respond(in ClientResponse response, ReadOnlyMemory<byte> proof = default)
    {
        if (Pending == 0)
        {
            _done.TrySetResult();
        }
    }
}
