using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.Runtime;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Nodes;

/// <summary>Transfers the leadership of all groups that a stopping node leads.</summary>
internal sealed class LeadershipHandover : Requester
{
    private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Call it on the loop. Ends when every transfer has ended or the shutdown timeout has passed.</summary>
    public static async Task RunAsync(NodeCore node)
    {
        node.IsStopping = true;
        node.Reporter?.Nudge();
        var handover = new LeadershipHandover();
        node.Router.Admit(handover);
        foreach (ReplicaActor replica in node.Leaders.Where(replica => replica.Configurations.Newest.Members.Length > 1))
        {
            handover.Pending += replica.TryTell(new TransferMail(new RequestToken(handover.Id, replica.Group.Value), default), MailClass.Request) ? 1 : 0;
        }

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

    public override void Respond(in ClientResponse response, ReadOnlyMemory<byte> proof = default)
    {
        if (Pending == 0)
        {
            _done.TrySetResult();
        }
    }
}
