using ActorPhysics.Client;
using ActorPhysics.Client.Streams;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;

namespace ActorPhysics.Entities.Watches;

/// <summary>
/// Follows the keys in the feed of one entity type for all of a client's watches, and wakes only those whose entities have changed. It runs while
/// somebody waits. Thread-safe. See docs/design/call-path.md.
/// </summary>
/// <param name="type">"type/".</param>
/// <param name="range">That of one shard, if it can be, because a pass waits for every shard in it.</param>
internal sealed class ChangeNotifier(EntityCaller caller, ByteString type, KeyRange range)
{
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private Follower? _follower;

    /// <summary>What the notifier has last confirmed of the feed's history.</summary>
    public FeedHistory History => Volatile.Read(ref _follower)?.Pass?.History ?? FeedHistory.Unknown;

    /// <summary>
    /// Returns once every change beyond the returned pass will be noticed. The watch then reads the feed that far, or
    /// to its end if there is no pass, so that no change falls between that and the wait.
    /// </summary>
    /// <param name="key">An entity's key, or the start of many.</param>
    public async Task<(Interest Interest, PassStart? Pass)> SubscribeAsync(
        ByteString key, bool isPrefix, CancellationToken cancellation)
    {
        Follower follower;
        Interest interest;
        bool isNew;
        lock (_gate)
        {
            isNew = _follower is null;
            follower = _follower ??= new Follower();
            interest = follower.Interests.Add(key, isPrefix);
        }

        if (isNew)
        {
            _ = FollowAsync(follower);
        }

        await ((Task)follower.Began.Task).WaitAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (cancellation.IsCancellationRequested)
        {
            Unsubscribe(interest);
            cancellation.ThrowIfCancellationRequested();
        }

        return (interest, follower.Pass);
    }

    public void Unsubscribe(Interest interest)
    {
        lock (_gate)
        {
            _follower?.Interests.Remove(interest);
        }
    }

    private FeedReader ReaderFrom(FeedOffset offset)
    {
        var source = new FeedSource(caller.Client, caller.Space, Timeout: null, EntityRequests.MaxPageRows)
        {
            Range = range,
            Encode = request =>
                EntityRequests.Encode(new EntityRequest { Feed = request, OmitsStates = request.ReadFeed is not null }),
        };
        var feed = new ReadFeed { Tag = type, TakesShortPage = true };
        return new FeedReader(source, feed, offset, isLive: true) { Check = new ChangeFeedCheck(source, type, type) };
    }

    /// <summary>
    /// However it ends, the watches read for themselves and subscribe again. So they meet a lasting failure with their own requests.
    /// </summary>
    private async Task FollowAsync(Follower follower)
    {
        try
        {
            FeedReader opening = ReaderFrom(FeedOffset.Start);
            FeedOffset end = await opening.FindEndAsync(CancellationToken.None).ConfigureAwait(false);
            follower.Pass = opening.Pass;
            follower.Began.SetResult();
            await ReadAsync(follower, ReaderFrom(end)).ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is RequestException or ObjectDisposedException or OperationCanceledException)
        {
            // The watches go on without it.
        }
        finally
        {
            List<Interest> all;
            lock (_gate)
            {
                _follower = _follower == follower ? null : _follower;
                all = follower.Interests.TakeAll();
            }

            follower.Began.TrySetResult();
            all.ForEach(interest => interest.Wake(new Wakeup(follower.PassBegan, HasNotifierEnded: true)));
        }
    }

    /// <summary>Returns when nobody has waited for a while, or the feed has lost entries that it had not read.</summary>
    private async Task ReadAsync(Follower follower, FeedReader reader)
    {
        while (true)
        {
            follower.PassBegan = reader.Offset;
            bool hasWoken = false;
            await reader.BeginPassAsync(CancellationToken.None).ConfigureAwait(false);
            follower.Pass = reader.Pass;
            while (await reader.TakeAsync(CancellationToken.None).ConfigureAwait(false) is { } change)
            {
                if (change.Stream.IsEmpty)
                {
                    return;
                }

                List<Interest>? woken;
                lock (_gate)
                {
                    woken = follower.Interests.Take(change.Stream);
                }

                hasWoken |= woken is not null;
                woken?.ForEach(interest => interest.Wake(new Wakeup(follower.PassBegan, HasNotifierEnded: false)));
            }

            // A pass would wake a quiescent shard, so the end of the idle time only begins another wait.
            for (bool isIdle = true; isIdle;)
            {
                using var idle = new CancellationTokenSource(IdleTime, caller.Clock);
                Task wait = reader.WaitAsync(hasWoken, idle.Token);
                await wait.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                isIdle = wait.IsCanceled;
                if (IsAbandoned(follower))
                {
                    return;
                }
            }
        }
    }

    private bool IsAbandoned(Follower follower)
    {
        lock (_gate)
        {
            follower.EmptySince = follower.Interests.IsEmpty ? follower.EmptySince ?? caller.Clock.GetTimestamp() : null;
            bool isAbandoned = follower.EmptySince is { } since && caller.Clock.GetElapsedTime(since) >= IdleTime;
            _follower = isAbandoned ? null : _follower;
            return isAbandoned;
        }
    }

    /// <summary>One unbroken reading of the feed.</summary>
    private sealed class Follower
    {
        public TaskCompletionSource Began { get; } = new();

        public Interests Interests { get; } = new();

        /// <summary>Every change through this offset has woken those who waited for it.</summary>
        public FeedOffset PassBegan { get; set; } = FeedOffset.Start;

        /// <summary>No change beyond it has been looked at. Any thread may read it.</summary>
        public PassStart? Pass
        {
            get => Volatile.Read(ref field);
            set => Volatile.Write(ref field, value);
        }

        public long? EmptySince { get; set; }
    }
}
