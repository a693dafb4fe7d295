using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Nodes.Diagnostics;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Tests.Diagnostics;

public sealed class ClusterDiagnosisTests
{
    private static readonly GroupId Main = new(1);
    private static readonly GroupConfiguration Three = Configuration(1, 1, 2, 3);
    private static readonly NodeEvidence Linked = new(TimeSpan.FromMilliseconds(600), []);

    private static readonly Dictionary<string, (string Title, NodeStatus[] Answers)> Proven = new()
    {
        ["node n3 at"] = ("Node down or unreachable", [Node(1), Node(2)]),
        ["disk of n3 is full"] = ("Disk full", With(Node(3) with { DiskShortage = "no room" })),
        ["next runs on n3"] = ("Mixed versions", With(Node(3) with { Software = "next" })),
        ["older build) runs on n3"] = ("Mixed versions", With(Node(3) with { Evidence = null })),
        ["machine version 2 runs on n3"] = ("Mixed versions", With(Node(3, edit: group => group with { SupportedMachineVersion = 2 }))),
        ["expires in 3 d"] = ("Certificate expiring", With(Node(3) with { Evidence = Linked with { Certificate = ("CN=n3", TimeSpan.FromDays(3)) } })),
        ["StateMachineTotal"] = ("Replica stopped", With(Node(3, own: own => own with { StoppedBecause = "Invariant StateMachineTotal is broken" }))),
        ["epoch 5 had two leaders"] = ("Split brain", With(Node(3, evidence: new() { Leaders = [(new(5), new(3))] }))),
        ["committed index 50"] = ("Phantom commit", With(Node(3, evidence: new() { Runs = Runs((1, 1)) }))),
        ["differ before it, at index 40"] = ("Resurrected history", With(Node(3, own: own => own with { Committed = new(9) }, evidence: new() { Runs = Runs((1, 1), (2, 40), (5, 50)) }))),
        ["later leader n1 ends at 100"] = ("Data loss on recovery", With(Node(3, end: 120, edit: group => group with { LeaderEpoch = new(4) }))),
        ["digest 0000000000000008 on n3"] = ("Data loss on recovery", With(Node(3, evidence: new() { Digests = [new(8, new(90))] }))),
        ["without a joint"] = ("Reconfiguration split brain", With(Node(3, evidence: new() { Configurations = [Three, Configuration(2, 3, 4, 5)] }))),
    };

    private static readonly Dictionary<string, (string Title, NodeStatus[] Answers)> Lasting = new()
    {
        ["no leader has a quorum"] = ("No progress", With(Node(1, own: own => own with { Role = ReplicaRole.Candidate }))),
        ["commits nothing after 100"] = ("No progress", With(Node(1, own: own => own with { Appended = new(101), Durable = new(101) }))),
        ["n3 stays at applied index 60"] = ("No progress", With(Node(3, end: 60))),
        ["sends it no snapshot"] = ("Trim cliff", With(Node(3, end: 10))),
        ["log of n3 ends at index 10"] = ("Follower over the cliff", With(Node(1, evidence: new() { Reseeding = [new(3)] }), Node(3, end: 10))),
        ["n1 and n3 both answer"] = ("Network partition", With(Node(3, end: 60) with { Evidence = Linked with { Unlinked = [new(1)] } })),
        ["took 400 ms"] = ("Slow disk", With(Node(3) with { Evidence = Linked with { SlowWrite = TimeSpan.FromMilliseconds(400) } })),
        ["journal stays at 70"] = ("Slow disk", With(Node(3, own: own => own with { Durable = new(70) }))),
        ["r3 on n3 is not hosted"] = ("Member missing", With(Node(3) with { Groups = [] })),
        ["n2 has not confirmed 4"] = ("Stability held back", With(Node(1) with { Evidence = Linked with { Causal = [new(new(9), "carts", "", 10, [(new(2), 4, false)])] } })),
        ["stage Carrying"] = ("Handoff stuck", With(Node(1, evidence: new() { Handoffs = [(Main, new(7), "Carrying")] }))),
        ["holds its keys"] = ("Transaction stuck", With(Node(1, edit: group => group with { Transactions = [new(default, PartState.Prepared, default, [])] }))),
    };

    public static TheoryData<string> ProvenCases => [.. Proven.Keys];

    public static TheoryData<string> LastingCases => [.. Lasting.Keys];

    [Theory]
    [MemberData(nameof(ProvenCases))]
    public void One_survey_proves(string evidence) => AssertFinds(Proven[evidence].Title, evidence, Watch(1, _ => Proven[evidence].Answers));

    [Theory]
    [MemberData(nameof(LastingCases))]
    public void What_may_pass_is_reported_only_if_it_lasts(string evidence)
    {
        (string title, NodeStatus[] answers) = Lasting[evidence];
        ClusterDiagnosis early = Watch(4, _ => answers);

        Assert.True(early is { Findings: [], IsConclusive: false });
        Assert.Empty(early.With(new Survey(TimeSpan.FromHours(1), TimeSpan.FromHours(1), answers)).Findings);
        Assert.Empty(Watch(20, second => second % 4 == 0 ? With() : answers).Findings);
        AssertFinds(title, evidence, Watch(16, _ => answers));
    }

