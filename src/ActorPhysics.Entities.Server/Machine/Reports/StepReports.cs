using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Indexes;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Reports;

/// <summary>Reads the two indexes that the state of every process has, without the application's classes.</summary>
internal static class StepReports
{
    private const int MaxCountOfStep = 10_000;

    private static readonly string ByStep = SortKeys.NameOf([(SortKind.Text, "step"), (SortKind.Time, "stepSince")]);
    private static readonly string ByOverdue = SortKeys.NameOf([(SortKind.Time, "overdueAt")]);

    public static void AddTo(TypeReport report, EntityTables tables, ReadReport query)
    {
        ReadOnlySpan<byte> prefix = query.Prefix.Span;
        if (tables.FindType(prefix) is not { } type || IndexValues.FindIndex(type, ByStep) is not { } index)
        {
            return;
        }

        report.IsIncomplete = !index.BuildFrom.IsEmpty || IndexValues.FindIndex(type, ByOverdue) is not { BuildFrom.IsEmpty: true };
        for (byte[] from = SortKeys.AnyValue; report.Steps.Count < ReportLimits.MaxRows && CountFirst(tables, prefix, from) is { } step;)
        {
            report.Steps.Add(step);
            from = KeyBounds.After(KeyOf(step.Step));
        }

        byte[] now = SortKeys.OfTicks(DateTimeOffset.FromUnixTimeMilliseconds((long)query.Now).UtcTicks);
        StoreCursor row = query.Step.Length > 0
            ? InStep(tables, prefix, query.Step)
            : OrderedRows.Between(tables, ByOverdue, prefix, SortKeys.AnyValue, now);
        while ((report.HasMoreProcesses = row.MoveNext()) && report.Processes.Count < ReportLimits.MaxRows)
        {
            report.Processes.Add(Describe(tables, EntityKeys.EntityOf(row.Key)));
        }
    }

    private static byte[] KeyOf(string step) => SortKeys.OfText(Encoding.UTF8.GetBytes(step));

    private static StoreCursor InStep(EntityTables tables, ReadOnlySpan<byte> prefix, string step) =>
        OrderedRows.Between(tables, ByStep, prefix, KeyOf(step), KeyBounds.After(KeyOf(step)));

    /// <summary>Counts the first step from a position on. Null if there is none.</summary>
    private static StepCount? CountFirst(EntityTables tables, ReadOnlySpan<byte> prefix, byte[] from)
    {
        StoreCursor first = OrderedRows.Between(tables, ByStep, prefix, from, [byte.MaxValue]);
        if (!first.MoveNext())
        {
            return null;
        }

        var step = new StepCount { Step = Describe(tables, EntityKeys.EntityOf(first.Key)).Step };
        StoreCursor row = InStep(tables, prefix, step.Step);
        while ((step.HasMore = row.MoveNext()) && step.Count < MaxCountOfStep)
        {
            step.Count++;
        }

        return step;
    }

    private static ProcessRow Describe(EntityTables tables, ReadOnlySpan<byte> entity)
    {
        ReadOnlySpan<byte> state = tables.RowOf(entity).State.Span;
        return new ProcessRow
        {
            Key = ByteString.CopyFrom(entity),
            Step = StepJson.StepOf(state),
            Since = StepJson.TimeOf(state, "stepSince"u8),
            OverdueAt = StepJson.TimeOf(state, "overdueAt"u8),
        };
    }
}
