using System.Reflection;
using ActorPhysics.Core;
using ActorPhysics.Core.Boundaries;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Protocol.Identity;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Protocol.Tests.Stress;

namespace ActorPhysics.Protocol.Tests.Fingerprints;

/// <summary>
/// No field of a replica's state can be forgotten by <c>Fork</c> and <c>DigestTo</c>: a new one fails the inventory until somebody has said here
/// what becomes of it, and forks are compared with their originals field by field.
/// </summary>
public sealed class StateInventoryTests
{
    /// <summary>Fields that a fork must have and a fingerprint leaves out, each with its reason.</summary>
    private static readonly SortedDictionary<string, string> NotHashed = new(StringComparer.Ordinal)
    {
        ["Applier._committedAtLastRun"] = "read only with a backlog of more than one run, which no search has",
        ["Applier._history"] = "read only when the state machine fails, which it does in no search",
        ["Applier.state"] = "wiring",
        ["Boundaries.CommittedBy"] = "a proof for auditors; C is hashed",
        ["Boundaries.Group"] = "as the configuration's",
        ["Boundaries.Incarnation"] = "as the configuration's",
        ["Boundaries.TrimmedBy"] = "a proof for auditors; T is hashed",
        ["CandidateRole._due"] = "matters only with a load allowance",
        ["CandidateRole._votes"] = "the proofs of the set that is hashed",
        ["CandidateRole.leadershipTransfer"] = "used on entering the role, and by who guards the door",
        ["ClaimantRole._isUnanswered"] = "only shown to operators",
        ["EntryRecords._items"] = "as JournalCursor._entryRecords",
        ["EntryRecords._lastBytes"] = "as JournalCursor._entryRecords",
        ["FollowerRole._expectsNoLeader"] = "matters only with a load allowance",
        ["FollowerRole.receiver"] = "the replica's own, hashed there",
        ["FollowerRole.repair"] = "the replica's own, hashed there",
        ["FollowerRole.snapshots"] = "the replica's own, hashed there",
        ["ForwardedReads.roles"] = "wiring",
        ["ForwardedReads.state"] = "wiring",
        ["Gateway._rejected"] = "only keeps a log line from being repeated",
        ["Gateway.state"] = "wiring",
        ["HistoryLog._ringBytes"] = "the sum over the entries",
        ["HistoryLog.Runs"] = "follows from the entries",
        ["HistoryLog._head"] = "where the ring begins is no matter",
        ["HistoryLog._pruned"] = "only shown to operators",
        ["InSyncSet.peers"] = "the leader's own, hashed there",
        ["InSyncSet.state"] = "wiring",
        ["JournalCursor._entryRecords"] = "decides which durable records may be deleted; a journal tells the same before and after",
        ["LeaderReads.applier"] = "wiring",
        ["LeaderReads.inSync"] = "the leader's own, hashed there",
        ["LeaderReads.peers"] = "the leader's own, hashed there",
        ["LeaderReads.state"] = "wiring",
        ["LeaderRole._held"] = "filled anew before each use",
        ["LeaderSilence.applier"] = "wiring",
        ["LeaderSilence.inSync"] = "the leader's own, hashed there",
        ["LeaderSilence.peers"] = "the leader's own, hashed there",
        ["LeaderSilence.reads"] = "the leader's own, hashed there",
        ["LeaderSilence.repairs"] = "the leader's own, hashed there",
        ["LeaderSilence.state"] = "wiring",
        ["LeaderRole._membership"] = "has no state",
        ["MembershipDriver.state"] = "wiring",
        ["LeaderRole._replicator"] = "has no state",
        ["LineReplica._corrections"] = "used at the start only, which a fresh journal fold precedes",
        ["LineReplica._isMetadataStored"] = "used at the start only",
        ["LineReplica._previousRun"] = "the run before the one that is hashed",
        ["LineReplica._retired"] = "in the role's kind",
        ["LineReplica._voter"] = "has no state",
        ["HistoryLog.Pages"] = "no search evicts entries",
        ["LogPages.EvictedBytes"] = "no search evicts entries",
        ["LogPages.EvictedThrough"] = "no search evicts entries",
        ["LogPages._evicted"] = "no search evicts entries",
        ["LogPages._loaded"] = "no search evicts entries",
        ["LogPages._pages"] = "no search evicts entries",
        ["LogPages._pinned"] = "no search evicts entries",
        ["LogPages.isPinned"] = "no search evicts entries",
        ["LogPages.pageBytes"] = "no search evicts entries",
        ["LogReceiver.state"] = "wiring",
        ["PeerProgress.Nonce"] = "0 in every search, whose replicas stamp no messages",
        ["PeerProgress.Position"] = "follows from the peer",
        ["PeerProgress.InFlightBytes"] = "the sum over the queue",
        ["PreCandidateRole._due"] = "matters only with a load allowance or a refused pre-vote, which no search has",
        ["PreClaimantRole._due"] = "matters only with a load allowance",
        ["PreClaimantRole._isUnanswered"] = "only shown to operators",
        ["RepairDesk.reads"] = "the leader's own, hashed there",
        ["RepairDesk.state"] = "wiring",
        ["RepairSeeker.state"] = "wiring",
        ["ReplicaState.Host"] = "only passed on to the leader's host, and no search sets it",
        ["ReplicaState.WallClock"] = "only passed on to the peers' hosts, and no search sets it",
        ["ReplicaState.Allowance"] = "only delays timers, and no search sets it",
        ["ReplicaState.StandsLast"] = "only delays an election, and no search sets it",
        ["ReplicaState.Effects"] = "belongs to the step under way",
        ["ReplicaState.Now"] = "times count relative to the next input",
        ["ReplicaState.Options"] = "never change",
        ["ReplicaState.Position"] = "follows from the replica",
        ["ReplicaState.Random"] = "chance is one more input",
        ["ReplicaState.RunSeed"] = "chance is one more input",
        ["ReplicaState._recovered"] = "a record number; it matters only if a disk goes back, which no search tries",
        ["ReplicaState._settingsHash"] = "never changes",
        ["ReplicaState._gated"] = "empty between steps",
        ["ReplicaState._records"] = "empty between steps",
        ["Replicator.state"] = "wiring",
        ["Retainer.applier"] = "wiring",
        ["Retainer.state"] = "wiring",
        ["Role.Roles"] = "wiring",
        ["Role.State"] = "wiring",
        ["SnapshotReceiver.applier"] = "wiring",
        ["SnapshotReceiver.state"] = "wiring",
        ["SplitMix64._state"] = "chance is one more input",
        ["WetCommands.Bytes"] = "the sum over the queue",
        ["WetCommands.Commands"] = "the sum over the queue",
        ["Voter.roles"] = "wiring",
        ["Voter.state"] = "wiring",
    };

