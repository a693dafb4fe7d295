using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Reports;

/// <summary>Finds a type's paused entities, and its failing work. It reads a bounded number of rows, and says if there are more.</summary>
internal static class TypeReports
{
    private const int MaxRead = 2000;
    private const int MaxBytesRead = 4 * 1024 * 1024;

    public static TypeReport Read(EntityTables tables, ReadReport query)
    {
        var report = new TypeReport();
        foreach (QueueRow queue in tables.Queues.Rows)
        {
            AddFailures(report, query, ReadHeads(tables, queue.Name, LaneState.Waiting));
            AddFailures(report, query, ReadHeads(tables, queue.Name, LaneState.Running));
            AddFailures(report, query, ReadHeads(tables, queue.Name, LaneState.Admitted));
            AddFailures(report, query, ReadHeads(tables, queue.Name, LaneState.Parked));
        }

        AddFailures(report, query, Describe(tables, OwedListing.ReadLetters(tables)));
        AddFailures(report, query, Describe(tables, PeriodRecords.Read(tables, query.Prefix, query.Id)));
        byte[] prefix = SteeringFeature.KeyOf(query.Prefix.Span);
        StoreCursor paused = tables.Store.Scan(prefix, KeyBounds.After(prefix));
        while ((report.HasMorePaused = paused.MoveNext()) && report.Paused.Count < ReportLimits.MaxRows)
        {
            report.Paused.Add(ByteString.CopyFrom(EntityKeys.EntityOf(paused.Key)));
        }

        if (query.Now != 0)
        {
            StepReports.AddTo(report, tables, query);
        }

        return report;
    }

    private static void AddFailures(TypeReport report, ReadReport query, IEnumerable<(FailureRow Row, int Bytes)> candidates)
    {
        int read = 0;
        int bytesRead = 0;
        foreach ((FailureRow row, int bytes) in candidates)
        {
            if (report.Failures.Count == ReportLimits.MaxRows || read++ == MaxRead || bytesRead >= MaxBytesRead)
            {
                report.MayHaveMoreFailures = true;
                return;
            }

            bytesRead += bytes;
            row.Key = IsWanted(row.Key.Span) ? row.Key : row.Owner;
            if (IsWanted(row.Key.Span) && row.Work.LastFailure.Length > 0)
            {
                report.Failures.Add(row);
            }
        }

        bool IsWanted(ReadOnlySpan<byte> key) =>
            key.StartsWith(query.Prefix.Span) && (query.Id.IsEmpty || key[query.Prefix.Length..].SequenceEqual(query.Id.Span));
    }

    private static IEnumerable<(FailureRow, int)> ReadHeads(EntityTables tables, string queue, LaneState state)
    {
        StoreCursor row = tables.Store.Scan(OwedKeys.IndexPrefix(queue, state), OwedKeys.IndexEnd(queue, state));
        while (row.MoveNext())
        {
            OwedItem item = tables.Lanes.Find(OwedKeys.LaneOfIndex(row.Key))!.Head;
            yield return (RowOf(row.Key, item), item.CalculateSize());
        }
    }

    private static IEnumerable<(FailureRow, int)> Describe(EntityTables tables, IEnumerable<(byte[], DeadRow)> letters)
    {
        foreach ((byte[] key, DeadRow dead) in letters)
        {
            FailureRow failure = RowOf(key, dead.Item);
            failure.Work.LastFailure = OwedListing.Explain(tables, key, dead);
            failure.DeadLetter = EffectIds.Decode(dead.Item.Id).ToString();
            yield return (failure, dead.CalculateSize());
        }
    }

    private static FailureRow RowOf(ReadOnlySpan<byte> key, OwedItem item) =>
        new() { Key = item.Call.Key, Owner = ByteString.CopyFrom(EntityKeys.EntityOf(key)), Work = EntityInspection.Describe(item) };
}
