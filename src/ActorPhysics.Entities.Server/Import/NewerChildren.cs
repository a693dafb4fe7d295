using System.Collections.Concurrent;
using ActorPhysics.Client;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Import;

/// <summary>
/// Finds the children that an import's processes have started since the backup, and the children of those. They have no lines, so the import
/// must put back each one that has reached its entities. See docs/design/repair.md.
/// </summary>
internal sealed class NewerChildren(EntityCaller caller)
{
    private const int MaxAtOnce = 64;

    private readonly ConcurrentDictionary<ulong, bool> _imported = [];
    private readonly ConcurrentQueue<ImportedProcess> _processes = [];

    /// <summary>Call for each line that was not refused. Thread-safe.</summary>
    public void Add(EntityLine line)
    {
        if (line.Contents is null || line.OnlyResends)
        {
            return;
        }

        _imported[ImportedProcess.HashOf(line.Key)] = true;
        if (line.AsOf > 0 && ImportedProcess.IsStateOfOne(line.State))
        {
            _processes.Enqueue(new ImportedProcess(line.Key, line.Contents, line.AsOf, line.Clock));
        }
    }

    /// <summary>Those that have reached an entity of the import, also through each other, and the others.</summary>
    /// <exception cref="RequestException">A shard did not answer.</exception>
    public async Task<(NewerChild[] Involved, NewerChild[] Outside)> FindAsync(CancellationToken cancellation)
    {
        ConcurrentDictionary<ulong, NewerChild> children = [];
        ConcurrentQueue<(StepTarget Start, ulong AsOf)> starts = [];
        var atOnce = new ParallelOptions { MaxDegreeOfParallelism = MaxAtOnce, CancellationToken = cancellation };
        await Parallel.ForEachAsync(_processes, atOnce, async (process, token) =>
        {
            List<StepTarget> targets = await ReadTargetsAsync(process.Key, process.NewerStartsFrom, token)
                .ConfigureAwait(false);
            AddStarts(targets.Where(each => !process.Knows(each)).Concat(process.StartsUnderWay), process.AsOf);
        }).ConfigureAwait(false);

        while (!starts.IsEmpty)
        {
            (StepTarget Start, ulong AsOf)[] generation = [.. starts.DistinctBy(static each => each.Start.Start)];
            starts.Clear();
            await Parallel.ForEachAsync(generation, atOnce, VisitAsync).ConfigureAwait(false);
        }

        HashSet<ulong> involved = FindInvolved(children);
        ILookup<bool, NewerChild> sorted = children.ToLookup(each => involved.Contains(each.Key), static each => each.Value);
        return ([.. sorted[true]], [.. sorted[false]]);

        void AddStarts(IEnumerable<StepTarget> targets, ulong asOf)
        {
            foreach (StepTarget start in targets.Where(each => !each.Child.IsEmpty && !_imported.ContainsKey(each.Receiver)))
            {
                starts.Enqueue((start, asOf));
            }
        }

        async ValueTask VisitAsync((StepTarget Start, ulong AsOf) found, CancellationToken token)
        {
            StepTarget start = found.Start;
            var query = new EntityRequest { Key = start.Child, Receipt = ImportedProcess.ReceiptOf(start) };
            if (children.ContainsKey(start.Receiver) || !Receipt.Parser.ParseFrom((await AskAsync(query, token)
                .ConfigureAwait(false)).Span).HasCreatedChild)
            {
                return;
            }

            List<StepTarget> targets = await ReadTargetsAsync(start.Child, from: ByteString.Empty, token)
                .ConfigureAwait(false);
            children[start.Receiver] = new NewerChild(start.Child, found.AsOf, [.. targets.Select(static each => each.Receiver).Distinct()]);
            AddStarts(targets, found.AsOf);
        }
    }

    private HashSet<ulong> FindInvolved(IReadOnlyDictionary<ulong, NewerChild> children)
    {
        ILookup<ulong, ulong> senders = children.SelectMany(static child => child.Value.Receivers.Select(receiver => (receiver, child.Key)))
            .ToLookup(static each => each.receiver, static each => each.Key);
        HashSet<ulong> involved = [];
        Stack<ulong> reached = new(senders.Select(static each => each.Key).Where(_imported.ContainsKey));
        while (reached.TryPop(out ulong receiver))
        {
            foreach (ulong sender in senders[receiver].Where(involved.Add))
            {
                reached.Push(sender);
            }
        }

        return involved;
    }

    private async Task<List<StepTarget>> ReadTargetsAsync(ByteString key, ByteString from, CancellationToken cancellation)
    {
        List<StepTarget> targets = [];
        do
        {
            ReadOnlyMemory<byte> answer = await AskAsync(new EntityRequest { Key = key, TargetsFrom = from }, cancellation)
                .ConfigureAwait(false);
            StepTargetPage page = StepTargetPage.Parser.ParseFrom(answer.Span);
            targets.AddRange(page.Targets);
            from = page.Next;
        }
        while (!from.IsEmpty);

        return targets;
    }

    private async Task<ReadOnlyMemory<byte>> AskAsync(EntityRequest query, CancellationToken cancellation) =>
        (await caller.AskShardAsync(query, caller.Client.Options.RequestTimeout, cancellation)
            .ConfigureAwait(false)).Result;
}

/// <param name="AsOf">The time of the backup that lacks it.</param>
/// <param name="Receivers">The hashes of the entities that it has reached.</param>
internal sealed record NewerChild(ByteString Key, ulong AsOf, ulong[] Receivers)
{
    /// <summary>A line that puts it back to before its start. Its clock says that the state has had no message.</summary>
    public EntityLine ToLine() => new(Key, Version: 0, ByteString.CopyFromUtf8("{}"), Form: null)
    {
        Contents = new PutBack { ReplacesCollections = true, ReplacesTimers = true },
        AsOf = AsOf,
        Clock = 1,
        NeedsHold = true,
        UndoesStart = true,
    };
}
