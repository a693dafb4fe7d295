using System.Data.Common;

namespace ActorPhysics.Entities.Events;

/// <summary>Commits as much of a window as the tables accept, and finds the event that they do not. See docs/design/events.md.</summary>
/// <param name="transact">
/// Runs work in a transaction, and moves the position to the cut that it returns. False if that is 0, or another process has moved the position.
/// </param>
internal sealed class ProjectionBatch(
    EventWindow window,
    EventAttempts attempts,
    Func<StoredEvent, ProjectionTransaction, Task> apply,
    Func<Func<ProjectionTransaction, Task<int>>, Task<bool>> transact,
    CancellationToken cancellation)
{
    private readonly HashSet<int> _skipped = [];

    /// <summary>Returns the failure of the event before which it had to stop, if there is one.</summary>
    public async Task<EventFailure?> RunAsync()
    {
        while (true)
        {
            try
            {
                Result result = await ApplyInOrderAsync(window.Events.Count).ConfigureAwait(false);
                if (await TrySkipAsync(result.Stuck).ConfigureAwait(false))
                {
                    continue;
                }

                result = await RecoverAsync(result).ConfigureAwait(false);
                if (!await TrySkipAsync(result.Stuck).ConfigureAwait(false))
                {
                    return result.Stuck;
                }

                if (result.HasCommitted)
                {
                    return null;
                }
            }
            catch (AbandonedEventException)
            {
                // The next transaction leaves that event out.
            }
        }
    }

    /// <summary>The events that must pass for a failure to end. A deferred constraint judges only whole transactions.</summary>
    public StoredEvent[] EventsBlockedBy(EventFailure stuck)
    {
        int count = stuck.IsOfCommit ? window.FirstCutAfter(stuck.Index) : stuck.Index + 1;
        return [.. window.Events.Take(count).Where((_, index) => !_skipped.Contains(index))];
    }

    private async Task<bool> TrySkipAsync(EventFailure? failure) =>
        failure is not null && await attempts.IsSkippedAsync(window.Events[failure.Index]).ConfigureAwait(false) && _skipped.Add(failure.Index);

    private async Task<Result> RecoverAsync(Result first)
    {
        if (first is { Stuck: null, Refusal: null })
        {
            return first;
        }

        if (first.Stuck is { } stuck)
        {
            attempts.Progress.Fail(stuck.Fault, window.Events[stuck.Index]);
            if (!stuck.MayDependOnOrder)
            {
                return await StopBeforeAsync(stuck).ConfigureAwait(false);
            }
        }
        else
        {
            // The search for the event may take long, and an earlier error would mislead meanwhile.
            attempts.Progress.Fail(first.Refusal!);
        }

        try
        {
            Result second = await CommitAsync(sql => ReorderAsync(sql, first.Stuck)).ConfigureAwait(false);
            return second.Refusal is null ? second : await NarrowDownAsync().ConfigureAwait(false);
        }
        catch (Exception fault) when (first.Stuck is not null && fault is DbException or InvalidOperationException)
        {
            // Some errors end the whole transaction with its savepoints, as a full disk does in SQLite.
            return await StopBeforeAsync(first.Stuck).ConfigureAwait(false);
        }
    }

    private async Task<Result> StopBeforeAsync(EventFailure stuck)
    {
        int cut = window.LastCutWithin(stuck.Index);
        return new Result(cut > 0 && (await ApplyInOrderAsync(cut).ConfigureAwait(false)).HasCommitted, stuck);
    }

    private async Task<(int Cut, EventFailure? Stuck)> ReorderAsync(ProjectionTransaction sql, EventFailure? first)
    {
        var reordering = new Reordering(window, sql, index => ApplyAloneAsync(sql, index));
        (int Cut, EventFailure? Stuck) result = await reordering.RunAsync().ConfigureAwait(false);

        // An exception of the application that does not come again had nothing to do with the order, and must not go unseen.
        return first is { Rejection: null } && !reordering.HasMetFailure ? (0, first) : result;
    }

    /// <summary>A deferred constraint fails at the commit, and names no event. Later events may satisfy it; if not, fewer are tried.</summary>
    private async Task<Result> NarrowDownAsync()
    {
        Result result;
        do
        {
            result = await ApplyInOrderAsync(window.Events.Count).ConfigureAwait(false);
        }
        while (result.Refusal is not null && await TryDoubleWindowAsync().ConfigureAwait(false));

        for (int cut = window.Events.Count; result.Refusal is { } refusal;)
        {
            int shorter = window.LastCutWithin(cut / 2) is > 0 and var half ? half : window.LastCutWithin(cut - 1);
            if (shorter == 0)
            {
                int first = Enumerable.Range(0, cut).Except(_skipped).FirstOrDefault();
                return new Result(HasCommitted: false, new EventFailure(first, refusal) { IsOfCommit = true });
            }

            cut = shorter;
            result = await ApplyInOrderAsync(cut).ConfigureAwait(false);
        }

        return result;
    }

    private async Task<bool> TryDoubleWindowAsync()
    {
        int before = window.Events.Count;
        for (bool hasMore = true; hasMore && window.Events.Count < 2 * before;)
        {
            hasMore = await window.TryExtendAsync().ConfigureAwait(false);
        }

        return window.Events.Count > before;
    }

    private Task<Result> ApplyInOrderAsync(int cut) => CommitAsync(async sql =>
    {
        for (int index = 0; index < cut; index++)
        {
            if (await ApplyAsync(sql, index, isolatesStatements: false).ConfigureAwait(false) is { } failure)
            {
                return (0, failure);
            }
        }

        return (cut, null);
    });

    private async Task<Result> CommitAsync(Func<ProjectionTransaction, Task<(int Cut, EventFailure? Stuck)>> work)
    {
        int cut = 0;
        EventFailure? stuck = null;
        try
        {
            bool hasCommitted = await transact(async sql =>
            {
                (cut, stuck) = await work(sql).ConfigureAwait(false);
                return cut;
            }).ConfigureAwait(false);
            return new Result(hasCommitted, stuck);
        }
        catch (DbException refusal) when (cut > 0 && !refusal.IsTransient)
        {
            return new Result(HasCommitted: false, Stuck: null, refusal);
        }
    }

    private async Task<EventFailure?> ApplyAloneAsync(ProjectionTransaction sql, int index)
    {
        await sql.SaveAsync().ConfigureAwait(false);
        EventFailure? failure = await ApplyAsync(sql, index, isolatesStatements: true).ConfigureAwait(false);
        if (failure is null)
        {
            try
            {
                await sql.ReleaseAsync().ConfigureAwait(false);
                return null;
            }
            catch (DbException aborted) when (aborted.SqlState == "25P02")
            {
                const string Reason = "Apply has caught an error of the database, after which PostgreSQL accepts nothing more in the transaction. "
                    + "Avoid the error, as with 'on conflict do nothing', or run the statement with sql.ExecuteAsync.";
                failure = new EventFailure(index, new InvalidOperationException(Reason, aborted));
            }
        }

        await sql.UndoAsync().ConfigureAwait(false);
        await sql.ReleaseAsync().ConfigureAwait(false);
        return failure;
    }

    private async Task<EventFailure?> ApplyAsync(ProjectionTransaction sql, int index, bool isolatesStatements)
    {
        StoredEvent stored = window.Events[index];
        try
        {
            if (_skipped.Contains(index) || await attempts.RunAsync(stored, HandleAsync, cancellation).ConfigureAwait(false))
            {
                return null;
            }
        }
        catch (Exception fault) when (!cancellation.IsCancellationRequested)
        {
            return new EventFailure(index, fault);
        }

        _skipped.Add(index);
        throw new AbandonedEventException(stored);

        Task HandleAsync(CancellationToken token) =>
            apply(stored, new ProjectionTransaction(sql.Transaction, token) { IsolatesStatements = isolatesStatements });
    }

    /// <param name="Refusal">All events were applied, and then the database refused the transaction.</param>
    private sealed record Result(bool HasCommitted, EventFailure? Stuck, DbException? Refusal = null);
}
