using System.Reflection;
using ActorPhysics.Nodes.Replicas.Runtime;
using Akka.Actor;
using Akka.Dispatch;
using Akka.Event;

namespace ActorPhysics.Akka.Remoting;

/// <summary>
/// Gives the actor that answers Akka.Cluster's heartbeats a thread of its own. Akka starts it on the default dispatcher, and no setting reaches it.
/// So the other members would down a node whose thread pool is blocked.
/// </summary>
internal static class HeartbeatReplies
{
    private const int MaxAttempts = 600;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    public static void MoveOffPool(ExtendedActorSystem system)
    {
        if (system.Settings.HasCluster)
        {
            Move(system, attempt: 1);
        }
    }

    private static void Move(ExtendedActorSystem system, int attempt)
    {
        IActorRef receiver = system.SystemGuardian.GetChild(["cluster", "heartbeatReceiver"]);
        PropertyInfo? dispatcher = typeof(ActorCell).GetProperty(nameof(ActorCell.Dispatcher));
        if (receiver is ActorRefWithCell { Underlying: ActorCell cell } && dispatcher is { CanWrite: true })
        {
            dispatcher.SetValue(cell, new OwnThread(cell.Dispatcher));
        }
        else if (attempt < MaxAttempts)
        {
            // The cluster may still be starting its actors.
            system.Scheduler.Advanced.ScheduleOnce(Pause, () => Move(system, attempt + 1));
        }
        else
        {
            system.Log.Warning("With this version of Akka.Cluster, a node whose thread pool is blocked answers no heartbeats and may be downed");
        }
    }

    /// <summary>The actor stays registered with its first dispatcher.</summary>
    private sealed class OwnThread : MessageDispatcher
    {
        private readonly WorkThreads _thread = new("heartbeat replies", maxThreads: 1);
        private readonly MessageDispatcher _first;

        public OwnThread(MessageDispatcher first)
            : base(first.Configurator)
        {
            _first = first;
            Id = first.Id;
        }

        public override void Detach(ActorCell cell) => _first.Detach(cell);

        protected override void ExecuteTask(IRunnable run) => _thread.Run(run.Run);

        protected override void Shutdown()
        {
            // The thread ends when it is idle.
        }
    }
}
