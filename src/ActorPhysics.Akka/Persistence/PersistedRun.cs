using ActorPhysics.Nodes.Replicas.Ports;

namespace ActorPhysics.Akka.Persistence;

/// <summary>Consecutive <see cref="RecordsAppended"/> messages of one incarnation, and the records that they hold.</summary>
internal readonly record struct PersistedRun(
    ulong Incarnation, long FirstNumber, long LastNumber, JournalSequence First, JournalSequence Last, long Bytes)
{
    private const int ExactRuns = 256;
    private const int RunBytes = 32 * 1024;

    /// <summary>The run's last guarded record.</summary>
    public LatestGuarded.Known? Guarded { get; init; }

    /// <summary>The run's only message, if it is kept in memory.</summary>
    public RecordsAppended? Message { get; init; }

    public static PersistedRun Of(RecordsAppended appended, long number)
    {
        long bytes = 0;
        for (int i = 0; i < appended.Records.Count; i++)
        {
            bytes += appended.Records[i].PayloadBytes;
        }

        return new PersistedRun(appended.Incarnation, number, number, appended.First, appended.Last, bytes);
    }

    /// <summary>In a long list small runs are merged. They are then read and deleted together.</summary>
    public void AddTo(List<PersistedRun> runs)
    {
        if (runs.Count > ExactRuns && Message is null && runs[^1] is { Message: null, Bytes: < RunBytes } last
            && (last.Incarnation, last.LastNumber + 1, last.Last.Next) == (Incarnation, FirstNumber, First))
        {
            runs[^1] = last with { LastNumber = LastNumber, Last = Last, Bytes = last.Bytes + Bytes, Guarded = Guarded ?? last.Guarded };
        }
        else
        {
            runs.Add(this);
        }
    }
}
