using System.Diagnostics;
using ActorPhysics.Client;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Calls;

/// <summary>
/// A client's calls to one entity that travel in one request, take effect in their order, and share a commit.
/// See docs/design/actors.md.
/// </summary>
internal sealed class CallRun(EntityClient entities, EntityType type, string id)
{
    // It fits the smallest frame of Akka.Remote.
    private const int MaxBytes = 96 * 1024;

    private readonly ByteString _key = type.KeyOf(id);
    private readonly Queue<Member> _open = [];

    private EntityCaller Caller => entities.Caller;

    /// <returns>The outcomes of the first requests. The others have not taken effect.</returns>
    public async Task<Task<object?>[]> RunAsync(
        IReadOnlyList<(object Request, string? IdempotencyKey, CallContext? Context)> requests)
    {
        using Activity? span = EntitySpans.StartCall(type.Name, id, requests[0].Request.GetType().Name);
        var deadline = new TimeLimit(Caller.Clock, entities.Timeout);
        try
        {
            Number(requests);
            return _open.Count < 2 ? [] : await SendAsync(deadline).ConfigureAwait(false);
        }
        finally
        {
            while (_open.TryDequeue(out Member? member))
            {
                Caller.Close(member.Call, member.Number);
            }
        }
    }

    /// <summary>The ordinary way of a call knows how to go on after any other reply.</summary>
    private static bool IsFinal(CallReply reply) => reply.Kind is ReplyKind.Done or ReplyKind.Refused
        || reply is { Kind: ReplyKind.Failed, Failure: not (uint)EntityFailure.KeyReused };

    private static async Task<object?> UnwrapAsync(Member member, ValueTask<CallReply> reply) =>
        (await reply.ConfigureAwait(false)).Unwrap(member.Handler.Reply);

    private void Number(IReadOnlyList<(object Request, string? IdempotencyKey, CallContext? Context)> requests)
    {
        int bytes = 0;
        foreach ((object request, string? idempotencyKey, CallContext? context)
            in requests.Take(EntityRequests.MaxRunLength))
        {
            using RequestValues.Scope values = RequestValues.Replace(context?.Values);
            if (TryEncode(request, idempotencyKey) is not var (handler, call))
            {
                return;
            }

            bytes += call.CalculateSize();
            if (bytes > MaxBytes)
            {
                return;
            }

            _open.Enqueue(new Member(handler, call, Caller.Open(call)));
        }
    }

    /// <summary>Null for a faulty request. It later travels alone, which reports the fault.</summary>
    private (Handler, EntityCall)? TryEncode(object request, string? idempotencyKey)
    {
        try
        {
            Handler handler = type.HandlerOf(request);
            Message message = handler.Encode(request);
            message.Context = MessageContexts.Capture();
            Origin origin = idempotencyKey is null
                ? new()
                : new RequestFingerprint(idempotencyKey, message.Name, request).NewOrigin();
            return (handler, new EntityCall { Key = _key, Origin = origin, Message = message });
        }
        catch (Exception fault) when (fault is EntityException or ArgumentException)
        {
            return null;
        }
    }

    private async Task<Task<object?>[]> SendAsync(TimeLimit deadline)
    {
        EntityCall head = _open.Peek().Call;
        var run =
            new EntityCall { Key = _key, Origin = head.Origin, Message = head.Message, Followers = new Followers() };
        run.Followers.Rows.AddRange(_open.Skip(1).Select(member => member.Call));
        bool isInDoubt;
        try
        {
            Reply<ReadOnlyMemory<byte>> response =
                await Caller.SendAsync(run, deadline.Remaining, CancellationToken.None).ConfigureAwait(false);
            RunReplies replies = RunReplies.Parser.ParseFrom(response.Result.Span);
            isInDoubt = replies.IsIncomplete || EntityCaller.HasOpenCopies(response);
            if (!isInDoubt)
            {
                return [.. _open.Zip(
                    replies.Rows.TakeWhile(IsFinal), (member, reply) => UnwrapAsync(member, new(reply)))];
            }
        }
        catch (RequestException failure)
        {
            isInDoubt = failure.MayHaveTakenEffect;
        }

        return await SendOneByOneAsync(deadline, isInDoubt).ConfigureAwait(false);
    }

    /// <summary>The calls keep their numbers, so their receipts tell what the run has done.</summary>
    private async Task<Task<object?>[]> SendOneByOneAsync(TimeLimit deadline, bool isInDoubt)
    {
        const string TooLate = "The entity did not confirm the message in time.";
        List<Task<object?>> outcomes = [];
        while (!deadline.IsPast && _open.TryDequeue(out Member? member))
        {
            member.Call.MustRecord = isInDoubt;
            ValueTask<CallReply> reply =
                Caller.CallAsync(member.Call, deadline.Remaining, CancellationToken.None, numbered: member.Number);
            outcomes.Add(UnwrapAsync(member, reply));
            await ((Task)outcomes[^1]).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        RequestException tooLate = isInDoubt
            ? new OutcomeUnknownException(UnknownCause.Deadline, TooLate)
            : new RequestTimedOutException(TooLate);
        return [.. outcomes, .. _open.Select(_ => Task.FromException<object?>(tooLate))];
    }

    private sealed record Member(Handler Handler, EntityCall Call, OpenCall Number);
}
