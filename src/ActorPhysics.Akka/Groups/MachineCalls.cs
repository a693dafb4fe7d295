using ActorPhysics.Akka.Messages;
using ActorPhysics.Client;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Akka.Groups;

/// <summary>Asks the actor of a group or a space, with its timeouts.</summary>
internal static class MachineCalls
{
    /// <summary>An actor replies when the patience ends. A caller that has heard nothing this much later takes it for stopped.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(5);

    /// <summary>The same for a sharded entity. It is shorter, so that the gateway's reply still reaches the caller.</summary>
    public static readonly TimeSpan EntityGrace = TimeSpan.FromSeconds(1);

    /// <summary>How long a caller waits who does not say.</summary>
    public static TimeSpan Patience { get; } = TimeSpan.FromSeconds(10);

    public static OperationException Unreadable(OperationReply reply, string refusal) =>
        new(reply with { Outcome = ResponseOutcome.BadRequest, Detail = $"the result cannot be read: {refusal}" });

    /// <summary>Asks for an operation's reply, and turns silence into one.</summary>
    public static async Task<OperationReply> AskAsync(IActorRef actor, GroupOperation operation, object message, TimeSpan grace, CancellationToken cancellation)
    {
        try
        {
            return await actor.Ask<OperationReply>(message, TimeLimit.ForTimer(TimeLimit.Finite(operation.Patience) + grace), cancellation).ConfigureAwait(false);
        }
        catch (AskTimeoutException)
        {
            return new OperationReply(ResponseOutcome.Unknown, operation.IsWrite) { Detail = "the actor did not answer" };
        }
    }
}
