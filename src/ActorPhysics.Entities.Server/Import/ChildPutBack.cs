using System.Collections.Concurrent;
using ActorPhysics.Client;

namespace ActorPhysics.Entities.Server.Import;

/// <summary>Puts the <see cref="NewerChildren"/> of an import back to before their starts, and reports what becomes of them.</summary>
/// <param name="noteApplied">Gets each child's line, and whether it has changed the child. It must be thread-safe.</param>
internal sealed class ChildPutBack(EntityRepairer repairer, Action<EntityLine, bool> noteApplied, TextWriter notes)
{
    private const int MaxAtOnce = 64;

    /// <summary>Returns false if a child was refused.</summary>
    /// <param name="hasPause">Without it, a parent may have got its children's first results already.</param>
    /// <exception cref="RequestException">A shard did not answer, or has lost the import's pause.</exception>
    public async Task<bool> RunAsync(NewerChildren children, bool hasPause, CancellationToken cancellation)
    {
        (NewerChild[] involved, NewerChild[] outside) = await children.FindAsync(cancellation).ConfigureAwait(false);
        Report(outside, "have reached no entity of this import. They report their first results, or a failure in doubt if they are gone. If you "
            + "put back entities that they have reached, import those in one file with the parents.");
        if (!hasPause)
        {
            Report(involved, "have reached entities of this import, which lose that work. Run it again without --keep-timers-running, so that "
                + "it puts the children back too.");
            return true;
        }

        ConcurrentQueue<NewerChild> done = [];
        var atOnce = new ParallelOptions { MaxDegreeOfParallelism = MaxAtOnce, CancellationToken = cancellation };
        await Parallel.ForEachAsync(involved, atOnce, async (child, token) =>
        {
            if (repairer.IsDryRun || await TryPutBackAsync(child.ToLine(), token).ConfigureAwait(false))
            {
                done.Enqueue(child);
            }
        }).ConfigureAwait(false);

        Report([.. done], $"have reached entities of this import. They {(repairer.IsDryRun ? "would be" : "are")} put back to before their starts, "
            + "and run again when their parents start them.");
        return done.Count == involved.Length;
    }

    private void Report(NewerChild[] children, string fate)
    {
        if (children is [var first, ..])
        {
            notes.WriteLine(TerminalText.Escape(
                $"{children.Length} child processes, such as {first.Key.ToStringUtf8()}, began after the backup and {fate}"));
        }
    }

    private async Task<bool> TryPutBackAsync(EntityLine line, CancellationToken cancellation)
    {
        try
        {
            noteApplied(line, await repairer.RepairAsync(line, cancellation).ConfigureAwait(false));
            return true;
        }
        catch (Exception fault) when (fault is RefusedException { Kind: not RefusalKind.ImportPauseEnded } or EntityException)
        {
            const string Problem = "the import has undone work of this child, and cannot put it back.";
            string note = TerminalText.Escape($"check {line.Key.ToStringUtf8()}: {Problem} {fault.Message}");
            await notes.WriteLineAsync(note, CancellationToken.None).ConfigureAwait(false);
            return false;
        }
    }
}
