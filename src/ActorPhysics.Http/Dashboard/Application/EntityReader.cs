using System.Globalization;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Http.Dashboard.Application;

/// <summary>Finds and reads stored entities, for a viewer who may see them. No handler or filter runs.</summary>
internal sealed class EntityReader(EntityShards shards)
{
    private const int PageRows = 25;
    private const int PreviewLength = 120;

    /// <param name="after">An entity's key; empty for the first page.</param>
    /// <exception cref="ViewRefusedException">A shard does not answer.</exception>
    public async Task<SearchView> SearchAsync(ByteString prefix, ByteString after)
    {
        var scan = new Scan { Prefix = prefix, After = after, Limit = PageRows, PassesLocks = true };
        PeerAnswer[] answers = await shards.ReadAllAsync(EntityRequests.Encode(new EntityRequest { Scan = scan })).ConfigureAwait(false);
        IEnumerable<ScanPage> pages = answers.Select(answer => EntityShards.Parse(ScanPage.Parser, answer));
        (List<EntityRow> rows, ByteString? end) = EntityScan.Join(
            [.. shards.Map.Shards.Zip(pages, (shard, page) => (shard.Range, page))], shards.Map.Kind);
        ByteString? next = rows.Count > PageRows ? rows[PageRows - 1].Key : end;
        return new SearchView([.. rows.Take(PageRows).Select(RowOf)], next is null ? null : StoredText.NameOf(next.Span).Id);
    }

    /// <param name="eventsBefore">An event's number; 0 for the newest events.</param>
    /// <param name="childrenFrom">See <see cref="ChildReader.ReadAsync"/>.</param>
    /// <param name="outboxRefusal">Why the viewer may not see running calls and dead letters; null if there is no reason.</param>
    /// <exception cref="ViewRefusedException">The shard does not answer.</exception>
    public async Task<EntityView> ReadAsync(
        ByteString key, long eventsBefore, string? childrenFrom, string? outboxRefusal)
    {
        Shard shard = shards.Map.Find(EntityEnvelope.PlaceOf(key.Span));
        var query = new EntityRequest { Key = key, DetailsBefore = eventsBefore };
        EntityDetails details =
            EntityShards.Parse(EntityDetails.Parser, await shards.ReadAsync(query).ConfigureAwait(false));
        OwedSurvey owed = outboxRefusal is null
            ? await OwedSurvey.ReadAsync(shards, [shard], key.ToStringUtf8()).ConfigureAwait(false)
            : new([], $"Not shown: {outboxRefusal}.");
        PendingRow[] pending = [.. details.Pending.OrderBy(item => item.Since).Select(item => RowOf(item, showsFailure: outboxRefusal is null))];
        return new EntityView(
            shard.Group.Value.ToString(CultureInfo.InvariantCulture),
            details.Row.Version == 0 ? null : ViewOf(details.Row),
            details.IsPaused,
            details.Parent.IsEmpty ? null : StoredText.NameOf(details.Parent.Span),
            await new ChildReader(shards).ReadAsync(key, details, childrenFrom).ConfigureAwait(false),
            new([.. details.Timers.OrderBy(timer => timer.Due).Select(ViewOf)], details.HasMoreTimers ? "The entity has more timers." : null),
            new(pending, details.HasMorePending ? "The entity owes more." : null),
            owed.ListRunning(),
            owed.ListDeadOf(StoredText.NameOf(key.Span)),
            [.. details.Events.Select(ViewOf)],
            details.HasOlderEvents);
    }

    private static ulong ChangeTimeOf(EntityRow row) => row.ChangedAt >> StreamRequests.ClockCounterBits;

    private static FoundRow RowOf(EntityRow row)
    {
        string state = StoredText.Format(row.State, isIndented: false);
        string preview = state.Length > PreviewLength ? $"{string.Concat(state.EnumerateRunes().Take(PreviewLength))}…" : state;
        StepView? step = ProcessMembers.ViewOf(row.State);
        return new FoundRow(StoredText.NameOf(row.Key.Span), step, preview, row.State.Length, ChangeTimeOf(row));
    }

    private static PendingRow RowOf(PendingWork item, bool showsFailure) => new(
        item.Queue,
        item.Receiver.IsEmpty ? null : StoredText.NameOf(item.Receiver.Span),
        item.Request,
        item.Since,
        item.Attempts,
        showsFailure && item.LastFailure.Length > 0 ? item.LastFailure : null,
        item.WaitsForLimit);

    private static StateView ViewOf(EntityRow row) => new(
        ProcessMembers.ViewOf(row.State),
        StoredText.Format(row.State, isIndented: true),
        row.Version.ToString("x16", CultureInfo.InvariantCulture),
        row.State.Length,
        ChangeTimeOf(row),
        [.. row.Collections.Select(collection => new CollectionSize(collection.Name, collection.IsList, collection.Count))]);

    private static TimerView ViewOf(TimerRow timer)
    {
        string? cron = timer.Schedule is { } schedule ? $"{schedule.Cron} ({schedule.TimeZone})" : null;
        return new TimerView(timer.Name, timer.Message.Name, timer.Due, timer.PeriodMs, cron, timer.IsFired, timer.IsDead);
    }

    private static EventPanel ViewOf(EventRow row) => new(row.Number, row.Event.Name, row.Time, StoredText.Format(row.Event.Json, isIndented: false));
}
