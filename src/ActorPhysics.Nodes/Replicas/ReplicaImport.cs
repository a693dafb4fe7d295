using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.Founding;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Identity;
using ActorPhysics.Protocol.Line.Records;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>Writes the first snapshot and journal records of a founding replica from a backup (docs/design/backup.md). It blocks.</summary>
/// <param name="nodes">The nodes of the restored cluster, in ascending order.</param>
internal sealed class ReplicaImport(ReplicaSettings settings, GroupConfiguration founding, ConfigEpoch generation, ImmutableArray<NodeId> nodes)
{
    /// <summary>The spaces that the backup lacks.</summary>
    public ImmutableArray<string> SkippedSpaces { get; init; } = [];

    public ImmutableArray<string> MajoritySpaces { get; init; } = [];

    /// <summary>Whether the group starts with all its queues paused.</summary>
    public bool IsHeld { get; init; }

    /// <summary>The time of the backup.</summary>
    public LogTime? TakenAt { get; init; }

    /// <summary>Whether the journal is empty, or holds only the start of an import that a crash interrupted.</summary>
    public static bool IsDue(IJournal journal, JournalStreamId stream, out JournalEnd replay)
    {
        bool isUnused = true;
        replay = journal.ReplayEach(stream, record => isUnused = isUnused
            && HistoryEventCodec.TryDecode(record.Payload, out HistoryEvent? decoded, out _) && decoded is EpochPromised promise && promise.Run == default);
        return isUnused && replay.DeletedThrough == default && replay.Verdict is not JournalVerdict.Corrupt;
    }

    /// <summary>Instead of an import: the replica starts as one that lost its storage, so it never votes and its group replaces it.</summary>
    public static void WriteLoss(string reason, JournalEnd replay, IJournal journal) =>
        ReplicaRebirth.Append(journal, replay.Stream, replay.Next, new RepairBegun(new JournalDamage(reason, PromiseLost: true), logGivenUp: false));

    /// <param name="former">The group's incarnation when it was backed up.</param>
    /// <returns>A warning about the state, or null.</returns>
    /// <exception cref="InvalidDataException">The state is damaged, the machine cannot read it, or a space does not fit on the nodes.</exception>
    public string? Write(Stream backup, GroupIncarnation former, JournalEnd replay, IJournal journal, ISnapshotStore snapshots)
    {
        ReplicatedState state = BackupState.Restore(settings.Machine, backup, settings.ResultCheck);
        try
        {
            Write(state, former, replay, journal, snapshots);
            return state.RestoreWarning ?? DescribeUnfinishedErasures(state);
        }
        finally
        {
            state.Close();
        }
    }

    /// <summary>Finds what would refuse the import, and writes nothing.</summary>
    /// <exception cref="InvalidDataException">The import would throw it.</exception>
    public void Rehearse(Stream backup)
    {
        ReplicatedState state = BackupState.Restore(settings.Machine, backup, settings.ResultCheck);
        try
        {
            Fit(state);
        }
        finally
        {
            state.Close();
        }
    }

    private static string? DescribeUnfinishedErasures(ReplicatedState state)
    {
        const int MaxNamed = 1000;
        string[] keys = [.. (state.Machine as IErasingMachine)?.ReadUnfinishedErasures().Take(MaxNamed).Select(each => each.Key) ?? []];
        return keys is [] ? null
            : $"has erasures that a restore cannot finish. Settle {string.Join(", ", keys.Distinct(StringComparer.Ordinal))}. "
                + "'actorphysics outbox --dead' lists all, with what is missing.";
    }

    /// <summary>Places the spaces on the new nodes.</summary>
    private void Fit(ReplicatedState state)
    {
        if (state.Applied.Group != founding.Group)
        {
            throw new InvalidDataException($"The state is that of {state.Applied.Group}.");
        }

        if (state.Machine is ConfigMachine config)
        {
            ConfigState kept = RestoredConfig.WithMajorities(RestoredConfig.Without(config.State, SkippedSpaces), MajoritySpaces);
            config.State = RestoredConfig.TryPlace(kept, nodes, generation, out string? refusal) ?? throw new InvalidDataException(refusal);
        }
    }

    private void Write(ReplicatedState state, GroupIncarnation former, JournalEnd replay, IJournal journal, ISnapshotStore snapshots)
    {
        Fit(state);
        state.BeginRestored(generation, former, TakenAt);
        string inputs = $"{founding.Incarnation} {FoundingText.Of(founding)}";
        if (state.Queues.CanHaveEffects)
        {
            // Release 0.6.0 imports the same backup without the hold, so its replicas must not join these.
            inputs += " rewound";
        }

        if (IsHeld)
        {
            state.Queues.Hold();
            inputs += " held";
        }

        if (state.Machine is ConfigMachine)
        {
            inputs += $" on {string.Join(' ', nodes)}";
        }

        if (founding.Find(settings.Self) is { Role: MemberRole.Witness })
        {
            state = ReplicatedState.LogOnly(settings.Machine, state.Applied);
        }

        LogPosition at = state.Applied.Position;
        SnapshotDescription snapshot = ReplicaRebirth.Save(state, at, RestoredConfig.InGeneration(founding, generation), settings.Self, snapshots);
        var lineage = new Lineage(GroupFounding.NumberOf(inputs), LineageStage.Confirmed);
        var metadata = new ReplicaMetadata(founding, settings.Machine.NameWithStorage, settings.Sessions, settings.Options.LeaseDuration, lineage);
        ReplicaRebirth.Append(
            journal,
            replay.Stream,
            replay.Next,
            new EpochPromised(at.Epoch, ReplicaId.None, default),
            new EpochPromised(at.Epoch, ReplicaId.None, default) { Metadata = metadata },
            new SnapshotSaved(snapshot, SnapshotPlacement.ReplacesLog));
    }
}
