using System.Collections.Concurrent;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Loops;
using Akka.Actor;
using Akka.Dispatch;
using IRunnable = ActorPhysics.Machines.Runtime.IRunnable;
using Mailbox = Akka.Dispatch.IRunnable;

namespace ActorPhysics.Akka.Loops;

/// <summary>
/// The dispatchers of a node's children. With one loop they all share the node's thread. With more, each group loop is a dispatcher, and the other children
/// run on the node's thread during pauses. See docs/design/group-loops.md.
/// </summary>
internal sealed class NodeThreads
{
    private readonly MessageDispatcher _own;
    private readonly string _pausing = PhysicsDispatcher.Id;
    private readonly Dictionary<GroupLoop, (string Dispatcher, MailboxQueue Queue)> _groupLoops = [];
    private volatile bool _isStopped;

    /// <param name="network">The loop of the node's actor.</param>
    public NodeThreads(ActorSystem system, ActorLoop network, int loops)
    {
        _own = system.Dispatchers.Lookup(PhysicsDispatcher.Id);
        if (loops == 1)
        {
            return;
        }

        Loops = new NodeLoop(network, "node", loops);
        _pausing = DelegateDispatcher.Register(system, _own, mailbox => _own.Schedule(() => network.Iterate(RunPaused, mailbox)));
        foreach (GroupLoop loop in Loops.GroupLoops)
        {
            var queue = new MailboxQueue(this, loop);
            _groupLoops.Add(loop, (DelegateDispatcher.Register(system, _own, queue.Add), queue));
        }

        Loops.Start();
    }

    /// <summary>Null with one loop.</summary>
    public NodeLoop? Loops { get; }

    /// <param name="loop">Null for an actor that uses the node directly.</param>
    public string DispatcherOf(GroupLoop? loop) => loop is null ? _pausing : _groupLoops[loop].Dispatcher;

    /// <summary>Ends the group loops. If the node's actor failed, its children outlive this, and stop on the node's thread.</summary>
    public void Stop()
    {
        Loops?.Stop();
        _isStopped = true;
        Interlocked.MemoryBarrier();
        foreach ((_, MailboxQueue queue) in _groupLoops.Values)
        {
            queue.HandOver();
        }
    }

    private void RunPaused(Mailbox mailbox)
    {
        Loops!.Pause();
        mailbox.Run();
    }

    /// <summary>Gives each waiting mailbox a turn of a group loop.</summary>
    private sealed class MailboxQueue(NodeThreads threads, GroupLoop loop) : ILoopWork, IRunnable
    {
        private readonly ConcurrentQueue<Mailbox> _waiting = new();

        public void Add(Mailbox mailbox)
        {
            _waiting.Enqueue(mailbox);
            if (threads._isStopped)
            {
                HandOver();
            }
            else if (GroupLoop.Current == loop)
            {
                loop.Schedule(this);
            }
            else
            {
                loop.Post(this);
            }
        }

        public void RunOnLoop() => loop.Schedule(this);

        public void Run()
        {
            if (_waiting.TryDequeue(out Mailbox? mailbox))
            {
                mailbox.Run();
            }
        }

        public void HandOver()
        {
            while (_waiting.TryDequeue(out Mailbox? mailbox))
            {
                threads._own.Schedule(mailbox);
            }
        }
    }
}
