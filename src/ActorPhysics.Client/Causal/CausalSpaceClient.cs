using System.Collections.Immutable;
using ActorPhysics.Client.Connections;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Wire.Causal;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Causal;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Causal;

/// <summary>
/// Reads and updates a causal space at one replica, which needs no other node to answer. It prefers the client's own or first node, and moves to
/// another member when that fails. Give it a client with a session if reads must not go back across such a move. Thread-safe.
/// </summary>
public sealed class CausalSpaceClient
{
    private static readonly TimeSpan LongestSurvey = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(50);

    private readonly ActorPhysicsClient _client;

    public CausalSpaceClient(ActorPhysicsClient client, string space)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentException.ThrowIfNullOrEmpty(space);
        (_client, Name) = (client, space);
    }

    public string Name { get; }

    /// <summary>Use only the replica on this node.</summary>
    public NodeId Node { get; init; }

    private CausalRoute Route => field ??= _client.GetCore().CausalRoutes.GetOrAdd((Name, Node), key => new CausalRoute(new ActorPhysicsClient(_client.GetCore()), key.Space, key.Node));

    /// <summary>Asks the reachable nodes about all causal spaces.</summary>
    public static async Task<ImmutableArray<CausalSpaceStatus>> StatusOfAllAsync(ActorPhysicsClient client, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return CausalSpaceStatus.Of(await SurveyOf(client, "").CollectAsync(cancellation).ConfigureAwait(false));
    }

    /// <summary>Applies an update. It is never sent again once it may have been applied.</summary>
    /// <param name="replicas">How many members must have it on disk before it is acknowledged.</param>
    /// <returns>The type's result, which is empty for most updates. That of a delete is one byte: 1 if the value existed.</returns>
    /// <exception cref="RequestRefusedException">Nothing has changed; the message says why.</exception>
    /// <exception cref="OutcomeUnknownException">The reply was lost, or too few replicas confirmed the update in time.</exception>
    public async ValueTask<Reply<ReadOnlyMemory<byte>>> UpdateAsync(CrdtUpdate update, int replicas = 1, TimeSpan? timeout = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(update);
        ArgumentOutOfRangeException.ThrowIfLessThan(replicas, 1);
        (Reply<CallReply> reply, _) = await CallAsync(update.Encode(), replicas, timeout, cancellation).ConfigureAwait(false);
        return reply.With(reply.Result.Result.Memory);
    }

    /// <summary>Reads what the replica has. With every update it shows all that preceded it.</summary>
    public async ValueTask<Reply<CrdtValue>> ReadAsync(CrdtQuery query, TimeSpan? timeout = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(query);
        (Reply<CallReply> reply, _) = await CallAsync(query.Encode(), replicas: 0, timeout, cancellation).ConfigureAwait(false);
        return reply.With(CrdtValue.Decode(reply.Result.Result.Span));
    }

    /// <summary>Asks every member how far it is, and who holds stability back.</summary>
    /// <exception cref="RequestRefusedException">No reachable node knows the space.</exception>
    public async Task<CausalSpaceStatus> StatusAsync(CancellationToken cancellation = default) =>
        CausalSpaceStatus.Of(await SurveyOf(_client, Name).CollectAsync(cancellation).ConfigureAwait(false)).LastOrDefault()
        ?? throw new RequestRefusedException(ResponseOutcome.NoSuchGroup, $"No reachable node knows a causal space '{Name}'.");

    /// <param name="replicas">0 for a read.</param>
    internal async ValueTask<(Reply<CallReply> Reply, NodeId Node)> CallAsync(byte[] payload, int replicas, TimeSpan? timeout, CancellationToken cancellation)
    {
        byte[] call = CausalCodec.EncodeCall(payload, replicas);
        TimeProvider clock = _client.Options.Clock;
        var limit = new TimeLimit(clock, timeout ?? _client.Options.RequestTimeout);
        string trouble = $"No replica of '{Name}' has answered.";
        do
        {
            cancellation.ThrowIfCancellationRequested();
            ObjectDisposedException.ThrowIf(_client.GetCore().Closing.IsCancellationRequested, _client);
            Task<CausalTarget> search = Route.FindAsync();
            bool mayBeApplied = false;
            try
            {
                CausalTarget target = await search.WaitAsync(limit.Remaining, clock, cancellation).ConfigureAwait(false);
                ValueTask<Reply<ReadOnlyMemory<byte>>> sent = _client.GetCore().SubmitTo(
                    target.Connection, _client.Prepare(RequestKind.Causal, target.Group, call, limit.Remaining), isInternal: false);
                mayBeApplied = replicas > 0;
                Reply<ReadOnlyMemory<byte>> reply = await sent.AsTask().WaitAsync(cancellation).ConfigureAwait(false);
                return GeneratedMessages.TryParse(CallReply.Parser, reply.Result.Span, out CallReply? result)
                    ? (reply.With(result), target.Node)
                    : throw new ReplyUnreadableException("expected the reply of a causal space.", default);
            }
            catch (Exception ended) when (mayBeApplied && ended is OperationCanceledException or ObjectDisposedException)
            {
                throw new OutcomeUnknownException(ended is OperationCanceledException ? UnknownCause.Cancellation : UnknownCause.ClientClosed, "", cancellation);
            }
            catch (TimeoutException)
            {
                break;
            }
            catch (RequestRefusedException busy) when (busy.Outcome == ResponseOutcome.Overloaded)
            {
                trouble = busy.Message;
            }
            catch (Exception failure) when (HadNoEffect(failure) || IsUnanswered(failure))
            {
                Route.Forget(search);
                trouble = mayBeApplied && !HadNoEffect(failure)
                    ? throw new OutcomeUnknownException(UnknownCause.Deadline, (failure as RequestRefusedException)?.Reason ?? "The replica did not answer.", cancellation)
                    : failure.Message;
            }

            await Task.Delay(RetryPause, clock, cancellation).ConfigureAwait(false);
        }
        while (!limit.IsPast);

        throw new RequestTimedOutException(trouble);
    }

    private static CausalSurvey SurveyOf(ActorPhysicsClient client, string space) =>
        new(client, space) { Timeout = client.Options.RequestTimeout < LongestSurvey ? client.Options.RequestTimeout : LongestSurvey };

    private static bool HadNoEffect(Exception failure) => failure is DialException or RequestRefusedException { WasNotSent: true } or RequestRefusedException { Outcome: ResponseOutcome.NoSuchGroup };

    private static bool IsUnanswered(Exception failure) =>
        failure is RequestTimedOutException or RequestRefusedException { Outcome: ResponseOutcome.Unavailable or ResponseOutcome.Unknown };
}
