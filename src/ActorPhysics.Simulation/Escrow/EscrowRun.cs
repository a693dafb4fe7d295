using System.Collections.Immutable;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Escrow;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Protocol.Escrow;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Runs;

namespace ActorPhysics.Simulation.Escrow;

/// <summary>
/// Runs the escrow ledger and its holders while messages are lost, repeated and reordered, and holders are cut off, crash, lose their disks or parts
/// of them, or return from old copies. Consensus and causal delivery are modelled here; other simulations check them.
/// </summary>
internal sealed class EscrowRun
{
    private const int Steps = 600;
    private const int Batch = 8;
    private const string Pool = "seats";

    private static readonly GroupId LedgerGroup = new(1);

    // A truncated journal is noticed only where escrow updates are lost, so causal runs lack this fault.
    private static readonly (string, Action<CausalMedium, SeededRandom>)[] Losses = [.. CausalMedium.Losses, ("truncation", static (medium, random) => medium.Disk.Truncate(random))];

    private readonly SeededRandom _random;
    private readonly SimulatedHolder[] _holders;
    private readonly List<Action> _network = [];
    private readonly List<Evidence> _evidence = [];
    private readonly SortedDictionary<string, int> _faults = new(StringComparer.Ordinal);

    /// <summary>The units really sold by each account, including sales that its disk has lost since.</summary>
    private readonly SortedDictionary<ulong, long> _sold = [];
    private readonly SortedSet<ulong> _recovered = [];
    private EscrowLedger _ledger = new();
    private long _supplied;
    private int _step;
    private int _sent;

    private EscrowRun(ulong seed)
    {
        _random = new SeededRandom(seed);
        _holders = [.. Enumerable.Range(0, _random.Between(2, 4)).Select(_ => new SimulatedHolder(_random))];
    }

    private EscrowPool Ledger => Ask(LedgerOperation.Read, 0)!;

    public static SimulationResult Execute(ulong seed)
    {
        var run = new EscrowRun(seed);
        run.Supply(run._random.Between(10, 150));
        for (; run._step < Steps && run._evidence.Count == 0; run._step++)
        {
            run.Step();
            run.CheckSafety();
        }

        run.HealAndAudit();
        return new SimulationResult
        {
            Plan = Swarm.Draw(seed),
            TraceHash = HashPoint.Of([.. run._ledger.Capture(), .. run._holders[0].Capture()]).Value,
            Diagnosis = Diagnosis.Of(run._evidence),
            SimulatedTime = TimeSpan.FromMilliseconds(run._step),
            Marks = new CoverageMarks(),
            History = new ClientHistory([]),
            Counts = new SimulationCounts(
                run._step, run._sent, run._faults.GetValueOrDefault("loss"), run._faults.GetValueOrDefault("duplicate"), Committed: 0, Elections: 0,
                Ok: (int)run._sold.Values.Sum(), Failed: 0, Unknown: 0, run._faults.ToImmutableSortedDictionary(StringComparer.Ordinal)),
        };
    }

    private void Step()
    {
        (SimulatedHolder holder, SimulatedHolder peer) = (_random.Pick(_holders), _random.Pick(_holders));
        Action step = _random.Below(200) switch
        {
            < 80 => () => Deliver(isReliable: false),
            < 120 => () => holder.Sync(_random.Between(1, 4)),
            < 150 => () => Spend(holder, $"sale-{_step}", _random.Between(1, 3)),
            < 170 => () => Report(holder, EscrowState.Open(Pool, LedgerGroup), Batch),
            < 173 => () => Report(holder, EscrowState.Release(Pool, LedgerGroup, _random.Below(3)), 0),
            < 180 => () => Recover(holder),
            < 184 => () => Fault("crash", holder.Restart),
            < 186 => holder.Checkpoint,
            < 187 => holder.BackUp,
            < 188 => () => Fault("restore", holder.Restore),
            < 189 => () => Harm(holder),
            < 190 => () => Fault("partition", () => holder.IsCutOff = true),
            < 193 => () => holder.IsCutOff = false,
            < 194 => () => Supply(_random.Below(10)),
            < 199 when !holder.IsCutOff && !peer.IsCutOff => () => holder.Pull(peer, asState: _random.OneIn(3)),
            _ => () => Fault("ledger-restart", () => _ledger = EscrowLedger.Restore(_ledger.Capture())),
        };
        step();
    }

    /// <summary>The operator is not told, and goes on vouching for the holder's log.</summary>
    private void Harm(SimulatedHolder holder)
    {
        (string name, Action<CausalMedium, SeededRandom> harm) = _random.Pick(Losses);
        Fault(name, () => holder.Suffer(harm));
    }

    private void Supply(int units) => Ask(LedgerOperation.Supply, _supplied += units);

