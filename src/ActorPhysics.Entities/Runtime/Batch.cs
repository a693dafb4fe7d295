using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Runtime;

/// <summary>Runs the handlers of consecutive calls off the loop, each on the state that the one before left. The loop reads the results after it has ended.</summary>
/// <param name="type">Null if this build does not know it.</param>
internal sealed class Batch(EntityRuntime runtime, Activation owner, EntityType? type, EntityRow row, List<PendingCall> calls)
{
    // With one outcome of the largest size on top, a commit still fits the smallest default of limits.max-command-bytes.
    private const int FullBytes = 192 * 1024;

    // Later calls do not hold back the replies to earlier ones for longer.
    private static readonly TimeSpan FullTime = TimeSpan.FromMilliseconds(20);

    private volatile int _running;

    public Activation Owner => owner;

    public Commit Commit { get; } = type?.NewCommit(row.Version) ?? new Commit { ExpectedVersion = row.Version };

    /// <summary>One for each outcome in <see cref="Commit"/>. There may be fewer than calls.</summary>
    public List<(CallReply Reply, Exception? Fault)> Results { get; } = new(calls.Count);

    /// <summary>Callable while it runs.</summary>
    public PendingCall Running => calls[_running];

    public void Start() => _ = RunAsync();

    private async Task RunAsync()
    {
        TimeProvider time = runtime.Services.Time;
        (long began, ByteString state, int bytes) = (time.GetTimestamp(), row.State, 0);
        for (bool isFull = false; !isFull;)
        {
            _running = Results.Count;
            ValueTask<(Outcome, Exception?)> run = RunAsync(Running, state);

            // After an await this is a thread of the application's pool, which the next handler must not block.
            bool hasLeftThread = !run.IsCompleted;
            (Outcome outcome, Exception? fault) = await run.ConfigureAwait(false);
            outcome.Origin = Running.Origin;
            Commit.Outcomes.Add(outcome);
            Results.Add((outcome.Reply, fault));
            state = outcome.StateAfter(state);
            isFull = Results.Count == calls.Count || hasLeftThread || (bytes += outcome.CalculateSize()) >= FullBytes || time.GetElapsedTime(began) >= FullTime;
        }

        runtime.OnBatchEnded(this);
    }

    private async ValueTask<(Outcome, Exception?)> RunAsync(PendingCall call, ByteString state)
    {
        // The clock may step back, so the handler gets the very reading that was checked.
        DateTimeOffset now = runtime.Services.Time.GetUtcNow();
        if ((ulong)now.ToUnixTimeMilliseconds() is var nowMs && nowMs < call.Call.NotBefore)
        {
            return (new Outcome { Reply = new CallReply { Kind = ReplyKind.TooEarly, Time = nowMs } }, null);
        }

        try
        {
            return type is null ? throw runtime.Types.Unknown($"'{owner.Key.ToStringUtf8()}'")
                : call.IsStuck ? throw new TimeoutException($"The handler did not return within {Activation.HandlerTimeout.TotalSeconds} s.")
                : (await type.RunAsync(type.IdOf(owner.Key), state, call.Call.Message, runtime.Services, now: now).ConfigureAwait(false), null);
        }
        catch (Exception fault)
        {
            return (new Outcome { Reply = Outcomes.ReplyOf(fault) }, fault);
        }
    }
}
