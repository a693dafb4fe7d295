using ActorPhysics.Client.Streams;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Events;

/// <summary>How a consumer or a projection gets on, as far as this process knows. It outlasts failures. Thread-safe.</summary>
internal sealed class ConsumerProgress(ConsumerId id, TimeProvider clock)
{
    private const int FailuresOfStall = 3;
    private const int LongestError = 500;
    private static readonly TimeSpan StallTime = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private FeedOffset? _position;
    private long? _oldestRecordedAtMs;
    private Step? _step;
    private Failure? _failure;

    /// <summary>Of a projection whose event is rejected.</summary>
    public ErasureSearch? Search { get; set; }

    /// <summary>Whether it has got on since the failure before the present one.</summary>
    public bool IsFirstFailure => Volatile.Read(ref _failure) is { Count: 1 };

    /// <param name="oldest">The first event after the position.</param>
    public void Begin(FeedOffset position, StoredEvent oldest)
    {
        lock (_gate)
        {
            NotePosition(position);
            _oldestRecordedAtMs = (long)oldest.Row.Time;
            BeginStep();
        }
    }

    /// <summary>From now on it waits for its function, or without an event for the database or the cluster.</summary>
    public void BeginStep(StoredEvent? handled = null)
    {
        lock (_gate)
        {
            _step = new Step(clock.GetTimestamp(), handled);
        }
    }

    /// <summary>It leaves the work to another process.</summary>
    public void EndStep()
    {
        lock (_gate)
        {
            _step = null;
        }
    }

    /// <summary>An exception counts once, as it is first told.</summary>
    /// <param name="stuckAt">Null if no event is to blame.</param>
    public void Fail(Exception fault, StoredEvent? stuckAt = null)
    {
        lock (_gate)
        {
            _step = null;
            if (_failure?.Fault != fault)
            {
                _failure = new Failure(_failure?.Since ?? clock.GetTimestamp(), (_failure?.Count ?? 0) + 1, fault, stuckAt);
            }
        }
    }

    /// <summary>Ends a failure if the position has moved, in this process or in another.</summary>
    public void NotePosition(FeedOffset position)
    {
        lock (_gate)
        {
            if (_position != position)
            {
                _position = position;
                Search = null;
                _oldestRecordedAtMs = null;
                _failure = null;
            }
        }
    }

    /// <summary>No event waits.</summary>
    public void CatchUp()
    {
        lock (_gate)
        {
            _oldestRecordedAtMs = null;
            _step = null;
            _failure = null;
        }
    }

    public ConsumerActivity Read()
    {
        lock (_gate)
        {
            TimeSpan running = _step is null ? TimeSpan.Zero : clock.GetElapsedTime(_step.Since);
            TimeSpan failing = _failure is null ? TimeSpan.Zero : clock.GetElapsedTime(_failure.Since);
            var report = new ConsumerActivity { Type = id.Type, Name = id.Name, IsProjection = id.IsProjection, HasFailed = _failure is not null };
            StoredEvent? open = _step?.Handled;
            if (running >= StallTime)
            {
                string awaited = open is not null ? "Its function" : id.IsProjection ? "The database or the cluster" : "The cluster";
                report.ErrorType = "Hang";
                report.Error = $"{awaited} has not answered for more than {StallTime.TotalSeconds:0} s.";
            }
            else if (_failure is { Fault: var fault })
            {
                open = _failure.StuckAt;
                report.ErrorType = fault.GetType().Name;
                report.Error = TextOf(fault);
            }

            report.IsStalled = running >= StallTime || failing >= StallTime || _failure?.Count >= FailuresOfStall;
            report.Event = open is null ? null : Describe(open);

            // Without its database, a projection does not know which events wait. And a wrong clock must not hide a stall.
            long troubleMs = report.ErrorType.Length > 0 ? (long)Math.Max(running.TotalMilliseconds, failing.TotalMilliseconds) : 0;
            report.LagMs = Math.Max(troubleMs, (clock.GetUtcNow().ToUnixTimeMilliseconds() - _oldestRecordedAtMs) ?? 0);
            return report;
        }
    }

    private static OpenEvent Describe(StoredEvent stored) => new()
    {
        Id = stored.Key.ToStringUtf8().Split('/', 2)[1],
        Number = stored.Row.Number,
        Name = stored.Row.Event.Name,
    };

    private static string TextOf(Exception fault)
    {
        string cause = fault is EntityException ? "" : fault.GetBaseException().Message;
        string text = fault.Message.Contains(cause, StringComparison.Ordinal) ? fault.Message : $"{fault.Message} {cause}";
        string advice = ConstraintErrors.IsOfForeignKey(EventFailure.RejectionIn(fault)) ? ConstraintErrors.ForeignKeyAdvice : "";
        return text[..Math.Min(text.Length, LongestError)] + advice;
    }

    private sealed record Step(long Since, StoredEvent? Handled);

    private sealed record Failure(long Since, int Count, Exception Fault, StoredEvent? StuckAt);
}