    [Fact]
    public void An_idle_cluster_needs_one_survey() => Assert.True(Watch(1, _ => With()) is { Findings: [], IsConclusive: true });

    [Theory]
    [InlineData(2)]
    [InlineData(30)]
    public void A_lagging_follower_that_moves_is_no_finding(int surveys) =>
        Assert.True(Watch(surveys, second => With(Node(3, end: 60 + (ulong)second))) is { Findings: [], IsConclusive: true });

    [Fact]
    public void An_uncommitted_tail_of_an_old_epoch_is_no_finding() =>
        Assert.Empty(Watch(1, _ => With(Node(3, own: own => own with { Committed = new(49) }, evidence: new() { Runs = Runs((1, 1)) }))).Findings);

    [Fact]
    public void A_lost_quorum_names_the_members_that_it_lacks()
    {
        Finding lost = Assert.Single(Watch(1, _ => [Node(1)]).Findings, finding => finding.Group == Main);
        Assert.EndsWith("lacks 1 member(s): r2 on n2 does not answer, r3 on n3 does not answer.", lost.Evidence, StringComparison.Ordinal);
    }

    [Fact]
    public void A_broken_invariant_has_the_class_that_the_simulator_gives_it() => Assert.Equal(
        FailureClass.TrimCliff, Watch(1, _ => With(Node(3, own: own => own with { StoppedBecause = new Core.InvariantViolationException("TrimSafety", "").Message }))).Findings[0].Class);

    [Fact]
    public void Health_reports_full_disks()
    {
        static NodeStatus Full(ulong id) => Node(id) with { DiskShortage = "no room" };

        Assert.Equal(HealthLevel.Degraded, Health.OfNode(Full(3)).Level);
        Assert.Equal(HealthLevel.Degraded, Health.OfCluster(With(Full(3))).Level);
        Assert.Equal(HealthLevel.Unhealthy, Health.OfCluster(With(Full(2), Full(3))).Level);
    }

    private static void AssertFinds(string title, string evidence, ClusterDiagnosis diagnosis)
    {
        Finding finding = Assert.Single(diagnosis.Findings);
        Assert.Equal(title, finding.Title);
        Assert.Contains(evidence, finding.Evidence, StringComparison.Ordinal);
    }

    private static ClusterDiagnosis Watch(int seconds, Func<int, NodeStatus[]> answersAt) => Enumerable.Range(0, seconds).Aggregate(ClusterDiagnosis.Empty, (diagnosis, second) =>
        diagnosis.With(new Survey(TimeSpan.FromSeconds(second), TimeSpan.FromSeconds(second), [.. answersAt(second).Select(StatusMapping.ToMessage).Select(StatusMapping.FromMessage)])));

    private static NodeStatus[] With(params NodeStatus[] changed) => [.. changed.UnionBy([Node(1), Node(2), Node(3)], status => status.Node)];

    /// <summary>A healthy member. Node 1 leads epoch 5, which began at index 50, and has trimmed through 20.</summary>
    private static NodeStatus Node(ulong id, ulong end = 100, Func<ReplicaStatus, ReplicaStatus>? own = null, Func<GroupStatus, GroupStatus>? edit = null, ReplicaEvidence? evidence = null)
    {
        var at = new LogIndex(end);
        var replica = new ReplicaStatus(new(id), new(id), id == 1 ? ReplicaRole.Leader : ReplicaRole.Follower, IsLocal: true, at, at, at, at, new(end / 5), at, 0, null, "");
        var group = new GroupStatus(Main, Three.Incarnation, "main", Three.Epoch, new(5), new(1), new(1), "", [own?.Invoke(replica) ?? replica])
        {
            Configuration = Three,
            SupportedMachineVersion = 1,
            Evidence = evidence ?? new() { Runs = Runs((1, 1), (5, 50)), Leaders = [(new(5), new(1))], Digests = [new(7, new(90))] },
        };
        return new NodeStatus(new(id), default, default, "this", [edit?.Invoke(group) ?? group])
        {
            Nodes = [.. Three.Members.Select(member => new ClusterNodeStatus(member.Node, member.Node.ToString(), "address"))],
            Evidence = Linked,
        };
    }

    private static EpochRuns Runs(params (ulong Epoch, ulong First)[] runs) => runs.Aggregate(EpochRuns.Empty, (all, run) => all.With(new LogPosition(new(run.Epoch), new(run.First))));

    private static GroupConfiguration Configuration(ulong epoch, params ulong[] voters) => GroupConfiguration.Create(
        Main, new(1), new(epoch), [.. voters.Select(id => new Member(new(id), new(id), MemberRole.Voter))], QuorumSystem.Majority([.. voters.Select(id => new ReplicaId(id))]), CrashRecovery.Instance);
}