    private static readonly string[] Hashed =
    [
        "Applier._handedOut", "Applier._reads", "Applier._writes", "Applier._withdrawal", "Applier.IsHalted", "Applier.WantedState", "ReplicaState.NeverAppliedFrom",
        "Boundaries._at",
        "CandidateRole._granted", "CandidateRole._ownVote", "CandidateRole._ownVoteCounted", "CandidateRole._refused",
        "FollowerRole._asleep", "FollowerRole._electionDue", "FollowerRole._reads", "FollowerRole._waitsInTurn",
        "ForwardedReads._asked", "ForwardedReads._next",
        "Gateway._marks",
        "ClaimantRole._promise", "ClaimantRole._request", "ClaimantRole.handOverEnds", "ClaimantRole.suspect", "LeaderRole._inSync",
        "PreClaimantRole._assignment", "PreClaimantRole._granted", "PreClaimantRole._refused", "PreClaimantRole._request",
        "InSyncSet.Current", "InSyncSet._disk", "InSyncSet._incomplete", "InSyncSet._isUnanswered", "InSyncSet._joining", "InSyncSet._proposed", "InSyncSet._request",
        "HistoryLog.Base", "HistoryLog._count", "HistoryLog._ring",
        "JournalCursor.Durable", "JournalCursor.Last", "JournalCursor._waiting", "JournalCursor._waitingHead",
        "LeaderReads.Sent", "LeaderReads._confirmed", "LeaderReads._confirmedSentAt", "LeaderReads._open", "LeaderReads._waiting",
        "LeaderRole._authority", "LeaderRole._latestTime", "LeaderRole._peers", "LeaderRole._reads", "LeaderRole._repairs", "LeaderRole._silence", "LeaderRole._transfer", "LeaderRole._wet",
        "LeaderSilence.IsAsleep", "LeaderSilence._busyAt", "LeaderSilence._isOffered", "LeaderSilence._offeredAt", "LeaderSilence._round", "LeaderSilence._wordDue",
        "LeadershipTransfer.Deadline", "LeadershipTransfer.Request", "LeadershipTransfer.Target",
        "LineReplica._announcedThrough", "LineReplica._applier", "LineReplica._gateway", "LineReplica._receiver", "LineReplica._repair", "LineReplica._retainer", "LineReplica._role", "LineReplica._runRecord",
        "LineReplica._snapshots", "LineReplica._state",
        "LogReceiver.Epoch", "LogReceiver._match", "LogReceiver._newest", "LogReceiver._unproven",
        "PeerProgress.ChunkUnderWay", "PeerProgress.CommitHeard", "PeerProgress.CommitInRound", "PeerProgress.CommitSent", "PeerProgress.ConfirmedRound", "PeerProgress.Connected",
        "PeerProgress.InFlightSince", "PeerProgress.LastHeard", "PeerProgress.LineageId", "PeerProgress.Match", "PeerProgress.Mode", "PeerProgress.Next", "PeerProgress.OwesSince", "PeerProgress.Peer",
        "PeerProgress.Run", "PeerProgress.Snapshot", "PeerProgress.SnapshotAskedAt", "PeerProgress.Sleeps", "PeerProgress.SnapshotMovedAt", "PeerProgress._inFlight",
        "PeerProgress.AppliedJoint", "PeerProgress.IsOutOfService", "PeerProgress.Missed",
        "PreCandidateRole._granted", "PreCandidateRole._prospective", "PreCandidateRole._refused", "PreCandidateRole.justLostLeader",
        "PreCandidateRole._hasConsent",
        "RepairDesk._waiting",
        "RepairSeeker._askedIn", "RepairSeeker._target", "RepairSeeker._token",
        "ReplicaState.Boundaries", "ReplicaState.Configurations", "ReplicaState.Damage", "ReplicaState.Epoch", "ReplicaState.HandedOver", "ReplicaState.HeldCommit", "ReplicaState.Journal",
        "ReplicaState.HeardUntil", "ReplicaState.InSyncThrough", "ReplicaState.LatestCommit", "ReplicaState.Leader", "ReplicaState.Log", "ReplicaState.Lost", "ReplicaState.Metadata", "ReplicaState.PromisedUntil", "ReplicaState.Run", "ReplicaState.Self", "ReplicaState.Snapshot",
        "ReplicaState.VoteFloor", "ReplicaState.VotedFor", "ReplicaState._promiseRecord", "ReplicaState._trunkRecorded",
        "Retainer._appliedBytes", "Retainer._appliedEntries", "Retainer._capturing", "Retainer._checkpoint", "Retainer._hastened", "Retainer._previousSnapshot", "Retainer._unreadable",
        "Retainer._requested", "Retainer._urgent",
        "WetCommands._entries",
        "SnapshotReceiver._nextOffset", "SnapshotReceiver._receiving", "SnapshotReceiver._sender", "SnapshotReceiver._storing",
    ];

