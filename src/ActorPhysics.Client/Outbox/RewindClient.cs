using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Outbox;

/// <summary>
/// Lists, releases and drops what waits after a restore or a put-back, in all groups. See docs/operations/rewinds.md.
/// </summary>
/// <remarks>
/// Each method throws a <see cref="RequestRefusedException"/> if a group does not serve, and can be repeated.
/// </remarks>
public sealed class RewindClient(ActorPhysicsClient client)
{
    // A split may move work between a listing and a decision.
    private const int MaxRounds = 5;

    /// <summary>Reads the lost periods and all that waits now. Entities may add more as they catch up.</summary>
    public async Task<WaitingList> ReadAsync(CancellationToken cancellation = default) =>
        ListOf(await new RewindSurvey(client, cancellation).ReadAsync(withItems: true).ConfigureAwait(false));

    /// <summary>
    /// Lets these go out, each after the earlier ones of its order. Whatever follows from them waits again.
    /// </summary>
    /// <returns>How many of them were still waiting.</returns>
    /// <exception cref="ArgumentException">
    /// One is a state machine's effect, which is released with its destination.
    /// </exception>
    public Task<int> ReleaseAsync(IEnumerable<WaitingCall> calls, CancellationToken cancellation = default) =>
        DecideAsync([.. calls], drops: false, cancellation);

    /// <summary>
    /// Makes sure that these never go out. An entity that waits for an answer gets a failure in doubt.
    /// </summary>
    /// <returns>How many of them were still waiting.</returns>
    public Task<int> DropAsync(IEnumerable<WaitingCall> calls, CancellationToken cancellation = default) =>
        DecideAsync([.. calls], drops: true, cancellation);

    /// <summary>
    /// Lets all go out that waits, and all that follows. Compare it with the receivers' records first.
    /// </summary>
    /// <param name="destination">
    /// Only this one, or <c>$entity</c> for messages. Null ends the restores and put-backs.
    /// </param>
    public Task ReleaseAllAsync(string? destination = null, CancellationToken cancellation = default) =>
        ReleaseAllAsync(destination, rewind: null, cancellation);

    internal async Task ReleaseAllAsync(string? destination, ulong? rewind, CancellationToken cancellation)
    {
        var survey = new RewindSurvey(client, cancellation);
        for (int round = 0; round < MaxRounds; round++)
        {
            SortedDictionary<GroupId, WaitingPage> pages =
                await survey.ReadAsync(withItems: true).ConfigureAwait(false);
            if (pages.Values.Any(static page => page.Frozen > 0))
            {
                throw new RequestRefusedException(
                    ResponseOutcome.Refused,
                    "A put-back has not ended. Wait for it, run it again, or give it up with "
                    + "'actorphysics entities thaw'.");
            }

            GroupId[] open =
                [.. pages.Keys.Where(group => pages[group].Rewinds.Concat(pages[group].Emptied).Any(IsOpen))];
            WaitingCall[] letters = [.. ListOf(pages).Calls.Where(call => call.Item.HasLetter && IsCovered(call.Item))];
            if (open is [] && letters is [])
            {
                return;
            }

            await DecideOnceAsync(letters, drops: false, cancellation).ConfigureAwait(false);
            foreach (GroupId group in open)
            {
                await new OutboxClient(client, group).ReleaseAsync(destination, rewind, cancellation)
                    .ConfigureAwait(false);
            }
        }

        throw new RequestRefusedException(
            ResponseOutcome.Unavailable, "Some groups keep holding their work. Try again.");

        // A restore holds no messages.
        bool IsOpen(OpenRewind each) => (rewind ?? each.Id) == each.Id && (destination is null
            || (!each.Released.Contains(destination)
                && (each.Id != ReleaseControl.RestoreId || OwedQueues.IsDestination(destination))));

        bool IsCovered(WaitingItem item) =>
            (rewind ?? item.Rewind) == item.Rewind && (destination ?? item.Queue) == item.Queue;
    }

