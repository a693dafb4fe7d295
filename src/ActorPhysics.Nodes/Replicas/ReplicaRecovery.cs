using System.Runtime.ExceptionServices;
using ActorPhysics.Core.Boundaries;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Membership;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Founding;
using ActorPhysics.Nodes.Replicas.Halting;
using ActorPhysics.Nodes.Replicas.Paging;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Line.Records;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>What a replica starts from.</summary>
/// <param name="Notices">What recovery met on the way, for the operator.</param>
internal sealed record RecoveredState(RecoveredReplica Replica, ReplicatedState State, IReadOnlyList<string> Notices)
{
    /// <summary>Whether the snapshot under the log is missing, so that the replica's first record will discard the log.</summary>
    internal bool DiscardsLog => Replica.Corrections.Exists(record => record is RepairBegun { LogGivenUp: true });

    /// <summary>What it was read with; null for a replica without a journal.</summary>
    internal ReplicaSettings? Settings { get; init; }

    /// <summary>Null if the whole log stays in memory.</summary>
    internal PageReader? PageReader { get; init; }
}

/// <summary>A replica cannot start from what is on its disk, and no peer could help.</summary>
internal sealed class UnrecoverableReplicaException(string message) : Exception(message)
{
    /// <summary>The data is sound, and the settings contradict it.</summary>
    internal bool IsCausedBySettings { get; init; }
}

/// <summary>
/// Reads a replica back: the journal's events are folded, the newest snapshot that verifies is restored, and what is damaged is said. It
/// blocks, and runs before the replica's actor exists.
/// </summary>
internal static class ReplicaRecovery
{
    /// <exception cref="UnrecoverableReplicaException">A record was written by a later version, or the settings contradict the journal.</exception>
    /// <exception cref="NotSupportedException">The group is new, and a type of its state machine cannot round-trip.</exception>
    /// <param name="ranBefore">Whether this replica is known to have run on this node, whatever its journal remembers.</param>
    public static RecoveredState Recover(
        ReplicaSettings settings, GroupConfiguration founding, IJournal journal, ISnapshotStore snapshots, bool ranBefore)
    {
        ArgumentNullException.ThrowIfNull(settings);
        ArgumentNullException.ThrowIfNull(founding);
        ArgumentNullException.ThrowIfNull(journal);
        ArgumentNullException.ThrowIfNull(snapshots);
        var stream = new JournalStreamId(founding.Group, settings.Self);
        var notices = new List<string>();
        PageReader? reader = settings.LogCache is not null && journal is IReadableJournal readable ? new PageReader(readable, stream) : null;
        LogPages? pages = reader is null ? null : new LogPages(settings.LogCache!.PageBytes, QuarantineIndex.IsOrder);
        var replica = new RecoveredReplica(founding, pages);
        JournalEnd replay = journal.ReplayEach(stream, record => replica.Fold(new RecordNumber(record.Sequence.Value), Decode(stream, record.Sequence, record.Payload)));
        JournalDamage? damage = DamageOf(replay, notices) ?? AmnesiaOf(replay, founding, ranBefore, notices);
        if (settings.Machine.CheckAtStart(hasData: ranBefore || JoinsData(settings, founding) || replay.Next != JournalSequence.First) is { } warning)
        {
            notices.Add($"{stream}: {warning}");
        }

        if (replay.Next == JournalSequence.First && damage is null)
        {
            var unborn = new RecoveredReplica(founding, pages, ranBefore ? default(ReplicaRun).Next : default);
            FoundingCheck.Apply(unborn, settings, founding);
            return new RecoveredState(unborn, StateAtBirth(settings, founding), notices) { PageReader = reader };
        }

        replica.EndFold(new RecordNumber(replay.Next.Value - 1), Guarded(stream, replay), damage);
        FoundingCheck.Apply(replica, settings, founding);
        if (replica.Metadata!.Sessions != settings.Sessions)
        {
            notices.Add($"{stream}: the session settings have changed. They apply to new groups; this one keeps those that it was founded with");
        }

        ReplicatedState state = RestoreState(settings, founding, replica, settings.Machine.SnapshotsIn(snapshots), notices);
        if (replica.Damage is { } found && IsAlone(settings.Self, replica.Configuration))
        {
            // What survives cannot prove that nobody else belongs to the group by now, so the replica waits for a leader that may never come.
            notices.Add(
                $"{stream}: {found.Reason}; the replica waits for a leader to repair it, because its own records name no other voter. "
                + "Only if the group has no other replica, restore the data folder from a copy, or give the group up");
        }

        return new RecoveredState(replica, state, notices) { PageReader = reader, Settings = settings };
    }

