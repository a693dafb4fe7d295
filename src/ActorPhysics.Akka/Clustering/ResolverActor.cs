using System.Collections;
using System.Collections.Immutable;
using System.Globalization;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Platform;
using ActorPhysics.Wire.Requests;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Akka.Remote;

namespace ActorPhysics.Akka.Clustering;

/// <summary>
/// Runs the <see cref="DowningRules"/> on every member. Akka's gossip does not tell a member that a neighbour still reaches a third, so the resolvers ask
/// each other. Their messages are text, which a member of any release can deserialize.
/// </summary>
internal sealed class ResolverActor(Cluster cluster, TimeSpan stableAfter) : UntypedActor, IWithTimers
{
    private const string Question = "heard?";
    private const string Answer = "heard";

    private static readonly TimeSpan DetectionMargin = TimeSpan.FromSeconds(30);

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly string _self = IdOf(cluster.SelfUniqueAddress);
    private readonly DowningRules _rules = new(IdOf(cluster.SelfUniqueAddress), stableAfter);

    /// <summary>The members that have answered, and so down themselves.</summary>
    private readonly HashSet<string> _responders = new(StringComparer.Ordinal);
    private Dictionary<string, Member> _members = new(StringComparer.Ordinal);
    private (string Observer, string Subject, bool HasEnded)[] _suspicions = [];
    private bool _isCheckingGroups;
    private bool _isCheckingRecovery;
    private bool _hasWarnedOfCounting;
    private bool _hasWarnedOfStaying;
    private bool _hasWarnedOfMinority;

    public ITimerScheduler Timers { get; set; } = null!;

    // Akka adds the singletons' section to the configuration when the first singleton or shard region is set up.
    private static bool MayStayInMinority => Context.System.HasExtension<PhysicsNode>()
        && Context.System.GetActorPhysics().Settings.StaysInMinority
        && !Context.System.Settings.Config.HasPath("akka.cluster.singleton.singleton-name");

    /// <summary>
    /// The uid is an int in Akka.NET 1.5 and a long later. A compiled call would fit only one of them.
    /// </summary>
    public static string IdOf(UniqueAddress member) =>
        FormattableString.Invariant($"{member.Address}#{Read(member, nameof(UniqueAddress.Uid))}");

    /// <summary>Whether each group of a node can elect a leader and commit on these nodes alone.</summary>
    /// <param name="kept">Addresses as <c>host:port</c>.</param>
    public static bool KeepsQuorums(NodeStatus status, IReadOnlyCollection<string> kept)
    {
        HashSet<NodeId> nodes = [.. status.Nodes.Where(node => kept.Contains(node.Address, StringComparer.OrdinalIgnoreCase)).Select(node => node.Node)];
        return status.Groups.All(group => group.Configuration is not { Quorums: var quorums } configuration
            || (quorums.SetOf([.. quorums.Members.Where(replica => nodes.Contains(configuration.Find(replica)!.Value.Node))]) is var left
                && quorums.IsElectionQuorum(left) && quorums.IsCommitQuorum(left)));
    }