    internal static WaitingList ListOf(IReadOnlyDictionary<GroupId, WaitingPage> pages)
    {
        IEnumerable<LostPeriod> lost = pages.Values.SelectMany(static page => page.Rewinds)
            .GroupBy(static rewind => rewind.Id)
            .Select(static parts => new LostPeriod(Join([.. parts])))
            .OrderBy(static period => period.Rewind.LostTo);
        IEnumerable<WaitingCall> calls =
            pages.SelectMany(static each => each.Value.Items.Select(item => new WaitingCall(each.Key, item)))
            .OrderBy(static call => call.Destination, StringComparer.Ordinal)
            .ThenBy(static call => call.Entity, StringComparer.Ordinal);
        return new WaitingList([.. lost], [.. calls], pages.Values.Sum(static page => page.Frozen));
    }

    private static OpenRewind Join(OpenRewind[] parts) => new()
    {
        Id = parts[0].Id,
        LostFrom = parts.Min(static each => each.LostFrom),
        LostTo = parts.Max(static each => each.LostTo),
        Entities = parts.Sum(static each => each.Entities),
        Released = { parts[0].Released.Where(queue => Array.TrueForAll(parts, each => each.Released.Contains(queue))) },
    };

    /// <summary>It stays the same when the item moves to another shard.</summary>
    private static object IdentityOf(WaitingCall call) => (object?)call.Item.Address ?? (call.Key, call.Entity);

    private async Task<int> DecideAsync(WaitingCall[] calls, bool drops, CancellationToken cancellation)
    {
        if (!drops && Array.Find(calls, static call => call.Item.HasEffectNumber) is { } effect)
        {
            throw new ArgumentException(
                $"{effect.Key} is an effect of a state machine. Drop those that must not go out, and release "
                + $"'{effect.Destination}'.",
                nameof(calls));
        }

        Dictionary<object, GroupId> asked = [];
        int decided = 0;
        for (int round = 0; round < MaxRounds && calls is not []; round++)
        {
            Array.ForEach(calls, call => asked[IdentityOf(call)] = call.Group);
            decided += await DecideOnceAsync(calls, drops, cancellation).ConfigureAwait(false);
            calls = decided >= asked.Count
                ? []
                : [.. (await ReadAsync(cancellation).ConfigureAwait(false)).Calls.Where(HasMoved)];
        }

        return decided;

        bool HasMoved(WaitingCall call) =>
            asked.TryGetValue(IdentityOf(call), out GroupId former) && former != call.Group;
    }

    private async Task<int> DecideOnceAsync(WaitingCall[] calls, bool drops, CancellationToken cancellation)
    {
        int decided = 0;
        foreach (IGrouping<(GroupId Group, WaitingItem.PlaceOneofCase), WaitingCall> kind in
            calls.GroupBy(static call => (call.Group, call.Item.PlaceCase)))
        {
            var outbox = new OutboxClient(client, kind.Key.Group);
            foreach (WaitingItem[] items in kind.Select(static call => call.Item).Chunk(DecisionControl.MaxItems))
            {
                decided += await DecideAsync(outbox, items, drops, cancellation).ConfigureAwait(false);
            }
        }

        return decided;
    }

    private static async Task<int> DecideAsync(
        OutboxClient outbox, WaitingItem[] items, bool drops, CancellationToken cancellation)
    {
        if (items[0].Address is not null)
        {
            var order = new DecideWaiting { Items = { items.Select(static item => item.Address) }, Drops = drops };
            return await outbox.DecideAsync(order, cancellation).ConfigureAwait(false);
        }

        if (items[0].HasEffectNumber)
        {
            var order = new DecideWaiting { Effects = { items.Select(item => item.EffectNumber) }, Drops = drops };
            return await outbox.DecideAsync(order, cancellation).ConfigureAwait(false);
        }

        var letters = new DeadLetterFilter { Ids = [.. items.Select(static item => IdOf(item.Letter))] };
        return (int)(drops
            ? await outbox.DropMatchingAsync(letters, cancellation).ConfigureAwait(false)
            : (await outbox.RequeueMatchingAsync(letters, force: true, cancellation).ConfigureAwait(false)).Requeued);
    }

    private static EffectId IdOf(string text) =>
        EffectId.TryParse(text, out EffectId id)
            ? id
            : throw new ReplyUnreadableException("expected an effect id.", default);
}
