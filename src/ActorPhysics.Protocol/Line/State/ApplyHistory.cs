using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Protocol.Line.State;

/// <summary>
/// Which entries a replica may have applied in its earlier runs. The applied index is not durable, so this is an upper bound.
/// See docs/design/bad-commands.md.
/// </summary>
/// <param name="SeenThrough">Earlier runs held no entry after this position.</param>
/// <param name="NeverAppliedFrom">Where the journal says that the replica halted; zero when it does not.</param>
/// <param name="IsDamaged">The journal lost records, so the bound grows with the log until the repair ends.</param>
internal readonly record struct ApplyHistory(LogPosition SeenThrough, LogIndex NeverAppliedFrom, bool IsDamaged)
{
    public static ApplyHistory Of(ReplicaId self, RecoveredReplica recovered)
    {
        // A leader may apply and acknowledge an entry before its own copy is durable, so every entry of an epoch that it may have led is in doubt.
        var led = new LogPosition(recovered.Epoch, recovered.VotedFor == self ? new LogIndex(ulong.MaxValue) : LogIndex.Zero);
        return new ApplyHistory(led, recovered.NeverAppliedFrom, IsDamaged: false).Including(recovered.Log.Tail, recovered.Damage is not null);
    }

    public ApplyHistory Including(LogPosition tail, bool isDamaged) => new(tail > SeenThrough ? tail : SeenThrough, NeverAppliedFrom, isDamaged);

    public bool RulesOut(LogPosition entry) => entry > SeenThrough || (NeverAppliedFrom != LogIndex.Zero && entry.Index >= NeverAppliedFrom);
}
