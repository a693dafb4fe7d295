using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Wire.Backup;

/// <summary>A place in a group's log.</summary>
/// <param name="EntryHash">
/// Tells apart two logs that have gone separate ways, as after a copy of the data folders was put back; 0 if not known.
/// </param>
internal readonly record struct LogMark(GroupId Group, GroupIncarnation Incarnation, LogIndex Index, ulong EntryHash)
{
    public static LogMark FromMessage(Protos.LogMark mark) =>
        new(new GroupId(mark.Group), new GroupIncarnation(mark.Incarnation), new LogIndex(mark.Index), mark.EntryHash);

    public Protos.LogMark ToMessage() => new() { Group = Group.Value, Incarnation = Incarnation.Value, Index = Index.Value, EntryHash = EntryHash };
}
