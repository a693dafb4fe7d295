using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Effects;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Hosting.Storage;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Hosting;

/// <summary>A node in a generic host: it starts and stops with the host, and stops the host when it has to give up.</summary>
internal sealed class NodeHostedService(
    NodeOptions options, StateMachineRegistry machines, ILoggerFactory loggers, IHostApplicationLifetime lifetime, TimeProvider time,
    IServiceProvider services, IDiskListener? disk = null) : BackgroundService, IHostedLifecycleService
{
    private readonly Node _node = new(options, machines, loggers, time, effects: null, disk, services);

    public Node Node => _node;

    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        string folder = options.Node.DataDir;
        bool isNew = options.Journal.Kind != JournalKind.Memory && !DataFolder.Exists(folder);
        string? refusal = isNew ? NewStore.FindRefusal(folder, services, "actorphysics.node.data-dir = /data/node") : null;
        refusal ??= isNew ? NewStore.FindRestoreRefusal(folder, options.Cluster, "Include its restore.conf.") : null;
        refusal ??= NewStore.FindArchiveRefusal(options.Archive, services, "actorphysics.archive.address = /mnt/backups");
        if (refusal is not null)
        {
            throw new NodeStartException(refusal);
        }

        // A destination may depend on the node's client, and so on this service.
        _node.Effects = services.GetRequiredService<EffectDeliverers>();
        await _node.StartAsync(cancellationToken).ConfigureAwait(false);
        await base.StartAsync(cancellationToken).ConfigureAwait(false);
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Running calls end before the host stops any service, because their functions may need those.</summary>
    public Task StoppingAsync(CancellationToken cancellationToken) => _node.DrainCallsAsync();

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public override async Task StopAsync(CancellationToken cancellationToken)
    {
        await _node.StopAsync().ConfigureAwait(false);
        await base.StopAsync(cancellationToken).ConfigureAwait(false);
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            await _node.Completion.ConfigureAwait(false);
        }
        catch (Exception fault)
        {
            // The node has said why in its log. A process without its node is of no use: the host ends, and with an error.
            Environment.ExitCode = fault is JournalFaultException ? ExitCodes.JournalFailed : ExitCodes.Failed;
            lifetime.StopApplication();
        }
    }
}
