using System.Globalization;
using ActorPhysics.Checking;
using ActorPhysics.Checking.Causal;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Checking.Isolation;
using ActorPhysics.Protocol.Causal;
using ActorPhysics.Protocol.Crdts;

namespace ActorPhysics.Simulation.Causal;

/// <summary>Sessions that move between replicas. Their reads and writes of registers go to the causal checker; their other updates must converge.</summary>
internal sealed class CausalClients(CausalRun run)
{
    private const int Registers = 3;

    private readonly TransactionHistoryBuilder _history = new();
    private int _sessions;
    private int _time;

    public int Pending { get; private set; }

    public int Ok { get; private set; }

    public int Failed { get; private set; }

    public int Unknown { get; private set; }

    public void StartSession() => Continue(++_sessions, new VersionVector());

    public void Check()
    {
        CausalReport report = CausalChecker.Check(_history.Build());
        if (report.Judge(CausalLevel.Causal) != Verdict.Holds)
        {
            run.Judge.Report(Symptom.NoLegalOrder, report.Anomalies.FirstOrDefault()?.Draw(report.History) ?? report.Undecided ?? "");
        }
    }

    private void Continue(int session, VersionVector token) => run.After(run.Random.Exponential(TimeSpan.FromMilliseconds(run.Random.OneIn(2) ? 2 : 100)), () =>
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
        int? register = run.Random.OneIn(3) ? null : run.Random.Below(Registers);
        CrdtUpdate? update = register is null ? DrawUpdate() : run.Random.OneIn(2) ? CrdtUpdate.Put($"r{register}", $"{begun}") : null;
        int replicas = update is null ? 0 : run.Random.OneIn(6) ? run.Random.Between(2, 3) : 1;
        Pending++;
        process.Call(update?.Encode() ?? new CrdtQuery($"r{register}").Encode(), replicas, [.. token.Dots], response =>
        {
            Pending--;
            var reply = response as CausalEffect.Reply;
            TransactionOutcome outcome = reply is not null ? TransactionOutcome.Committed
                : response is CausalEffect.Refuse { Kind: not CausalRefusal.Unconfirmed } ? TransactionOutcome.Aborted
                : TransactionOutcome.Unknown;
            _ = reply is not null ? Ok++ : outcome == TransactionOutcome.Aborted ? Failed++ : Unknown++;
            token.Add(reply?.Heads ?? []);
            if (reply is not null && update is not null)
            {
                run.Judge.Acknowledged(reply.Heads[0], replicas);
            }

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

    private CrdtUpdate DrawUpdate()
    {
        string element = $"e{run.Random.Below(3)}";
        return run.Random.Below(12) switch
        {
            < 3 => CrdtUpdate.Increment("counter", run.Random.Between(-5, 9)),
            3 => CrdtUpdate.Increment("map").In(element),
            4 or 5 => CrdtUpdate.Add("set", element),
            6 => CrdtUpdate.Remove("set", element),
            7 => run.Random.OneIn(2) ? CrdtUpdate.Enable("flag") : CrdtUpdate.Disable("flag"),
            8 => CrdtUpdate.Assign("any", element),
            9 => CrdtUpdate.Include("any", element),
            _ => CrdtUpdate.Delete(run.Random.Pick(["counter", "map", "set", "any"])),
        };
    }
}
