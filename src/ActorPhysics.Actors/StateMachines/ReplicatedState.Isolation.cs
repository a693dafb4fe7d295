using System.Buffers;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Actors.StateMachines;

/// <content>Write tracking for snapshot isolation. See docs/design/snapshot-reads.md.</content>
public sealed partial class ReplicatedState
{
    private CommandStatus TrackWrites(ReadOnlySpan<byte> key, IBufferWriter<byte> result)
    {
        if (_keys is not null && !key.IsEmpty && !_keys.AdmitsKey(key, result))
        {
            return CommandStatus.WrongShard;
        }

        _parts.Writes.Track(Time);
        try
        {
            _past.TryKeep(Time);
        }
        catch (Exception fault) when (fault is not Core.InvariantViolationException)
        {
            // The copies are not replicated state. The transaction's read tries again and reports the failure.
        }

        new TransactionAnswer(PartState.Unknown, Time) { Time = LogTime.Max(_parts.Writes.Since, _parts.Rewind.FirstMoment) }.WriteTo(result);
        return CommandStatus.Applied;
    }

    private void RecordWrite(ReadOnlySpan<byte> command)
    {
        ReadOnlySpan<byte> key = default;
        if (_machine is not IPartitionedStateMachine partitioned || partitioned.TryGetKey(command, out key))
        {
            _parts.Writes.Record(key, Time);
        }
        else
        {
            _parts.Writes.Restart(Time);
        }
    }
}