    private void Spend(SimulatedHolder holder, string id, int units) => Send(() => holder.Update(EscrowState.Spend(Pool, LedgerGroup, id, units), reply =>
    {
        if (!reply.IsRepeat)
        {
            _sold[reply.Account.Id] = _sold.GetValueOrDefault(reply.Account.Id) + units;
            Expect(holder.Spends.Add(id), Symptom.ExecutedTwice, "a retried spend took rights again");
        }
    }));

    private void Report(SimulatedHolder holder, CrdtUpdate first, int wanted) => holder.Update(first, reply => Send(() =>
    {
        if (!holder.IsCutOff && Ask(LedgerOperation.TopUp, wanted, reply.Account) is { } pool)
        {
            Send(() => holder.Update(EscrowState.Credit(Pool, pool.Accounts[0]), static _ => { }));
        }
    }));

    /// <summary>The operator vouches for every complete log, and by mistake for those old copies that the ledger is able to recognize.</summary>
    private void Recover(SimulatedHolder holder) => holder.Update(EscrowState.Open(Pool, LedgerGroup), reply =>
    {
        if (!holder.WasRestored)
        {
            Send(() => _recovered.UnionWith(Ask(LedgerOperation.Close, 0, reply.Earlier) is null ? [] : reply.Earlier.Select(account => account.Id)));
        }
        else if (reply.Earlier.Any(old => !_recovered.Contains(old.Id) && Ledger.Accounts.Any(known => known.Id == old.Id && known.Spent > old.Spent)))
        {
            Fault("false-recovery", () => Ask(LedgerOperation.Close, 0, reply.Earlier));
        }
    });

    private void CheckSafety()
    {
        EscrowPool pool = Ledger;
        Expect(pool.Accounts.Sum(account => account.Granted - account.Returned) <= _supplied, Symptom.WrongResult, "the ledger granted more than the pool has");
        Expect(pool.Accounts.All(account => account.Held <= Batch), Symptom.ExecutedTwice, "a repeated request was granted again");
        Expect(pool.Accounts.All(account => account.Held == 0 || !_recovered.Contains(account.Id)), Symptom.FencedWordObeyed, "an ended run was granted rights");
        foreach ((ulong id, long sold) in _sold)
        {
            EscrowAccount account = pool.Accounts.FirstOrDefault(each => each.Id == id);
            Expect(sold <= account.Granted - account.Returned, Symptom.PhantomAcknowledgement, "a holder sold more than the ledger has set aside for it");
        }
    }

    private void HealAndAudit()
    {
        Settle(holder => holder.IsCutOff = false);
        Settle(Recover);
        Settle(holder => Report(holder, EscrowState.Open(Pool, LedgerGroup), 0));
        Settle(holder => Report(holder, EscrowState.Release(Pool, LedgerGroup, 0), 0));
        Settle(holder => Array.ForEach(_holders, peer => holder.Pull(peer, asState: true)));
        CheckSafety();
        IReadOnlyList<string> recorded = _holders[0].Store.Read(new CrdtQuery(Pool), out _).Elements;
        foreach (SimulatedHolder holder in _holders)
        {
            Expect(holder.Capture().AsSpan().SequenceEqual(_holders[0].Capture()), Symptom.StatesDiverged, "the holders did not converge");
            Expect(holder.Spends.IsSubsetOf(recorded), Symptom.CommittedNotDurable, "a durable sale is missing");
            Expect(
                holder.WasRestored || Ledger.Accounts.All(account => !holder.CompleteRuns.Contains(account.Id) || (account.Held == 0 && account.Spent == _sold.GetValueOrDefault(account.Id))),
                Symptom.LeftBehind,
                "the rights of a holder with a complete log are neither sold nor back in the pool");
        }
    }

    private void Settle(Action<SimulatedHolder> start)
    {
        Array.ForEach(_holders, start);
        do
        {
            Deliver(isReliable: true);
            Array.ForEach(_holders, holder => holder.Sync());
        }
        while (_network.Count > 0);
    }

    private void Send(Action message)
    {
        _sent++;
        _network.Add(message);
    }

    private void Deliver(bool isReliable)
    {
        if (_network.Count == 0)
        {
            return;
        }

        int index = _random.Below(_network.Count);
        Action message = _network[index];
        if (!isReliable && _random.OneIn(6))
        {
            Fault("duplicate", message);
        }
        else if (!isReliable && _random.OneIn(8))
        {
            Fault("loss", () => _network.RemoveAt(index));
        }
        else
        {
            _network.RemoveAt(index);
            message();
        }
    }

    private EscrowPool? Ask(LedgerOperation operation, long units, params EscrowAccount[] reports) => _ledger.Execute(new LedgerRequest(operation, Pool, units, reports), out _);

    private void Fault(string kind, Action fault)
    {
        _faults[kind] = _faults.GetValueOrDefault(kind) + 1;
        fault();
    }

    private void Expect(bool holds, Symptom symptom, string detail)
    {
        if (!holds && _evidence.Count == 0)
        {
            _evidence.Add(new Evidence(symptom, "EscrowConservation", detail, TimeSpan.FromMilliseconds(_step)));
        }
    }
}
