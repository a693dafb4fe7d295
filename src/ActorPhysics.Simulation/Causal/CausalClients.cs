using System.Globalization;
using ActorPhysics.Checking;
using ActorPhysics.Checking.Causal;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Checking.Isolation;
using ActorPhysics.Protocol.Causal;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Simulation.Causal.Values;

namespace ActorPhysics.Simulation.Causal;

/// <summary>Sessions that move between replicas. Every answer goes to the judge, and the reads and writes of three registers also to the causal checker.</summary>
internal sealed class CausalClients(CausalRun run)
{
    private const int Registers = 3;

    private readonly TransactionHistoryBuilder _history = new();
    private readonly CrdtWorkload _workload = new(run.Random.Fork());
    private readonly int _registersPercent = run.Random.Pick([10, 50, 80]);
    private readonly int _pauseMs = run.Random.Pick([100, 100, 15]);
    private int _sessions;
    private int _time;

    public int Pending { get; private set; }

    public int Ok { get; private set; }

    public int Failed { get; private set; }

    public int Unknown { get; private set; }

    /// <summary>Each operation that succeeded, with its type.</summary>
    public SortedSet<string> Acknowledged { get; } = new(StringComparer.Ordinal);

    public void StartSession() => Continue(++_sessions, new VersionVector());

    public void Check()
    {
        CausalReport report = CausalChecker.Check(_history.Build());
        if (report.Judge(CausalLevel.Causal) != Verdict.Holds)
        {
            run.Judge.Report(Symptom.NoLegalOrder, report.Anomalies.FirstOrDefault()?.Draw(report.History) ?? report.Undecided ?? "");
        }
    }

    private void Continue(int session, VersionVector token) => run.After(run.Random.Exponential(TimeSpan.FromMilliseconds(run.Random.OneIn(2) ? 2 : _pauseMs)), () =>
    {
        if (run.Network.IsHealed)
        {
            return;
        }

        if (run.Sites[run.Random.OneIn(3) ? run.Random.Below(run.Sites.Length) : session % run.Sites.Length].Process is { } process)
        {
            Call(process, session, token);
        }
        else
        {
            Continue(session, token);
        }
    });

    private void Call(CausalProcess process, int session, VersionVector token)
    {
        int begun = ++_time;
        int? register = run.Random.Below(100) < _registersPercent ? run.Random.Below(Registers) : null;
        CrdtUpdate? update = run.Random.OneIn(register is null ? 3 : 2) ? null : register is null ? _workload.DrawUpdate() : CrdtUpdate.Put($"r{register}", $"{begun}");
        CrdtQuery? query = update is not null ? null : register is null ? _workload.DrawQuery() : new CrdtQuery($"r{register}");
        int replicas = update is null ? 0 : run.Random.OneIn(6) ? run.Random.Between(2, 3) : 1;
        Pending++;
        process.Call(update?.Encode() ?? query!.Encode(), replicas, [.. token.Dots], response =>
        {
            Pending--;
            var reply = response as CausalEffect.Reply;
            TransactionOutcome outcome = reply is not null ? TransactionOutcome.Committed
                : response is CausalEffect.Refuse { Kind: not CausalRefusal.Unconfirmed } ? TransactionOutcome.Aborted
                : TransactionOutcome.Unknown;
            _ = reply is not null ? Ok++ : outcome == TransactionOutcome.Aborted ? Failed++ : Unknown++;
            token.Add(reply?.Heads ?? []);
            Judge(update, query, replicas, response);
            if (register is { } key && (update is not null || reply is not null))
            {
                Record(session, begun, key, update is null ? CrdtValue.Decode(reply!.Result) : null, outcome);
            }

            // What a session has seen may be lost for good, so it does not wait for ever.
            if (outcome == TransactionOutcome.Unknown || (reply is null && run.Random.OneIn(3)))
            {
                StartSession();
            }
            else
            {
                Continue(session, token);
            }
        });
    }

    /// <param name="read">Null for a write, whose value is <paramref name="begun"/>.</param>
    private void Record(int session, int begun, int key, CrdtValue? read, TransactionOutcome outcome)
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

    private void Judge(CrdtUpdate? update, CrdtQuery? query, int replicas, CausalEffect? response)
    {
        switch (response)
        {
            case CausalEffect.Reply reply when update is not null:
                Acknowledged.Add($"{update.Operation} {update.Type}".TrimEnd());
                run.Judge.Acknowledged(update, reply, replicas);
                break;
            case CausalEffect.Reply reply:
                run.Judge.Answered(query!, reply);
                break;
            case CausalEffect.Refuse { Kind: CausalRefusal.Invalid } refusal when replicas <= 1 && !(update is null ? CrdtWorkload.MayBeRefused(query!) : CrdtWorkload.MayBeRefused(update)):
                run.Judge.Report(Symptom.FalseRefusal, $"'{update?.ToString() ?? query!.Key}' was refused: {refusal.Reason}");
                break;
            default:
                break;
        }
    }
}
