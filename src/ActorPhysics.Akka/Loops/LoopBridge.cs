using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Wire.Buffers;

namespace ActorPhysics.Akka.Loops;

/// <summary>
/// Carries calls from one thread's loop to another's, in order. They cross at the end of the turn or once they fill a batch, so that the receiver wakes
/// seldom and still works beside the sender. Use it on the sending loop's thread.
/// </summary>
internal sealed class LoopBridge : ILoopWork
{
    private readonly IEventLoop _from;
    private readonly CallQueue _calls;
    private bool _isPosted;

    public LoopBridge(IEventLoop from, INetworkLoop to, int batchBytes)
    {
        var receiver = new Receiver(this, to);
        (_from, _calls) = (from, new CallQueue(() => to.Post(receiver), batchBytes));
    }

    /// <inheritdoc cref="CallQueue.Bytes"/>
    public long Bytes => _calls.Bytes;

    /// <inheritdoc cref="CallQueue.Buffer"/>
    public PooledBuffer Buffer => _calls.Buffer;

    public void Send(QueuedCall call)
    {
        _calls.Add(call);
        if (!_isPosted)
        {
            _isPosted = true;
            _from.Post(this);
        }
    }

    public void RunOnLoop()
    {
        _isPosted = false;
        _calls.Publish();
    }

    private sealed class Receiver(LoopBridge bridge, INetworkLoop loop) : ILoopWork
    {
        public void RunOnLoop() => bridge._calls.Run(loop);
    }
}
