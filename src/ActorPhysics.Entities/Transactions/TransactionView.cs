using ActorPhysics.Client;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Moments;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using Google.Protobuf.Collections;

namespace ActorPhysics.Entities.Transactions;

/// <summary>Shows a query one partition of a type as a transaction has it, with the changes that it has made.</summary>
internal sealed class TransactionView(EntityTransaction transaction, EntityType type) : IShardView
{
    public async Task<(KeyRange Range, ScanPage Page)[]> ScanAsync(
        Scan scan, TimeLimit deadline, CancellationToken cancellation)
    {
        ScanPage page = transaction.Journal is { } journal
            ? ScanPage.Parser.ParseFrom(await journal
                .ReadAsync(scan.ToByteString(), EncodeAsync, static () => Task.CompletedTask).ConfigureAwait(false))
            : await ReadAsync(transaction, scan, deadline, cancellation).ConfigureAwait(false);
        return [(KeyRange.All, page)];

        async Task<ByteString> EncodeAsync() =>
            (await ReadAsync(transaction, scan, deadline, cancellation).ConfigureAwait(false)).ToByteString();
    }

    /// <summary>Puts the rows of a changed entity where its new state belongs.</summary>
    private static void Overlay(Scan scan, ScanPage page, ByteString key, ByteString state)
    {
        Remove(page.Rows, key);
        Remove(page.Outdated, key);
        if (state.IsEmpty)
        {
            return;
        }

        var stamp = ByteString.CopyFrom(StateStamp.Of(state.Span));
        if (!page.Stamps.Any(row => row.Stamp == stamp))
        {
            page.Stamps.Add(new StampRow { Stamp = stamp, States = 1 });
        }

        if (scan.OutdatedStamps.Contains(stamp))
        {
            page.Outdated.Add(new EntityRow { Key = key, State = state });
        }
        else if (ScanRules.Select(scan, key, state) is { } row
            && (!page.HasMore || EntityScan.KeyOrder.Compare(EntityScan.PlaceOf(row), page.PassedThrough) <= 0))
        {
            page.Rows.Add(row);
        }
    }

    private static void Remove(RepeatedField<EntityRow> rows, ByteString key)
    {
        if (rows.FirstOrDefault(row => row.Key == key) is { } stored)
        {
            rows.Remove(stored);
        }
    }

    private async Task<ScanPage> ReadAsync(
        EntityTransaction level, Scan scan, TimeLimit deadline, CancellationToken cancellation)
    {
        ByteString? own = level.Own is { } running && running.Key.Span.StartsWith(scan.Prefix.Span)
            ? await running.ReadAsync().ConfigureAwait(false)
            : null;

        // The query sees the calls that the code has begun before it.
        if (level == transaction)
        {
            await Task.WhenAll(level.Copies.All.Where(copy => copy.Key.Span.StartsWith(scan.Prefix.Span))
                .Select(static copy => copy.LastCall)).ConfigureAwait(false);
        }

        level.Copies.NoteQuery();
        ScanPage page = level.Outer is { } outer
            ? await level.ReadOuterAsync(ReadAsync(outer, scan, deadline, cancellation)).ConfigureAwait(false)
            : await level.ReadStoredAsync(type, scan, deadline, cancellation).ConfigureAwait(false);
        lock (level.Copies.Gate)
        {
            EntityCopy[] changed = Array.FindAll(
                level.Copies.All,
                copy => copy.Row is not null && copy.Key.Span.StartsWith(scan.Prefix.Span)
                    && copy.State.Bytes != copy.FirstState.Bytes);
            if ((changed is [] && own is null) || page.IsIndexIncomplete)
            {
                return page;
            }

            page.PassedThrough = page.HasMore ? EntityScan.EndOf(page) : ByteString.Empty;
            Array.ForEach(changed, copy => Overlay(scan, page, copy.Key, copy.State.Bytes));
            if (own is not null)
            {
                Overlay(scan, page, level.Own!.Key, own);
            }
        }

        return page;
    }
}
