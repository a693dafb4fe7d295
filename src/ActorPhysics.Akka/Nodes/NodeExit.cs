using ActorPhysics.Nodes;
using Akka;
using Akka.Actor;
using Akka.Event;
using Microsoft.Extensions.Hosting;

namespace ActorPhysics.Akka.Nodes;

/// <summary>
/// Knows why a node's actor system ends. Akka.Hosting stops the application then, but gives no reason, and in most cases the exit code 0.
/// </summary>
internal sealed class NodeExit : IExtension
{
    private const string GuardianStopped = "its guardian has stopped without a coordinated shutdown";

    private readonly ExtendedActorSystem _system;
    private readonly CoordinatedShutdown _shutdown;
    private readonly Lock _gate = new();
    private volatile string? _downingCause;
    private volatile bool _isReported;
    private bool _hasFailed;

    private NodeExit(ExtendedActorSystem system)
    {
        _system = system;
        _shutdown = CoordinatedShutdown.Get(system);
        _shutdown.AddTask(CoordinatedShutdown.PhaseBeforeServiceUnbind, "log-why-the-node-ends", LogFailureAsync);
    }

    /// <summary>Null while the system runs, and after a stop that was asked for.</summary>
    private string? Cause => _shutdown.ShutdownReason switch
    {
        null when !_system.WhenTerminated.IsCompleted => null,
        null => GuardianStopped,

        // Only the application calls ActorSystem.Terminate.
        CoordinatedShutdown.ActorSystemTerminateReason => null,
        CoordinatedShutdown.ClusterDowningReason => _downingCause ?? "the Akka cluster has downed this member, or Akka.Cluster has stopped",
        CoordinatedShutdown.ClusterLeavingReason => "this member was told to leave the Akka cluster",
        CoordinatedShutdown.ClusterJoinUnsuccessfulReason => "it could not join its seed nodes in time",
        { ExitCode: ExitCodes.Done } => null,
        var other => other.ToString(),
    };

    public static NodeExit Of(ActorSystem system) => system.WithExtension<NodeExit, Id>();

    public void OnDowningItself(string reason) => _downingCause = $"the node has downed itself, because {reason}";

    /// <summary>The caller is about to end the system, and reports that itself.</summary>
    public void MarkReported() => _isReported = true;

    /// <summary>Ends the system if a part that the node cannot work without ends before it. A supervisor can then restart the process.</summary>
    public async Task FailAfterAsync(Task partEnded, string reason)
    {
        await partEnded.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        if (_shutdown.ShutdownReason is not null || _system.WhenTerminated.IsCompleted)
        {
            return;
        }

        // A system can terminate without a coordinated shutdown. Its guardian no longer answers then.
        Task<ActorIdentity> guardian = _system.Guardian.Ask<ActorIdentity>(new Identify(reason), Timeout.InfiniteTimeSpan);
        if (await Task.WhenAny(guardian, _system.WhenTerminated).ConfigureAwait(false) == guardian
            && await guardian.ConfigureAwait(false) is { Subject: not null })
        {
            await _shutdown.Run(new Failure(reason)).ConfigureAwait(false);
        }
    }

    /// <summary>Makes the process fail if the system ends before the application is told to stop.</summary>
    public void ReportTo(IHostApplicationLifetime application, IServiceProvider services)
    {
        // A host does not finish its stop before this callback has run.
        application.ApplicationStopping.Register(() => Report(services));
        if (_system.Settings.Config.GetBoolean("akka.coordinated-shutdown.exit-clr"))
        {
            // With this setting Akka exits with 0, whatever the reason.
            AppDomain.CurrentDomain.ProcessExit += (_, _) => Report(services);
        }
    }

    /// <summary>A host that is disposed of without a stop terminates its system. A container has no property that tells of its disposal.</summary>
    private static bool IsDisposed(IServiceProvider services)
    {
        try
        {
            _ = services.GetService(typeof(IHostApplicationLifetime));
            return false;
        }
        catch (ObjectDisposedException)
        {
            return true;
        }
    }

    private void Report(IServiceProvider services)
    {
        lock (_gate)
        {
            if (!_isReported && Cause is { } cause && !IsDisposed(services))
            {
                Console.Error.WriteLine($"error: the actor system ended: {cause}");
                _hasFailed = true;
            }

            _isReported = true;
            if (_hasFailed && Environment.ExitCode == ExitCodes.Done)
            {
                Environment.ExitCode = ExitCodes.Failed;
            }
        }
    }

    private Task<Done> LogFailureAsync()
    {
        // Akka.Cluster also gives downing as the reason when it stops with a system that is already terminating.
        if (_system.Guardian is ActorRefWithCell { Underlying.IsTerminated: true })
        {
            _downingCause = GuardianStopped;
        }
        else if (_shutdown.ShutdownReason.ExitCode != ExitCodes.Done)
        {
            _system.Log.Warning("The node is shutting down: {0}", Cause);
        }

        return Task.FromResult(Done.Instance);
    }

    private sealed class Id : ExtensionIdProvider<NodeExit>
    {
        public override NodeExit CreateExtension(ExtendedActorSystem system) => new(system);
    }

    private sealed class Failure(string reason) : CoordinatedShutdown.Reason
    {
        public override int ExitCode => ExitCodes.Failed;

        public override string ToString() => reason;
    }
}
