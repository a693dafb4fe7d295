using System.Text;
using ActorPhysics.Client.Connections;
using ActorPhysics.Client.Requests;
using ActorPhysics.Core.Bft;
using ActorPhysics.Wire.Bft;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Bft;

/// <summary>Makes a Byzantine group look like one reliable node. Requests that come while a batch is under way share the next batch and its signature.</summary>
internal sealed class BftChannel(ClientCore core, GroupCredentials credentials)
    : NodeConnection(core, new NodeLink(core, new NodeAddress("group", (int)Math.Min(credentials.PublicKeys.Group.Value, int.MaxValue)), isConfigured: true))
{
    private const int MaxBatchesInFlight = 8;
    private const int FieldOverheadBytes = 4;

    private readonly MemberLinks _members = new(core, credentials.PublicKeys.Rules);
    private readonly Queue<Operation> _queued = new();
    private long _queuedBytes;
    private int _pumps;

    protected override void Write(PendingRequest request, in ClientRequest envelope)
    {
        var bare = new ClientRequest { Kind = request.Kind, Operation = request.EncodeOperation() };
        if ((BftRefusals.Of(bare) ?? (request.CausalSession is null ? null : BftRefusals.CausalSession)) is { } refusal)
        {
            RequestId attempt = envelope.RequestId;
            Core.Runtime.Post(() => Refuse(attempt, ResponseOutcome.BadRequest, refusal));
            return;
        }

        // A faulty leader can replay whatever was signed. Only an outcome that the group records shows that a command will have no effect.
        request.OpenAttempts += request.CommandKind == CommandKind.OpenSession ? 0 : 1;
        Enqueue(new Operation(envelope.RequestId, ProtoEncoding.ToArray<ClientRequest.Encoder, ClientRequest>(bare)));
    }

    private void Enqueue(Operation operation)
    {
        _queued.Enqueue(operation);
        _queuedBytes += operation.Encoded.Length;
        if (_pumps < MaxBatchesInFlight && _queuedBytes >= (long)_pumps * BftOptions.ClientBatchBytes)
        {
            _pumps++;
            _ = PumpAsync();
        }
    }

    private async Task PumpAsync()
    {
        // The caller holds the gate.
        await Core.Runtime.Yield();
        while (TakeBatch() is [_, ..] batch)
        {
            byte[][] operations = [.. batch.Select(operation => operation.Encoded)];
            var call = new BatchCall(Core, credentials.PublicKeys, _members, now => BatchCall.Sign(Core, credentials, now, operations));
            await call.RunAsync(trouble => IsAwaited(batch, trouble)).ConfigureAwait(false);
            if (call.Reply is { } reply)
            {
                Deliver(batch, reply);
            }
            else if (call.Refusal is { } refusal && (batch.Count == 1 || refusal.Outcome == ResponseOutcome.NotAuthorized))
            {
                batch.ForEach(operation => Refuse(operation.Attempt, refusal.Outcome, refusal.Reason));
            }
            else if (call.Refusal is not null)
            {
                // The refusal may be for one operation only.
                lock (Core.Gate)
                {
                    batch.ForEach(operation => Enqueue(operation with { GoesAlone = true }));
                }
            }
        }
    }

    /// <summary>An empty batch ends the pump.</summary>
    private List<Operation> TakeBatch()
    {
        List<Operation> batch = [];
        long bytes = 0;
        lock (Core.Gate)
        {
            while (_queued.TryPeek(out Operation next) && (batch is [] || (!batch[0].GoesAlone && !next.GoesAlone && bytes + next.Encoded.Length <= BftOptions.ClientBatchBytes)))
            {
                _queuedBytes -= _queued.Dequeue().Encoded.Length;
                if (Core.Pending.Find(next.Attempt) is not null)
                {
                    batch.Add(next);
                    bytes += next.Encoded.Length + FieldOverheadBytes;
                }
            }

            _pumps -= batch is [] ? 1 : 0;
        }

        return batch;
    }

    private bool IsAwaited(List<Operation> batch, string trouble)
    {
        lock (Core.Gate)
        {
            Core.RouteTo(credentials.PublicKeys.Group, Routing.RouteKind.Leader).LastTrouble = trouble;
            return batch.Exists(operation => Core.Pending.Find(operation.Attempt) is not null);
        }
    }

    private void Deliver(List<Operation> batch, SignedReply reply)
    {
        byte[] proof =
            BftCodec.Encode(
                new ByzantineProof(
                    reply.Commit,
                    [.. credentials.PublicKeys.Rules.Changes.Where(
                        change => change.Block.Index < reply.Commit.Statement.Index)]));
        List<PendingRequest> completed = [];
        lock (Core.Gate)
        {
            LastHeard = Core.Now;
            foreach ((Operation operation, ReadOnlyMemory<byte> encoded) in batch.Zip(BftCodec.ResponsesIn(reply.Results)))
            {
                if (ClientResponse.TryRead(encoded.Span, out ClientResponse response) && Core.Responses.Take(this, response with { RequestId = operation.Attempt }, proof) is { } ended)
                {
                    completed.Add(ended);
                }
            }
        }

        ClientCore.Complete(completed);
    }

    private void Refuse(RequestId attempt, ResponseOutcome outcome, string reason)
    {
        PendingRequest? ended;
        lock (Core.Gate)
        {
            ended = Core.Responses.Take(this, new ClientResponse { RequestId = attempt, Outcome = outcome, Detail = Encoding.UTF8.GetBytes(reason) }, proof: default);
        }

        ended?.Complete();
    }

    private readonly record struct Operation(RequestId Attempt, byte[] Encoded, bool GoesAlone = false);
}
