using ActorPhysics.Actors.Ports;

namespace ActorPhysics.Akka.Loops;

/// <summary>Carries calls from one thread's loop to another's, in order. Those of one turn cross together, so that the receiver wakes once and sees a whole batch.</summary>
internal sealed class LoopBridge(IEventLoop from, IEventLoop to) : ILoopWork
{
    private Queue<Action> _calls = new();

    /// <summary>Call it on the sending loop's thread.</summary>
    public void Send(Action call)
    {
        _calls.Enqueue(call);
        if (_calls.Count == 1)
        {
            from.Post(this);
        }
    }

    public void RunOnLoop()
    {
        (Queue<Action> batch, _calls) = (_calls, new Queue<Action>(_calls.Count));
        to.Post(new Batch(batch));
    }

    private sealed class Batch(Queue<Action> calls) : ILoopWork
    {
        public void RunOnLoop()
        {
            List<Exception>? faults = null;
            while (calls.TryDequeue(out Action? call))
            {
                try
                {
                    call();
                }
                catch (Exception fault)
                {
                    (faults ??= []).Add(fault);
                }
            }

            if (faults is not null)
            {
                throw new AggregateException(faults);
            }
        }
    }
}
