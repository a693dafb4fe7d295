using System.Collections.Immutable;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Nodes.Replicas.Transactions;

/// <summary>
/// Looks after the transactions of the groups that a node leads: whatever was prepared or decided there and is not over after a while, because its client died or
/// gave up, it brings to its end. Others may be at the same transaction; see <see cref="TransactionSettlement"/>. Lives on one loop and uses ports only.
/// </summary>
internal sealed class TransactionWarden : ITimerTarget
{
    private const int MostRuns = 64;

    private readonly IEventLoop _loop;
    private readonly TimeSpan _patience;
    private readonly Func<IEnumerable<ReplicaActor>> _replicas;
    private readonly SortedDictionary<TransactionId, MonotonicTime> _seen = [];
    private readonly SortedDictionary<TransactionId, Run> _runs = [];

    /// <param name="loop">Where it lives.</param>
    /// <param name="requests">The way to the other parts.</param>
    /// <param name="configGroup">Knows where keys have gone; <c>default</c> where there are no spaces.</param>
    /// <param name="patience">How long a client is trusted to finish by itself.</param>
    /// <param name="replicas">The replicas of this node.</param>
    /// <param name="nodes">The nodes that are known.</param>
    public TransactionWarden(
        IEventLoop loop, INodeRequests requests, GroupId configGroup, TimeSpan patience, Func<IEnumerable<ReplicaActor>> replicas, Func<IEnumerable<NodeId>> nodes)
    {
        (_loop, _patience, _replicas) = (loop, patience, replicas);
        Post = new GroupPost(requests, configGroup, nodes);
    }

    private GroupPost Post { get; }

    /// <summary>Begins to look around. On the loop.</summary>
    public void Start() => _loop.SetTimer(_loop.Now + (_patience / 2), this, tag: 0);

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        var present = new SortedDictionary<TransactionId, ImmutableArray<PartAnchor>>();
        foreach (ReplicaActor replica in _replicas())
        {
            if (replica.Role == LineRole.Leader && replica.Transactions is { } table)
            {
                Note(table, present);
            }
        }

        foreach (TransactionId over in _seen.Keys.Where(id => !present.ContainsKey(id)).ToArray())
        {
            _seen.Remove(over);
        }

        foreach ((TransactionId id, ImmutableArray<PartAnchor> parts) in present)
        {
            if (_seen.TryAdd(id, _loop.Now) || _loop.Now.Since(_seen[id]) < _patience || _runs.ContainsKey(id) || _runs.Count >= MostRuns)
            {
                continue;
            }

            var run = new Run(this, id, parts);
            _runs.Add(id, run);
            run.GoOn();
        }

        Start();
    }

    private static void Note(TransactionTable table, SortedDictionary<TransactionId, ImmutableArray<PartAnchor>> present)
    {
        foreach (PreparedPart part in table.Prepared)
        {
            present.TryAdd(part.Id.Transaction, part.Parts);
        }

        foreach (OpenDecision decision in table.OpenDecisions)
        {
            present.TryAdd(decision.Id, decision.Parts);
        }
    }

    /// <summary>One transaction on its way to its end.</summary>
    private sealed class Run(TransactionWarden warden, TransactionId id, ImmutableArray<PartAnchor> parts) : ITimerTarget
    {
        private const int MostFailures = 8;
        private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

        private readonly TransactionSettlement _settlement = new(id, parts.Length);
        private int _unanswered;
        private int _failures;
        private bool _hasFailed;

        public void TimerFired(TimerHandle timer, ulong tag) => GoOn();

        public void GoOn()
        {
            IReadOnlyList<SettlementOrder> orders = _settlement.Next();
            if (orders.Count == 0 || _failures >= MostFailures)
            {
                // What could not be ended now is still there when the warden looks around again. Others have their turn first.
                warden._runs.Remove(id);
                warden._seen[id] = warden._loop.Now;
                return;
            }

            _unanswered = orders.Count;
            _hasFailed = false;
            foreach (SettlementOrder order in orders)
            {
                Ask(order);
            }
        }

        private void Ask(SettlementOrder order)
        {
            PartAnchor anchor = parts[(int)order.Part.Value];
            (CommandKind kind, byte[] payload) = SettlementRequests.Of(_settlement, order, anchor);
            warden.Post.Ask(anchor, kind, payload, answer => Heard(order, answer));
        }

        private void Heard(SettlementOrder order, TransactionAnswer? answer)
        {
            try
            {
                _hasFailed |= answer is null || !SettlementRequests.TryHear(_settlement, order, answer);
            }
            catch (InvariantViolationException)
            {
                // Somebody told parts different things. Nothing that a node could do would mend it: it stays visible among the transactions in doubt.
                (_hasFailed, _failures) = (true, MostFailures);
            }

            if (--_unanswered > 0)
            {
                return;
            }

            if (_hasFailed)
            {
                _failures++;
                warden._loop.SetTimer(warden._loop.Now + Pause, this, tag: 0);
            }
            else
            {
                GoOn();
            }
        }
    }
}
