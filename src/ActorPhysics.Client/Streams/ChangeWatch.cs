using ActorPhysics.Client.Connections;
using ActorPhysics.Client.Requests;
using ActorPhysics.Client.Routing;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Transactions;
using Google.Protobuf;

namespace ActorPhysics.Client.Streams;

/// <summary>What a group's leader has answered to a query.</summary>
/// <param name="Scope">The shard's range, if the query names no key.</param>
internal sealed record KnownAnswer(GroupId Group, KeyRange? Scope, ByteString Query, ByteString Answer);

/// <summary>
/// Lets one reader wait at the leaders until an answer changes, or poll where they cannot hold a request. A wait is never rerouted: however it fails, the
/// reader reads again, and that read finds the leader. See docs/design/streams.md.
/// </summary>
internal sealed class ChangeWatch(ActorPhysicsClient client, bool isLive)
{
    private const uint ShortestPauseMs = 4;
    private const uint LongestPauseMs = 100;
    private static readonly TimeSpan WaitTimeout = AwaitChangeOperation.MaxWait + TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PollingPeriod = TimeSpan.FromSeconds(30);

    private readonly ClientCore _core = client.GetCore();

    // Kept between calls, so that a busy shard does not pile up requests at the idle ones.
    private Dictionary<KnownAnswer, Task<WaitOutcome>> _waits = [];
    private MonotonicTime _pollsUntil;
    private uint _pauseMs = ShortestPauseMs;
    private bool _wasAnswered;

    private enum WaitOutcome
    {
        Unchanged,
        Changed,
        Failed,
        Refused,
    }

    /// <summary>A live reader outlasts outages once it has had an answer; before that, a failure more likely means a wrong address.</summary>
    public async Task<T> AskAsync<T>(Func<Task<T>> read, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                T answer = await read().ConfigureAwait(false);
                _wasAnswered = true;
                return answer;
            }
            catch (RequestException failure) when (isLive && _wasAnswered && failure is RequestTimedOutException or OverloadedException)
            {
                AdjustPause(hadNews: false);
                await PauseAsync(cancellation).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Ends when one of the answers may have changed.</summary>
    /// <param name="hadNews">Whether the last read found anything. A reader that is woken in vain is woken less often.</param>
    public async Task WaitAsync(IEnumerable<KnownAnswer> answers, bool hadNews, CancellationToken cancellation)
    {
        AdjustPause(hadNews);
        WaitOutcome outcome = _core.Now < _pollsUntil ? WaitOutcome.Failed : await WaitForAnyAsync([.. answers.Distinct()], cancellation).ConfigureAwait(false);
        if (outcome == WaitOutcome.Refused)
        {
            _pollsUntil = _core.Now + PollingPeriod;
            _waits.Clear();
        }

        if (outcome != WaitOutcome.Changed)
        {
            await PauseAsync(cancellation).ConfigureAwait(false);
        }
    }

    private async Task<WaitOutcome> WaitForAnyAsync(KnownAnswer[] answers, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();

        // A wait that has ended is asked again, since the read that followed may have dealt with its cause.
        Task<WaitOutcome>[] waits = Array.ConvertAll(answers, known => _waits.GetValueOrDefault(known) is { IsCompleted: false } held ? held : SendAsync(known, _pauseMs));
        while (true)
        {
            Task<WaitOutcome> ended = await Task.WhenAny(waits).WaitAsync(cancellation).ConfigureAwait(false);
            WaitOutcome outcome = await ended.ConfigureAwait(false);
            if (outcome != WaitOutcome.Unchanged)
            {
                _waits = answers.Zip(waits).ToDictionary();
                return outcome;
            }

            int index = Array.IndexOf(waits, ended);
            waits[index] = SendAsync(answers[index], minWaitMs: 0);
        }
    }

    private async Task<WaitOutcome> SendAsync(KnownAnswer known, uint minWaitMs)
    {
        NodeConnection? leader;
        lock (_core.Gate)
        {
            leader = _core.RouteTo(known.Group, RouteKind.Leader).Target?.Connection;
        }

        if (leader is null)
        {
            return WaitOutcome.Failed;
        }

        PendingRequest request = _core.Rent();
        (request.Kind, request.Group, request.Deadline) = (RequestKind.AwaitChange, known.Group, _core.Now + WaitTimeout);
        request.Payload = new AwaitChangeOperation(known.Query.ToByteArray(), known.Scope, AnswerDigest.Of(known.Answer.Span), minWaitMs).Encode();
        try
        {
            Reply<ReadOnlyMemory<byte>> reply = await _core.SubmitTo(leader, request).ConfigureAwait(false);
            return reply.Result.Span.SequenceEqual(AwaitChangeOperation.Unchanged) ? WaitOutcome.Unchanged : WaitOutcome.Changed;
        }
        catch (RequestRefusedException refusal) when (refusal.Outcome == ResponseOutcome.Overloaded)
        {
            return WaitOutcome.Refused;
        }
        catch (Exception failure) when (failure is RequestException or ObjectDisposedException)
        {
            return WaitOutcome.Failed;
        }
    }

    private void AdjustPause(bool hadNews) => _pauseMs = hadNews ? ShortestPauseMs : Math.Min(_pauseMs * 2, LongestPauseMs);

    private Task PauseAsync(CancellationToken cancellation) => _core.Runtime.DelayAsync(TimeSpan.FromMilliseconds(_pauseMs), _core.Options.Clock, cancellation);
}