    private static readonly Type[] Immutable =
        [typeof(LineOptions), typeof(GroupConfiguration), typeof(SnapshotDescription), typeof(JournalDamage), typeof(ReplicaMetadata), typeof(Assignment), typeof(LogEntry), typeof(LineMessage), typeof(HistoryEvent), typeof(LineEffect)];

    [Fact]
    public void Every_field_of_the_state_has_its_place_in_the_inventory()
    {
        string[] found = [.. StatefulTypes().SelectMany(FieldsOf).Select(NameOf).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)];

        Assert.Equal([.. Hashed.Concat(NotHashed.Keys).Order(StringComparer.Ordinal)], found);
    }

    [Theory]
    [InlineData(11)]
    [InlineData(12)]
    [InlineData(13)]
    [InlineData(14)]
    public void A_fork_equals_its_original_in_every_field_and_shares_nothing_that_can_change(ulong seed)
    {
        var run = new StressRun(seed);
        int steps = 0;
        run.Cluster.BeforeStep = (replica, _) =>
        {
            if (steps++ % 16 == 0)
            {
                LineReplica line = replica.Line!;
                Compare(line, line.Fork(), nameof(LineReplica), []);
            }
        };

        run.Execute(steps: 5_000);

        Assert.True(steps > 500, $"only {steps} steps");
    }

    private static void Compare(object original, object fork, string path, HashSet<object> seen)
    {
        if (!seen.Add(original))
        {
            return;
        }

        Assert.True(!ReferenceEquals(original, fork), $"{path} is shared");
        Assert.Equal(original.GetType(), fork.GetType());
        foreach (FieldInfo field in FieldsOf(original.GetType()))
        {
            string at = $"{path}.{NameOf(field)}";
            object? before = field.GetValue(original);
            object? after = field.GetValue(fork);
            Assert.True(before is null == after is null, $"{at} is {before} and {after}");
            if (before is null || NameOf(field) is "HistoryLog._ring" or "HistoryLog._head" or "ReplicaState.Effects")
            {
                continue;
            }

            if (IsStateful(before.GetType()))
            {
                Compare(before, after!, at, seen);
            }
            else if (before is System.Collections.IEnumerable items and not string && before.GetType().Namespace is not "System.Collections.Immutable")
            {
                CompareItems(items, (System.Collections.IEnumerable)after!, at, seen);
            }
            else if (before.GetType().IsValueType)
            {
                Assert.True(before.Equals(after), $"{at} is {before} and {after}");
            }
            else if (before.GetType().Assembly != typeof(LineReplica).Assembly || Immutable.Any(type => type.IsInstanceOfType(before)))
            {
                Assert.True(ReferenceEquals(before, after), $"{at} is not the same");
            }
        }
    }

    private static void CompareItems(System.Collections.IEnumerable original, System.Collections.IEnumerable fork, string at, HashSet<object> seen)
    {
        object[] before = [.. original.Cast<object>()];
        object[] after = [.. fork.Cast<object>()];
        Assert.True(before.Length == after.Length, $"{at} has {before.Length} and {after.Length} items");
        Assert.True(!ReferenceEquals(original, fork) || original.GetType().Name.Contains("ReadOnly", StringComparison.Ordinal) || at.EndsWith("_corrections", StringComparison.Ordinal), $"{at} is shared");
        for (int i = 0; i < before.Length; i++)
        {
            if (IsStateful(before[i].GetType()))
            {
                Compare(before[i], after[i], $"{at}[{i}]", seen);
            }
            else
            {
                Assert.True(before[i].Equals(after[i]), $"{at}[{i}] is {before[i]} and {after[i]}");
            }
        }
    }

    private static IEnumerable<Type> StatefulTypes()
    {
        var found = new HashSet<Type>();
        var open = new Queue<Type>([typeof(LineReplica)]);
        while (open.TryDequeue(out Type? type))
        {
            if (!found.Add(type))
            {
                continue;
            }

            foreach (Type next in FieldsOf(type).SelectMany(field => Parts(field.FieldType)).Where(IsStateful))
            {
                open.Enqueue(next);
                foreach (Type derived in next.Assembly.GetTypes().Where(derived => derived.IsSubclassOf(next)))
                {
                    open.Enqueue(derived);
                }
            }
        }

        return found;
    }

    private static IEnumerable<Type> Parts(Type type) =>
        type.IsArray ? Parts(type.GetElementType()!) : type.IsGenericType ? type.GetGenericArguments().SelectMany(Parts) : [type];

    private static bool IsStateful(Type type) =>
        type.IsClass
        && (type == typeof(Boundaries) || type == typeof(SplitMix64) || type.Assembly == typeof(LineReplica).Assembly)
        && !Immutable.Any(each => each.IsAssignableFrom(type));

    private static IEnumerable<FieldInfo> FieldsOf(Type type)
    {
        for (Type? each = type; each is not null && each != typeof(object); each = each.BaseType)
        {
            foreach (FieldInfo field in each.GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly))
            {
                yield return field;
            }
        }
    }

    /// <summary>A property's or a captured parameter's field goes by the name that the source gives it.</summary>
    private static string NameOf(FieldInfo field)
    {
        string name = field.Name;
        int open = name.IndexOf('<', StringComparison.Ordinal);
        int close = name.IndexOf('>', StringComparison.Ordinal);
        return $"{field.DeclaringType!.Name}.{(open == 0 && close > 0 ? name[1..close] : name)}";
    }
}
