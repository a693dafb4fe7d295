using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Transactions;

/// <summary>
/// Transactions that run in turn, each on the states that those before it have left, and commit as one. Invariant: each accepted offer began on the
/// round's present state of every entity that it has seen, so their order is a serial one. Thread-safe.
/// </summary>
internal sealed class TransactionRound(EntityCaller caller, bool insists)
{
    // With one more transaction on top, a part still fits the smallest default of limits.max-command-bytes.
    private const int FullBytes = 192 * 1024;
    private const uint HoldMs = 2000;

    private readonly Dictionary<ByteString, EntityCopy> _copies = [];
    private readonly Dictionary<ByteString, int> _writers = [];
    private readonly List<TransactionStep> _receipts = [];
    private readonly List<EntityCopy> _held = [];
    private readonly Hold _hold =
        new() { Transaction = caller.Runtime.NextId() | 1, DurationMs = HoldMs, Name = "$shared", Insists = insists };
    private int _bytes;

    /// <summary>Watchers would not see a deletion that a later outcome of the same commit undoes, so one ends the round.</summary>
    public bool IsFull { get; private set; }

    /// <summary>The entities that more than one of its transactions have changed.</summary>
    public IEnumerable<ByteString> SharedKeys => _writers.Where(each => each.Value > 1).Select(each => each.Key);

    /// <summary>
    /// An entity that cannot be read is left to the transactions, which then meet the failure themselves.
    /// </summary>
    public async Task LoadAsync(IEnumerable<ByteString> keys, TimeLimit limit)
    {
        _held.AddRange(keys.Distinct().OrderBy(key => key.ToStringUtf8(), StringComparer.Ordinal)
            .Select(key => new EntityCopy(key)));
        await Holds.TakeAsync(caller, _hold, [.. _held], (copy, yields) => HoldAsync(copy, yields, limit))
            .ConfigureAwait(false);
        lock (_copies)
        {
            _held.FindAll(copy => copy.Row is not null).ForEach(copy => _copies.Add(copy.Key, copy));
        }
    }

    public bool HasHold(ByteString key) => _held.Exists(copy => copy.Key == key && copy.Row is not null);

    /// <summary>Starts a transaction's copy from the round's present state, if the round has the entity.</summary>
    public bool TryShare(EntityCopy copy)
    {
        lock (_copies)
        {
            if (_copies.TryGetValue(copy.Key, out EntityCopy? own))
            {
                copy.BeginFrom(own);
            }

            return own is not null;
        }
    }

    /// <summary>False if the transaction has seen another state than the round has, and must run again.</summary>
    public bool TryAccept(Offer offer)
    {
        lock (_copies)
        {
            if (Array.Exists(offer.Copies, IsOutdated) || _receipts.Exists(other => offer.Receipt?.Key.Span.SequenceEqual(other.Key.Span) == true))
            {
                return false;
            }

            Array.ForEach(offer.Copies, Merge);
            _receipts.AddRange(offer.Receipt is null ? [] : [offer.Receipt]);
            _bytes += offer.Receipt?.Command?.Length ?? 0;
            IsFull |= _bytes >= FullBytes;
            return true;
        }
    }

    public List<TransactionStep> ToSteps()
    {
        lock (_copies)
        {
            return [.. _copies.Values.Where(copy => copy.Commit is not null).Select(copy => copy.ToStep(caller.Runtime)), .. _receipts];
        }
    }

    public void Release() => _held.ForEach(copy => _ = copy.TryReleaseAsync(caller, _hold));

    private async Task HoldAsync(EntityCopy copy, bool yields, TimeLimit limit)
    {
        if (!limit.IsPast)
        {
            await copy.LoadAsync(caller, _hold, yields, limit, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private bool IsOutdated(EntityCopy copy) => _copies.TryGetValue(copy.Key, out EntityCopy? own)
        && (own.Row!.Version != copy.Row!.Version || own.HasChangedSince(copy.FirstState));

    private void Merge(EntityCopy copy)
    {
        if (!_copies.TryGetValue(copy.Key, out EntityCopy? own))
        {
            own = new EntityCopy(copy.Key);
            own.Begin(copy.Row!, copy.State);
            _copies.Add(copy.Key, own);
        }

        own.Commit ??= copy.CommitWithoutOutcomes();
        own.State = copy.State;
        if (copy.Commit!.Outcomes.Count > 0)
        {
            own.Commit.Outcomes.Add(copy.Commit.Outcomes);
            own.LastRecorder = copy.LastRecorder == 0 ? own.LastRecorder : copy.LastRecorder;
            _writers[copy.Key] = _writers.GetValueOrDefault(copy.Key) + 1;
            _bytes += copy.Commit.CalculateSize();
            IsFull |= copy.Commit.Outcomes.Any(outcome => outcome.Deleted || outcome.Erases);
        }
    }
}
