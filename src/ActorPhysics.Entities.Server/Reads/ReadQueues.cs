using System.Runtime.InteropServices;
using ActorPhysics.Entities.Calls;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Reads;

/// <summary>Runs the local reads of each entity one after another, so that a handler that blocks takes one thread. Thread-safe.</summary>
internal sealed class ReadQueues(EntityRuntime runtime)
{
    // An entity is listed while one of its reads runs. Its queue is null until another one waits.
    private readonly Dictionary<ByteString, Queue<LocalCall>?> _waiting = [];

    public bool TryAdd(LocalCall call)
    {
        lock (_waiting)
        {
            ref Queue<LocalCall>? queue = ref CollectionsMarshal.GetValueRefOrAddDefault(_waiting, call.Key, out bool isBusy);
            if (queue?.Count >= OpenCalls.MaxSent)
            {
                return false;
            }

            if (isBusy)
            {
                queue ??= [];
                queue.Enqueue(call);
                return true;
            }
        }

        runtime.RunHandlers(call.Run);
        return true;
    }

    /// <summary>The entity's running read has ended, or was given up.</summary>
    public void RunNext(ByteString key)
    {
        LocalCall? next;
        lock (_waiting)
        {
            if (_waiting[key] is not { } queue || !queue.TryDequeue(out next))
            {
                _waiting.Remove(key);
                return;
            }
        }

        runtime.RunHandlers(next.Run);
    }
}
