using ActorPhysics.Core.Coordinates;
using ActorPhysics.Entities.Schedules;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Types;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server;

/// <summary>
/// Tells the cluster of one schedule that this node has registered: at its start, and whenever it begins to lead the schedule's shard. It runs on
/// the node loop.
/// </summary>
internal sealed class ScheduleDeclaration(NodeCore node, EntityRuntime runtime, string name, Schedule times) : ITimerTarget
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private DeclareSchedule _request = new(times.Cron, times.TimeZone, runtime.Services.Time.GetUtcNow());
    private Task<Exception?>? _attempt;
    private (GroupId, LeaderEpoch)? _term;

    public string Name => name;

    public bool IsDone { get; private set; }

    private EntityType Type => runtime.Types.Require(typeof(ScheduleEntity));

    private ByteString Key => field ??= Type.KeyOf(name);

    public void Start() => WakeAfter(TimeSpan.Zero);

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        if (_attempt is null && BeginsToLead() && IsDone)
        {
            _request = _request with { Since = runtime.Services.Time.GetUtcNow() };
            IsDone = false;
        }

        if (IsDone)
        {
            WakeAfter(RetryPause);
            return;
        }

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
            _attempt = null;
            IsDone = true;
            WakeAfter(RetryPause);
        }
    }

    private bool BeginsToLead()
    {
        (GroupId, LeaderEpoch)? before = _term;
        _term = node.Leaders.FirstOrDefault(HoldsSchedule) is { } leader ? (leader.Group, leader.Epoch) : null;
        return _term is not null && _term != before;
    }

    private bool HoldsSchedule(ReplicaActor replica) =>
        replica is { KeepsState: true, Engine.State.Machine: EntityMachine, Ownership: { } ownership } && ownership.Owns(Key.Span);

    private void WakeAfter(TimeSpan time) => node.Loop.SetTimer(node.Loop.Now + time, this, tag: 0);

    private async Task<bool> HasOtherTimesAsync()
    {
        EntityRow row = await runtime.Caller.LoadAsync(Key, Timeout, CancellationToken.None).ConfigureAwait(false);
        return !row.State.IsEmpty && Type.Read(name, row.State) is ScheduleState stored
            && (stored.Cron, stored.TimeZone) != (times.Cron, times.TimeZone);
    }

    private async Task<Exception?> AttemptAsync()
    {
        try
        {
            object request = await HasOtherTimesAsync().ConfigureAwait(false) ? new ChangeSchedule(_request) : _request;
            Message message = Type.HandlerOf(request).Encode(request);
            CallReply reply = await runtime.Caller.CallAsync(Key, message, new Origin(), Timeout, CancellationToken.None).ConfigureAwait(false);

            // A leader that does not know the change keeps its times. This node declares again when it leads.
            if (request is not ChangeSchedule || reply.Failure != (uint)EntityFailure.UnknownRequest)
            {
                reply.Unwrap(codec: null);
            }

            return null;
        }
        catch (Exception fault)
        {
            return fault;
        }
    }
}
