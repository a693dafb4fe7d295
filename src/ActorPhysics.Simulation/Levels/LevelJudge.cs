using ActorPhysics.Checking.Causal;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Checking.Isolation;
using ActorPhysics.Core;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Specifications;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Wire.Certificates;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Levels;

/// <summary>
/// Checks that each causal, bounded and quorum read is as fresh as its level promises. The run's other judges check its value against its
/// frontier, the linearizability of quorum reads, and the fates of weak writes.
/// </summary>
internal sealed class LevelJudge(LevelWorld world)
{
    private readonly List<OperationRecord> _answered = [.. world.Run.History.Operations.Where(operation => operation.Outcome == RecordedOutcome.Ok)];

    /// <param name="isSharded">Causality between sessions holds within a group. Keys of a space change groups, so there each is checked alone.</param>
    public IEnumerable<Evidence> Judge(bool isSharded) =>
        StaleReads().Concat(UnderstatedAges()).Take(1).Concat(_answered.Where(IsInSession).GroupBy(operation => isSharded ? KeyOf(operation) : "").SelectMany(CausalAnomalies));

    private IEnumerable<Evidence> StaleReads() =>
        from read in _answered
        where read.Level is ConsistencyLevel.Causal or ConsistencyLevel.BoundedStaleness or ConsistencyLevel.QuorumRead
        let missed = _answered.Find(earlier => MustSee(read, earlier) && Misses(read, earlier))
        where missed is not null
        select new Evidence(
            Symptom.StaleRead, InvariantNames.ReadFreshness,
            $"{read} at {read.Frontier} misses {missed} at {PlaceOf(missed)}, which ended at {missed.Completed}", read.Completed.SinceBeginning);

    /// <summary>A proof must cover what was committed as long ago as its stated age, even if the replica happens to have applied more.</summary>
    private IEnumerable<Evidence> UnderstatedAges() =>
        from read in _answered
        where read.Level == ConsistencyLevel.BoundedStaleness
        let observatory = world.ObservatoryOf(read.Frontier.Group)
        from proof in observatory.Book.TrailsTo(read.Frontier.ConfigEpoch).Select(trail => ProofCodec.ProveRead(read.Proof.Span, trail)).OfType<ReadCertificate>()
        from next in observatory.Trunk.CommittedAt.Skip((int)proof.ReadIndex.Value).Take(1)
        where next + read.ProofAge < read.Invoked.SinceBeginning
        select new Evidence(
            Symptom.UnprovenRead, InvariantNames.ReadFreshness,
            $"{read} gives its proof of {proof.ReadIndex} an age of {read.ProofAge}; the next entry was committed at {next}", read.Completed.SinceBeginning);

    private bool MustSee(OperationRecord read, OperationRecord earlier) => earlier.Number < read.Number && (read.Level == ConsistencyLevel.Causal
        ? earlier.Client == read.Client && IsInSession(earlier)
        : earlier.Completed + read.ProofAge < read.Invoked);

    // A key's old owner commits all that it does with the key before the new one commits its arrival.
    private bool Misses(OperationRecord read, OperationRecord earlier) => PlaceOf(earlier) is var place && place.Group == read.Frontier.Group
        ? read.Frontier.Index < place.Index
        : place != default && KeyOf(read) == KeyOf(earlier) && CommitTime(read.Frontier) < CommitTime(place);

    private TimeSpan CommitTime(Coordinate at) => world.ObservatoryOf(at.Group).Trunk.CommittedAt.ElementAtOrDefault((int)at.Index.Value - 1);

    /// <summary>Gives the checker what the sessions saw, with no log positions. A value that no session wrote comes from a process of its own.</summary>
    private IEnumerable<Evidence> CausalAnomalies(IEnumerable<OperationRecord> operations)
    {
        var builder = new TransactionHistoryBuilder();
        HashSet<string?> written = [.. operations.Select(operation => (operation.Drawn.Operation as KeyValueSpecification.Put)?.Value)];
        int position = 0;
        foreach (OperationRecord operation in operations)
        {
            var what = (KeyValueSpecification.KeyOperation)operation.Drawn.Operation;
            if ((what is KeyValueSpecification.Put put ? put.Value : world.Workload.Decode(what, operation.Status, operation.Result).Value) is not { } value)
            {
                continue;
            }

            if (written.Add(value))
            {
                Add(operation.Process, what.Key, value, isRead: false);
            }

            Add(operation.Client, what.Key, value, operation.Drawn.IsQuery);
        }

        TransactionHistory history = builder.Build();
        return CausalChecker.Check(history).Anomalies.Take(1)
            .Select(anomaly => new Evidence(Symptom.NoLegalOrder, InvariantNames.ReadFreshness, anomaly.Draw(history), world.Clients.Events.Now.SinceBeginning));

        void Add(int process, string key, string value, bool isRead)
        {
            builder.Begin(process, position, position++);
            if (isRead)
            {
                builder.ReadValue(builder.Token(key), builder.Token(value));
            }
            else
            {
                builder.Write(builder.Token(key), builder.Token(value));
            }

            builder.End(ObservedOutcome.Committed, position++);
        }
    }

    private bool IsInSession(OperationRecord operation) =>
        operation.Client >= world.Plan.Clients.Count && operation.Level is not (ConsistencyLevel.WeakWrite or ConsistencyLevel.BoundedStaleness);

    private static Coordinate PlaceOf(OperationRecord operation) => operation.Drawn.IsQuery ? operation.Frontier : operation.Place.Coordinate;

    private static string? KeyOf(OperationRecord operation) => (operation.Drawn.Operation as KeyValueSpecification.KeyOperation)?.Key;
}
