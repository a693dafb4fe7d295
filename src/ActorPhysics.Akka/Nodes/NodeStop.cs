using ActorPhysics.Akka.Ordering;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Groups;
using Akka;
using Akka.Actor;

namespace ActorPhysics.Akka.Nodes;

/// <summary>The node's part in an orderly stop of its actor system. See docs/operations/upgrades.md.</summary>
/// <param name="actor">The node's actor.</param>
/// <param name="ended">Ends with that actor.</param>
/// <param name="finishArchive">Takes the last restore point.</param>
internal sealed class NodeStop(
    PhysicsNode node, ActorSystem system, IActorRef actor, Task ended, Backlogs backlogs, Func<Task> finishArchive)
{
    private static readonly TimeSpan Nearby = TimeSpan.FromSeconds(5);

    private readonly CoordinatedShutdown _shutdown = CoordinatedShutdown.Get(system);
    private readonly Lock _gate = new();
    private Task? _drain;

    /// <summary>The messages that the actors of entities and machines have taken.</summary>
    public Backlogs Backlogs => backlogs;

    /// <summary>How long the node's own phases can take together.</summary>
    public TimeSpan Limit =>
        NodeCore.DrainLimitOf(Options) + _shutdown.Timeout(CoordinatedShutdown.PhaseBeforeServiceUnbind)
            + LastPhaseLimitOf(Options);

    private NodeOptions Options => node.Settings.Options;

    private bool IsWorking => node.Started.IsCompletedSuccessfully && node.StorageFailure is null && !ended.IsCompleted;

    /// <summary>A member that was downed can store nothing, and its singletons must stop at once.</summary>
    private bool MayWait => IsWorking && _shutdown.ShutdownReason is not CoordinatedShutdown.ClusterDowningReason;

    public static TimeSpan LastPhaseLimitOf(NodeOptions options) =>
        options.Node.ShutdownTimeout + SnapshotLimitOf(options);

    public void AddPhases()
    {
        Add(CallDrainPhase.Of(system), "drain-calls", DrainAsync);
        Add(CoordinatedShutdown.PhaseBeforeServiceUnbind, "hand-leadership-over", HandOverAsync);
        Add(CoordinatedShutdown.PhaseBeforeServiceUnbind, "pass-told-messages-on", FlushAsync);
        Add(FinalSnapshotPhase.Of(system), "take-final-snapshots", TakeFinalSnapshotsAsync);
    }

    /// <summary>
    /// Waits for running calls and told messages. A host does that before it stops any service, and it is done only
    /// once.
    /// </summary>
    public Task DrainAsync()
    {
        lock (_gate)
        {
            return MayWait ? _drain ??= DrainOnceAsync() : Task.CompletedTask;
        }
    }

    private static TimeSpan SnapshotLimitOf(NodeOptions options) => options.Snapshots.StopTimeout + Nearby;

    private void Add(string phase, string name, Func<Task> step) => _shutdown.AddTask(phase, name, async () =>
    {
        await step().ConfigureAwait(false);
        return Done.Instance;
    });

    private async Task DrainOnceAsync()
    {
        Task told = Backlogs.FlushAsync().WaitAsync(Options.Effects.DrainTimeout, CancellationToken.None);
        if (!told.IsCompleted)
        {
            OrderedCalls.AwaitAtStop(node.Entities, told);
        }

        Task calls = node.AskCoreAsync<Task>((core, answer) => answer(core.DrainCallsAsync()), Nearby).Unwrap();
        await WaitAsync(Task.WhenAll(told, calls), NodeCore.DrainLimitOf(Options)).ConfigureAwait(false);
    }

    /// <summary>The application's services and actors may tell messages until their own end.</summary>
    private Task FlushAsync() => MayWait
        ? WaitAsync(Backlogs.FlushAsync(), Options.Node.ShutdownTimeout)
        : Task.CompletedTask;

    private async Task HandOverAsync()
    {
        await finishArchive().ConfigureAwait(false);

        // The actor may be gone already, when the system did not wait for this.
        Task left = actor.Ask<Done>(LeaveOffice.Instance, node.Settings.ShutdownTimeout);
        await Task.WhenAny(left, ended).ConfigureAwait(false);
    }

    private async Task TakeFinalSnapshotsAsync()
    {
        await FlushAsync().ConfigureAwait(false);
        if (IsWorking)
        {
            await WaitAsync(TakeAsync(), SnapshotLimitOf(Options)).ConfigureAwait(false);
        }

        async Task TakeAsync()
        {
            NodeCore core = await node.AskCoreAsync<NodeCore>((own, answer) => answer(own), SnapshotLimitOf(Options))
                .ConfigureAwait(false);
            await FinalSnapshots.TakeAsync(core, work => actor.Tell(new AskCore(_ => work()))).ConfigureAwait(false);
        }
    }

    /// <summary>The stop goes on whatever becomes of the work, which reports its own failures.</summary>
    private async Task WaitAsync(Task work, TimeSpan limit)
    {
        Task wait = Task.WhenAny(work, ended).WaitAsync(limit, CancellationToken.None);
        await wait.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
