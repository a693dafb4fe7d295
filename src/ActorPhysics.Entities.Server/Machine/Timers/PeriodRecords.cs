using System.IO.Hashing;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Timers;

/// <summary>
/// The dead letters that count the periods in which a repeating timer or a schedule has not run. Their ids sort behind
/// all others, by type and message. See docs/design/scheduler.md.
/// Invariant: a timer has at most <see cref="PeriodLimits.MaxLetters"/> letters of single periods, and one record for all others.
/// </summary>
internal static class PeriodRecords
{
    private const int ShownFirstOfEachKind = 5;

    // In a key: the table and the group, then the type, the message, and the entity.
    private const int GroupBytes = 1 + sizeof(ulong);
    private const int TypeBytes = GroupBytes + sizeof(ulong);
    private const int KindBytes = TypeBytes + sizeof(ulong);
    private const int EntityBytes = KindBytes + sizeof(ulong);

    private static readonly GroupId NoGroup = new(long.MaxValue);

    /// <summary>The letters before this key are no records.</summary>
    public static byte[] FirstKey => PrefixOf("/"u8, "")[..GroupBytes];

    /// <summary>Call before the timer's firing is completed, which moves it past the periods that have gone by.</summary>
    public static void NoteMissed(
        EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, TimerRow timer, MissedPeriods counted)
    {
        var periods = new OwedPeriods { Missed = counted.Count, First = counted.First, Last = counted.Last };
        if (timer.PeriodMs > 0)
        {
            periods.Missed = context.Time.MillisecondsSince(new LogTime(timer.Due)) / timer.PeriodMs;
            periods.First = timer.Due + timer.PeriodMs;
            periods.Last = timer.Due + (periods.Missed * timer.PeriodMs);
        }

        if (periods.Missed > 0)
        {
            AddToTimer(tables, context, entity, timer, periods);
        }
    }

    /// <summary>Counts a failed firing of a timer that has its fill of letters.</summary>
    public static void NoteFailed(
        EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, TimerRow timer, string reason)
    {
        var periods = new OwedPeriods { Failed = 1, First = timer.Due, Last = timer.Due, LastFailure = reason };
        AddToTimer(tables, context, entity, timer, periods);
    }

    /// <summary>A schedule has another message for each time, so only a letter of a single time can be requeued.</summary>
    public static void NoteSkippedRuns(in EntityWrite write, MissedPeriods skipped)
    {
        EntityTables tables = write.Tables;
        Message kind = new() { Name = skipped.MakeUps[0].Message.Name };
        if (skipped.Count > 0)
        {
            var rest = new OwedPeriods { Missed = skipped.Count, First = skipped.First, Last = skipped.Last };
            Add(tables, write.Context, write.Entity, kind, label: "", rest);
        }

        byte[] own = PrefixOf(write.Entity, kind.Name);
        foreach (MakeUp run in skipped.MakeUps)
        {
            var one = new OwedPeriods { Missed = 1, First = run.Due, Last = run.Due };
            if (ReadRange(tables, own).Skip(PeriodLimits.MaxLetters - 1).Any())
            {
                Add(tables, write.Context, write.Entity, kind, label: "", one);
                continue;
            }

            one.Cause = EffectIds.OfClock(tables.Tick(write.Context.Time), $"{write.Key.ToStringUtf8()}\0{run.Due}");
            Add(tables, write.Context, write.Entity, run.Message, label: $"{run.Due}", one);
        }

        // These records take the place of the letter that the schedule's last failure has left.
        if (TimerRows.Find(tables, write.Entity, skipped.Timer) is { DeadLetter.IsEmpty: false } timer)
        {
            TimerRows.RemoveDeadLetter(tables, write.Entity, timer);
        }
    }

    /// <summary>What the requeue of a record delivers first.</summary>
    public static OwedItem ToFiring(OwedItem record) =>
        new(record) { Id = record.Periods.Cause, Queue = OwedQueues.Timers };

    /// <summary>Call when a message has taken effect. One that makes up for several periods is queued for the next one.</summary>
    public static void ContinueAfter(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem done)
    {
        if (done is { Periods: { } periods, AfterErasure: 0 } && CountOf(periods) > 1)
        {
            tables.Lanes.Add(context, entity, new OwedItem
            {
                Id = EffectIds.Derive(done.Id, "next period"),
                Queue = OwedQueues.Timers,
                Call = done.Call,
                Since = context.Time.UnixMilliseconds,
                IsUnordered = true,
                NeedsEntity = true,
                Periods = new OwedPeriods { Missed = CountOf(periods) - 1, Cause = periods.Cause },
            });
        }
    }

    /// <summary>What a listing adds to the reason of a message that has failed while it made up for several periods.</summary>
    public static string? DescribeRest(OwedItem letter) =>
        letter is { Queue: OwedQueues.Timers, Periods: { } rest } && CountOf(rest) > 1
            ? $"It stands for {CountOf(rest)} periods."
            : null;

