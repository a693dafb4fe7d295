using System.Globalization;
using ActorPhysics.Checking;
using ActorPhysics.Checking.Causal;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Checking.Isolation;
using ActorPhysics.Client;
using ActorPhysics.Client.Causal;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Simulation.Causal.Values;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.Causal;
using ActorPhysics.Wire.Protos.Causal;

namespace ActorPhysics.Simulation.Causal;

/// <summary>
/// Sessions of the shipped client that move between replicas. Every answer goes to the judge, and the reads and writes of three registers also to the causal checker.
/// </summary>
internal sealed class CausalClients(ClientNetwork network, ClientPlan plan, SeededRandom random, CausalJudge judge)
{
    public const string SpaceName = "causal";
    private const int Registers = 3;
    private const int MaxRefusalsInRow = 3;

    private readonly TransactionHistoryBuilder _history = new();
    private readonly CrdtWorkload _workload = new(random.Fork());
    private readonly int _registersPercent = random.Pick([10, 50, 80]);
    private int _sessions;
    private int _time;

    // Only an update counts as service, so after the healing no two calls go by without an attempt at one.
    private bool _wasUpdated;

    // The workload may keep drawing the wrong type for a key, which is rightly refused. A register always takes a write.
    private int _refusalsInRow;

    public required Func<bool> MayBegin { get; init; }

    /// <summary>The node for a session's next call: <c>default</c> lets the client choose, and null makes it wait.</summary>
    public Func<int, NodeId?> NodeFor { get; init; } = static _ => default(NodeId);

    public int Pending { get; private set; }

    public int Ok { get; private set; }

    public int Failed { get; private set; }

    public int Unknown { get; private set; }

    /// <summary>When the latest update that succeeded began.</summary>
    public WorldTime? LastServed { get; private set; }

    /// <summary>The acknowledged updates, with the number of disks that each asked for.</summary>
    public List<(CrdtUpdate Update, Dot Id, int Replicas)> Acknowledged { get; } = [];

    /// <summary>After the healing a session asks for nothing that depends on another replica's being there.</summary>
    private bool IsTroubled => !network.Cluster.Network.IsHealed;

    public void AddClient() => Continue(
        new ClientProcess("causal client", network, plan, random.Fork(), adjust: options => options with { ConnectTimeout = plan.AttemptTimeout }), ++_sessions, new CausalSession());

    public void Check()
    {
        CausalReport report = CausalChecker.Check(_history.Build());
        if (report.Judge(CausalLevel.Causal) != Verdict.Holds)
        {
            judge.Report(Symptom.NoLegalOrder, report.Anomalies.FirstOrDefault()?.Draw(report.History) ?? report.Undecided ?? "");
        }
    }

    /// <summary>Bounded, so that a stretch without an answer is never the client's own idleness.</summary>
    private TimeSpan Pause() => random.OneIn(2) ? random.Exponential(TimeSpan.FromMilliseconds(2)) : random.Between(TimeSpan.Zero, plan.ThinkTime * 2);

    private void Continue(ClientProcess process, int number, CausalSession session) =>
        network.Events.Plan(network.Events.Now + Pause(), () =>
        {
            if (!MayBegin())
            {
                process.IsDead = true;
            }
            else if (NodeFor(number) is { } node)
            {
                process.Watch(CallAsync(process, number, session, node));
            }
            else
            {
                Continue(process, number, session);
            }
        });

    private async Task CallAsync(ClientProcess process, int number, CausalSession session, NodeId node)
    {
        (int begun, WorldTime invoked) = (++_time, network.Events.Now);
        bool needsRegister = _refusalsInRow >= MaxRefusalsInRow && !IsTroubled;
        int? register = random.Below(100) < _registersPercent || needsRegister ? random.Below(Registers) : null;
        bool isRead = random.OneIn(register is null ? 3 : 2) && (IsTroubled || _wasUpdated);
        CrdtUpdate? update = isRead ? null : register is null ? _workload.DrawUpdate() : CrdtUpdate.Put($"r{register}", $"{begun}");
        CrdtQuery? query = update is not null ? null : register is null ? _workload.DrawQuery() : new CrdtQuery($"r{register}");
        int replicas = update is null ? 0 : IsTroubled && random.OneIn(6) ? random.Between(2, 3) : 1;
        (ObservedOutcome outcome, CrdtValue? read) = (ObservedOutcome.Committed, null);
        Pending++;
        try
        {
            var space = new CausalSpaceClient(process.Client.WithSession(session), SpaceName) { Node = node };
            CallReply reply = (await space.CallAsync(update?.Encode() ?? query!.Encode(), replicas, timeout: null, CancellationToken.None).ConfigureAwait(false)).Reply.Result;
            Dot[] heads = CausalCodec.FromMessage(reply.Heads);
            if (update is null)
            {
                judge.Answered(query!, read = CrdtValue.Decode(reply.Result.Span), heads);
            }
            else
            {
                judge.Answered(update, reply.Result.Span, heads[0]);
                Acknowledged.Add((update, heads[0], replicas));
                LastServed = invoked;
            }
        }
        catch (RequestException failure)
        {
            outcome = failure.MayHaveTakenEffect ? ObservedOutcome.Unknown : ObservedOutcome.Aborted;
            network.Trace?.Note($"causal call {begun}: {failure.Message}");
        }

        Pending--;
        _wasUpdated = update is not null && outcome == ObservedOutcome.Committed;
        _refusalsInRow = outcome == ObservedOutcome.Aborted ? _refusalsInRow + 1 : 0;
        _ = outcome == ObservedOutcome.Committed ? Ok++ : outcome == ObservedOutcome.Aborted ? Failed++ : Unknown++;
        if (register is { } key && (update is not null || read is not null))
        {
            Record(number, begun, key, read, outcome);
        }

        // What a session has seen may be lost for good, so it does not wait for ever.
        bool ends = outcome == ObservedOutcome.Unknown || (outcome == ObservedOutcome.Aborted && (!IsTroubled || random.OneIn(3)));
        Continue(process, ends ? ++_sessions : number, ends ? new CausalSession() : session);
    }

    /// <param name="read">Null for a write, whose value is <paramref name="begun"/>.</param>
    private void Record(int session, int begun, int key, CrdtValue? read, ObservedOutcome outcome)
    {
        _history.Begin(session, begun, begun);
        if (read is null)
        {
            _history.Write(_history.Token(key), _history.Token(begun));
        }
        else
        {
            _history.ReadValue(_history.Token(key), read.Text is { } text ? _history.Token(long.Parse(text, CultureInfo.InvariantCulture)) : null);
        }

        _history.End(outcome, ++_time);
    }
}
