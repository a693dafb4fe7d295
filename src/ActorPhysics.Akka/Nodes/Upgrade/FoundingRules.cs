using System.Collections.Concurrent;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas.Ports;
using Akka.Actor;

namespace ActorPhysics.Akka.Nodes.Upgrade;

/// <summary>
/// Finds out whether a group has the quorum rule and failure model of its settings. Release 0.2.0 and earlier ignored them, and such a group keeps its
/// majorities. The replica is not opened until the rule is known. docs/design/identity.md has the argument.
/// </summary>
internal sealed class FoundingRules(NodeOptions options)
{
    private const int RoundsUntilWarning = 10;
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    // The groups whose settings are not the default.
    private readonly ConcurrentDictionary<GroupId, RuleInForce> _rules = new(
        options.Groups.Where(group => group is { IsByzantine: false } and not { Quorum.Kind: QuorumKind.Majority, FailureModel: GroupFailureModel.CrashRecovery })
            .Select(group => KeyValuePair.Create(group.Id, RuleInForce.Unknown)));

    /// <summary>Callable from any thread. While the rule is unknown, that of the settings.</summary>
    public GroupConfiguration FoundingOf(GroupSettings group) => GroupPlan.FoundingOf(
        options,
        _rules.GetValueOrDefault(group.Id) == RuleInForce.Majority
            ? group with { Quorum = NodeOptions.Default().Groups[0].Quorum, FailureModel = GroupFailureModel.CrashRecovery }
            : group);

    /// <summary>What to tell others of a group that has a replica here.</summary>
    public RuleInForce Of(GroupId group) => _rules.GetValueOrDefault(group, RuleInForce.Majority);

    /// <summary>Call on the loop, before any replica is added.</summary>
    /// <returns>For each group, a task that says whether its rule was known after the first look.</returns>
    public Dictionary<GroupId, Task<bool>> Start(NodeCore node, NodeRoster roster)
    {
        var residents = node.Replicas.Residents.ToDictionary(resident => resident.Group.Id, resident => resident.Replica);
        return node.Origins.All.Where(origin => _rules.ContainsKey(origin.Id)).ToDictionary(
            origin => origin.Id, origin => new Inquiry(this, origin, residents.GetValueOrDefault(origin.Id), node, roster).Start());
    }

    /// <summary>The rule that the nodes' answers allow; <see cref="RuleInForce.Unknown"/> if none yet.</summary>
    /// <param name="answers">By node, this one included.</param>
    internal static RuleInForce Decide(IEnumerable<NodeId> founders, IReadOnlyDictionary<NodeId, RuleInForce> answers) =>
        (answers.Values.Contains(RuleInForce.Majority), answers.Values.Contains(RuleInForce.Configured)) switch
        {
            (true, false) => RuleInForce.Majority,
            (false, true) => RuleInForce.Configured,
            (false, false) when founders.All(founder => answers.GetValueOrDefault(founder) == RuleInForce.Unfounded) => RuleInForce.Configured,
            _ => RuleInForce.Unknown,
        };

    /// <summary>An earlier release also reports no replica while it starts, so that answer proves nothing.</summary>
    internal static RuleInForce RuleIn(ReplicaPicture picture, GroupIncarnation incarnation) =>
        picture.Configuration is { } running && running.Incarnation != incarnation ? RuleInForce.Unknown
        : picture.Rule != RuleInForce.NotSaid ? picture.Rule
        : picture.Replica.IsNone ? RuleInForce.Unknown
        : RuleInForce.Majority;

    private static RuleInForce RuleIn(StoredFounding stored, bool hasRun) => stored switch
    {
        { Founding: { Quorums.Rule: MajorityRule or AssignedRule, FailureModel: CrashRecovery } } => RuleInForce.Majority,
        { Founding: not null } => RuleInForce.Configured,
        { IsDamaged: true } => RuleInForce.Unknown,

        // Release 0.1.0 did not store the founding.
        { IsUsed: true } => RuleInForce.Majority,
        _ => hasRun ? RuleInForce.Unknown : RuleInForce.Unfounded,
    };

