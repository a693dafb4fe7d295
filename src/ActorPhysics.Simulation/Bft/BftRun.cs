using System.Text.Json;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Simulation.Network;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Runs;
using ActorPhysics.Simulation.Storage;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.Bft;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Bft;

/// <summary>One seed of a Byzantine group on shipped nodes, with faulty members, crashes and partitions. Then the network heals, and every client must be served while the lies go on.</summary>
internal sealed class BftRun
{
    internal static readonly TimeSpan ClockSpread = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan FaultTime = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan HealingTime = TimeSpan.FromSeconds(120);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(100);

    private readonly BareCluster _cluster;
    private readonly BftClient[] _clients;
    private readonly BftOperator? _operator;

    // While set, commit votes reach this member alone, and no certified block travels. That leaves locks for a view change to carry.
    private NodeId? _soleCommitter;
    private RivalLocks? _rivalLocks;

    private BftRun(ulong seed, int? faulty)
    {
        Random = new SeededRandom(seed);
        int members = faulty is null && Random.OneIn(8) ? Random.Pick([5, 7]) : BftGroup.MinMembers;
        Group = SimulatedKeys.GroupOf(GroupShape.Group, members);
        bool forgets = faulty is null && Random.OneIn(4);

        // The leaders of the first views get to do the most harm.
        NodeId[] bad = [.. Group.Members.OrderBy(member => Random.Below(4 * (int)member.Value)).Take(faulty ?? Group.Faults)];
        Lies[] drawn = bad is [] || (faulty is null && !forgets && Random.OneIn(12)) ? [] : DrawLies(needsTwins: forgets && Random.OneIn(2));
        SimulationPlan plan = Swarm.Draw(seed) with
        {
            Group = new GroupShape(members, Spares: drawn.Contains(Lies.Twins) ? bad.Length : 0),
            Options = new LineOptions { HeartbeatInterval = Poll / 2, ElectionTimeoutMinimum = 2 * Poll, ElectionTimeoutMaximum = 3 * Poll },
            MaximumIntakeBatchBytes = Random.Pick([200, 4000]),
            Disk = new DiskWeather(TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(Random.Pick([1, 15])), TimeSpan.FromMilliseconds(Random.Pick([2, 30]))),
            Network = new NetworkWeather(TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(Random.Pick([1, 15])), Random.Pick([0, 30_000]), 0, Reorders: Random.OneIn(2), Encodes: false),
        };
        (int checkpointBytes, int chunkBytes) = (Random.Pick([1000, 2500, 100_000]), Random.Pick([200, 4000]));
        _cluster = new BareCluster(BftJudge.Invariant, plan, Random, options => BftWatcher.Configure(options, Group, checkpointBytes, chunkBytes))
        {
            ClockSpread = ClockSpread,
            LongestFault = FaultTime / 2,
        };
        Array.ForEach(drawn, lie => Count(JsonNamingPolicy.KebabCaseLower.ConvertName(lie.ToString())));
        Sites = DrawSites(bad, drawn.Aggregate(Lies.None, (all, lie) => all | lie));
        Judge = new BftJudge(Group, Sites, bad.Length, Events, _cluster.Report);
        _cluster.Cluster.Watchers.Add(new BftWatcher(Group, Sites, Judge) { Carry = Send });
        _clients = [.. Enumerable.Range(0, Random.Between(2, 3)).Select(number => new BftClient(this, number))];
        BftSite? tended = forgets ? Random.Pick(Array.FindAll(Sites, site => !site.IsFaulty)) : Array.Find(Sites, site => site is { IsFaulty: true, Liar: null });
        _operator = tended is null ? null : new BftOperator(this, tended);
    }

    internal EventQueue Events => _cluster.Events;

    internal SeededRandom Random { get; }

    internal BftGroup Group { get; }

    internal SimulatedNetwork Network => _cluster.Cluster.Network;

    /// <summary>One for each member, then the twins.</summary>
    internal BftSite[] Sites { get; }

    internal BftJudge Judge { get; }

    /// <summary>The liars follow the protocol, and the second twins are cut off. A key change needs a quorum without the member that lost its storage.</summary>
    internal bool IsTruce { get; private set; }

    internal LogTime WallTime => Judge.WallTime;

    /// <summary>A client signed it long before the run.</summary>
    internal SignedRequest AncientRequest =>
        Group.SignRequest(SimulatedKeys.Client, new LogTime(1), default, SimulatedKeys.SignerOf(SimulatedKeys.Client));

    private bool IsClean => _cluster.IsClean;

