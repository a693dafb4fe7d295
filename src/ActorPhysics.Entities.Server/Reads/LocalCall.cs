using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Reads;

/// <summary>
/// Runs a handler on a confirmed state of the local replica. Only a reply or a refusal that changes nothing counts. Any other outcome is dropped,
/// and the leader runs the call. Thread-safe.
/// </summary>
internal sealed class LocalCall(EntityRuntime runtime, ShardReader shard, EntityCall call, ReadPredictor predictor)
    : LocalRead<CallReply>(runtime.Caller)
{
    private readonly long _began = runtime.Caller.Clock.GetTimestamp();
    private readonly Flow _flow = new(runtime.Services.Flows, call.Key);
    private Basis _basis;
    private volatile bool _isConfirmed;

    // Set by whichever comes first: the handler's thread, or the caller that withdraws.
    private bool _isClaimed;
    private bool _hasEnded;
    private volatile bool _isAbandoned;

    public ByteString Key => call.Key;

    public EntityType Type => predictor.Type;

    public TimeSpan Age => runtime.Caller.Clock.GetElapsedTime(_began);

    public override void Start() => shard.Add(this);

    public override void Count(bool isServed) => shard.Count(isCall: true, isServed);

    public override bool TryWithdraw(bool isLate)
    {
        if (isLate && !_isConfirmed)
        {
            shard.Lag.Suspend();
        }

        if (!Interlocked.Exchange(ref _isClaimed, true))
        {
            return true;
        }

        if (isLate)
        {
            predictor.OnFailed();
        }

        _ = EnforceLimitAsync();
        return false;
    }

    public void OnConfirmed(Basis basis)
    {
        _basis = basis;
        _isConfirmed = true;
    }

    /// <summary>Called on a handler's thread, in the entity's turn.</summary>
    public void Run()
    {
        if (Interlocked.Exchange(ref _isClaimed, true) || !predictor.ExpectsRead)
        {
            Finish(reply: null);
        }
        else if (runtime.Crashes.Blocked.HoldsBack(Key, call.Message, _basis.State.Bytes))
        {
            Finish(Outcomes.ReplyOf(HandlerRun.StillBlocked()));
        }
        else
        {
            _ = RunAsync();
        }
    }

    private async Task RunAsync()
    {
        StoredState state = _basis.State;
        if (state.Kept is null && runtime.States.Find(Key, _basis.Version) is { } decodedMeanwhile)
        {
            state = decodedMeanwhile with { Items = state.Items };
        }

        HandlerServices services = runtime.Services with
        {
            Flow = _flow,
            Time = new WatchedClock(runtime.Services.Time, _flow),
            Source = new WorkSource(HasIds: true),
            WaitEnds = _basis.Ends,
        };
        CallReply? reply = null;
        bool hasEffect = false;
        try
        {
            (Outcome outcome, StoredState after) =
                await Type.RunAsync(Type.IdOf(Key), state, call.Message, services, now: _basis.Now).ConfigureAwait(false);
            hasEffect = outcome.HasEffect();
            reply = outcome.Reply;
            if (!hasEffect)
            {
                runtime.Log.Distrust(Type);
                runtime.States.Put(Key, _basis.Version, after);
            }
        }
        catch (RefusedException refusal)
        {
            reply = Outcomes.ReplyOf(refusal);
        }
        catch (Exception)
        {
            // The leader may run a build that can read this state. Otherwise it logs the failure.
            predictor.OnFailed();
        }

        // The leader confirms the state after the handler, so that it was current throughout the handler's other reads.
        // And only its queue keeps a handler from finding a deadline past that an uncommitted change has met.
        if (hasEffect || _flow.HasUsedClient || _flow.HasReadTime || Array.Exists(_flow.Filters, UnwatchedClocks.MayBeReadBy))
        {
            predictor.OnNeededLeader();
            reply = null;
        }

        if (!_isAbandoned)
        {
            Finish(state.Items is { HasFailedRead: true } ? null : reply);
        }
    }

    /// <summary>Only a handler that outlasts its caller's patience needs this timer.</summary>
    private async Task EnforceLimitAsync()
    {
        Task waited = Result.WaitAsync(runtime.Caller.AllowBreakpoints(HandlerRun.Limit), runtime.Caller.Clock, CancellationToken.None);
        await waited.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!Result.IsCompleted)
        {
            _isAbandoned = true;
            runtime.Log.Failure(Key, call.Message, HandlerRun.TimedOut());
            runtime.Crashes.Blocked.Abandon(_flow, call.Message, HandlerRun.TimedOut());
            Finish(Outcomes.ReplyOf(HandlerRun.TimedOut()));
        }
    }

    private void Finish(CallReply? reply)
    {
        if (Interlocked.Exchange(ref _hasEnded, true))
        {
            return;
        }

        if (reply is not null)
        {
            runtime.Caller.Meter?.Record(Key, call.Message, "client", reply.Kind, stateBytes: 0, Age);
        }

        shard.Queues.RunNext(Key);
        End(reply);
    }

    /// <summary>What the handler sees.</summary>
    /// <param name="Ends">Null unless the entity is a process.</param>
    internal readonly record struct Basis(ulong Version, StoredState State, DateTimeOffset Now, WaitEnds? Ends);
}