    protected override void PreStart()
    {
        cluster.Subscribe(Self, ClusterEvent.InitialStateAsEvents, typeof(ClusterEvent.IClusterDomainEvent));
        Context.System.EventStream.Subscribe(Self, typeof(ThisActorSystemQuarantinedEvent));
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, TimeSpan.FromSeconds(Math.Clamp(stableAfter.TotalSeconds / 20, 0.1, 1)));
    }

    protected override void PostStop() => cluster.Unsubscribe(Self);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick:
                cluster.SendCurrentClusterState(Self);
                break;
            case ClusterEvent.CurrentClusterState state:
                Observe(state);
                AskForMissing();
                Act(_rules.Decide(BootClock.Read()));
                break;
            case ClusterEvent.IClusterDomainEvent change when Read(Read(change, "Reachability"), "Records") is IEnumerable records:
                _suspicions = [.. SuspicionsIn(records)];
                break;
            case ThisActorSystemQuarantinedEvent refusal when _members.Values.FirstOrDefault(member => member.Address == refusal.RemoteAddress) is { } other:
                _rules.OnQuarantinedBy(IdOf(other.UniqueAddress));
                cluster.SendCurrentClusterState(Self);
                break;
            case string text:
                Hear(text.Split('\n'));
                break;
            case GroupsChecked check:
                OnGroupsChecked(check);
                break;
            case RecoveryChecked check:
                OnRecoveryChecked(check.RecoveredAt);
                break;
            default:
                break;
        }
    }

    // Who suspects whom is in an internal event of Akka's. If its shape changes, no member leaves for a broken link.
    private static object? Read(object? source, string property) => source?.GetType().GetProperty(property)?.GetValue(source);

    private static IEnumerable<(string, string, bool)> SuspicionsIn(IEnumerable records)
    {
        foreach (object record in records)
        {
            if (Read(record, "Status")?.ToString() is ("Unreachable" or "Terminated") and var status
                && Read(record, "Observer") is UniqueAddress observer && Read(record, "Subject") is UniqueAddress subject)
            {
                yield return (IdOf(observer), IdOf(subject), status == "Terminated");
            }
        }
    }

    private static bool TryParse(string text, out long number) => long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number);

    private void Observe(ClusterEvent.CurrentClusterState state)
    {
        _members = state.Members.ToDictionary(member => IdOf(member.UniqueAddress), StringComparer.Ordinal);
        _responders.IntersectWith(_members.Keys);
        bool countsReplicas = CountsReplicas(state);
        List<Member> byAge = [.. state.Members.Order(Member.AgeOrdering)];
        _rules.Observe(BootClock.Read(), [.. state.Members.Select(member => new DowningMember(
            IdOf(member.UniqueAddress),
            member.Status == MemberStatus.Down && _suspicions.Any(each => each.HasEnded && each.Subject == IdOf(member.UniqueAddress)) ? MemberStatus.Removed : member.Status,
            Counts: !countsReplicas || member.HasRole(ReplicaAwareDowning.ReplicaRole),
            IsHeard: !state.Unreachable.Contains(member) || state.SeenBy.Contains(member.Address),
            byAge.IndexOf(member)))], _suspicions.Select(each => (each.Observer, each.Subject)));
        _hasWarnedOfStaying &= !state.Unreachable.IsEmpty;
        _hasWarnedOfMinority &= !state.Unreachable.IsEmpty;
    }

    /// <summary>Both sides of a partition must count alike, or both could survive. So while any member runs another resolver, all members count.</summary>
    private bool CountsReplicas(ClusterEvent.CurrentClusterState state)
    {
        // Members that join during a partition are known to one side only.
        Member[] members = [.. state.Members.Where(member => member.Status is not (MemberStatus.Joining or MemberStatus.WeaklyUp))];
        bool hasHolders = members.Any(member => member.HasRole(ReplicaAwareDowning.ReplicaRole)), isAgreed = members.All(member => member.HasRole(ReplicaAwareDowning.ProviderRole));
        if (hasHolders && !isAgreed && !_hasWarnedOfCounting)
        {
            _hasWarnedOfCounting = true;
            _log.Warning(
                "Not every member runs the split-brain resolver of ActorPhysics, so it counts all members, and the loss of members without replicas can down "
                + "healthy voters. Unless this is a rolling upgrade, set {0} = {1} on all members", ReplicaAwareDowning.RoleKey, ReplicaAwareDowning.ReplicaRole);
        }

        return hasHolders && isAgreed;
    }

    private void AskForMissing()
    {
        if (_rules.Missing.Count == 0)
        {
            return;
        }

        string question = string.Join('\n', [Question, _self, BootClock.Read().Microseconds.ToString(CultureInfo.InvariantCulture), .. _rules.Missing]);
        foreach (Member member in _members.Values.Where(member => member.Address != cluster.SelfAddress))
        {
            Context.ActorSelection(Self.Path.ToStringWithAddress(member.Address)).Tell(question, Self);
        }
    }

    // Only an answer shows that a link works both ways. Silences count back from when the question was sent, so a late answer proves nothing new.
    private void Hear(string[] lines)
    {
        MonotonicTime now = BootClock.Read();
        if (lines is not [string kind, string from, string sent, .. string[] entries] || _rules.SilenceOf(from, now) is null || !TryParse(sent, out long sentMicroseconds))
        {
            return;
        }

        if (kind == Question)
        {
            IEnumerable<string> silences = entries.Select(id => _rules.SilenceOf(id, now) is { } silence ? FormattableString.Invariant($"{silence.Ticks} {id}") : null).OfType<string>();
            Sender.Tell(string.Join('\n', [Answer, _self, sent, .. silences]));
        }
        else if (kind == Answer)
        {
            _responders.Add(from);
            foreach (string entry in entries)
            {
                if (entry.Split(' ', 2) is [string ticks, string id] && TryParse(ticks, out long silence))
                {
                    _rules.Vouch(id, new MonotonicTime(sentMicroseconds) - TimeSpan.FromTicks(silence));
                }
            }
        }
    }

    private void Act(Downing? decision)
    {
        switch (decision)
        {
            case Downing.Lost lost:
                Down(lost.Members, "they are cut off from the majority");
                break;
            case Downing.Minority { IsExpelled: false } when MayStayInMinority:
                if (!_hasWarnedOfMinority)
                {
                    _hasWarnedOfMinority = true;
                    _log.Warning(
                        "This member is cut off from the majority, and stays up (node.stays-in-minority). Start the other nodes. "
                        + "If they are gone for good, run: actorphysics recover --all --dry-run");
                }

                CheckForRecovery();
                break;
            case Downing.Minority minority:
                // Akka's resolver acts only on the leader, so members that run it rely on this one.
                Down(
                    [.. minority.Side.Where(id => id != _self && !_responders.Contains(id) && !_rules.Missing.Contains(id, StringComparer.Ordinal)), _self],
                    "this member is cut off from the majority");
                break;
            case Downing.BrokenLink link when !_isCheckingGroups:
                _isCheckingGroups = true;
                (ActorSystem system, string[] kept) = (Context.System, [.. link.Kept.Select(id => $"{_members[id].Address.Host}:{_members[id].Address.Port}")]);
                _ = Task.Run(async () => !system.HasExtension<PhysicsNode>() || KeepsQuorums(await system.GetActorPhysics().GetStatusAsync().ConfigureAwait(false), kept))
                    .PipeTo(Self, success: isSpare => new GroupsChecked(link.Kept, isSpare), failure: _ => new GroupsChecked(link.Kept, IsSpare: false));
                break;
            default:
                break;
        }
    }

    private void OnGroupsChecked(GroupsChecked check)
    {
        _isCheckingGroups = false;
        if (check.IsSpare && _rules.Decide(BootClock.Read()) is Downing.BrokenLink link && link.Kept.SequenceEqual(check.Kept, StringComparer.Ordinal))
        {
            Down([_self], "its link to another member is broken, and its groups keep their quorums without it");
        }
        else if (!check.IsSpare && !_hasWarnedOfStaying)
        {
            _hasWarnedOfStaying = true;
            _log.Warning("This member's link to another is broken. It stays, because a group may need it for a quorum. No member can join or leave until the link works again");
        }
    }

    private void CheckForRecovery()
    {
        if (!_isCheckingRecovery)
        {
            _isCheckingRecovery = true;
            _ = Context.System.GetActorPhysics().AskCoreAsync<MonotonicTime?>((core, answer) => answer(core.ClusterRecoveredAt), stableAfter)
                .PipeTo(Self, success: at => new RecoveryChecked(at), failure: _ => new RecoveryChecked(RecoveredAt: null));
        }
    }

    /// <summary>A forced recovery is the operator's word that the members who were silent by then are gone for good.</summary>
    private void OnRecoveryChecked(MonotonicTime? recoveredAt)
    {
        _isCheckingRecovery = false;
        MonotonicTime now = BootClock.Read();
        if (recoveredAt is not { } at || _rules.Decide(now) is not Downing.Minority { IsExpelled: false } minority)
        {
            return;
        }

        ImmutableArray<string> lost =
            [.. _rules.Missing.Except(minority.Side, StringComparer.Ordinal).Where(id => WasSilentAt(id, at))];
        if (!lost.IsEmpty)
        {
            Down(lost, "an operator has recovered the cluster without them");
        }

        // An operator can be faster than Akka's failure detector, so a silence counts from a while before it was noticed.
        bool WasSilentAt(string member, MonotonicTime time) => _rules.SilenceOf(member, now) + DetectionMargin >= now.Since(time);
    }

    private void Down(ImmutableArray<string> members, string reason)
    {
        _log.Warning("The split-brain resolver downs [{0}]: {1}", string.Join(", ", members.Select(id => _members[id].Address)), reason);
        if (members.Contains(_self, StringComparer.Ordinal))
        {
            NodeExit.Of(Context.System).OnDowningItself(reason);
        }

        foreach (string id in members)
        {
            cluster.Down(_members[id].Address);
        }
    }

    private sealed class Tick : INoSerializationVerificationNeeded
    {
        public static Tick Instance { get; } = new();
    }

    private sealed record RecoveryChecked(MonotonicTime? RecoveredAt) : INoSerializationVerificationNeeded;

    private sealed record GroupsChecked(ImmutableArray<string> Kept, bool IsSpare) : INoSerializationVerificationNeeded;
}