    /// <summary>Whether an empty replica gets data from others: it joins a running group, or its shard takes over keys.</summary>
    internal static bool JoinsData(ReplicaSettings settings, GroupConfiguration founding) =>
        founding.Epoch != ConfigEpoch.Founding || founding.Find(settings.Self) is null || settings.Keys is { Range: null };

    /// <summary>Whether what survives knows nobody who could help. It may be older than a change of the members, so this is no proof.</summary>
    private static bool IsAlone(ReplicaId self, GroupConfiguration configuration) =>
        configuration.Epoch == ConfigEpoch.Founding && configuration.Quorums.Members.Length == 1 && configuration.Quorums.Members[0] == self;

    private static JournalDamage? DamageOf(JournalEnd replay, List<string> notices)
    {
        bool promiseLost = replay.Guarded is LatestGuarded.Damaged;
        switch (replay.Verdict)
        {
            case JournalVerdict.TornTailCut torn:
                notices.Add($"{replay.Stream}: the last write before the crash was incomplete and never acknowledged; it was cut ({torn.Detail})");
                return null;
            case JournalVerdict.Corrupt corrupt:
                string reason = $"the journal is corrupt from record {corrupt.LostFrom} on: {corrupt.Detail}";
                notices.Add($"{replay.Stream}: {reason}; the replica repairs itself from its peers and does not vote until then");
                return new JournalDamage(reason, promiseLost);
            default:
                // The guarded copy matters only when the journal lost the original.
                return null;
        }
    }

    /// <summary>A replica that is known to have run and has no journal: it cannot know what it promised (M13, the same identity with a wiped log).</summary>
    private static JournalDamage? AmnesiaOf(JournalEnd replay, GroupConfiguration founding, bool ranBefore, List<string> notices)
    {
        bool lost = ranBefore && replay.Next == JournalSequence.First && founding.FailureModel is not CrashStop;
        if (!lost)
        {
            return null;
        }

        notices.Add($"{replay.Stream}: the replica has run before and its journal is gone; it is retired, for nobody knows what it promised");
        return new JournalDamage("the journal is gone", PromiseLost: true);
    }

    private static HistoryEvent Decode(JournalStreamId stream, JournalSequence sequence, ReadOnlyMemory<byte> payload) =>
        HistoryEventCodec.TryDecode(payload, out HistoryEvent? record, out string? refusal)
            ? record
            : throw new UnrecoverableReplicaException($"{stream}: record {sequence} cannot be read by this version: {refusal}");

    private static EpochPromised? Guarded(JournalStreamId stream, JournalEnd replay) => replay.Guarded is LatestGuarded.Known known
        ? Decode(stream, known.Sequence, known.Payload) as EpochPromised
        : null;

    private static ReplicatedState RestoreState(
        ReplicaSettings settings, GroupConfiguration founding, RecoveredReplica replica, ISnapshotStore snapshots, List<string> notices)
    {
        if (replica.Snapshot is null)
        {
            return StateAtBirth(settings, founding);
        }

        // A build that is put back cannot read what its successor wrote at its stop. It goes on from the snapshot before, as if that stop had been a crash.
        InvalidDataException? refusal = null;
        foreach (SnapshotName name in snapshots.List(founding.Group, settings.Self))
        {
            ReplicatedState? state = null;
            try
            {
                state = TryRestore(settings, replica, snapshots, name, notices);
            }
            catch (InvalidDataException fault) when (fault.InnerException is not UnreadMemberException && !settings.Machine.IsBuiltIn)
            {
                refusal ??= fault;
                notices.Add($"snapshot {name}: this build cannot read it, and replays the log from an earlier point. {fault.Message}");
            }

            if (refusal is not null && state is { RestoreWarning: not null })
            {
                // The earlier one opens only in part, so it does not show that this build once ran here.
                state.Close();
                ExceptionDispatchInfo.Throw(refusal);
            }

            if (state is not null)
            {
                return state;
            }
        }

        // Without a version or an earlier snapshot to show that this build is the older one, it may be a new one that has lost a member.
        if (refusal is not null && (refusal.InnerException is not LaterVersionException || replica.Log.Base.Index > LogIndex.Zero))
        {
            ExceptionDispatchInfo.Throw(refusal);
        }

        replica.LoseSnapshot("no snapshot of the replica could be opened");
        return StateAtBirth(settings, founding);
    }

