using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Simulation.Network;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Runs;
using ActorPhysics.Simulation.Storage;
using ActorPhysics.Wire.Causal;
using ActorPhysics.Wire.Protos.Causal;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Simulation.Causal;

/// <summary>
/// One seed of a causal space on shipped nodes under faults, then healed. The shipped rules of the config group decide the members, without consensus, so
/// that any disk may be lost at any time. Nodes learn of each decision late.
/// </summary>
internal sealed class CausalRun
{
    private const string Name = CausalClients.SpaceName;
    private static readonly TimeSpan FaultTime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan HealingTime = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromMilliseconds(400);

    private readonly SeededRandom _random;
    private readonly BareCluster _cluster;
    private readonly CausalWatcher _watcher;
    private readonly CausalClients _clients;
    private ConfigState _config = ConfigState.Empty;

    private CausalRun(ulong seed)
    {
        _random = new SeededRandom(seed);
        SimulationPlan plan = Swarm.Draw(seed) with
        {
            Group = new GroupShape(_random.Between(3, 5)),
            Disk = new DiskWeather(TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(_random.Pick([1, 30])), TimeSpan.FromMilliseconds(_random.Pick([5, 60]))),
            Network = new NetworkWeather(TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(_random.Pick([1, 1, 20])), _random.Pick([0, 20_000]), 0, Reorders: true, Encodes: false),
            Clients = new ClientPlan(_random.Between(2, 4), TimeSpan.FromMilliseconds(_random.Pick([100, 100, 15])), CallTimeout, CallTimeout, 0, 0, 0, 0),
        };
        _cluster = new BareCluster(CausalJudge.Invariant, plan, _random, options => options with { Config = options.Config with { Group = GroupShape.Group } })
        {
            ClockSpread = TimeSpan.FromSeconds(20),
            LongestFault = FaultTime / 2,
        };
        _cluster.Cluster.Watchers.Add(_watcher = new CausalWatcher(_cluster.Cluster, _random, _cluster.Report, _cluster.Count));
        _clients = new CausalClients(_cluster.Clients, plan.Clients, _random, _watcher.Judge)
        {
            MayBegin = () => !_cluster.Cluster.Network.IsHealed,
            NodeFor = session => Sites[_random.OneIn(3) ? _random.Below(Sites.Length) : session % Sites.Length] is { Replica: not null } site ? site.Node : null,
        };
        Array.ForEach(Sites, site => Decide(new RegisterNode(site.Node, $"n{site.Node.Value}", SimulatedSettings.AddressOf(site.Node).ToString(), new ZoneName(""), Weight: 1)));
        Decide(new CreateSpace(SpaceSettings.Causal(Name, _random.Between(2, Math.Min(Sites.Length, 4)))));
    }

    private CausalSite[] Sites => _watcher.Sites;

    private CausalSpaceRecord Space => _config.FindCausal(Name)!;

    /// <summary>Every request is answered, and all members have the same events, stable and trimmed.</summary>
    private bool IsSettled => _clients.Pending == 0 && _watcher.AreEqual(Space) && _watcher.MembersOf(Space).All(IsTrimmed);

    public static SimulationResult Execute(ulong seed)
    {
        var run = new CausalRun(seed);
        (CausalJudge judge, CausalClients clients) = (run._watcher.Judge, run._clients);
        run._cluster.Play(() =>
        {
            run.Disturb();
            run.Heal();
        });
        Array.ForEach([.. clients.Acknowledged.Select(each => $"{each.Update.Operation} {each.Update.Type}".TrimEnd()).Distinct(StringComparer.Ordinal)], run._cluster.Count);
        return run._cluster.Conclude(judge.Hash, judge.Messages, judge.Events, elections: 0, (clients.Ok, clients.Failed, clients.Unknown));
    }

    private bool IsTrimmed(CausalSite member) => member.Replica is { History: var history } replica
        && replica.Stability?.Stable.Count == history.Seen.Count && history.Log.Bytes <= _watcher.Bounds.MinLogBytes
        && DiskOf(member).Records.Sum(record => record.Payload.Length) <= Math.Max(_watcher.Bounds.CheckpointBytes, member.Driver!.Storage.CheckpointBytes);

    private SimulatedDisk DiskOf(CausalSite site) => site.Machine.Disk.Of(new(Space.Group, new ReplicaId(site.Node.Value)));

