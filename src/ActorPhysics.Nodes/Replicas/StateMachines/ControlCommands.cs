using System.Buffers;
using System.Buffers.Binary;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Machines;
using ActorPhysics.Nodes.Replicas.StateMachines.Copying;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Space;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Nodes.Replicas.StateMachines;

/// <summary>Applies the commands by which the cluster steers a group: its keys, its time, its machine's version and its tracking of writes.</summary>
internal sealed class ControlCommands(StateContents state)
{
    public CommandStatus ObeyHandoff(in ApplyContext context, in CommandView command, AppliedBatch results)
    {
        if (state.Keys is null)
        {
            results.Results.Write("The group belongs to no space, so no keys change hands here."u8);
            return CommandStatus.Refused;
        }

        KeyOwnership before = state.Keys.Ownership;
        HandoffAnswer? answer;
        try
        {
            answer = command.Kind switch
            {
                CommandKind.HandOut when HandoffCodec.TryDecode(command.Payload, out HandOut? order) =>
                    state.Keys.Obey(order, context.Coordinate.Group, context.Coordinate.ConfigEpoch, state.Sessions),
                CommandKind.TakeIn when HandoffCodec.TryDecode(command.Payload, out TakeIn? order, out ReadOnlyMemory<byte> piece) =>
                    state.Keys.Obey(order, piece.Span, context.Coordinate.Group, state.Sessions, isStrict: command.IsValidated),
                CommandKind.Release when HandoffCodec.TryDecode(command.Payload, out Release? order) => state.Keys.Obey(order),
                _ => null,
            };
        }
        catch (InvalidDataException fault)
        {
            throw state.Broken(
                "EntryDecodable",
                $"the parcel that command {context.Coordinate}#{context.Ordinal} completes cannot be read by this build: {fault}");
        }
        catch (Exception fault)
        {
            throw state.BrokenBy(fault, $"threw on handoff {context.Coordinate}#{context.Ordinal}: ");
        }

        if (!ReferenceEquals(before, state.Keys.Ownership))
        {
            state.RequireSupportedVersion();
            state.Past.BeginAnew(state.Sessions.Time);
            state.Parts.Writes.Restart(state.Sessions.Time);
        }

        results.Results.Write(answer is null ? "The order cannot be read."u8 : answer.Encode());
        return answer is null ? CommandStatus.Refused : CommandStatus.Applied;
    }

    public CommandStatus CopyRows(in ApplyContext context, in CommandView command, AppliedBatch results)
    {
        byte[]? answer;
        try
        {
            answer = command.Kind == CommandKind.OfferRows
                ? CopyCommands.Offer(state, command.Payload, context.Coordinate)
                : CopyCommands.Take(state, command.Payload, context.Coordinate.Group);
        }
        catch (Exception fault)
        {
            throw state.BrokenBy(fault, $"threw on the copy of rows {context.Coordinate}#{context.Ordinal}: ");
        }

        results.Results.Write(answer ?? "The order cannot be read, or this group copies no rows."u8);
        return answer is null ? CommandStatus.Refused : CommandStatus.Applied;
    }

    /// <param name="now">The time that the entry carries.</param>
    public CommandStatus RewindTime(LogTime now)
    {
        if (!TransactionLimits.IsAhead(state.Time, now))
        {
            // Only a commit time from another group is wrong. From here on such a commit is accepted.
            state.Parts.Rewind.Note(state.Time, state.Time);
            return CommandStatus.Applied;
        }

        state.Parts.Rewind.Note(state.Time, now);
        state.Sessions.Rewind(now);
        state.Parts.Transactions.Table?.Rewind(now);
        state.Parts.Writes.Stop(now);
        state.Past.Forget();
        (state.Machine as ITimedMachine)?.OnTimeRewound(now);
        return CommandStatus.Applied;
    }

    public CommandStatus RaiseVersion(ReadOnlySpan<byte> payload)
    {
        if (!BinaryPrimitives.TryReadInt32LittleEndian(payload, out int version))
        {
            return CommandStatus.Malformed;
        }

        int former = state.MachineVersion;
        state.Parts.Version.Raise(version);
        state.RequireSupportedVersion();
        (state.Machine as IRestoreAware)?.OnVersionRaised(former, state.MachineVersion, state.Time);
        return CommandStatus.Applied;
    }

    /// <summary>For snapshot isolation. See docs/design/snapshot-reads.md.</summary>
    public CommandStatus TrackWrites(ReadOnlySpan<byte> key, IBufferWriter<byte> result)
    {
        if (state.Keys is not null && !key.IsEmpty && !state.Keys.AdmitsKey(key, result))
        {
            return CommandStatus.WrongShard;
        }

        state.Parts.Writes.Track(state.Time);
        try
        {
            state.Past.TryKeep(state.Time);
        }
        catch (Exception fault) when (fault is not InvariantViolationException)
        {
            // The copies are not replicated state. The transaction's read tries again and reports the failure.
        }

        LogTime since = LogTime.Max(state.Parts.Writes.Since, state.Parts.Rewind.FirstMoment);
        new TransactionAnswer(PartState.Unknown, state.Time) { Time = since }.WriteTo(result);
        return CommandStatus.Applied;
    }
}
