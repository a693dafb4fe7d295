using ActorPhysics.Client;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Replicas.Runtime;

namespace ActorPhysics.Nodes.Requests;

/// <summary>
/// A client of a node whose requests, timers and continuations all run on one thread of its own. With several, an <c>await</c> could race with its
/// answer, and .NET would then continue on the pool.
/// </summary>
internal sealed class OffPoolClient
{
    private readonly ThreadRuntime _runtime;

    /// <param name="ordinary">The node's client for the application. This one closes with it.</param>
    public OffPoolClient(NodeCore node, ActorPhysicsClient ordinary)
    {
        var thread = new WorkThreads("node client", maxThreads: 1);
        _runtime = new ThreadRuntime(thread);
        ClientOptions options = NodeLinkConnection.OptionsFor(node.Options, new OffPoolTime(node.Clock, thread), () => node, answersOn: thread);
        var core = new ClientCore(options with { Runtime = _runtime, InlineContinuations = true });
        Client = new ActorPhysicsClient(core);
        ordinary.GetCore().Closing.UnsafeRegister(state => thread.Run(() => _ = core.DisposeAsync().AsTask()), state: null);
    }

    /// <summary>Use it only within <see cref="RunAsync"/>.</summary>
    public ActorPhysicsClient Client { get; }

    /// <summary>The caller continues on the client's thread, and must not block it.</summary>
    public async Task<T> RunAsync<T>(Func<Task<T>> requests)
    {
        await _runtime.Yield();
        return await requests().ConfigureAwait(false);
    }

    private sealed class ThreadRuntime(WorkThreads thread) : SingleThreadRuntime
    {
        public override void Post(Action work) => thread.Run(work);
    }
}
