using System.Collections.Immutable;
using System.Data.Common;
using ActorPhysics.Akka.Configuration;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Sql.Journal;
using LinqToDB;
using Microsoft.Data.Sqlite;

namespace ActorPhysics.Akka.Persistence;

/// <summary>
/// The journal of Akka.Persistence.Sql on the table that <see cref="PluginTables"/> chooses, with group commit and a bound on concurrent reads. The plugin's own
/// batching would fail all writes of a batch when one replica is fenced; here they are repeated one by one. On SQLite, replicas write through
/// <see cref="SqliteGroupCommit"/>.
/// </summary>
internal sealed class PhysicsJournal : SqlWriteJournal
{
    private const int MaxBatchEvents = 100;
    private const int MaxBatchBytes = 64 * 1024;

    // Each read holds a connection, and a server allows far fewer of those than a node has replicas.
    private const int MaxReads = 8;

    private static readonly TimeSpan DefaultDatabaseTimeout = TimeSpan.FromSeconds(10);

    private readonly TimeSpan _databaseTimeout;
    private readonly PluginStart _start;
    private readonly IActorRef _self = Context.Self;
    private readonly Queue<Write> _waiting = new();
    private readonly Queue<Write> _conflicted = new();
    private readonly Dictionary<string, Write> _lastWrites = new(StringComparer.Ordinal);
    private readonly SemaphoreSlim _reads = new(MaxReads);
    private readonly bool _recognizesConflicts;
    private readonly PostgresWrites? _postgres;
    private SqliteGroupCommit? _sqlite;
    private ActorPath? _node;
    private int _freeWriters;
    private bool _isFlushPosted;

    public PhysicsJournal(Config config)
        : this(PluginStart.Prepare(Context, config))
    {
    }

    private PhysicsJournal(PluginStart start)
        : base(start.Config)
    {
        _start = start;
        _postgres = start.Failure is null ? PostgresWrites.TryCreate(Context.System, Self.Path.Name, start.Config) : null;
        string provider = start.Config.GetString("provider-name");
        _recognizesConflicts = provider == ProviderName.SQLiteMS || provider.StartsWith(ProviderName.PostgreSQL, StringComparison.Ordinal);
        _freeWriters = provider == ProviderName.SQLiteMS ? 1 : start.Config.GetInt("parallelism");

        // A call-timeout that the application chose says how slow its database may be.
        const string CallTimeout = "circuit-breaker.call-timeout";
        TimeSpan configured = start.Config.GetTimeSpan(CallTimeout);
        bool isDefault = configured == PhysicsSettings.SharedReference.GetTimeSpan($"{PluginDatabase.Journal}.{CallTimeout}");
        _databaseTimeout = isDefault ? DefaultDatabaseTimeout : configured;
    }

    /// <summary>The node calls this once the table exists, and before its persistent children do.</summary>
    public static void OfferSqlite(IActorContext node, PhysicsSettings settings)
    {
        if (settings.SqliteJournal is { } database && Type.GetType(node.System.Settings.Config.GetString($"{settings.Journal}.class")) == typeof(PhysicsJournal))
        {
            global::Akka.Persistence.Persistence.Instance.Apply(node.System).JournalFor(settings.Journal).Tell(new UseSqlite(database), node.Self);
        }
    }

