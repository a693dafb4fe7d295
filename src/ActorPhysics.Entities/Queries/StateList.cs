using System.Buffers.Binary;
using System.Buffers.Text;
using ActorPhysics.Client;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Moments;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Queries;

/// <summary>
/// Reads one page of states in the order of their ids. Its token holds its moment, or zero, and the key before it.
/// </summary>
/// <param name="search">Null for all states with the scan's prefix.</param>
internal sealed class StateList<TState>(Scan first, IndexSearch? search, int limit, CancellationToken cancellation)
    where TState : class
{
    public async Task<EntityPage<TState>> ReadAsync(EntityStates<TState> states, string? page, bool asOfOneMoment)
    {
        EntityStates<TState>.RequirePageSize(limit);
        byte[] token = string.IsNullOrEmpty(page) ? new byte[sizeof(ulong)] : ParseToken(page);
        first.Limit = limit;
        first.After = ByteString.CopyFrom(token.AsSpan(sizeof(ulong)));
        var time = new LogTime(BinaryPrimitives.ReadUInt64BigEndian(token));
        if (states.View is not null || ReadGate.RunningTransaction is not null
            || (time == default && (!asOfOneMoment || !string.IsNullOrEmpty(page))))
        {
            return await states.AtOneMomentAsync(isPage: true, each => ReadAsync(each, default), cancellation)
                .ConfigureAwait(false);
        }

        if (time != default)
        {
            return await ReadAsync(states.In(new Moment(states.Caller, time)), time).ConfigureAwait(false);
        }

        // The index must be older than the moment.
        var deadline = new TimeLimit(states.Caller.Clock, states.Timeout);
        await states.RequireKnownAsync(cancellation).ConfigureAwait(false);
        await new EntityScan(states.Caller, states.Timeout)
            .ReadShardsAsync(new Scan(first) { Limit = 1, PassesLocks = true }, cancellation).ConfigureAwait(false);
        return await OneMoment.ReadPastAsync(
            states.Caller, deadline.Remaining, view => ReadAsync(states.In(view), ((Moment)view).Time), cancellation)
            .ConfigureAwait(false);
    }

    private byte[] ParseToken(string page)
    {
        byte[] token = Base64Url.IsValid(page) ? Base64Url.DecodeFromChars(page) : [];
        return token.Length > sizeof(ulong) && token.AsSpan(sizeof(ulong)).StartsWith(first.Prefix.Span)
            ? token
            : throw new EntityException(EntityFailure.InvalidRequest, "The token is of no page of this list.");
    }

    /// <param name="time">For the token.</param>
    private async Task<EntityPage<TState>> ReadAsync(EntityStates<TState> states, LogTime time)
    {
        ReadGate gate = states.NewGate();
        EntityScan scan = (await states.NewSearchAsync(gate, cancellation).ConfigureAwait(false)).Shards;
        var items = new OrderedDictionary<string, TState>(StringComparer.Ordinal);
        ByteString? next = first.After;
        do
        {
            var rest = new Scan(first) { After = next, Limit = gate.HasHidden ? EntityRequests.MaxPageRows : limit };
            (List<EntityRow> rows, next) = search is null
                ? await scan.ReadAsync(rest, cancellation).ConfigureAwait(false)
                : await search.ReadAsync(scan, rest, cancellation).ConfigureAwait(false);
            next = Fill(states, items, rows) ?? next;
        }
        while (next is not null && items.Count < limit && (gate.HasHidden || search is { ReadsOutdated: true }));

        // A token must not give away the id of a hidden entity.
        next = next is not null && gate.HasHidden ? states.Type.KeyOf(items.GetAt(limit - 1).Key) : next;
        byte[] moment = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(moment, time.UnixMilliseconds);
        return new EntityPage<TState>(items, next is null ? null : Base64Url.EncodeToString([.. moment, .. next.Span]));
    }

    /// <summary>
    /// Returns the last key that was looked at if the page is full before the rows end; otherwise null.
    /// </summary>
    private ByteString? Fill(EntityStates<TState> states, OrderedDictionary<string, TState> items, List<EntityRow> rows)
    {
        for (int i = 0; i < rows.Count; i++)
        {
            EntityRow row = rows[i];
            if (search?.MayMatch(row.State) == false)
            {
                continue;
            }

            if (items.Count == limit)
            {
                return rows[i - 1].Key;
            }

            if (states.TryRead(row.Key, row.State, search) is { } state && search?.Matches(state) != false)
            {
                items.Add(states.Type.IdOf(row.Key), state);
            }
        }

        return null;
    }
}
