using System.Diagnostics;
using ActorPhysics.Client;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Keys;
using ActorPhysics.Entities.Types;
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

    // At most what an automatic key adds to a call.
    private const int ReceiptBytes = 64;

    private readonly ByteString _key = type.KeyOf(id);
    private readonly Queue<Member> _open = [];

    private EntityCaller Caller => entities.Caller;

    /// <returns>The outcomes of the first requests. The others have not taken effect.</returns>
    public async Task<Task<object?>[]> RunAsync(
        IReadOnlyList<(object Request, string? IdempotencyKey, CallContext? Context)> requests)
    {
        using Activity? span = EntitySpans.StartCall(type.Name, id, requests[0].Request.GetType().Name);
        var deadline = new TimeLimit(Caller.Clock, entities.Timeout);
        Member[] members = Encode(requests);
        try
        {
            bool[] mayJoin = await Task.WhenAll(members.Select(AdmitAsync)).ConfigureAwait(false);
            foreach (Member member in members.TakeWhile((_, place) => mayJoin[place]))
            {
                member.Number = Caller.Open(member.Call);
                _open.Enqueue(member);
            }

            return _open.Count < 2 ? [] : await SendAsync(deadline).ConfigureAwait(false);
        }
        finally
        {
            while (_open.TryDequeue(out Member? member))
            {
                Caller.Close(member.Call, member.Number);
            }

            foreach (Member member in members.Where(each => !each.HasReceipt))
            {
                member.Admitted?.Free();
            }
        }
    }

    /// <summary>The ordinary way of a call knows how to go on after any other reply.</summary>
    private static bool IsFinal(CallReply reply) => reply.Kind is ReplyKind.Done or ReplyKind.Refused
        || reply is { Kind: ReplyKind.Failed, Failure: not (uint)EntityFailure.KeyReused };

    private static async Task<object?> UnwrapAsync(Member member, ValueTask<CallReply> pending)
    {
        CallReply reply = await pending.ConfigureAwait(false);
        member.HasReceipt = KeyedCall.HasReceipt(reply);
        return reply.Unwrap(member.Handler.Reply);
    }

    private Member[] Encode(IReadOnlyList<(object Request, string? IdempotencyKey, CallContext? Context)> requests)
    {
        List<Member> members = [];
        int bytes = 0;
        foreach ((object request, string? idempotencyKey, CallContext? context)
            in requests.Take(EntityRequests.MaxRunLength))
        {
            using RequestValues.Scope values = RequestValues.Replace(context?.Values);
            if (TryEncode(request, idempotencyKey) is not var (handler, call))
            {
                break;
            }

            bytes += call.CalculateSize() + (context?.Keys is null ? 0 : ReceiptBytes);
            if (bytes > MaxBytes)
            {
                break;
            }

            members.Add(new Member(handler, call, request, idempotencyKey, context));
        }

        return [.. members];
    }

    /// <summary>Gives a call its automatic key. Returns false if it must travel alone.</summary>
    private async Task<bool> AdmitAsync(Member member)
    {
        if (member.Context?.Keys is not { } scope)
        {
            return true;
        }

        CallContext.Resume(member.Context);
        var limits = new StepLimits(entities.Timeout, CancellationToken.None);
        try
        {
            if (member.IdempotencyKey is { } own)
            {
                await scope.NoteOwnKeyAsync(entities, _key, own, limits).ConfigureAwait(false);
                return true;
            }

            Message message = member.Call.Message;
            ByteString content = RequestFingerprint.HashOf(message.Name, member.Request);
            var call = new KeyedCall(entities, type, _key, message, content, certificate: null, CancellationToken.None);
            member.Admitted = await scope.RunAsync(entities, (run, use) => run.TryAdmitAsync(use, call, limits))
                .ConfigureAwait(false);
            member.Call.Origin.Receipt = member.Admitted?.Receipt ?? ByteString.Empty;
            member.Call.Origin.Fingerprint = content;
            return member.Admitted is not null;
        }
        catch (Exception)
        {
            // Alone it meets this fault again, which then fails no other call.
            return false;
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

    private sealed record Member(
        Handler Handler, EntityCall Call, object Request, string? IdempotencyKey, CallContext? Context)
    {
        public OpenCall Number { get; set; }

        public AdmittedCall? Admitted { get; set; }

        public bool HasReceipt { get; set; }
    }
}
