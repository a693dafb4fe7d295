using System.Data.Common;

namespace ActorPhysics.Entities.Events;

/// <summary>
/// An erasure removes events that a lagging projection has yet to read, such as the one that gave a unique value up. The erased entity's row then
/// blocks others until its mark comes, however far ahead that lies. This tries such marks in one transaction. See docs/design/events.md.
/// </summary>
/// <param name="blocked">The next events in order, through the one that the tables reject.</param>
/// <param name="stuck">How they were rejected.</param>
/// <param name="apply">Applies an event within <paramref name="sql"/>.</param>
internal sealed class EarlyErasure(IReadOnlyList<StoredEvent> blocked, EventFailure stuck, ProjectionTransaction sql, Func<StoredEvent, Task> apply)
{
    /// <summary>
    /// Applies the marks that the blocked events need, and leaves those events undone. Other marks wait for their turn, because the events before
    /// them may need their rows.
    /// </summary>
    /// <returns>Empty if none of the marks helps, and null if the rejection comes and goes by itself.</returns>
    public async Task<StoredEvent[]?> ApplyNeededAsync(StoredEvent[] marks)
    {
        await sql.SaveAsync().ConfigureAwait(false);
        if (await TryAsync([]).ConfigureAwait(false) is not { } rejection)
        {
            return null;
        }

        if (await FindHelpfulAsync(marks, rejection).ConfigureAwait(false) is not { } needed)
        {
            return [];
        }

        // A mark is needed only if the rejection returns without it.
        foreach (StoredEvent mark in needed.ToArray())
        {
            StoredEvent[] fewer = Array.FindAll(needed, each => each != mark);
            needed = await HelpAsync(fewer, rejection).ConfigureAwait(false) ? fewer : needed;
        }

        if (needed is [] || !await HelpAsync(needed, rejection).ConfigureAwait(false))
        {
            return null;
        }

        foreach (StoredEvent mark in needed)
        {
            await apply(mark).ConfigureAwait(false);
        }

        return needed;
    }

    private async Task<StoredEvent[]?> FindHelpfulAsync(StoredEvent[] marks, EventFailure rejection)
    {
        foreach (StoredEvent mark in marks)
        {
            if (await HelpAsync([mark], rejection).ConfigureAwait(false))
            {
                return [mark];
            }
        }

        // Several rows may be in the way. A mark that the tables reject must not spoil the trial of the others.
        for (List<StoredEvent> together = [.. marks]; together.Count > 1;)
        {
            EventFailure? failure = await TryAsync(together).ConfigureAwait(false);
            if (failure is not { Index: < 0 })
            {
                return IsProgress(rejection, failure) ? [.. together] : null;
            }

            together.RemoveAt(together.Count + failure.Index);
        }

        return null;
    }

    private async Task<bool> HelpAsync(StoredEvent[] marks, EventFailure rejection) =>
        IsProgress(rejection, await TryAsync(marks).ConfigureAwait(false));

    /// <summary>An event may need a second unique value, whose holder's mark lies further ahead.</summary>
    private static bool IsProgress(EventFailure before, EventFailure? after) => after is null || after.Index > before.Index
        || (after.Index == before.Index && ConstraintErrors.IsOfUniqueValue(after.Rejection) && after.Cause != before.Cause);

    /// <summary>Applies the marks and then the blocked events, and undoes all that. The failure of a mark has a negative index.</summary>
    private async Task<EventFailure?> TryAsync(IReadOnlyList<StoredEvent> marks)
    {
        EventFailure? failure = null;
        int index = -marks.Count;
        try
        {
            foreach (StoredEvent stored in marks.Concat(blocked))
            {
                await apply(stored).ConfigureAwait(false);
                index++;
            }

            if (stuck.IsOfCommit && await WouldCommitFailAsync().ConfigureAwait(false))
            {
                failure = stuck with { Index = index };
            }
        }
        catch (Exception fault) when (fault is not AbandonedEventException && new EventFailure(index, fault).IsLasting)
        {
            failure = new EventFailure(index, fault);
        }

        await sql.UndoAsync().ConfigureAwait(false);
        return failure;
    }

    /// <summary>PostgreSQL throws its refusal. SQLite, whose errors have no SQL state, defers only foreign keys, and lists the broken ones.</summary>
    private async Task<bool> WouldCommitFailAsync()
    {
        DbCommand check = stuck.Rejection?.SqlState is null
            ? sql.CommandOf($"pragma foreign_key_check")
            : sql.CommandOf($"set constraints all immediate");
        await using (check.ConfigureAwait(false))
        {
            return await check.ExecuteScalarAsync().ConfigureAwait(false) is not null;
        }
    }
}
