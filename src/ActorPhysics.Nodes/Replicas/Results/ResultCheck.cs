using System.Buffers;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Halting;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.StateMachines.Results;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Wire.Commands;

namespace ActorPhysics.Nodes.Replicas.Results;

/// <summary>Applies entries, and keeps the digest of each until a later entry says what the leader computed. See docs/design/deployments.md.</summary>
internal sealed class ResultCheck(ReplicaId self, ResultCheckSettings settings, QuarantineIndex orders)
{
    // Well within the room that frames and journal records keep beside the largest command.
    private const int MaxLoggedBytes = 16 * 1024;

    // Ascending by entry.
    private readonly Queue<(CommandEntry Entry, byte[] Digest)> _unchecked = new();
    private ResultDigester? _digester;
    private LogIndex _lastDigested;

    public ResultCheckSettings Settings => settings;

    /// <summary>Told of each difference, also where the replica goes on.</summary>
    public Action<Difference>? Found { get; init; }

    /// <summary>The oldest applied entry whose digest the log has not shown yet; null if there is none.</summary>
    public LogIndex? OldestUnchecked => _unchecked.TryPeek(out (CommandEntry Entry, byte[]) oldest) ? oldest.Entry.Position.Index : null;

    /// <summary>The newest such entry; zero if there is none.</summary>
    public LogIndex NewestUnchecked => _unchecked.Count == 0 ? LogIndex.Zero : _lastDigested;

    /// <summary>How many entries have agreed with the log.</summary>
    public long Agreed { get; private set; }

    /// <summary>Compares the digests that an entry carries, and then applies it.</summary>
    /// <returns>Why the replica must halt before this entry; null if the entry was applied.</returns>
    public Difference? Apply(ReplicatedState state, in Coordinate at, CommandEntry entry, AppliedBatch results)
    {
        ResultDigester? digester = null;
        if (LoggedDigests.TryFind(entry.Commands.Span, out LoggedDigests logged))
        {
            bool isAccepted = orders.AcceptsStateOf(self, at.Index);
            if (Compare(state, logged, at.Index) is { } difference && (!isAccepted || difference.SplitsTransaction))
            {
                Found?.Invoke(difference);
                if (settings.Halts)
                {
                    return difference;
                }
            }

            digester = _digester ??= state.NewDigester();
            digester.Begin(isAccepted);
        }
        else
        {
            // This entry's leader logs no digests, not for the entries before it either.
            _unchecked.Clear();
        }

        try
        {
            state.ApplyExcept(at, entry.Time, entry.Commands.Span, orders.QuarantinedIn(at.Index), results, digester);
        }
        catch (InvariantViolationException fault) when (fault.Invariant == InvariantNames.ResultsRepeat)
        {
            var broken = new Difference(at.Index, $"this build commits a transaction in entry {at.Index.Value} with other results than its vote promised")
            {
                IsHalfApplied = true,
                SplitsTransaction = digester!.HasBrokenPromise,
            };
            Found?.Invoke(broken);
            return broken;
        }

        if (digester?.Finish(at.Index) is { } digest)
        {
            _unchecked.Enqueue((entry, digest));
            _lastDigested = at.Index;
        }

        return null;
    }

    /// <summary>Whether an entry that is not applied yet has a digest that differs, or is not in memory to tell.</summary>
    public bool MayDifferFromTail(HistoryLog log, LogIndex applied)
    {
        Dictionary<LogIndex, byte[]> own = _unchecked.ToDictionary(each => each.Entry.Position.Index, each => each.Digest);
        for (LogIndex index = applied.Next; index <= log.End; index = index.Next)
        {
            if (log.NeedsLoad(index) || (log[index] is CommandEntry entry && HasOtherDigest(entry, own)))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The state was replaced by a snapshot.</summary>
    public void Forget() => _unchecked.Clear();

    /// <summary>Writes the oldest digests after an entry, as many as one entry carries.</summary>
    /// <returns>The last entry written, or <paramref name="after"/>.</returns>
    public LogIndex WriteAfter(LogIndex after, ArrayBufferWriter<byte> message)
    {
        foreach ((CommandEntry entry, byte[] digest) in _unchecked)
        {
            if (entry.Position.Index > after && message.WrittenCount < MaxLoggedBytes)
            {
                LoggedDigests.Add(message, digest);
                after = entry.Position.Index;
            }
        }

        return after;
    }

    private static bool HasVote(CommandEntry entry)
    {
        for (var reader = new CommandBatchReader(entry.Commands.Span); reader.TryRead(out CommandView command);)
        {
            if (command.Kind == CommandKind.Prepare)
            {
                return true;
            }
        }

        return false;
    }

    private bool HasOtherDigest(CommandEntry carrier, Dictionary<LogIndex, byte[]> own)
    {
        if (!LoggedDigests.TryFind(carrier.Commands.Span, out LoggedDigests logged))
        {
            return false;
        }

        while (logged.TryRead(out ReadOnlySpan<byte> bytes))
        {
            var theirs = new EntryDigest(bytes);
            if (own.TryGetValue(theirs.Entry, out byte[]? digest) && settings.Compare(new EntryDigest(digest), theirs) is not null)
            {
                return true;
            }
        }

        return false;
    }

    private Difference? Compare(ReplicatedState state, LoggedDigests logged, LogIndex carrier)
    {
        if (logged.Accepted is { IsNone: false } accepted)
        {
            _unchecked.Clear();
            return accepted == self ? null : new Difference(carrier, $"an operator accepted the state of replica {accepted} in entry {carrier.Value}") { IsOverruled = true };
        }

        Difference? first = null;
        while (logged.TryRead(out ReadOnlySpan<byte> bytes))
        {
            var theirs = new EntryDigest(bytes);
            while (OldestUnchecked <= theirs.Entry)
            {
                // A leader that came from a snapshot has no digests for the entries in it.
                (CommandEntry entry, byte[] own) = _unchecked.Dequeue();
                if (entry.Position.Index != theirs.Entry || orders.Voids(theirs.Entry, carrier))
                {
                    continue;
                }

                if (settings.Compare(new EntryDigest(own), theirs) is not { } what)
                {
                    Agreed++;
                    continue;
                }

                bool splits = !new EntryDigest(own).HasOutcomesOf(theirs) && HasVote(entry);
                if (first is null || (splits && !first.SplitsTransaction))
                {
                    string types = state.Commands.TypesIn(entry.Commands.Span);
                    first = new Difference(theirs.Entry, $"this build gives other {what} for entry {theirs.Entry.Value} ({types}) than the log records") { SplitsTransaction = splits };
                }
            }
        }

        return first;
    }
}
