using ActorPhysics.Client.Streams;

namespace ActorPhysics.Entities.Events;

/// <summary>
/// An erasure removes events that a lagging projection has yet to read, such as the one that gave a unique value up. The erased entity's row then
/// blocks others until its mark comes, however far ahead that lies. This finds such a mark. See docs/design/events.md.
/// </summary>
/// <param name="read">Returns nothing only at the end of the feed.</param>
internal sealed class EarlyErasure(Func<FeedOffset, Task<List<StoredEvent>>> read, Func<StoredEvent, ProjectionTransaction, Task> apply)
{
    private const int MaxMarks = 10_000;

    private readonly List<StoredEvent> _marks = [];

    public async Task<bool> TryFindMarksAsync(ProjectionPosition from)
    {
        for (FeedOffset offset = from.Offset; _marks.Count < MaxMarks && await read(offset).ConfigureAwait(false) is [.., var last] page;)
        {
            _marks.AddRange(page.Where(stored => stored.Row.Event.Name.Length == 0 && !from.HasApplied(stored)));
            offset = last.After;
        }

        return _marks.Count > 0;
    }

    /// <summary>
    /// Applies the first mark after which the tables accept the events, and leaves those events undone. Other marks wait for their turn, because
    /// the events before them may need their rows.
    /// </summary>
    /// <param name="blocked">The next events in order, through the one that the tables reject.</param>
    /// <returns>Null if no mark helps.</returns>
    public async Task<StoredEvent?> ApplyOneAsync(IReadOnlyList<StoredEvent> blocked, ProjectionTransaction sql)
    {
        await sql.SaveAsync().ConfigureAwait(false);
        foreach (StoredEvent mark in _marks.ExceptBy(blocked.Select(stored => stored.Key), mark => mark.Key))
        {
            bool helps = await TryApplyAsync([mark, .. blocked], sql).ConfigureAwait(false);
            await sql.UndoAsync().ConfigureAwait(false);
            if (helps)
            {
                await apply(mark, sql).ConfigureAwait(false);
                return mark;
            }
        }

        return null;
    }

    private async Task<bool> TryApplyAsync(IEnumerable<StoredEvent> events, ProjectionTransaction sql)
    {
        try
        {
            foreach (StoredEvent stored in events)
            {
                await apply(stored, sql).ConfigureAwait(false);
            }

            return true;
        }
        catch (Exception fault) when (EventFailure.RejectionIn(fault) is { IsTransient: false })
        {
            return false;
        }
    }
}
