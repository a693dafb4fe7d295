using ActorPhysics.Actors.Ports;
using ActorPhysics.Entities.Schedules;
using ActorPhysics.Entities.Types;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Runtime;

/// <summary>Tells the cluster of one schedule that this node has registered, until that has succeeded. It runs on the node loop.</summary>
internal sealed class ScheduleDeclaration(NodeCore node, EntityRuntime runtime, string name, Schedule times) : ITimerTarget
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private readonly DeclareSchedule _request = new(times.Cron, times.TimeZone, runtime.Services.Time.GetUtcNow());
    private Task<Exception?>? _attempt;

    public string Name => name;

    public bool IsDone { get; private set; }

    public void Start() => WakeAfter(TimeSpan.Zero);

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        _attempt ??= AttemptAsync();
        if (!_attempt.IsCompleted)
        {
            WakeAfter(PollInterval);
        }
        else if (_attempt.Result is { } fault)
        {
            _attempt = null;
            node.Failures.Report($"The declaration of the schedule '{name}'", fault.GetType().Name, $"It is repeated. {fault.Message}", fault);
            WakeAfter(RetryPause);
        }
        else
        {
            IsDone = true;
        }
    }

    private void WakeAfter(TimeSpan time) => node.Loop.SetTimer(node.Loop.Now + time, this, tag: 0);

    private async Task<Exception?> AttemptAsync()
    {
        try
        {
            EntityType type = runtime.Types.Require(typeof(ScheduleEntity));
            Message message = type.HandlerOf(_request).Encode(_request);
            CallReply reply =
                await runtime.Caller.CallAsync(type.KeyOf(name), message, new Origin(), Timeout, CancellationToken.None).ConfigureAwait(false);
            reply.Unwrap(codec: null);
            return null;
        }
        catch (Exception fault)
        {
            return fault;
        }
    }
}
