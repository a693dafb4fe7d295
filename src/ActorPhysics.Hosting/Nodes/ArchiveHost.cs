using ActorPhysics.Client;
using ActorPhysics.Client.Archive;
using ActorPhysics.Hosting.Archive;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Wire.Archive;

namespace ActorPhysics.Hosting.Nodes;

/// <summary>Runs a node's <see cref="Archiver"/> beside its loops, in both hosts.</summary>
internal sealed class ArchiveHost : IAsyncDisposable
{
    // A store that hangs must not use up the time that a stop has for handing over.
    private static readonly TimeSpan LastPointTimeout = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _stopping = new();
    private readonly IArchiveStore _store;
    private readonly Archiver _archiver;
    private readonly Task _run;

    /// <param name="client">The node's own.</param>
    /// <param name="isResponsible">Reads <see cref="ArchiveWatch.IsResponsible"/> on the node's loop.</param>
    public ArchiveHost(ArchiveSettings settings, ActorPhysicsClient client, Func<Task<bool>> isResponsible)
    {
        _store = ArchiveStores.Open(settings.Address!);
        _archiver = new Archiver(client, _store, new ArchivePolicy(settings.Interval, settings.BaseInterval, settings.Retention), _stopping.Token);
        _run = Task.Run(() => _archiver.RunAsync(() => AskAsync(isResponsible)), CancellationToken.None);
    }

    /// <summary>Writes a last restore point before an orderly stop, so that the archive of a single node has all its writes.</summary>
    public Task FinishAsync() => Task.WhenAny(_archiver.HurryAsync(), _run, Task.Delay(LastPointTimeout, CancellationToken.None));

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _run.ConfigureAwait(false);
        _store.Dispose();
        _stopping.Dispose();
    }

    /// <summary>A node that does not answer is starting, stopping or stalled.</summary>
    private async Task<bool> AskAsync(Func<Task<bool>> isResponsible)
    {
        try
        {
            return await isResponsible().WaitAsync(_stopping.Token).ConfigureAwait(false);
        }
        catch (Exception)
        {
            return false;
        }
    }
}