    /// <param name="faulty">How many of four members lie; null for as many as a group of four to seven tolerates.</param>
    public static SimulationResult Execute(ulong seed, int? faulty = null)
    {
        var run = new BftRun(seed, faulty);
        run._cluster.Play(() =>
        {
            run.Disturb();
            run.Heal(mustProgress: !(faulty > run.Group.Faults));
        });
        if (run.IsClean)
        {
            run.Judge.Conclude();
        }

        int elections = (int)run.Sites.Max(site => site.DurableView) - 1;
        return run._cluster.Conclude(run.Judge.Hash, run.Judge.Messages, run.Judge.Committed, elections, (run._clients.Sum(client => client.Completed), 0, 0));
    }

    internal void After(TimeSpan delay, Action happen) => _cluster.After(delay, happen);

    internal void Count(string fault) => _cluster.Count(fault);

    internal void Restart(BftSite site, Action? whileDown = null) => _cluster.Restart(site.Machine, whileDown);

    /// <summary>Sends a client's request to one member.</summary>
    /// <param name="reply">Gets each signed reply. A liar may send several.</param>
    internal void Submit(BftSite site, SignedRequest request, Action<byte[]> reply)
    {
        if (LiarAt(site)?.Ignores(request) != true)
        {
            _cluster.Clients.Ask(site.Machine, RequestOf(BftCodec.Encode(new BftMessage.Request(request))), answer =>
            {
                if (answer?.Read().Outcome == ResponseOutcome.Ok)
                {
                    byte[] signed = answer.Read().Result.ToArray();
                    Array.ForEach(LiarAt(site)?.Replies(request, signed) ?? [signed], reply);
                }
            });
        }
    }

    private Liar? LiarAt(BftSite site) => IsTruce ? null : site.Liar;

    private ClientRequest RequestOf(byte[] message) => new() { Group = Group.Id, Kind = RequestKind.Byzantine, Operation = message };

    private bool Suppresses(BftMessage message, NodeId to) =>
        (!Network.IsHealed && _rivalLocks?.Drops(message, to) == true)
        || (_soleCommitter is { } sole && to != sole && message is BftMessage.Blocks or BftMessage.Votes { Items: [{ Statement.Kind: StatementKind.Commit }] });

    private void Send(BftSite from, NodeId peer, BftMessage message, byte[] encoded)
    {
        foreach (byte[] sent in Suppresses(message, peer) ? [] : LiarAt(from)?.Rewrite(peer, message, encoded) ?? [encoded])
        {
            foreach (BftSite to in Sites)
            {
                if (to.Node == peer && (IsTruce ? Math.Max(from.Index, to.Index) < Group.Members.Length : from.Side == to.Side || !(from.IsTwin || to.IsTwin)))
                {
                    Carry(from.Machine.Process!, to, sent);
                }
            }
        }
    }

    private void Carry(NodeProcess sender, BftSite to, byte[] message) => _cluster.Cluster.Post(sender.Node, to.Machine, receiver =>
    {
        if (LiarAt(to)?.Ignores(message) != true)
        {
            receiver.Network.AcceptFromPeer(sender, ProcessNetwork.Encode(RequestOf(message)));
            to.Liar?.KeepVoting();
        }
    });

    private Lies[] DrawLies(bool needsTwins) => [.. Enum.GetValues<Lies>().Skip(1).Where(lie => Random.Below(5) < 2 || (needsTwins && lie == Lies.Twins)).DefaultIfEmpty(Lies.Twins)];

    private BftSite[] DrawSites(NodeId[] bad, Lies lies)
    {
        foreach ((SimulatedNode twin, NodeId member) in _cluster.Cluster.Nodes.Skip(Group.Members.Length).Zip(bad))
        {
            twin.Node = member;
        }

        BftSite[] sites = [.. _cluster.Cluster.Nodes.Select(node => new BftSite(node, Group.Id, bad.Contains(node.Node)))];
        foreach (BftSite site in sites)
        {
            site.Liar = site.IsFaulty && lies != Lies.None ? new Liar(this, site, lies) : null;
            site.IsTwin = site.IsFaulty && lies.HasFlag(Lies.Twins);
            site.Side = site.IsTwin ? site.Index >= Group.Members.Length : Random.OneIn(2);
        }

        return sites;
    }

