using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Entities.Moments;

/// <summary>
/// A moment of log time at which the shards are read. They keep it for as long as it is read. Thread-safe.
/// </summary>
internal sealed class Moment(EntityCaller caller, LogTime time) : IShardView
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    // A shard drops a moment that it has not been asked for in ten seconds.
    public static readonly TimeSpan RenewalInterval = TimeSpan.FromSeconds(2);

    // No entity has this type.
    private static readonly Scan Probe =
        new() { Prefix = ByteString.CopyFromUtf8("$moment/"), Limit = 1, PassesLocks = true };

    private long _renewedAt = caller.Clock.GetTimestamp();

    public LogTime Time => time;

    private bool NeedsRenewal => caller.Clock.GetElapsedTime(Volatile.Read(ref _renewedAt)) >= RenewalInterval;

    /// <summary>
    /// Finds the first moment that has all acknowledged changes, and for which all shards can answer.
    /// </summary>
    /// <exception cref="RequestTimedOutException">None was found in time.</exception>
    public static async Task<Moment> TakeAsync(EntityCaller caller, TimeLimit deadline, CancellationToken cancellation)
    {
        await caller.MapAsync(deadline.Remaining, cancellation).ConfigureAwait(false);
        var times = new ShardTimes(caller, EntityRequests.Encode(new EntityRequest { Scan = Probe }), deadline);
        LogTime latest = await times.ReadLatestAsync(cancellation).ConfigureAwait(false);
        return await FindAsync(caller, latest, ProbeAsync, deadline, cancellation).ConfigureAwait(false);

        Task ProbeAsync(ReadLevel level) => caller.Pages.ScanAsync(Probe, level, deadline.Remaining, cancellation);
    }

    /// <summary>Returns the first moment from this time on at which the probe succeeds.</summary>
    public static async Task<Moment> FindAsync(
        EntityCaller caller, LogTime latest, Func<ReadLevel, Task> probe, TimeLimit deadline,
        CancellationToken cancellation)
    {
        try
        {
            return await new SnapshotRun(caller.Clock, deadline.Remaining)
                .RunAsync(TryAsync, notBefore: latest, now: latest, cancellation).ConfigureAwait(false);
        }
        catch (SnapshotLostException refused)
        {
            throw new RequestTimedOutException(
                $"No moment was found for which all shards can answer. {refused.Message}");
        }

        async Task<Moment> TryAsync(ReadLevel level)
        {
            await probe(level).ConfigureAwait(false);
            return new Moment(caller, level.Moment);
        }
    }

    public async Task<(KeyRange Range, ScanPage Page)[]> ScanAsync(
        Scan scan, TimeLimit deadline, CancellationToken cancellation)
    {
        if (scan.Keys.Count == 0 && !EntityEnvelope.HasPartition(scan.Prefix))
        {
            Volatile.Write(ref _renewedAt, caller.Clock.GetTimestamp());
        }
        else if (NeedsRenewal)
        {
            await RenewAsync(deadline, cancellation).ConfigureAwait(false);
        }

        return await ReadAsync(
            level => caller.Pages.ScanAsync(scan, level, deadline.Remaining, cancellation), deadline, cancellation)
            .ConfigureAwait(false);
    }

    /// <inheritdoc cref="IShardView.ScanAsync"/>
    public async Task<EntityRow> LoadAsync(ByteString key, TimeLimit deadline, CancellationToken cancellation)
    {
        if (NeedsRenewal)
        {
            await RenewAsync(deadline, cancellation).ConfigureAwait(false);
        }

        var load = new EntityRequest { Key = key, Load = true };
        Reply<ReadOnlyMemory<byte>> row = await ReadAsync(
            level => caller.Submit(RequestKind.Read, key, load, deadline.Remaining, cancellation, level).AsTask(),
            deadline,
            cancellation).ConfigureAwait(false);
        return EntityRow.Parser.ParseFrom(row.Result.Span);
    }

    /// <summary>Has all shards keep the moment, also those that nothing has been read from.</summary>
    public Task RenewAsync(TimeLimit deadline, CancellationToken cancellation) =>
        ScanAsync(Probe, deadline, cancellation);

    /// <summary>Waits for a replica that has yet to reach the moment, or to learn a transaction's fate.</summary>
    public async Task<T> ReadAsync<T>(
        Func<ReadLevel, Task<T>> read, TimeLimit deadline, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                return await read(ReadLevel.At(time)).ConfigureAwait(false);
            }
            catch (SnapshotLostException lost) when (time < lost.Refusal.Since)
            {
                const string Reason =
                    "The moment of this snapshot or list is no longer kept. It ends after five seconds without a read, "
                    + "after 15 minutes, and when a shard splits, moves or fails over. Start again.";
                throw new EntityException(EntityFailure.Cliff, Reason, lost);
            }
            catch (SnapshotLostException behind)
            {
                await caller.Runtime.DelayAsync(Pause, caller.Clock, cancellation).ConfigureAwait(false);
                if (deadline.IsPast)
                {
                    throw new RequestTimedOutException(
                        $"A replica has not caught up with the moment of this read. {behind.Message}");
                }
            }
        }
    }
}
