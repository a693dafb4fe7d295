using ActorPhysics.Akka.Nodes;
using Akka;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;

namespace ActorPhysics.Akka.Plugins;

/// <summary>
/// Keeps a stopping member's node up until the other members that are stopping have stopped their actors, whose last events need a quorum. It sends only
/// Akka's own messages and strings, so members without ActorPhysics or with an earlier release are not waited for.
/// </summary>
internal sealed class StopBarrier
{
    private const string Question = "tell-when-done";
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(2);

    private readonly ActorSystem _system;
    private readonly CoordinatedShutdown _shutdown;
    private readonly IActorRef _responder;
    private readonly TimeSpan _timeout;
    private readonly TaskCompletionSource _actorsStopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Address[] _others = [];

    private StopBarrier(ExtendedActorSystem system, StreamJournalSettings journal)
    {
        (_system, _shutdown, _timeout) = (system, CoordinatedShutdown.Get(system), journal.StopTimeout);
        _responder = system.SystemActorOf(Props.Create(() => new Responder(this)).WithDeploy(Deploy.Local), Uri.EscapeDataString($"stop-{journal.Id}"));
    }

    public static void Start(ExtendedActorSystem system, StreamJournalSettings journal)
    {
        var barrier = new StopBarrier(system, journal);
        barrier._shutdown.AddTask(CoordinatedShutdown.PhaseBeforeServiceUnbind, "note-journal-users", barrier.NoteMembersAsync);
        barrier._shutdown.AddTask(FinalSnapshotPhase.Of(system), "await-journal-users", barrier.WaitAsync);
    }

    // A member that has left knows no others. One that was downed cannot reach them.
    private Task<Done> NoteMembersAsync()
    {
        Cluster cluster = Cluster.Get(_system);
        ClusterEvent.CurrentClusterState state = cluster.State;
        _others = _shutdown.ShutdownReason is CoordinatedShutdown.ClusterDowningReason
            ? []
            : [.. state.Members.Except(state.Unreachable).Select(member => member.Address).Where(address => address != cluster.SelfAddress)];
        return Task.FromResult(Done.Instance);
    }

    private async Task<Done> WaitAsync()
    {
        _actorsStopped.TrySetResult();
        try
        {
            await Task.WhenAll(_others.Select(WaitForAsync)).WaitAsync(_timeout, CancellationToken.None).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            _system.Log.Warning("Other members are still stopping after the journal's stop-timeout of {0}. Their last events may find no quorum.", _timeout);
        }

        return Done.Instance;
    }

    private async Task WaitForAsync(Address member)
    {
        ActorSelection responder = _system.ActorSelection(_responder.Path.ToStringWithAddress(member));
        try
        {
            // The question is repeated, because the member may end without an answer.
            while (await responder.Ask<ActorIdentity>(new Identify(Question), ProbeTimeout, CancellationToken.None).ConfigureAwait(false) is { Subject: { } found })
            {
                Task answer = found.Ask<string>(Question, ProbeTimeout, CancellationToken.None);
                await answer.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (answer.Exception?.InnerException is not AskTimeoutException)
                {
                    return;
                }
            }
        }
        catch (AskTimeoutException)
        {
            // The member has ended.
        }
    }

    private sealed class Responder(StopBarrier barrier) : UntypedActor
    {
        protected override void OnReceive(object message) =>
            _ = (barrier._shutdown.ShutdownReason is null ? Task.CompletedTask : barrier._actorsStopped.Task).PipeTo(Sender, success: static () => "done");
    }
}
