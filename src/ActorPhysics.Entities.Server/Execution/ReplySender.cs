using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Capacity;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>
/// Answers calls, from any of the node's loops. A large reply waits on the node loop for room in its client's window, since a burst of them
/// would overflow the connection.
/// </summary>
internal sealed class ReplySender(NodeCore node) : ITimerTarget
{
    private const long MaxWaitingBytes = 256 * 1024 * 1024;
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(5);

    private List<(RequestToken Token, ReadOnlyMemory<byte> Reply, MonotonicTime Deadline, PeerAnswer? Confirmation)> _waiting = [];
    private long _waitingBytes;

    /// <param name="confirmation">The replica's answer to the commit or the check of this very outcome, if there was one.</param>
    public void Respond(PendingCall call, CallReply reply, bool isRecorded, PeerAnswer? confirmation = null)
    {
        reply.IsRecorded = isRecorded;
        if (call.Target is { } target)
        {
            target.OnReply(call, reply);
            return;
        }

        if (call.Call.Repair is not null)
        {
            reply = new CallReply(reply) { RestFactor = node.ClientPressure.At(node.Loop.Now).RestFactorOfRewrites() };
        }

        Respond(call, EntityRequests.Encode(reply), call.Call.WantsCertificate ? confirmation : null);
    }

    public void Respond(PendingCall call, PeerAnswer answer)
    {
        if (call.Target is { } target)
        {
            target.OnFailure(answer);
            return;
        }

        if (answer.IsDone)
        {
            Respond(call, answer.Result, confirmation: null);
            return;
        }

        NoteWait(call);
        foreach (RequestToken token in call.Copies.Prepend(call.Token))
        {
            node.Router.Respond(token, answer);
        }
    }

    private void Respond(PendingCall call, ReadOnlyMemory<byte> result, PeerAnswer? confirmation)
    {
        NoteWait(call);
        SendFromAnyLoop(call.Token, result, call.Deadline, confirmation);
        foreach (RequestToken copy in call.Copies)
        {
            SendFromAnyLoop(copy, result, call.Deadline, confirmation);
        }
    }

    private void NoteWait(PendingCall call)
    {
        if (call.IsOfClient)
        {
            MonotonicTime now = node.Loop.Now;
            node.ClientPressure.OnAnswer(now.Since(call.Arrival), now);
        }
    }

    public void SendFromAnyLoop(RequestToken token, ReadOnlyMemory<byte> reply, MonotonicTime deadline, PeerAnswer? confirmation = null) =>
        GroupLoop.TellNode(
            (Sender: this, token, reply, deadline, confirmation),
            static each => each.Sender.Send(each.token, each.reply, each.deadline, each.confirmation));

    private void Send(RequestToken token, ReadOnlyMemory<byte> reply, MonotonicTime deadline, PeerAnswer? confirmation)
    {
        if (reply.Length < FlowControl.LargeBytes || node.Router.HasRoomForLargeAnswer(token))
        {
            ClientResponse response = confirmation is null ? new ClientResponse() : confirmation.ToResponse();
            node.Router.Respond(token, response with { Result = reply.Span }, confirmation?.Proof ?? default);
        }
        else if (deadline <= node.Loop.Now || _waitingBytes >= MaxWaitingBytes)
        {
            node.Router.Respond(token, ResponseOutcome.Unknown, "too many replies wait to be sent");
        }
        else
        {
            _waiting.Add((token, reply, deadline, confirmation));
            _waitingBytes += reply.Length;
            if (_waiting.Count == 1)
            {
                node.Loop.SetTimer(node.Loop.Now + Tick, this, tag: 0);
            }
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        (var waiting, _waiting, _waitingBytes) = (_waiting, [], 0);
        waiting.ForEach(each => Send(each.Token, each.Reply, each.Deadline, each.Confirmation));
    }
}
