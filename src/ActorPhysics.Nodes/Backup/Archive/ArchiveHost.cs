using ActorPhysics.Client;
using ActorPhysics.Core.Time;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Backup.Stores;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Nodes.Backup.Archive;

/// <summary>Runs a node's <see cref="Archiver"/> beside its loops, in both hosts.</summary>
internal sealed class ArchiveHost : IAsyncDisposable
{
    // A store that hangs must not use up the time that a stop has for handing over.
    private static readonly TimeSpan LastPointTimeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan OwnerTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LoopRetry = TimeSpan.FromMilliseconds(100);

    private readonly CancellationTokenSource _stopping = new();
    private readonly Func<Action<ArchiveWatch>, Task> _onLoop;
    private readonly IArchiveStore _store;
    private readonly Archiver _archiver;
    private readonly Task _run;

    /// <param name="data">See <see cref="ArchivePlace.Of"/>.</param>
    /// <param name="client">The node's own.</param>
    /// <param name="onLoop">Runs work on the node's loop.</param>
    public ArchiveHost(NodeOptions options, string? data, ActorPhysicsClient client, Func<Action<ArchiveWatch>, Task> onLoop)
    {
        ArchiveSettings settings = options.Archive;
        var policy = new ArchivePolicy(settings.Interval, settings.BaseInterval, settings.Retention)
        {
            Keys = BackupKeys.Load(settings.KeyFile),
            CheckInterval = settings.CheckInterval,
            UpkeepRetries = ArchiveObjects.PatientRetries,
        };
        _onLoop = onLoop;
        _store = ArchiveStores.Open(settings.Address!);
        _archiver = new Archiver(client, _store, policy, ArchivePlace.Of(options, data), _stopping.Token);
        _run = Task.WhenAll(
            Task.Run(() => _archiver.RunAsync(() => AskAsync(watch => watch.IsResponsible)), CancellationToken.None),
            Task.Run(ReportOwnerAsync, CancellationToken.None),
            Task.Run(() => CheckAccessAsync(policy), CancellationToken.None));
    }

    /// <summary>Writes a last restore point before an orderly stop, so that the archive of a single node has all its writes.</summary>
    public Task FinishAsync() => Task.WhenAny(_archiver.HurryAsync(), _run, Task.Delay(LastPointTimeout, CancellationToken.None));

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _run.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _store.Dispose();
        _stopping.Dispose();
    }

    /// <summary>A store that fails counts as empty, because no cluster may depend on its archive to start.</summary>
    private async Task ReportOwnerAsync()
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        limit.CancelAfter(OwnerTimeout);
        Task<byte[]?> owner = Task.Run(() => _store.ReadAsync(ArchiveNames.Owner, limit.Token), limit.Token);
        await ((Task)owner.WaitAsync(limit.Token)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        bool isOwned = owner.IsCompletedSuccessfully && await owner.ConfigureAwait(false) is not null;
        while (await AskAsync(watch => watch.IsOwned = isOwned).ConfigureAwait(false) is null)
        {
            await Task.Delay(LoopRetry, _stopping.Token).ConfigureAwait(false);
        }
    }

    /// <summary>Finds a folder that is not shared, or a key that is missing, before this node has to write the archive.</summary>
    private async Task CheckAccessAsync(ArchivePolicy policy)
    {
        while (true)
        {
            LogTime heard = await AskAsync(watch => watch.IsResponsible ? default : watch.Status.Restorable).ConfigureAwait(false);
            string? trouble = heard == default ? null : await FindTroubleAsync(heard, policy.Keys).ConfigureAwait(false);
            await AskAsync(watch => watch.OwnTrouble = trouble).ConfigureAwait(false);
            TimeSpan rest = heard != default && trouble is null ? policy.RecheckInterval : policy.Interval * 2;
            await Task.Delay(rest, _stopping.Token).ConfigureAwait(false);
        }
    }

    private async Task<string?> FindTroubleAsync(LogTime heard, BackupKeys keys)
    {
        try
        {
            ArchiveTail tail = await ArchiveTail.ReadAsync(new ArchiveObjects(_store, _stopping.Token) { Keys = keys }).ConfigureAwait(false);
            return ArchiveTime.Between(tail.Restorable, heard) <= ArchiveTime.MaxDistance ? null
                : $"it does not find the leader's restore points in '{_store.Location}'. The archive must be shared by all nodes";
        }
        catch (IOException fault)
        {
            return fault.Message;
        }
    }

    /// <summary>Gives <c>default</c> if the node does not answer, because it is starting, stopping or stalled.</summary>
    private async Task<T?> AskAsync<T>(Func<ArchiveWatch, T> question)
    {
        T? answer = default;
        try
        {
            await _onLoop(watch => answer = question(watch)).WaitAsync(_stopping.Token).ConfigureAwait(false);
            return answer;
        }
        catch (Exception)
        {
            return default;
        }
    }
}