    public override async Task<long> ReadHighestSequenceNrAsync(string persistenceId, long fromSequenceNr, CancellationToken cancellationToken)
    {
        Task written = _lastWrites.GetValueOrDefault(persistenceId)?.Outcome.Task ?? Task.CompletedTask;
        await written.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _reads.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            _postgres?.BeforeRead(persistenceId);
            var read = new TaskCompletionSource<Task<long>>();
            Post(() => read.SetResult(CallAsync(timeout => base.ReadHighestSequenceNrAsync(persistenceId, fromSequenceNr, timeout))));
            return await read.Task.Unwrap().WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            _reads.Release();
        }
    }

    /// <summary>A recovery asks for everything up to the highest number. Other readers bound their requests themselves.</summary>
    public override Task ReplayMessagesAsync(
        IActorContext context, string persistenceId, long fromSequenceNr, long toSequenceNr, long max, Action<IPersistentRepresentation> recoveryCallback)
    {
        return max == long.MaxValue && toSequenceNr < long.MaxValue
            ? new WindowedReplay(ReplayAsync).RunAsync(fromSequenceNr, toSequenceNr, recoveryCallback)
            : ReplayAsync(fromSequenceNr, toSequenceNr, recoveryCallback);

        Task ReplayAsync(long from, long to, Action<IPersistentRepresentation> visit) => base.ReplayMessagesAsync(context, persistenceId, from, to, max, visit);
    }

    protected override bool AroundReceive(Receive receive, object message)
    {
        switch (message)
        {
            case UseSqlite use:
                _node = Sender.Path;
                _sqlite = SqliteGroupCommit.Supports(_start.Config) ? new SqliteGroupCommit(use.Database, _databaseTimeout, SqliteGroupCommit.WritesTags(_start.Config)) : null;
                return true;

            // All writes of an actor take one route, or their replies could overtake each other.
            case WriteMessages write when _sqlite is not null && write.PersistentActor.Path.Parent == _node:
                _sqlite.Add(write);
                if (_sqlite.Count == 1)
                {
                    Post(_sqlite.Commit);
                }

                return true;
            case ReplayMessages or DeleteMessagesTo:
                _sqlite?.Commit();
                return base.AroundReceive(receive, message);
            default:
                return base.AroundReceive(receive, message);
        }
    }

    protected override void PostStop()
    {
        _sqlite?.Commit();
        _sqlite?.Dispose();
        base.PostStop();
    }

    protected override void PreStart()
    {
        if (_start.Failure is null)
        {
            base.PreStart();
        }
        else
        {
            BecomeStacked(_start.AwaitRestart(Context, Stash));
        }
    }

    protected override Task<IImmutableList<Exception>> WriteMessagesAsync(IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken)
    {
        var write = new Write([.. messages], cancellationToken);
        if (write.Messages.Length == 0)
        {
            return Task.FromResult<IImmutableList<Exception>>([]);
        }

        _waiting.Enqueue(_lastWrites[write.PersistenceId] = write);
        if (!_isFlushPosted)
        {
            // Writes that are already in the mailbox join this one.
            _isFlushPosted = true;
            Post(Flush);
        }

        return write.Outcome.Task;
    }

    protected override bool ReceivePluginInternal(object message)
    {
        (message as Posted)?.Run();
        return message is Posted || base.ReceivePluginInternal(message);
    }

    // Only a unique violation, or a deadlock over such keys, proves that nothing was committed. Any other failure may be that of an fsync, and is not retried.
    private static bool IsConflict(Exception? failure) =>
        failure is SqliteException { SqliteErrorCode: SQLitePCL.raw.SQLITE_CONSTRAINT } or DbException { SqlState: "23505" or "40P01" };

    /// <summary>Runs the action within the actor: neither this class nor its base is thread-safe.</summary>
    private void Post(Action action) => _self.Tell(new Posted(action), ActorRefs.NoSender);

    /// <summary>Limits the time at the database. Time in the queues does not count: replicas that failed for it would add their recovery to the load.</summary>
    private async Task<T> CallAsync<T>(Func<CancellationToken, Task<T>> call)
    {
        using var timeout = new CancellationTokenSource(_databaseTimeout);
        try
        {
            return await call(timeout.Token).WaitAsync(timeout.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            throw new TimeoutException($"the database did not answer within {_databaseTimeout}");
        }
    }

    private void Flush()
    {
        _isFlushPosted = false;
        while (_freeWriters > 0 && NextBatch() is [_, ..] batch)
        {
            _freeWriters--;
            _ = CommitAsync(batch);
        }
    }

    private List<Write> NextBatch()
    {
        if (_conflicted.TryDequeue(out Write? alone))
        {
            return [alone];
        }

        List<Write> batch = [];
        (int events, long bytes) = (0, 0);
        while (_waiting.TryPeek(out Write? next))
        {
            if (next.Cancellation.IsCancellationRequested)
            {
                Complete(_waiting.Dequeue()).SetCanceled(next.Cancellation);
                continue;
            }

            (events, bytes) = (events + next.Messages.Sum(message => message.Size), bytes + next.Bytes);
            if (batch.Count > 0 && (!_recognizesConflicts || events > MaxBatchEvents || bytes > MaxBatchBytes))
            {
                break;
            }

            batch.Add(_waiting.Dequeue());
        }

        return batch;
    }

    private async Task CommitAsync(List<Write> batch)
    {
        try
        {
            IImmutableList<Exception> rejections = await CallAsync(timeout => StoreAsync([.. batch.SelectMany(write => write.Messages)], timeout)).ConfigureAwait(false);
            Post(() => Finish(batch, rejections, failure: null));
        }
        catch (Exception failure)
        {
            Post(() => Finish(batch, [], failure));
        }
    }

    private async Task<IImmutableList<Exception>> StoreAsync(AtomicWrite[] messages, CancellationToken timeout)
    {
        if (_postgres is null)
        {
            return await base.WriteMessagesAsync(messages, timeout).ConfigureAwait(false);
        }

        Task snapshots = _postgres.CheckSnapshotsAsync(messages, timeout);
        if (snapshots.IsCompletedSuccessfully)
        {
            return await WriteAsync().ConfigureAwait(false);
        }

        await snapshots.ConfigureAwait(false);
        var write = new TaskCompletionSource<Task<IImmutableList<Exception>>>();
        Post(() => write.SetResult(WriteAsync()));
        return await write.Task.Unwrap().ConfigureAwait(false);

        Task<IImmutableList<Exception>> WriteAsync() => _postgres.WriteAsync(messages, () => base.WriteMessagesAsync(messages, timeout));
    }

    /// <param name="rejections">One entry for each message of the batch, null where it was stored.</param>
    private void Finish(List<Write> batch, IImmutableList<Exception> rejections, Exception? failure)
    {
        int offset = 0;
        foreach (Write write in batch)
        {
            if (failure is null)
            {
                Complete(write).SetResult([.. rejections.Skip(offset).Take(write.Messages.Length)]);
                offset += write.Messages.Length;
            }
            else if (batch.Count > 1 && IsConflict(failure))
            {
                _conflicted.Enqueue(write);
            }
            else
            {
                Complete(write).SetException(failure);
            }
        }

        _freeWriters++;
        Flush();
    }

    private TaskCompletionSource<IImmutableList<Exception>> Complete(Write write)
    {
        if (_lastWrites.GetValueOrDefault(write.PersistenceId) == write)
        {
            _lastWrites.Remove(write.PersistenceId);
        }

        return write.Outcome;
    }

    private sealed record UseSqlite(PluginDatabase Database) : INoSerializationVerificationNeeded;

    private sealed record Posted(Action Run) : INoSerializationVerificationNeeded;

    /// <summary>One request of one persistent actor.</summary>
    private sealed class Write(AtomicWrite[] messages, CancellationToken cancellation)
    {
        public AtomicWrite[] Messages => messages;
        public CancellationToken Cancellation => cancellation;
        public string PersistenceId => messages[0].PersistenceId;
        public TaskCompletionSource<IImmutableList<Exception>> Outcome { get; } = new();

        public long Bytes { get; } = messages.SelectMany(message => (IEnumerable<IPersistentRepresentation>)message.Payload)
            .Sum(stored => (stored.Payload as RecordsAppended)?.Records.Sum(record => (long)record.PayloadBytes) ?? 0);
    }
}