    /// <summary>Reads the group's journal, and then asks the other nodes until they decide it. Runs on the loop.</summary>
    /// <param name="replica">The group's replica on this node, if it has one.</param>
    private sealed class Inquiry(FoundingRules rules, GroupOrigin group, ReplicaId replica, NodeCore node, NodeRoster roster) : ITimerTarget, ILoopWork
    {
        private readonly TaskCompletionSource<bool> _firstLook = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private Dictionary<NodeId, RuleInForce> _answers = [];
        private bool _hasRead;
        private int _rounds;

        private IEnumerable<NodeId> Founders => group.Founding.Members.Select(member => member.Node);

        public Task<bool> Start()
        {
            group.IsPending = true;
            Read();
            return _firstLook.Task;
        }

        public void TimerFired(TimerHandle timer, ulong tag) => (_hasRead ? Ask : (Action)Read)();

        void ILoopWork.RunOnLoop()
        {
            _answers[node.Id] = rules.Of(group.Id);
            if (Decide(Founders, _answers) is var rule and not RuleInForce.Unknown)
            {
                Settle(rule);
                return;
            }

            IEnumerable<NodeId> silent = Founders.Where(founder => _answers.GetValueOrDefault(founder) != RuleInForce.Unfounded);
            Retry(++_rounds != RoundsUntilWarning ? null
                : _answers.ContainsValue(RuleInForce.Majority) ? "its members run with different quorum rules. Give it the 'quorum' and 'failure-model' of its founding on every node"
                : $"no node has said which quorum rule it runs with. A new group with this rule starts once all its members run; it waits for {string.Join(", ", silent)}");
        }

        private void Read()
        {
            RuleInForce stored = RuleInForce.Unknown;
            node.RunBlocking(ReadJournal, fault =>
            {
                _hasRead = fault is null;
                if (fault is not null)
                {
                    Retry($"its journal cannot be read: {fault.Message}");
                }
                else if (stored is RuleInForce.Majority or RuleInForce.Configured)
                {
                    Settle(stored);
                }
                else
                {
                    rules._rules[group.Id] = replica == group.FounderOn(node.Id) ? stored : RuleInForce.Unknown;
                    Ask();
                }
            });

            void ReadJournal()
            {
                if (!replica.IsNone)
                {
                    var stream = new JournalStreamId(group.Id, replica);
                    using ReplicaStorage storage = node.Ports.Replicas.Open(stream);
                    stored = RuleIn(StoredFounding.Read(storage.Journal, stream), BirthRecorder.HasRun(node, stream));
                }
            }
        }

        private void Ask() => _ = CollectAsync([.. roster.Nodes.Where(known => known.Node != node.Id).Select(known => AskAsync(known.Node, roster.ActorOf(known.Node)!))]);

        private async Task CollectAsync(Task<KeyValuePair<NodeId, RuleInForce>>[] asked)
        {
            _answers = new(await Task.WhenAll(asked).ConfigureAwait(false));
            node.Loop.Post(this);
        }

        private async Task<KeyValuePair<NodeId, RuleInForce>> AskAsync(NodeId peer, IActorRef actor)
        {
            try
            {
                ReplicaPicture picture = await actor.Ask<ReplicaPicture>(new AskReplica(group.Id), AskTimeout).ConfigureAwait(false);
                return new(peer, picture.Node == peer ? RuleIn(picture, group.Founding.Incarnation) : RuleInForce.Unknown);
            }
            catch (Exception)
            {
                return new(peer, RuleInForce.Unknown);
            }
        }

        private void Retry(string? warning)
        {
            if (warning is not null)
            {
                NodeLog.Recovery(node.Logger, $"group '{group.Name}' has not started: {warning}");
            }

            _firstLook.TrySetResult(false);
            node.Loop.SetTimer(node.Loop.Now + (_hasRead && _rounds < RoundsUntilWarning ? Pause : AskTimeout), this, tag: 0);
        }

        private void Settle(RuleInForce rule)
        {
            if (rule == RuleInForce.Majority)
            {
                NodeLog.Recovery(node.Logger, $"group '{group.Name}' was founded with majorities and crash-recovery, and keeps them: its 'quorum' and 'failure-model' are ignored");
            }

            rules._rules[group.Id] = rule;
            (group.Founding, group.IsPending) = (rules.FoundingOf(node.Options.Groups.First(each => each.Id == group.Id)), false);
            node.Replicas.Find(group.Id)?.Open();
            _firstLook.TrySetResult(true);
        }
    }
}
