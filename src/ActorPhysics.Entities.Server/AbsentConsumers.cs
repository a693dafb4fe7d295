using System.Text;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Events;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Entities.Server;

/// <summary>
/// Adds the consumers and projections of which this node hears to the <see cref="ConsumerRoster"/>. For the roster's rows in the shards that it
/// leads, it asks the other nodes whether any process still runs them. Used on the node loop; asking wakes no shard.
/// </summary>
internal sealed class AbsentConsumers(NodeCore node, EntityRuntime runtime, ConsumerReports reports) : ITimerTarget
{
    private static readonly TimeSpan LookPeriod = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    // Null for one that has stopped, and may be retired before it runs again. It stays here, to bound the rows that clients can cause.
    private readonly Dictionary<ConsumerId, Task?> _additions = [];
    private Dictionary<ConsumerId, MonotonicTime> _absentSince = [];
    private NodeProblem[] _problems = [];

    public IEnumerable<NodeProblem> Problems => _problems;

    public void Start()
    {
        if (runtime.Types.All.Count > 0)
        {
            LookLater();
        }
    }

    public void Enrol(IEnumerable<ConsumerId> running)
    {
        foreach (ConsumerId id in running.Where(MayEnrol))
        {
            Task? earlier = _additions.GetValueOrDefault(id);
            if (earlier?.Exception?.InnerException is { } fault)
            {
                node.Failures.Report("The roster of consumers", fault.GetType().Name, $"An addition is repeated. {fault.Message}", fault);
            }

            _additions[id] = earlier is { IsFaulted: false, IsCanceled: false } ? earlier : new ConsumerRoster(runtime.Caller).AddAsync(id);
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        ConsumerId[] running = [.. reports.Read().Select(ConsumerId.Of)];
        Enrol(running.Union(runtime.Caller.Consumers.TakeStarted()));
        foreach (ConsumerId stopped in _additions.Keys.Except(running).ToArray())
        {
            _additions[stopped] = null;
        }

        HashSet<ConsumerId> absent = [.. node.Leaders.Where(HoldsEntities).ToArray().SelectMany(ReadRoster).Except(running)];
        NodeId[] others = absent.Count == 0 ? [] : [.. node.Directory.Others];
        int open = others.Length;
        if (open == 0)
        {
            Conclude(absent);
        }

        foreach (NodeId other in others)
        {
            node.Requests.Ask(other, default, RequestKind.EntityActivity, [], LookPeriod, OnAnswer, isCounted: false);
        }

        void OnAnswer(PeerAnswer answer)
        {
            absent.ExceptWith(answer.IsDone ? NodeActivity.Parser.ParseFrom(answer.Result.Span).Consumers.Select(ConsumerId.Of) : []);
            if (--open == 0)
            {
                Conclude(absent);
            }
        }
    }

    private static bool HoldsEntities(ReplicaActor leader) => leader is { KeepsState: true, Engine.State.Machine: EntityMachine };

    private void LookLater() => node.Loop.SetTimer(node.Loop.Now + LookPeriod, this, tag: 0);

    private bool MayEnrol(ConsumerId id) => (_additions.Count < EntityRequests.MaxPageRows || _additions.ContainsKey(id))
        && runtime.Types.All.Any(type => type.Name == id.Type) && Encoding.UTF8.GetByteCount(id.Name) <= EntityRequests.MaxNameBytes;

    private IEnumerable<ConsumerId> ReadRoster(ReplicaActor leader) => ConsumerRoster.IdsOf(runtime.ReadShard(leader.Group, ScanRoster)?.Rows ?? []);

    private static ScanPage? ScanRoster(EntityTables tables)
    {
        Scan scan = ConsumerRoster.Scan;
        return tables.FindType(scan.Prefix.Span) is { Entities: > 0 } ? EntityQueries.Scan(tables, scan) : null;
    }

    private void Conclude(HashSet<ConsumerId> absent)
    {
        MonotonicTime now = node.Loop.Now;
        _absentSince = absent.ToDictionary(id => id, id => _absentSince.GetValueOrDefault(id, now));
        _problems = [.. absent.Where(id => now >= _absentSince[id] + Patience).Select(ConsumerReports.AbsenceOf)];
        LookLater();
    }
}
