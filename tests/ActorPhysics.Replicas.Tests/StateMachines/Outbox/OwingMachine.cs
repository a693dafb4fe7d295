using System.Buffers;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Outbox;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Replicas.Tests.StateMachines.Outbox;

/// <summary>Each command emits an effect to the destination that it names. Tests fill its own store directly.</summary>
internal sealed class OwingMachine : IReplicatedStateMachine, IOwingMachine
{
    public const int PageSize = 2;

    /// <summary>The reason of a dead letter that only force requeues.</summary>
    public const string InDoubt = "in doubt";

    public static StateMachineDefinition Definition { get; } = new("owing", version: 1, () => new OwingMachine());

    public long OwedRevision => 0;

    public List<OutboundEffect> Pending { get; } = [];

    public SortedDictionary<EffectId, DeadEffect> Dead { get; } = [];

    public bool HasFailingDisk { get; set; }

    public MachineOutcome Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> result)
    {
        context.Emit(Encoding.UTF8.GetString(command), "", "payload"u8.ToArray());
        return MachineOutcome.Done;
    }

    public MachineOutcome Query(ReadOnlySpan<byte> query, IBufferWriter<byte> answer) => MachineOutcome.Done;

    public IStateCapture Capture() => StateCapture.Json(0);

    public void Restore(Stream snapshot) => StateCapture.ReadJson<int>(snapshot);

    public bool KeepsImportHoldAt(int machineVersion) => false;

    public IStoredQueues? QueuesAt(int machineVersion) => null;

    public IReadOnlyList<QueueStatus> ReadQueues(LogTime now) => HasFailingDisk
        ? throw new InvariantViolationException("StoreUsable", "the disk fails")
        : QueueStatus.Sum(
        [
            .. Pending.Select(effect => new QueueStatus(OwedQueues.Of(effect), 1, 0, effect.EmittedAt)),
            .. Dead.Values.Select(dead => new QueueStatus(OwedQueues.Of(dead.Effect), 0, 1, null)),
        ]);

    public IEnumerable<OutboundEffect> ReadPending(string queue) => Pending.Where(effect => OwedQueues.Of(effect) == queue);

    public IEnumerable<DeadEffect> ReadDead() => Dead.Values;

    public WaitingPage ReadWaiting(HoldRules rules, ByteString? from) => new();

    public DeadLetterChange ChangeDead(
        DeadLetterFilter filter, DeadLetterAction action, EffectId? after, LogTime now, int machineVersion)
    {
        DeadEffect[] rest = [.. Dead.Values.Where(dead => after is null || dead.Effect.Id.CompareTo(after.Value) > 0)];
        DeadEffect[] page = filter.Ids.IsEmpty ? [.. rest.Take(PageSize)] : rest;
        ILookup<bool, DeadEffect> stays = page.Where(filter.Matches).ToLookup(dead => action == DeadLetterAction.Requeue && dead.Reason == InDoubt);
        foreach (DeadEffect dead in stays[false])
        {
            Dead.Remove(dead.Effect.Id);
            Pending.AddRange(action == DeadLetterAction.Drop ? [] : [dead.Effect]);
        }

        return new DeadLetterChange(stays[false].Count(), stays[true].Count(), page.Length < rest.Length ? page[^1].Effect.Id : null);
    }
}