    private void Disturb()
    {
        Array.ForEach(Sites, site => _cluster.Start(site.Machine));
        Array.ForEach(_clients, client => client.Next());
        _cluster.PlanFaults(FaultKinds(), Sites, Random.Between(1, 10), FaultTime);
        if (_operator is { Site.IsFaulty: false } && Random.OneIn(2))
        {
            Count("wipe-in-split");
            After(Random.Between(FaultTime / 8, FaultTime), () => WipeInSplit(_operator));
        }

        if (Random.OneIn(4))
        {
            // Cut off until the healing, it falls behind the checkpoints.
            Count("long-partition");
            _cluster.Cut(_cluster.LinksOf(Random.Pick(Sites).Machine));
        }

        bool hasRivalLocks = Random.OneIn(4);
        if (hasRivalLocks)
        {
            Count("rival-locks");
            After(Random.Between(TimeSpan.Zero, FaultTime), () => _rivalLocks = new RivalLocks(Group, Random));
        }

        // A loss may follow its fault by a while, and needs time to do harm. So do two view changes.
        TimeSpan end = _operator is null && !hasRivalLocks ? FaultTime : 2.5 * FaultTime;
        _cluster.RunUntil(() => Events.Now.SinceBeginning > end, Poll);
    }

    private void Heal(bool mustProgress)
    {
        _cluster.Heal();
        if (_operator is { Site: { IsFaulty: false, HasForgotten: true } lost })
        {
            // The restarts clear the false votes that hide a liar's true ones.
            IsTruce = true;
            Array.ForEach(Sites, site => Restart(site));
            _operator.ReplaceKey();
            Await(Symptom.Unanswered, "a key is not replaced", () => !lost.HasForgotten);
            IsTruce = false;
        }

        int[] before = [.. _clients.Select(client => client.Completed)];
        if (mustProgress && Await(Symptom.Unanswered, "a client is not served", () => _clients.Zip(before).All(each => each.First.Completed >= each.Second + 2)))
        {
            Array.ForEach(_clients, client => client.IsStopped = true);
            ulong committed = (ulong)Judge.Committed;
            Await(Symptom.LeftBehind, "a member stays behind", () => Sites.All(site => site.Liar is not null || site.Driver?.Boundaries.Applied.Value >= committed));
        }
    }

    private bool Await(Symptom symptom, string failure, Func<bool> condition)
    {
        WorldTime deadline = Events.Now + HealingTime;
        _cluster.RunUntil(() => condition() || deadline <= Events.Now, Poll);
        if (IsClean && !condition())
        {
            Judge.Report(symptom, $"after healing {failure}: {Judge.Describe()}");
        }

        return IsClean;
    }

    private List<(string Name, Action<BftSite> Inject)> FaultKinds()
    {
        List<(string Name, Action<BftSite> Inject)> kinds =
        [
            ("crash", site => Restart(site)),
            ("crash-all", _ => Array.ForEach(Sites, site => Restart(site))),
            ("partition", site => _cluster.CutForAWhile(_cluster.LinksOf(site.Machine))),
            ("split", _ => _cluster.CutForAWhile(LinksBetweenSides())),
            ("one-way-cut", site => _cluster.CutForAWhile([(site.Index, Random.Below(Sites.Length))])),
            ("change-of-side", site => site.Side ^= !site.IsTwin),
            ("lost-commits", site => _cluster.ForAWhile(isOn => _soleCommitter = !isOn ? null : Random.OneIn(2) ? site.Node : default(NodeId))),
            ("failed-sync", site => site.Machine.Condition.FailsNextSync = true),
            ("disk-full", site => _cluster.ForAWhile(isFull => site.Machine.Condition.IsFull = site.Disk.Snapshots.FailsWrites = isFull)),
        ];
        if (_operator is { Site: var tended })
        {
            kinds.InsertRange(0, [("wipe", _ => _operator.Wipe()), ("replace-key", _ => _operator.ReplaceKey())]);
            kinds.Add(("lost-journal", _ => _operator.LoseJournal()));
            kinds.Add(("damaged-journal", _ => _operator.DamageJournal()));
            kinds.Add(("damaged-snapshot", _ => Restart(tended, () => tended.Disk.Snapshots.DamageNewest())));
            kinds.AddRange(tended.IsFaulty ? [("old-copy", _ => _operator.RestoreOldCopy())] : []);
        }

        return kinds;
    }

    /// <summary>The member votes on one side of a split, and comes back empty on the other.</summary>
    private void WipeInSplit(BftOperator @operator)
    {
        foreach ((int index, BftSite other) in Sites.Where(site => !site.IsFaulty && site != @operator.Site).Index())
        {
            other.Side = index % 2 == 0;
        }

        (int From, int To)[] before = LinksBetweenSides();
        _cluster.Cut(before);
        After(Random.Between(TimeSpan.Zero, FaultTime / 2), () =>
        {
            @operator.Wipe();
            @operator.Site.Side ^= true;
            _cluster.Cluster.Links.Mend(before);
            _cluster.Cut(LinksBetweenSides());
        });
    }

    private (int From, int To)[] LinksBetweenSides() => [.. from one in Sites from other in Sites where one.Side != other.Side select (one.Index, other.Index)];
}
