using ActorPhysics.Client;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Import;

/// <summary>Compares an entity's maps, lists, timers and waits with those of a line, so that an undamaged entity is left alone.</summary>
internal sealed class ContentsComparison(EntityCaller caller, ByteString key, CancellationToken cancellation)
{
    /// <summary>The version at which the entity has these contents; 0 if it has others.</summary>
    public async Task<ulong> FindSameVersionAsync(PutBack wanted)
    {
        EntityRow row = await ReadAsync(new EntityRequest { Load = true }, EntityRow.Parser).ConfigureAwait(false);
        bool isSame = row.Version != 0
            && (!wanted.ReplacesCollections || await HasCollectionsAsync(row, [.. wanted.Collections.Where(each => each.Items.Count > 0)])
                .ConfigureAwait(false))
            && (!wanted.ReplacesTimers || await HasTimersAsync(wanted.Timers.ToDictionary(timer => timer.Name, StringComparer.Ordinal))
                .ConfigureAwait(false))
            && (wanted.Awaited.Count == 0 || ImportedWork.IsStillAwaited(wanted, key, await ReadDetailsAsync()
                .ConfigureAwait(false)));
        return isSame ? row.Version : 0;
    }

    /// <summary>The node judges a repeating timer that has merely gone on, since it knows the declarations of messages.</summary>
    private static bool IsSame(TimerRow stored, TimerRow wanted) =>
        Compact(wanted).Equals(Compact(stored is { PeriodMs: 0, Schedule: null } ? stored : new TimerRow(stored) { Due = wanted.Due }));

    /// <summary>Release 0.5.0 stores the same value with escapes.</summary>
    private static Item Compact(Item item) => new(item) { Value = JsonEscapes.Compact(item.Value) };

    private static TimerRow Compact(TimerRow timer) =>
        new(timer) { HeadStartMs = 0, FirstRun = null, Skipped = null, Message = { Json = JsonEscapes.Compact(timer.Message.Json) } };

    private async Task<bool> HasCollectionsAsync(EntityRow row, CollectionEdits[] wanted)
    {
        foreach (CollectionEdits collection in wanted)
        {
            CollectionRow? stored = row.Collections.FirstOrDefault(each => each.Name == collection.Name && each.IsList == collection.IsList);
            if (stored?.Count != collection.Items.Count || !await HasItemsAsync(stored.Id, [.. collection.Items.Select(Compact)])
                .ConfigureAwait(false))
            {
                return false;
            }
        }

        return row.Collections.Count == wanted.Length;
    }

    private async Task<bool> HasItemsAsync(ulong collection, HashSet<Item> wanted)
    {
        var read = new ReadItems { Collection = collection, Limit = EntityRequests.MaxPageRows };
        while (wanted.Count > 0)
        {
            ItemPage page = await ReadAsync(new EntityRequest { Items = read }, ItemPage.Parser).ConfigureAwait(false);
            if (page.Items is not [.., Item last] || !page.Items.Select(Compact).All(wanted.Remove))
            {
                return false;
            }

            read.From = ByteString.CopyFrom([.. last.Key.Span, 0]);
        }

        return true;
    }

    private async Task<bool> HasTimersAsync(Dictionary<string, TimerRow> wanted)
    {
        var read = new EntityRequest { TimersFrom = "" };
        while (await ReadAsync(read, TimerPage.Parser).ConfigureAwait(false) is { Timers: [.., TimerRow last] page })
        {
            if (!page.All(stored => wanted.Remove(stored.Name, out TimerRow? timer) && IsSame(stored, timer)))
            {
                return false;
            }

            read.TimersFrom = last.Name + '\0';
        }

        return wanted.Count == 0;
    }

    private Task<EntityDetails> ReadDetailsAsync() => ReadAsync(new EntityRequest { DetailsBefore = 0 }, EntityDetails.Parser);

    private async Task<T> ReadAsync<T>(EntityRequest query, MessageParser<T> parser)
        where T : IMessage<T>
    {
        query.Key = key;
        Reply<ReadOnlyMemory<byte>> answer = await caller.AskShardAsync(query, caller.Client.Options.RequestTimeout, cancellation)
            .ConfigureAwait(false);
        return parser.ParseFrom(answer.Result.Span);
    }
}
