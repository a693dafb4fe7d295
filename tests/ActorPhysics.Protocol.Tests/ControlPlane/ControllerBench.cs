using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Sessions;

namespace ActorPhysics.Protocol.Tests.ControlPlane;

/// <summary>A config controller on its own: a test steps its inputs one by one and looks at what it asks for.</summary>
public abstract class ControllerBench(bool plans = false)
{
    private static readonly SpaceSettings Orders = new() { Name = "orders", Specification = "kv", InitialShards = 1 };
    private ulong _index;

    private protected ConfigController Controller { get; } = new(new ConfigPolicy { Plans = plans });

    private protected List<ConfigEffect> Effects { get; } = [];

    private protected MonotonicTime Now { get; private set; } = MonotonicTime.FromMilliseconds(1_000);

    private protected static GroupReport Led(GroupRecord group, ulong epoch) =>
        new(new LeaderEpoch(epoch), group.Configuration, IsCommitted: true, Keys: null, default, Load: 1);

    private protected static GroupConfiguration Anew(GroupRecord group, ulong incarnation, params NodeId[] nodes)
    {
        GroupConfiguration former = group.Configuration;
        Member[] members = [.. nodes.Select((node, place) => new Member(new ReplicaId(former.HighestReplica.Value + (ulong)place + 1), node, MemberRole.Voter))];
        ReplicaId[] voters = [.. members.Select(member => member.Replica)];
        QuorumRule rule = former.Quorums.IsAssigned ? new AssignedRule([.. voters], former.Quorums.MinInSync) : new MajorityRule([.. voters]);
        QuorumSystem quorums = QuorumSystem.TryCreate(rule, former.FailureModel, out _)!;
        return GroupConfiguration.Create(former.Group, new GroupIncarnation(incarnation), former.Epoch.Next, [.. members], quorums, former.FailureModel);
    }

    private protected ConfigState Founding(SpaceSettings? space = null)
    {
        ConfigState state = ConfigState.Empty;
        for (ulong id = 1; id <= 3; id++)
        {
            state = After(state, new RegisterNode(new NodeId(id), $"n{id}", $"n{id}:1", default, 1));
        }

        return After(state, new CreateSpace(space ?? Orders));
    }

    private protected ConfigState After(ConfigState state, ConfigCommand command)
    {
        var place = new CommandPlace(new Coordinate(new GroupId(1), new ConfigEpoch(1), new LeaderEpoch(1), new LogIndex(++_index)), EntryOrdinal.First);
        (ConfigState next, ConfigResult result) = state.Apply(command, place);
        Assert.Equal(ConfigOutcome.Done, result.Outcome);
        return next;
    }

    private protected void Report(NodeId node, params GroupReport[] led) =>
        Controller.Step(
            new ReportArrived(
                Now, new HostingReport(
                    node, $"n{node.Value}", $"n{node.Value}:1", default, 1, IsWhole: true, [.. led], [])), Effects);

    private protected void End(SendOrder order, OrderEnd end) => Controller.Step(new OrderEnded(Now, order.Number, new OrderOutcome(end)), Effects);

    private protected SendOrder[] OrdersAfter(TimeSpan time)
    {
        Effects.Clear();
        Now += time;
        Controller.Step(new TimeCame(Now, new LogTime((ulong)(Now.Microseconds / 1000))), Effects);
        Now += TimeSpan.FromMilliseconds(20);
        Controller.Step(new TimeCame(Now, new LogTime((ulong)(Now.Microseconds / 1000))), Effects);
        return Sent();
    }

    private protected SendOrder[] Sent() => [.. Effects.OfType<SendOrder>()];
}