    /// <summary>A few records of each type and message come first, so that one kind of timer hides no other.</summary>
    /// <param name="prefix">A type's name and a slash; empty for all types.</param>
    /// <param name="id">Empty for all entities.</param>
    public static IEnumerable<(byte[] Key, DeadRow Row)> Read(EntityTables tables, ByteString prefix, ByteString id)
    {
        byte[] scope = prefix.IsEmpty ? FirstKey : PrefixOf(prefix.Span, "")[..TypeBytes];
        byte[] ofEntity = id.IsEmpty ? [] : PrefixOf([.. prefix.Span, .. id.Span], "")[KindBytes..];
        IEnumerable<byte[]> kinds = ReadKinds(tables, scope).Select(byte[] (kind) => [.. kind, .. ofEntity]);
        return kinds.SelectMany(kind => ReadRange(tables, kind).Take(ShownFirstOfEachKind))
            .Concat(kinds.SelectMany(kind => ReadRange(tables, kind).Skip(ShownFirstOfEachKind)));
    }

    private static ulong CountOf(OwedPeriods periods) => periods.Missed + periods.Failed;

    private static void AddToTimer(
        EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, TimerRow timer, OwedPeriods periods)
    {
        periods.Cause = EffectIds.Derive(EffectIds.OfFiring(entity, timer), "made up for");
        Add(tables, context, entity, timer.Message, label: $"{LetterOrder.SeriesOf(timer.Name, timer.Message)}", periods);
    }

    /// <param name="label">Tells the record from the others of its entity and message. One with this label is continued.</param>
    private static void Add(
        EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, Message message, string label, OwedPeriods periods)
    {
        ByteString id = EffectIds.Derive(IdOf(entity, message.Name), label);
        if (tables.Find(OwedKeys.Dead(id.Span, entity), DeadRow.Parser)?.Item.Periods is { } former)
        {
            periods.Missed += former.Missed;
            periods.Failed += former.Failed;
            periods.First = Math.Min(periods.First, former.First);
            periods.Last = Math.Max(periods.Last, former.Last);
            periods.LastFailure = periods.LastFailure.Length > 0 ? periods.LastFailure : former.LastFailure;
        }

        var record = new OwedItem
        {
            Id = id,
            Queue = OwedQueues.Periods,
            Call = new EntityCall { Key = ByteString.CopyFrom(entity), Message = message },
            Since = periods.First,
            Number = tables.Tick(context.Time),
            Periods = periods,
        };
        DeadLetters.Add(tables, entity, record, new Settlement { Reason = ReasonOf(record) }, context.Time);
    }

    /// <summary>The text is replicated state, so it cannot change.</summary>
    private static string ReasonOf(OwedItem record)
    {
        OwedPeriods periods = record.Periods;
        string first = ArchiveTime.Text(new LogTime(periods.First));
        string missed = periods.Missed >= PeriodLimits.MaxCounted ? $"at least {periods.Missed} missed" : $"{periods.Missed} missed";
        string text = periods is { Missed: 1, Failed: 0 }
            ? $"It has missed the period of {first}."
            : $"{CountOf(periods)} periods from {first} to {ArchiveTime.Text(new LogTime(periods.Last))} have not run: "
                + $"{missed}, {periods.Failed} failed.";
        string failure = periods.LastFailure.Replace(DeadLetters.Describe(record, ""), "", StringComparison.Ordinal);
        return DeadLetters.Describe(record, failure.Length == 0 ? text : $"{text} The last failure: {failure}");
    }

    private static ByteString IdOf(ReadOnlySpan<byte> entity, string message)
    {
        var type = new ConfigEpoch(XxHash32.HashToUInt32(EntityRequests.TypeOf(entity)));
        var name = new LeaderEpoch(XxHash32.HashToUInt32(Encoding.UTF8.GetBytes(message)));
        var origin = new Coordinate(NoGroup, type, name, new LogIndex(XxHash32.HashToUInt32(entity) | 1));
        return EffectIds.Derive(EffectIds.Encode(new EffectId(default, origin, default, 0)), Encoding.UTF8.GetString(entity));
    }

    private static byte[] PrefixOf(ReadOnlySpan<byte> entity, string message) =>
        OwedKeys.Dead(IdOf(entity, message).Span, [])[..EntityBytes];

    private static IEnumerable<byte[]> ReadKinds(EntityTables tables, byte[] scope)
    {
        for (byte[] from = scope; tables.Store.Scan(from, KeyBounds.After(scope)) is var row && row.MoveNext();)
        {
            byte[] kind = row.Key[..KindBytes].ToArray();
            from = KeyBounds.After(kind);
            yield return kind;
        }
    }

    private static IEnumerable<(byte[] Key, DeadRow Row)> ReadRange(EntityTables tables, byte[] prefix)
    {
        for (StoreCursor row = tables.Store.Scan(prefix, KeyBounds.After(prefix)); row.MoveNext();)
        {
            yield return (row.Key.ToArray(), DeadRow.Parser.ParseFrom(row.Value));
        }
    }
}
