using System.Collections.Concurrent;
using ActorPhysics.Machines.Runtime;

namespace ActorPhysics.Nodes;

/// <summary>Brings items from any thread to a loop, with one post for all that arrive together.</summary>
internal sealed class LoopQueue<T>(IEventLoop loop, Action<T> handle) : ILoopWork
{
    private readonly ConcurrentQueue<T> _items = new();
    private bool _isPosted;

    public void Add(T item)
    {
        _items.Enqueue(item);
        if (!Interlocked.Exchange(ref _isPosted, true))
        {
            loop.Post(this);
        }
    }

    public void RunOnLoop()
    {
        Interlocked.Exchange(ref _isPosted, false);
        for (int left = _items.Count; left > 0 && _items.TryDequeue(out T? item); left--)
        {
            handle(item);
        }
    }
}