    private void Disturb()
    {
        Array.ForEach(Sites, site => _cluster.Start(site.Machine));
        Array.ForEach(Sites, Announce);
        _cluster.After(Poll, Tend);
        for (int client = 0; client < _cluster.Cluster.Plan.Clients.Count; client++)
        {
            _clients.AddClient();
        }

        _cluster.PlanFaults(FaultKinds(), Sites, _random.Between(2, 20), FaultTime);
        _cluster.RunUntil(() => _cluster.Events.Now.SinceBeginning > FaultTime, Poll);
    }

    private void Heal()
    {
        _cluster.Heal();
        _cluster.RunUntil(() => IsSettled || _cluster.Events.Now.SinceBeginning > FaultTime + HealingTime, Poll);
        if (_cluster.IsClean && !IsSettled)
        {
            _cluster.Report(Symptom.LeftBehind, $"after healing {_watcher.Describe(Space)}; {_clients.Pending} requests pending");
        }
        else if (_cluster.IsClean)
        {
            _watcher.Judge.Converged(_watcher.MembersOf(Space));
            _clients.Check();
        }
    }

    private (string Name, Action<CausalSite> Inject)[] FaultKinds() =>
    [
        ("crash", site => _cluster.Restart(site.Machine, _random.OneIn(2) ? site.BackUp : null)),
        ("partition", site => _cluster.CutForAWhile(_cluster.LinksOf(site.Machine))),
        ("one-way-cut", site => _cluster.CutForAWhile([(site.Machine.Index, _random.Below(Sites.Length))])),
        ("restore", site => _cluster.Restart(site.Machine, site.Restore)),
        ("wipe", Wipe),
        ("lost-journal", site => Harm(site, DiskOf(site).LoseJournal)),
        ("lost-snapshots", site => Harm(site, () => DiskOf(site).Snapshots.CopyFrom(new SimulatedSnapshots()))),
        ("lost-registry", site => Harm(site, site.Machine.Disk.LoseRegistry)),
        ("damage", site => Harm(site, () => _ = _random.OneIn(2) ? DiskOf(site).Snapshots.DamageNewest() : DiskOf(site).Damage(_random, misdirected: false, alsoGuarded: false))),
        ("failed-sync", site => site.Machine.Condition.FailsNextSync = true),
        ("disk-full", site => _cluster.ForAWhile(isFull => site.Machine.Condition.IsFull = DiskOf(site).Snapshots.FailsWrites = isFull)),
        ("add", site => Decide(new ChangeCausalMember(Name, (Array.Find(Sites, other => !Space.IsServedBy(other.Node)) ?? site).Node, CausalMemberChange.Add))),
        ("leave", site => Decide(new ChangeCausalMember(Name, site.Node, CausalMemberChange.Leave))),
        ("remove", site => Decide(new ChangeCausalMember(Name, site.Node, CausalMemberChange.Remove))),
    ];

    private void Wipe(CausalSite site) => Harm(site, () => site.Machine.Restore(new NodeDisk(site.Machine.Condition)));

    private void Harm(CausalSite site, Action harm)
    {
        _cluster.Restart(site.Machine, harm);
        site.IsHarmed = true;
    }

    private void Decide(ConfigCommand command) => _config = _config.Apply(command, default).Next;

    private void Tend()
    {
        _cluster.After(Poll, Tend);
        Array.ForEach(Array.FindAll(Sites, _ => _random.OneIn(2)), Announce);

        // The only replica refuses to start from damaged data.
        Array.ForEach(Array.FindAll(Sites, site => site is { IsHarmed: true, Hosted: { StoppedBecause: not null, IsRemoved: false } } && _cluster.Cluster.Network.IsHealed), Wipe);
    }

    /// <summary>As the config leader's node does.</summary>
    private void Announce(CausalSite site)
    {
        byte[] request = new CausalRequest { Announce = new Announce { Spaces = { CausalCodec.ToMessage(Space) } } }.ToByteArray();
        site.Machine.Order(default, RequestKind.Causal, request, answer =>
        {
            if (answer.IsDone && AnnounceReply.Parser.ParseFrom(answer.Result.Span).HandedOver is [var left])
            {
                Decide(new ChangeCausalMember(Name, site.Node, CausalMemberChange.Remove, left.Version));
            }
        });
    }
}
