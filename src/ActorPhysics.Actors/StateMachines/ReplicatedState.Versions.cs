using System.Buffers.Binary;
using ActorPhysics.Protocol.Sessions;

namespace ActorPhysics.Actors.StateMachines;

/// <content>The machine version in force. See docs/evolving-a-machine.md.</content>
public sealed partial class ReplicatedState
{
    /// <inheritdoc cref="ApplyContext.MachineVersion"/>
    internal int MachineVersion => _parts.Version.Current;

    /// <summary>Whether this build has a version that is not in force yet.</summary>
    internal bool AwaitsRaise => Definition.Version > 1 && MachineVersion < Definition.Version && IsVersioned;

    internal bool IsVersioned => Traits.Versions is not null;

    private CommandStatus RaiseVersion(ReadOnlySpan<byte> payload)
    {
        if (!BinaryPrimitives.TryReadInt32LittleEndian(payload, out int version))
        {
            return CommandStatus.Malformed;
        }

        _parts.Version.Raise(version);
        RequireSupportedVersion();
        return CommandStatus.Applied;
    }

    private void RequireSupportedVersion()
    {
        if (MachineVersion > Definition.Version)
        {
            throw Broken("EntryDecodable", $"the group runs version {MachineVersion} of state machine '{Definition.Name}', and this node has version {Definition.Version}: upgrade it");
        }
    }
}
