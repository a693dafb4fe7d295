using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Space;
using static ActorPhysics.Simulation.TestKit.Trials.TrialFailedException;

namespace ActorPhysics.Simulation.TestKit.Trials;

/// <summary>Makes the shards of a space, and moves keys between them with the shipped handoff.</summary>
internal sealed class TrialSpace(ShardingKind kind)
{
    public const string Advice = "Partition must remove and return all state of the keys in the range and nothing else, and Absorb must add it to what is there. "
        + "A command may use only the state of its own key.";

    private static readonly SpaceId Id = new(1);

    private ulong _groups;
    private ulong _handoffs;

    public LoneReplica NewShard(StateMachineDefinition machine, KeyRange? range) => new(machine, ++_groups, new KeysAtBirth(Id, kind, ShardMapVersion.Founding, range));

    /// <summary>Null if the command or query names no key.</summary>
    public KeyPoint? PointOf(LoneReplica shard, DrawnOperation operation) => Guard<KeyPoint?>(
        $"{(operation.IsQuery ? "KeyOfQuery" : "KeyOfCommand")} threw on {operation.Operation}", "Return null where there is no key.", () =>
        {
            var machine = (IPartitionedStateMachine)shard.State.Machine;
            bool hasKey = operation.IsQuery ? machine.TryGetQueryKey(operation.Payload, out ReadOnlySpan<byte> key) : machine.TryGetKey(operation.Payload, out key);
            return hasKey ? KeyPoint.Of(kind, new SpaceKey([.. key])) : null;
        });

    /// <param name="advice">For a Partition or an Absorb that throws.</param>
    public void Move(KeyRange range, LoneReplica giver, LoneReplica taker, LogTime time, string advice = Advice)
    {
        var id = new HandoffId(++_handoffs);
        var version = new ShardMapVersion(ShardMapVersion.Founding.Value + _handoffs);
        ParcelSeal seal = Log(giver, CommandKind.HandOut, HandoffCodec.Encode(new HandOut(id, Id, ConfigEpoch.Founding, range, PartyOf(taker), version))).Seal;
        for (long offset = 0; offset < seal.LengthBytes && giver.State.TryReadParcel(id, offset, 1 << 20, out ReadOnlyMemory<byte> piece);)
        {
            offset = Log(taker, CommandKind.TakeIn, HandoffCodec.Encode(new TakeIn(id, Id, range, PartyOf(giver), version, seal, offset), piece.Span)).ReceivedBytes;
        }

        Log(giver, CommandKind.Release, HandoffCodec.Encode(new Release(id)));

        HandoffAnswer Log(LoneReplica shard, CommandKind order, byte[] payload)
        {
            string failure = $"The keys {range} of a space with {kind} sharding cannot move, because {(order == CommandKind.TakeIn ? "Absorb" : "Partition or Absorb")} fails";
            TrialOutcome outcome = shard.Refuse(order, payload) is { } refusal
                ? throw new TrialFailedException($"{failure}: {refusal.TrimEnd('.')}. {advice}")
                : Guard(failure, advice, () => shard.Apply(order, payload, time));
            return HandoffAnswer.TryDecode(outcome.Result, out HandoffAnswer? answer) && !answer.IsRefused
                ? answer
                : throw new TrialFailedException($"{failure}: {answer?.Reason ?? outcome.ToString()}. {advice}");
        }
    }

    private static HandoffParty PartyOf(LoneReplica shard) => new(shard.State.Applied.Group, new GroupIncarnation(1));
}