    private static ReplicatedState StateAtBirth(ReplicaSettings settings, GroupConfiguration founding) => IsWitness(settings, founding)
        ? ReplicatedState.LogOnly(settings.Machine, new Coordinate(founding.Group, default, default, LogIndex.Zero))
        : new ReplicatedState(settings.Machine, founding.Group, settings.Sessions, settings.Keys);

    private static bool IsWitness(ReplicaSettings settings, GroupConfiguration configuration) => configuration.Find(settings.Self) is { Role: MemberRole.Witness };

    /// <summary>Content is verified while it is read, which saves a large state half of its way back.</summary>
    private static ReplicatedState? TryRestore(
        ReplicaSettings settings, RecoveredReplica replica, ISnapshotStore snapshots, SnapshotName name, List<string> notices)
    {
        if (Open(snapshots.OpenToRestore, name, notices) is not { } reader)
        {
            return null;
        }

        using (reader)
        {
            try
            {
                return TryRestore(settings, replica, reader, notices);
            }
            catch (Exception) when (IsDamaged(snapshots, name, notices))
            {
                return null;
            }
        }
    }

    /// <summary>A sound snapshot that cannot be restored is another matter: this program cannot read it, and must not take it for lost.</summary>
    private static bool IsDamaged(ISnapshotStore snapshots, SnapshotName name, List<string> notices)
    {
        using ISnapshotReader? sound = Open(snapshots.Open, name, notices);
        return sound is null;
    }

    private static ISnapshotReader? Open(Func<SnapshotName, SnapshotOpening> open, SnapshotName name, List<string> notices)
    {
        SnapshotOpening opening = open(name);
        notices.AddRange(opening.Notices.Select(notice => $"snapshot {notice.Name}: {notice.Detail}"));
        return opening.Reader;
    }

    private static ReplicatedState? TryRestore(ReplicaSettings settings, RecoveredReplica replica, ISnapshotReader reader, List<string> notices)
    {
        if (!SnapshotHeaderCodec.TryDecode(reader.Header, out LogPosition position, out GroupConfiguration? configuration, out string? refusal))
        {
            notices.Add($"snapshot {reader.Name}: {refusal}");
            return null;
        }

        SnapshotDescription snapshot = SnapshotDesk.Describe(position, configuration, reader.LengthBytes, reader.Checksum);
        VerifiedStateSnapshot? proof = VerifiedStateSnapshot.TryProve(snapshot.Header, snapshot.Header.LengthBytes, snapshot.Header.Checksum, out refusal);
        if (proof is null)
        {
            notices.Add($"snapshot {reader.Name}: {refusal}");
            return null;
        }

        // A witness that was removed may have recorded one more on its way out.
        bool hasBody = reader.LengthBytes > 0;
        if (!hasBody && configuration.Find(settings.Self) is { Role: not MemberRole.Witness })
        {
            notices.Add($"snapshot {reader.Name}: it has no body, and the replica is no witness");
            return null;
        }

        ReplicatedState state = !hasBody || IsWitness(settings, configuration)
            ? ReplicatedState.LogOnly(settings.Machine, snapshot.Coordinate)
            : ReplicatedState.RestoreSnapshot(settings.Machine, reader);
        if (replica.RestoreFrom(proof, snapshot))
        {
            if (state.RestoreWarning is { } warning)
            {
                notices.Add($"snapshot {reader.Name} {warning}");
            }

            return state;
        }

        state.Close();
        notices.Add($"snapshot {reader.Name}: the journal does not continue from it");
        return null;
    }
}
