using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;

namespace ActorPhysics.Protocol.Line.Log;

/// <summary>
/// The config epochs of a log's entries. After a restart the <see cref="ConfigurationTrail"/> begins at the snapshot, and the log reaches further
/// back. Each configuration entry raises the epoch by one, so the earlier epochs are counted from those.
/// </summary>
internal sealed class EntryEpochs
{
    private readonly ConfigurationTrail _trail;
    private readonly List<LogIndex> _earlierChanges = [];

    /// <param name="after">Only later entries are asked about.</param>
    public EntryEpochs(HistoryLog log, ConfigurationTrail trail, LogIndex after)
    {
        _trail = trail;
        LogIndex last = LogIndex.Min(trail.Placed[0].From, log.End);
        for (LogIndex index = log.NextInMemory(LogIndex.Max(after, log.Base.Index)); index <= last; index = log.NextInMemory(index))
        {
            if (log[index] is ConfigurationEntry)
            {
                _earlierChanges.Add(index);
            }
        }
    }

    /// <inheritdoc cref="ConfigurationTrail.EpochOfEntryAt"/>
    public ConfigEpoch At(LogIndex index) => new(_trail.EpochOfEntryAt(index).Value - (ulong)_earlierChanges.Count(change => change >= index));
}
