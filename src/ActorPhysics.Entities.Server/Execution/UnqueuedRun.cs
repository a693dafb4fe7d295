using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Types;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>
/// Runs the user's code for a call that stores nothing, and so needs no activation. The caller gets one answer, at the latest after a handler's
/// time limit. Used on the shard's loop.
/// </summary>
internal abstract class UnqueuedRun<TAnswer>(EntityShard shard, PendingCall call, Message message) : ITimerTarget
{
    private TimerHandle _timeout;
    private volatile bool _hasEnded;

    protected Flow Flow { get; } = new(shard.Runtime.Services.Flows, call.Call.Key);

    protected EntityRuntime Runtime => shard.Runtime;

    protected PendingCall Pending => call;

    protected Message Message => message;

    protected abstract TAnswer TimedOut { get; }

    public void Start()
    {
        _timeout = shard.Loop.SetTimer(shard.Loop.Now + Runtime.Caller.AllowBreakpoints(HandlerRun.Limit), this, tag: 0);
        Runtime.RunHandlers(() => _ = RunAndEndAsync());
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        if (Flow.IsUnderWay)
        {
            LogFailure(HandlerRun.TimedOut());
        }

        End(TimedOut);
        Runtime.Crashes.Blocked.Abandon(Flow, message, HandlerRun.TimedOut());
    }

    /// <summary>Runs off the loop, and does not throw.</summary>
    protected abstract Task<TAnswer> RunAsync();

    protected abstract void Respond(TAnswer answer);

    /// <summary>Callable from any thread. A run that has passed its limit is not logged again.</summary>
    protected void LogFailure(Exception? fault)
    {
        if (!_hasEnded)
        {
            Runtime.Log.Failure(call.Call.Key, message, fault);
        }
    }

    /// <summary>Returns the type of the called entity.</summary>
    /// <exception cref="EntityException">The type is unknown, or an earlier run of this request still blocks its thread.</exception>
    protected EntityType Admit()
    {
        EntityType type = Runtime.Types.Find(call.Call.Key.Span) ?? throw Runtime.Types.Unknown($"'{call.Call.Key.ToStringUtf8()}'");
        return Runtime.Crashes.Blocked.HoldsBack(call.Call.Key, message, state: null)
            ? throw HandlerRun.StillBlocked()
            : type;
    }

    private async Task RunAndEndAsync()
    {
        TAnswer answer = await RunAsync().ConfigureAwait(false);
        shard.Post(() => End(answer));
    }

    private void End(TAnswer answer)
    {
        if (!_hasEnded)
        {
            _hasEnded = true;
            shard.Loop.CancelTimer(_timeout);
            Respond(answer);
        }
    }
}
