using ActorPhysics.Akka.Plugins.Copying;
using Akka.Actor;

namespace ActorPhysics.Akka.Plugins;

/// <summary>The plugin ids of one side of a copy.</summary>
/// <param name="SnapshotStore">Null on both sides to copy events only.</param>
public sealed record PersistencePlugins(string Journal, string ReadJournal, string? SnapshotStore)
{
    public static PersistencePlugins ActorPhysics { get; } = new(ActorPhysicsPersistence.JournalId, ActorPhysicsPersistence.ReadJournalId, ActorPhysicsPersistence.SnapshotStoreId);

    /// <summary>The default ids of Akka.Persistence.Sql.</summary>
    public static PersistencePlugins Sql { get; } = new("akka.persistence.journal.sql", "akka.persistence.query.journal.sql", "akka.persistence.snapshot-store.sql");
}

/// <summary>The result of one pass over the source's persistence ids.</summary>
/// <param name="Events">Written by a copy, or found equal by a verification; likewise <paramref name="Snapshots"/>.</param>
/// <param name="Problems">The persistence ids that differ or could not be copied, each with the reason.</param>
public sealed record CopyReport(int PersistenceIds, long Events, long Snapshots, IReadOnlyDictionary<string, string> Problems)
{
    public bool Succeeded => Problems.Count == 0;

    public override string ToString() => string.Join(
        Environment.NewLine,
        Problems.Select(problem => $"{problem.Key}: {problem.Value}").Prepend($"{PersistenceIds} persistence ids, {Events} events, {Snapshots} snapshots, {Problems.Count} problems"));
}

/// <summary>
/// Copies events, tags, deletions and snapshots between two sets of Akka.Persistence plugins, as the bytes that were stored. The source is only read. A failure of either store ends a pass
/// with its exception, and the next pass resumes from what the target holds. An id with other data in the target is reported and left alone.
/// </summary>
public sealed class PersistenceCopy
{
    private readonly PluginAccess _source;
    private readonly PluginAccess _target;
    private readonly CopyCodec _codec;
    private readonly SourceHashes _seen = new();

    /// <param name="system">A system with both sets of plugins. Those of neither ActorPhysics nor Akka.Persistence.Sql need the application's serializers too.</param>
    /// <exception cref="Configuration.PhysicsConfigurationException">A query is missing, or an event adapter would change the events.</exception>
    public PersistenceCopy(ActorSystem system, PersistencePlugins from, PersistencePlugins to)
    {
        ArgumentNullException.ThrowIfNull(from);
        ArgumentNullException.ThrowIfNull(to);
        if (from.Journal == to.Journal || (from.SnapshotStore is null) != (to.SnapshotStore is null))
        {
            throw new ArgumentException("A copy needs two different journals, and a snapshot store on both sides or on neither.", nameof(to));
        }

        ActorPhysicsPersistence.Get(system);
        _codec = new CopyCodec(system);
        (_source, _target) = (new PluginAccess(system, from, _codec, isTarget: false), new PluginAccess(system, to, _codec, isTarget: true));
    }

    /// <summary>How many persistence ids are handled at once.</summary>
    public int Parallelism { get; init; } = 8;

    /// <summary>Ids that the source's query omits because they have no events left. Not needed for ActorPhysics or Akka.Persistence.Sql.</summary>
    public IReadOnlyCollection<string> AdditionalIds { get; init; } = [];

    /// <summary>Accepts a target that drops the manifests of event adapters, as Akka.Persistence.Sql does.</summary>
    public bool IgnoreManifests { get; init; }

    /// <summary>Accepts a target that gives events or snapshots timestamps of its own. ActorPhysics and Akka.Persistence.Sql keep those of the source.</summary>
    public bool IgnoreTimestamps { get; init; }

    /// <summary>
    /// Accepts payloads whose stored bytes a plugin does not show or does not take. They are deserialized and serialized again, which loses what this actor system's
    /// types do not know, and all payloads are compared in that form. An actor reference that would become dead letters is still a problem.
    /// </summary>
    public bool AllowReserialization { get => _codec.AllowsReserialization; init => _codec.AllowsReserialization = value; }

    /// <summary>Vouches that no application has written to the target, so that what an earlier instance copied and the source has since dropped may be deleted or replaced.</summary>
    public bool TargetIsUnused { get; init; }

    /// <summary>Is told each persistence id that a pass has finished.</summary>
    public IProgress<string>? Progress { get; init; }

    /// <summary>Copies what the target lacks. The application may go on writing to the source.</summary>
    public Task<CopyReport> CopyAsync(CancellationToken cancellation = default) =>
        PassAsync((id, token) => new PersistenceIdCopy(_source, _target, _codec, _seen, id, token).CopyAsync(TargetIsUnused), cancellation);

    /// <summary>Compares the highest sequence number, each event and each snapshot of the source's persistence ids, as both sides have stored them. It changes nothing.</summary>
    public Task<CopyReport> VerifyAsync(CancellationToken cancellation = default) => PassAsync(
        (id, token) => new EntityComparison(_source, _target, _codec, id, token) { IgnoresManifests = IgnoreManifests, IgnoresTimestamps = IgnoreTimestamps }.RunAsync(), cancellation);

    /// <summary>The last pass, once the writers are stopped: copies the rest and verifies everything. Switch over only if it has succeeded.</summary>
    public async Task<CopyReport> FinishAsync(CancellationToken cancellation = default)
    {
        CopyReport report = await CopyAsync(cancellation).ConfigureAwait(false) is { Succeeded: false } failed ? failed : await VerifyAsync(cancellation).ConfigureAwait(false);
        if (report.Succeeded)
        {
            // The application may now depend on anything in the target.
            _seen.Clear();
        }

        return report;
    }

    private async Task<CopyReport> PassAsync(Func<string, CancellationToken, Task<(long Events, long Snapshots)>> step, CancellationToken cancellation)
    {
        _codec.Tap.Enter();
        try
        {
            return await ForEachIdAsync(step, cancellation).ConfigureAwait(false);
        }
        finally
        {
            _codec.Tap.Leave();
        }
    }

    private async Task<CopyReport> ForEachIdAsync(Func<string, CancellationToken, Task<(long Events, long Snapshots)>> step, CancellationToken cancellation)
    {
        HashSet<string> ids = await _source.IdsAsync(cancellation).ConfigureAwait(false);
        ids.UnionWith(AdditionalIds);
        var problems = new SortedDictionary<string, string>(StringComparer.Ordinal);
        (long events, long snapshots) = (0, 0);
        await Parallel.ForEachAsync(ids, new ParallelOptions { MaxDegreeOfParallelism = Parallelism, CancellationToken = cancellation }, async (id, token) =>
        {
            try
            {
                (long Events, long Snapshots) done = await step(id, token).ConfigureAwait(false);
                Interlocked.Add(ref events, done.Events);
                Interlocked.Add(ref snapshots, done.Snapshots);
            }
            catch (Exception problem) when (problem is InvalidDataException or NotSupportedException)
            {
                lock (problems)
                {
                    problems.Add(id, problem.Message);
                }
            }

            Progress?.Report(id);
        }).ConfigureAwait(false);
        return new CopyReport(ids.Count, events, snapshots, problems);
    }
}
