using System.Runtime.ExceptionServices;
using ActorPhysics.Client.Streams;
using ActorPhysics.Entities.Types;

namespace ActorPhysics.Entities.Events;

/// <summary>Reads the events after a projection's position, and hands them to one <see cref="ProjectionBatch"/> after another.</summary>
internal sealed class Projector<TEvent>(EntityEvents<TEvent> events, string name, SqlProjection<TEvent> projection)
    where TEvent : class
{
    // The row may change meanwhile: an operator deletes it to rebuild the tables.
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(30);

    private readonly ConsumerId _id = new(events.TypeName, Names.Require(name, "projection's name"), IsProjection: true);
    private readonly ProjectionStore _store = new(projection.Database, $"{events.TypeName}/{name}", projection.Version, projection.Reset);

    private EventFeed Feed => events.Feed;

    public async Task<bool> IsBehindAsync(CancellationToken cancellation)
    {
        Position position = await LoadAsync(cancellation).ConfigureAwait(false);
        return position.Row.Version == projection.Version
            && await ExplainLossAsync(Feed.ReadAsync(position.Offset, waits: false, cancellation)).ConfigureAwait(false) is not [];
    }

    public async Task RunAsync(CancellationToken cancellation)
    {
        EventAttempts attempts = events.AttemptsOf(_id, cancellation);
        ConsumerProgress progress = attempts.Progress;
        try
        {
            for (Position? position = null; ;)
            {
                progress.BeginStep();
                position ??= await LoadAsync(cancellation).ConfigureAwait(false);
                progress.NotePosition(position.Offset);
                if (position.Row.Version > projection.Version)
                {
                    position = await WatchLaterBuildAsync(position, progress, cancellation).ConfigureAwait(false);
                    continue;
                }

                List<StoredEvent> page = await WaitForEventsAsync(position.Offset, progress, cancellation).ConfigureAwait(false);
                position = page is [] ? null : await ApplyAsync(position, page, attempts, cancellation).ConfigureAwait(false);
            }
        }
        catch (Exception fault) when (!cancellation.IsCancellationRequested)
        {
            progress.Fail(fault);
            throw;
        }
    }

    private async Task<Position> LoadAsync(CancellationToken cancellation)
    {
        ProjectionRow row = await _store.PrepareAsync(cancellation).ConfigureAwait(false);
        return new Position(row, await ExplainLossAsync(ProjectionPosition.ParseAsync(Feed, row, cancellation)).ConfigureAwait(false));
    }

    /// <summary>After a deployment was rolled back, no process may run the version that the tables have.</summary>
    private async Task<Position> WatchLaterBuildAsync(Position position, ConsumerProgress progress, CancellationToken cancellation)
    {
        List<StoredEvent> page = await ExplainLossAsync(Feed.ReadAsync(position.Offset, waits: false, cancellation)).ConfigureAwait(false);
        progress.EndStep();
        await Task.Delay(LongestWait, cancellation).ConfigureAwait(false);
        Position later = await LoadAsync(cancellation).ConfigureAwait(false);
        if (page is [var oldest, ..] && later.Row == position.Row)
        {
            progress.Begin(position.Offset, oldest);
            progress.Fail(new InvalidOperationException(
                $"The tables have version {later.Row.Version}, and no build moves them. This one has {projection.Version}; give it a higher one."));
        }
        else
        {
            progress.CatchUp();
        }

        return later;
    }

    private async Task<List<StoredEvent>> WaitForEventsAsync(FeedOffset after, ConsumerProgress progress, CancellationToken cancellation)
    {
        using var patience = new CancellationTokenSource();
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation, patience.Token);
        bool isWaiting = false;
        try
        {
            return await ExplainLossAsync(Feed.ReadAsync(after, waits: true, OnEnd, ending.Token)).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return [];
        }

        // The check of the history comes before the wait, and takes as long as it needs.
        void OnEnd()
        {
            progress.CatchUp();
            if (!isWaiting)
            {
                isWaiting = true;
                patience.CancelAfter(LongestWait);
            }
        }
    }

    /// <summary>Returns the new position; null if another process has moved it.</summary>
    private async Task<Position?> ApplyAsync(Position from, List<StoredEvent> page, EventAttempts attempts, CancellationToken cancellation)
    {
        attempts.Progress.Begin(from.Offset, page[0]);
        var window = new EventWindow(from.Applied, page, after => ExplainLossAsync(Feed.ReadCommittedAsync(after, cancellation)));
        await window.TryExtendAsync().ConfigureAwait(false);
        if (window.Events is [])
        {
            // The feed ends with erasures that were applied early.
            return await TryMoveAsync(from, _ => Task.FromResult<ProjectionPosition?>(window.PositionAt(0)), cancellation).ConfigureAwait(false);
        }

        Position? reached = null;
        var batch = new ProjectionBatch(window, attempts, HandleAsync, TransactAsync, cancellation);
        if (await batch.RunAsync().ConfigureAwait(false) is { } stuck)
        {
            attempts.Progress.Begin((reached ?? from).Offset, window.Events[stuck.Index]);
            attempts.Progress.Fail(stuck.Fault, window.Events[stuck.Index]);
            var blockage = new Blockage(stuck, window.Events[stuck.Index], batch.EventsBlockedBy(stuck));
            if (stuck is { Rejection: not null, MayDependOnOrder: true }
                && (reached ?? await TryEraseEarlyAsync(from, blockage, attempts, cancellation).ConfigureAwait(false)) is { } moved)
            {
                return moved;
            }

            ExceptionDispatchInfo.Throw(stuck.Fault);
        }

        return reached;

        async Task<bool> TransactAsync(Func<ProjectionTransaction, Task<int>> work)
        {
            reached = await TryMoveAsync(
                from,
                async sql => await work(sql).ConfigureAwait(false) is > 0 and var cut ? window.PositionAt(cut) : null,
                cancellation).ConfigureAwait(false);
            return reached is not null;
        }
    }

    /// <summary>Goes on with the search where the last retry has left it. Returns null unless it has applied an erasure.</summary>
    private async Task<Position?> TryEraseEarlyAsync(Position from, Blockage blockage, EventAttempts attempts, CancellationToken cancellation)
    {
        ConsumerProgress progress = attempts.Progress;
        var fresh = new ErasureSearch((from.Row, blockage.Rejected.Row.Clock, blockage.Failure.Cause), from.Offset, Untried: []);
        ErasureSearch search = progress.Search is { } earlier && earlier.Obstacle == fresh.Obstacle ? earlier : fresh;
        for (; !await attempts.IsSkippedAsync(blockage.Rejected).ConfigureAwait(false); progress.Search = search)
        {
            progress.BeginStep();
            if (search.NeedsMarks
                && await ExplainLossAsync(Feed.ReadAsync(search.ReadThrough, waits: false, cancellation)).ConfigureAwait(false) is [_, ..] page)
            {
                search = search.With(page, mark => !from.Applied.HasApplied(mark) && !Array.Exists(blockage.Events, each => each.Key == mark.Key));
                continue;
            }

            try
            {
                (Position? moved, bool goesOn) = await TryMarksAsync(from, search.Next, blockage, attempts, cancellation).ConfigureAwait(false);
                if (!goesOn)
                {
                    return moved;
                }

                search = search.Without(search.Next);
            }
            catch (AbandonedEventException skipped)
            {
                progress.Search = search.Without(skipped.Event);
                break;
            }
        }

        return null;
    }

    /// <summary>The search goes on if the marks were tried in vain.</summary>
    private async Task<(Position? Moved, bool GoesOn)> TryMarksAsync(
        Position from, StoredEvent[] marks, Blockage blockage, EventAttempts attempts, CancellationToken cancellation)
    {
        StoredEvent[]? needed = null;
        Position? moved = marks is [] ? null : await TryMoveAsync(from, EraseAsync, cancellation).ConfigureAwait(false);
        return (moved, GoesOn: needed is []);

        async Task<ProjectionPosition?> EraseAsync(ProjectionTransaction sql)
        {
            var early = new EarlyErasure(blockage.Events, blockage.Failure, sql, stored => AttemptAsync(stored, sql));
            needed = await early.ApplyNeededAsync(marks).ConfigureAwait(false);
            return needed is null or [] ? null : needed.Aggregate(from.Applied, (position, mark) => position.With(mark));
        }

        async Task AttemptAsync(StoredEvent stored, ProjectionTransaction sql)
        {
            if (!await attempts.RunAsync(stored, blockage.Rejected, HandleWithAsync, cancellation).ConfigureAwait(false))
            {
                throw new AbandonedEventException(stored);
            }

            Task HandleWithAsync(CancellationToken token) =>
                HandleAsync(stored, new ProjectionTransaction(sql.Transaction, token) { IsolatesStatements = true });
        }
    }

    /// <summary>Returns the new position; null if the work returns none, or another process has moved it.</summary>
    private async Task<Position?> TryMoveAsync(
        Position from, Func<ProjectionTransaction, Task<ProjectionPosition?>> work, CancellationToken cancellation)
    {
        ProjectionPosition? to = null;
        ProjectionRow? row = await _store.TryMoveAsync(
            from.Row,
            async sql =>
            {
                to = await work(sql).ConfigureAwait(false);
                return to?.ToRow(Feed, projection.Version);
            },
            cancellation).ConfigureAwait(false);
        return row is null ? null : new Position(row, to!);
    }

    private Task HandleAsync(StoredEvent stored, ProjectionTransaction sql) =>
        events.HandleAsync(_id, stored, happened => ApplyAsync(happened, sql));

    private async Task ApplyAsync(EntityEvent<TEvent> happened, ProjectionTransaction sql)
    {
        int uses = sql.Uses;
        await projection.Apply(happened, sql).ConfigureAwait(false);
        if (happened.IsErasure && sql.Uses == uses && !projection.IgnoresErasures)
        {
            throw new InvalidOperationException(
                $"'{_id.Type}/{happened.Id}' was erased, and Apply ran no SQL for that, so its data would stay in the "
                + "tables. Delete its rows when happened.IsErasure. "
                + "If the tables hold no such data, set IgnoresErasures = true.");
        }
    }

    private async Task<T> ExplainLossAsync<T>(Task<T> read)
    {
        try
        {
            return await read.ConfigureAwait(false);
        }
        catch (EntityException fault) when (fault.Failure == EntityFailure.Cliff)
        {
            throw EventFeedCheck.LostTables($"{_id.Type}/{_id.Name}", fault);
        }
    }

    /// <param name="Events">The next events in order, which must pass for the failure to end.</param>
    private sealed record Blockage(EventFailure Failure, StoredEvent Rejected, StoredEvent[] Events);

    private sealed record Position(ProjectionRow Row, ProjectionPosition Applied)
    {
        public FeedOffset Offset => Applied.Offset;
    }
}
