using System.Runtime.CompilerServices;
using ActorPhysics.Akka.Loops;
using Akka.Actor;
using Akka.Event;

namespace ActorPhysics.Akka.Nodes;

/// <summary>
/// The config actor, at <c>/user/actorphysics/config</c>. It drives membership and placement while this node leads the config group. Its behaviour is
/// <see cref="global::ActorPhysics.Nodes.Replicas.ControlPlane.ConfigActor"/>, which both hosts share; reports,
/// answers and timers reach that through this actor's mailbox.
/// </summary>
internal sealed class ConfigActor(StrongBox<ActorLoop> loop) : UntypedActor
{
    /// <returns>The new actor's loop.</returns>
    public static ActorLoop Start(IActorContext parent, NodeThreads threads)
    {
        var loop = new StrongBox<ActorLoop>();
        IActorRef actor = parent.ActorOf(Props.Create(() => new ConfigActor(loop)).WithDispatcher(threads.DispatcherOf(loop: null)), "config");
        return loop.Value = new ActorLoop(actor, parent.GetLogger());
    }

    protected override void OnReceive(object message) => loop.Value!.Iterate(static mail => mail.Loop.Take(mail.Message), (Loop: loop.Value, Message: message));

    protected override void PostStop() => loop.Value!.Stop();
}
