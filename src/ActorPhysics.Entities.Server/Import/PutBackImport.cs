using System.Collections.Concurrent;
using ActorPhysics.Client;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Import;

/// <summary>
/// Puts back the entities of a file from a backup. Invariant: none is replaced before all are frozen, and none is
/// thawed before all are replaced. See docs/design/rewinds.md.
/// </summary>
/// <param name="newerPrefixes">The entities with these prefixes that the file lacks are replaced by nothing.</param>
internal sealed class PutBackImport(
    EntityRepairer repairer, ImportFile file, ByteString[] newerPrefixes, TextWriter output, TextWriter notes)
{
    private const int StepsAtOnce = 256;

    // Clients may create entities for ever. Those of later rounds are outside the set.
    private const int MaxRounds = 20;

    private const string HowToEnd =
        "Its entities stay frozen. Run the import again, or give it up with 'actorphysics entities thaw'.";

    private const string HowToRelease =
        "What they send to others waits. Compare 'actorphysics waiting' with the receivers' records, drop what must "
        + "not be repeated, and then run 'actorphysics waiting release --all'.";

    private readonly FrozenEntities _frozen = new(
        repairer.Caller,
        file.DigestWith(
            $"{repairer.RestoresErased} {string.Join(' ', newerPrefixes.Select(each => each.ToBase64()))}"));

    // With each line's mark of an erasure.
    private readonly Dictionary<ByteString, ulong> _inFile = [];
    private readonly SortedSet<ByteString> _newer = new(EntityScan.KeyOrder);
    private readonly List<ByteString> _members = [];
    private ulong _asOf;

    /// <summary>Whether it replaces the entities although they await the release of a put-back.</summary>
    public bool Repeats { get; init; }

    /// <summary>Returns whether every line was put back.</summary>
    /// <exception cref="RequestException">The cluster did not answer, or refuses all repairs.</exception>
    public async Task<bool> RunAsync(CancellationToken cancellation)
    {
        var trial = new EntityImport(repairer.AsDryRun(), repairer.IsDryRun ? output : TextWriter.Null, notes);
        foreach ((_, EntityLine line, _) in file.Read(trial.Refuse))
        {
            _inFile.Add(line.Key, line.AfterErasure);
            _asOf = line.AsOf;
        }

        PutBackStatus[] statuses = trial.Bad == 0 ? await ReadStatusesAsync(cancellation).ConfigureAwait(false) : [];
        if (await TryFinishAsync(statuses, cancellation).ConfigureAwait(false))
        {
            return true;
        }

        // Whatever its file was, an earlier import may be what the operator means to finish.
        int running = statuses.Count(static each => each is { Digest: not 0, IsOpen: true, IsFrozen: false });
        if (running > 0 && !Repeats)
        {
            return End(
                $"Nothing was changed. An earlier import has put back {running} of these entities, and they have been "
                + "taking calls since. To undo those calls too, pass --again. To finish that import, repeat its "
                + "command with its file.",
                isWhole: false);
        }

        await TryAsync(trial, cancellation).ConfigureAwait(false);
        HashSet<ByteString> erased = [.. trial.Erased];
        if (trial.Bad > erased.Count)
        {
            const string Reason = "Nothing was changed, because a put-back takes all its lines or none.";
            return End($"0 put back, {trial.Bad} refused. {Reason}", isWhole: false);
        }

        if (repairer.IsDryRun)
        {
            return End(Summary("would be put back", trial.Changed, trial.Bad), trial.Bad == 0);
        }

        var replacing = new EntityImport(repairer.Replacing(_frozen), TextWriter.Null, notes);
        try
        {
            // An earlier run may have frozen an entity that is now left out, so this one takes it over and thaws it.
            await FreezeAsync([.. _inFile.Keys.Order(EntityScan.KeyOrder), .. _newer], erased, cancellation)
                .ConfigureAwait(false);
            await ReportAsync("frozen, and are being replaced").ConfigureAwait(false);

            // The newer ones come first, so that a second run can tell from the file's entities that all are replaced.
            await replacing.ApplyAsync(LinesOfNewer(), file.Bytes, cancellation).ConfigureAwait(false);
            IEnumerable<NumberedLine> lines = file.GoodLines.Where(each => !erased.Contains(each.Line.Key));
            await replacing.ApplyAsync(replacing.Bad == 0 ? lines : [], file.Bytes, cancellation).ConfigureAwait(false);
            if (replacing.Bad > replacing.Erased.Count)
            {
                return End($"{replacing.Bad} refused, so the put-back is not whole. {HowToEnd}", isWhole: false);
            }

            await ReportAsync("replaced, and are being thawed").ConfigureAwait(false);
            await ThawAsync(_members, _frozen.Id, cancellation).ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is RequestException or OperationCanceledException)
        {
            await notes.WriteLineAsync($"The put-back has stopped. {HowToEnd}", CancellationToken.None)
                .ConfigureAwait(false);
            throw;
        }

        long refused = erased.Count + replacing.Bad;
        string summary = Summary("put back", _members.Count - refused, refused);
        return End($"{summary}{Environment.NewLine}{HowToRelease}", refused == 0);
    }

    private bool End(string text, bool isWhole)
    {
        output.WriteLine(text);
        return isWhole;
    }

    private string Summary(string done, long entities, long refused) =>
        $"{entities} {done}{(_newer.Count == 0 ? "" : $" ({_newer.Count} of them newer, and so deleted)")}, "
        + $"{refused} refused";

    private Task ReportAsync(string stage) => _members.Count > StepsAtOnce
        ? notes.WriteLineAsync($"{_members.Count} entities are {stage}", CancellationToken.None)
        : Task.CompletedTask;

    private Task ThawAsync(IEnumerable<ByteString> keys, ulong import, CancellationToken cancellation) =>
        Concurrently.ForEachAsync(
            keys, StepsAtOnce, key => FrozenEntities.ThawAsync(repairer.Caller, key, import, cancellation));

    /// <summary>It leaves out the entities that have been erased since, and so are not put back.</summary>
    private async Task<PutBackStatus[]> ReadStatusesAsync(CancellationToken cancellation)
    {
        ConcurrentQueue<PutBackStatus> found = [];
        await Concurrently.ForEachAsync(_inFile, StepsAtOnce, async line =>
        {
            PutBackStatus status = await _frozen.ReadStatusAsync(line.Key, cancellation).ConfigureAwait(false);
            if (status.Digest == _frozen.Digest || repairer.RestoresErased || status.Erasure <= line.Value)
            {
                found.Enqueue(status);
            }
        }).ConfigureAwait(false);
        return [.. found];
    }

    /// <summary>
    /// Only thaws, if a run of the same import has replaced all entities and is not released. They may have taken calls
    /// since, which a second replacement would undo.
    /// </summary>
    private async Task<bool> TryFinishAsync(PutBackStatus[] statuses, CancellationToken cancellation)
    {
        if (!Array.Exists(statuses, static each => each.IsOpen)
            || !Array.TrueForAll(statuses, each => each.Digest == _frozen.Digest && each.Holder == statuses[0].Holder))
        {
            return false;
        }

        ulong earlier = statuses[0].Holder;
        List<EntityRow> others = await FindOthersAsync(cancellation).ConfigureAwait(false);
        ByteString[] newer = [.. others.Where(row => row.FrozenBy == earlier).Select(static row => row.Key)];
        if (Repeats && newer is [] && !Array.Exists(statuses, static each => each.IsFrozen))
        {
            return false;
        }

        if (!repairer.IsDryRun)
        {
            await ThawAsync(_inFile.Keys.Concat(newer), earlier, cancellation).ConfigureAwait(false);
        }

        string rest = repairer.IsDryRun ? "would only thaw them" : "has only thawed them";
        return End(
            $"An earlier run has put these entities back, so this one {rest}. To undo what has happened since, "
            + $"run it with --again.{Environment.NewLine}{HowToRelease}",
            isWhole: true);
    }

    private async Task TryAsync(EntityImport trial, CancellationToken cancellation)
    {
        foreach (EntityRow other in await FindOthersAsync(cancellation).ConfigureAwait(false))
        {
            if (other.Version != 0 && other.CreatedAt < _asOf)
            {
                trial.Refuse(0,
                    $"{other.Key.ToStringUtf8()} is not in the file, and may be older than the backup. Export it too, "
                    + "give --delete-newer a longer prefix, or delete it yourself.");
            }

            _newer.Add(other.Key);
        }

        // A mistyped prefix would leave the newer entities outside the set.
        foreach (ByteString prefix in newerPrefixes.Where(
            static each => each.Span.IndexOf((byte)'/') < each.Length - 1))
        {
            if (!_inFile.Keys.Concat(_newer).Any(key => key.Span.StartsWith(prefix.Span)))
            {
                trial.Refuse(0,
                    $"No entity begins with '{prefix.ToStringUtf8()}'. Correct that --delete-newer, or leave it out.");
            }
        }

        if (trial.Bad == 0)
        {
            await trial.ApplyAsync(LinesOfNewer().Concat(file.GoodLines), file.Bytes, cancellation)
                .ConfigureAwait(false);
        }
    }

    private IEnumerable<NumberedLine> LinesOfNewer() => _newer.Select((key, place) =>
    {
        var line = new EntityLine(key, Version: 0, ByteString.Empty, Form: null)
        {
            Contents = EntityContents.None,
            AsOf = _asOf,
            IsOfNewerEntity = true,
        };
        return new NumberedLine(-1 - place, line, Position: 0);
    });

    private async Task<List<EntityRow>> FindOthersAsync(CancellationToken cancellation)
    {
        List<EntityRow> others = [];
        foreach (ByteString prefix in newerPrefixes)
        {
            others.AddRange(await EntityOwners.ReadAsync(repairer.Caller, prefix, row => IsOther(row.Key), cancellation)
                .ConfigureAwait(false));
        }

        return others;
    }

    private bool IsOther(ByteString key) => !_inFile.ContainsKey(key) && !_newer.Contains(key)
        && Array.Exists(newerPrefixes, prefix => key.Span.StartsWith(prefix.Span));

    /// <summary>
    /// A frozen entity's message may still create its receiver. It is pending until that exists, so the pending
    /// messages and a later scan together find all newer entities.
    /// </summary>
    private async Task FreezeAsync(ByteString[] keys, HashSet<ByteString> erased, CancellationToken cancellation)
    {
        for (int round = 1; keys is not []; round++)
        {
            ConcurrentQueue<ByteString> receivers = [];
            _members.AddRange(keys);
            await Concurrently.ForEachAsync(keys, StepsAtOnce, async key =>
            {
                List<OwedItem> pending = await _frozen.FreezeAsync(key, cancellation).ConfigureAwait(false);
                foreach (OwedItem item in erased.Contains(key) ? [] : pending)
                {
                    Report(RewindListing.Describe(key, item));
                    receivers.Enqueue(item.Call.Key);
                }
            }).ConfigureAwait(false);

            List<EntityRow> others = await FindOthersAsync(cancellation).ConfigureAwait(false);
            IEnumerable<ByteString> found = others.Select(static row => row.Key).Union(receivers.Where(IsOther));
            keys = round == MaxRounds ? [] : [.. found.Order(EntityScan.KeyOrder)];
            _newer.UnionWith(keys);
        }
    }

    /// <summary>The replacement drops this work, and some of it may have been carried out.</summary>
    private void Report(WaitingItem item) =>
        output.WriteLine(TerminalText.Escape($"was pending: {WaitingText.LineOf(item)}"));
}
