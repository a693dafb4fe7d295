using System.Buffers.Text;
using System.Globalization;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Keys;

/// <summary>
/// Makes the calls and transactions of one run under one key. Invariant: a run makes a new change only once it has
/// repeated every change of the other runs. Thread-safe. See docs/design/automatic-keys.md.
/// </summary>
/// <param name="name">Begins with a kind of <see cref="AutomaticReceipts"/>.</param>
internal sealed class KeyedRun(EntityCaller caller, string name)
{
    private const int MaxCallsPerEntry = 64;

    // How long a new change waits for the parallel branches of its run, which may repeat the missing changes.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private readonly StepLog _log = new(caller, name);
    private readonly Turns _logTurns = new();
    private readonly OwnKeys _ownKeys = new();

    // Only the holder of the log's turn uses these: the receipts of the calls that this run has announced, and the
    // requests that another run has refused.
    private readonly HashSet<ByteString> _announced = [];
    private readonly List<KeyUse> _refused = [];

    // The lock guards the rest.
    private readonly Lock _gate = new();
    private readonly Dictionary<ByteString, Turns> _entityTurns = [];
    private readonly Dictionary<ByteString, StoredStep> _storedCalls = [];
    private readonly List<StoredStep> _unrepeated = [];
    private readonly Queue<AnnouncedCall> _toAnnounce = [];
    private readonly HashSet<ByteString> _begun = [];
    private readonly Dictionary<(ByteString Entity, ByteString Content), EqualCalls> _equalCalls = [];
    private TaskCompletionSource _nextRepeat = new();
    private bool _hasWaitedInVain;

    public async Task<CallReply> CallAsync(KeyUse use, KeyedCall call, StepLimits limits)
    {
        (AnnouncedCall named, int number) = Begin(call);
        using Turns.Turn turn = await TurnsOf(call.Entity).TakeAsync().ConfigureAwait(false);
        bool hasReceipt = false;
        try
        {
            while (true)
            {
                if (await AdmitAsync(use, call, named, limits).ConfigureAwait(false) is { } read)
                {
                    return read;
                }

                CallReply reply = await call.SendAsync(named.Receipt).ConfigureAwait(false);
                if (reply is not { Kind: ReplyKind.Failed, Failure: (uint)EntityFailure.KeyReused }
                    || !StepLog.IsClosed(await _log.ReadAsync(named, limits).ConfigureAwait(false)))
                {
                    hasReceipt = KeyedCall.HasReceipt(reply);
                    return reply;
                }

                (named, number) = Begin(call);
            }
        }
        finally
        {
            if (!hasReceipt)
            {
                Free(call, number);
            }
        }
    }

    public async Task<T> TransactAsync<T>(KeyUse use, KeyedTransaction<T> transaction, StepLimits limits)
    {
        HashSet<StoredStep> tried = [];
        while (true)
        {
            using (await _logTurns.TakeAsync().ConfigureAwait(false))
            {
                // An entry without its replies fits no transaction, and ends the search.
                foreach (StoredStep earlier in Unrepeated(each => each.Call is null && tried.Add(each))
                    .OrderBy(each => each.Reply.IsErased))
                {
                    if (await TryRepeatAsync(use, transaction, earlier).ConfigureAwait(false) is { } repeated)
                    {
                        return repeated.Result;
                    }
                }

                RequireSameRequest(use, Unrepeated(static _ => true));
                if (!MayMissChanges())
                {
                    RequireOpenKey(use);
                    if (await TryRunAsync(use, transaction).ConfigureAwait(false) is { } done)
                    {
                        return done.Result;
                    }

                    await ReadOnAsync(limits).ConfigureAwait(false);
                    continue;
                }
            }

            if (await transaction.TryReadAsync().ConfigureAwait(false) is { } read)
            {
                return read.Result;
            }

            // A copy that races with this run may store this very transaction meanwhile.
            await RequireAllRepeatedAsync("a transaction", limits, each => each.Call is null && !tried.Contains(each))
                .ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Announces a call that the caller then sends itself. Returns null if it must go through <see cref="CallAsync"/>.
    /// </summary>
    public async Task<AdmittedCall?> TryAdmitAsync(KeyUse use, KeyedCall call, StepLimits limits)
    {
        (AnnouncedCall named, int number) = Begin(call);
        bool isAnnounced = false;
        try
        {
            isAnnounced = await MaySendAsync(use, named, limits).ConfigureAwait(false);
            return isAnnounced ? new AdmittedCall(named.Receipt, () => Free(call, number)) : null;
        }
        finally
        {
            if (!isAnnounced)
            {
                Free(call, number);
            }
        }
    }

    /// <summary>Lists a step that has a key of its own, so that a repeat which leaves it out can be noticed.</summary>
    public async Task NoteOwnKeyAsync(KeyUse use, ByteString step, StepLimits limits)
    {
        _ownKeys.Use(step);
        using Turns.Turn turn = await _logTurns.TakeAsync().ConfigureAwait(false);
        while (!_ownKeys.IsStored(step))
        {
            RequireOpenKey(use);
            var entry = new KeyUse { OwnKeys = { _ownKeys.Unstored(MaxCallsPerEntry) } };
            if (await _log.TryAppendAsync(entry, limits).ConfigureAwait(false))
            {
                _ownKeys.NoteStored(entry.OwnKeys);
            }
            else
            {
                await ReadOnAsync(limits).ConfigureAwait(false);
            }
        }
    }

    /// <summary>For a run that ends. The calls of other runs that have not arrived yet are closed.</summary>
    /// <param name="refused">If no change is missing, the key is closed for this request.</param>
    /// <returns>Null, or what another run has changed and this one has not repeated.</returns>
    public async Task<string?> FindMissedChangeAsync(KeyUse? refused, StepLimits limits)
    {
        using Turns.Turn turn = await _logTurns.TakeAsync().ConfigureAwait(false);
        while (true)
        {
            await ReadOnAsync(limits).ConfigureAwait(false);
            await SettleAsync(limits).ConfigureAwait(false);
            string? change = Unrepeated(static each => each.HasEffect == true) is [var missing, ..] ? missing.Change
                : _ownKeys.IsAnyLeftOut ? "has made a call or transaction under a key of its own"
                : null;
            if (change is not null || refused is null || IsRefused(refused)
                || await _log.TryAppendAsync(new KeyUse(refused) { ClosesKey = true }, limits).ConfigureAwait(false))
            {
                return change;
            }
        }
    }

    /// <summary>
    /// An endpoint may make a call before it has read the body in one run, and after that in another.
    /// </summary>
    private static bool IsSameRequest(KeyUse one, KeyUse other) =>
        one.Request == other.Request && (one.Body == other.Body || one.Body.IsEmpty || other.Body.IsEmpty);

    private static void RequireSameRequest(KeyUse use, StoredStep[] steps)
    {
        if (!Array.TrueForAll(steps, each => IsSameRequest(each.Use, use)))
        {
            throw new EntityException(EntityFailure.KeyReused, "The Idempotency-Key was used for another request.");
        }
    }

    private bool IsRefused(KeyUse use) => _refused.Exists(each => IsSameRequest(each, use));

    /// <summary>A client that has been told "no" must not be charged by a slower copy of its request.</summary>
    private void RequireOpenKey(KeyUse use)
    {
        if (IsRefused(use))
        {
            throw new RefusedException("The request with this Idempotency-Key has been refused. Use a new key.");
        }
    }

    /// <summary>Names a call's receipt by its content, and by the equal calls before it.</summary>
    private (AnnouncedCall Named, int Number) Begin(KeyedCall call)
    {
        AnnouncedCall named;
        int number;
        StoredStep? earlier;
        lock (_gate)
        {
            (ByteString, ByteString) kind = (call.Entity, call.Content);
            number = (_equalCalls.GetValueOrDefault(kind) ?? (_equalCalls[kind] = new EqualCalls())).TakeNumber();
            ByteString hash = KeyScope.Hash(
                name, call.Entity.ToBase64(), call.Content.ToBase64(), number.ToString(CultureInfo.InvariantCulture));
            var receipt = ByteString.CopyFromUtf8($"{name[0]}{Base64Url.EncodeToString(hash.Span)}");
            named = new AnnouncedCall { Entity = call.Entity, Receipt = receipt };
            earlier = _storedCalls.GetValueOrDefault(receipt);
            if (_begun.Add(receipt))
            {
                _toAnnounce.Enqueue(named);
            }
        }

        NoteRepeat(earlier);
        return (named, number);
    }

    /// <summary>The next equal call takes the name over, so a retry within the run counts once too.</summary>
    private void Free(KeyedCall call, int number)
    {
        lock (_gate)
        {
            _equalCalls[(call.Entity, call.Content)].Free.Add(number);
        }
    }

    /// <summary>Returns null once the call may be sent, or the reply of a call that only reads.</summary>
    private async Task<CallReply?> AdmitAsync(
        KeyUse use, KeyedCall call, AnnouncedCall named, StepLimits limits)
    {
        while (!await MaySendAsync(use, named, limits).ConfigureAwait(false))
        {
            if (await call.TryReadAsync().ConfigureAwait(false) is { } read)
            {
                return read;
            }

            await RequireAllRepeatedAsync(call.ToString(), limits, static _ => false).ConfigureAwait(false);
        }

        return null;
    }

    /// <summary>Whether the call may be sent: it is announced and misses no change, or it has its receipt.</summary>
    private async Task<bool> MaySendAsync(KeyUse use, AnnouncedCall named, StepLimits limits) =>
        await TryAnnounceAsync(use, named, limits).ConfigureAwait(false)
        || (StoredCall(named) is not null && await _log.ReadAsync(named, limits).ConfigureAwait(false) is not null);

    /// <summary>Returns false if changes of another run may be missing from this one.</summary>
    private async Task<bool> TryAnnounceAsync(KeyUse use, AnnouncedCall named, StepLimits limits)
    {
        using Turns.Turn turn = await _logTurns.TakeAsync().ConfigureAwait(false);
        while (!_announced.Contains(named.Receipt))
        {
            StoredStep? earlier = StoredCall(named);
            RequireSameRequest(use, earlier is null ? Unrepeated(static _ => true) : [earlier]);
            if (MayMissChanges())
            {
                return false;
            }

            if (earlier is not null)
            {
                return true;
            }

            RequireOpenKey(use);
            await AnnounceAsync(use, limits).ConfigureAwait(false);
        }

        return true;
    }

    /// <summary>The calls that wait share an entry. If another run is ahead, this reads its steps instead.</summary>
    private async Task AnnounceAsync(KeyUse use, StepLimits limits)
    {
        var entry = new KeyUse(use);
        lock (_gate)
        {
            while (_toAnnounce.TryPeek(out AnnouncedCall? first) && !IsNew(first))
            {
                _toAnnounce.Dequeue();
            }

            entry.Calls.AddRange(_toAnnounce.Where(IsNew).Take(MaxCallsPerEntry));
        }

        if (await _log.TryAppendAsync(entry, limits).ConfigureAwait(false))
        {
            _announced.UnionWith(entry.Calls.Select(each => each.Receipt));
        }
        else
        {
            await ReadOnAsync(limits).ConfigureAwait(false);
        }

        bool IsNew(AnnouncedCall call) => !_announced.Contains(call.Receipt) && !_storedCalls.ContainsKey(call.Receipt);
    }

    private async Task ReadOnAsync(StepLimits limits)
    {
        await foreach (StoredStep step in _log.ReadOnAsync(limits).ConfigureAwait(false))
        {
            if (step.Use.OwnKeys.Count > 0)
            {
                _ownKeys.NoteStored(step.Use.OwnKeys);
                continue;
            }

            if (step.Use.ClosesKey)
            {
                _refused.Add(step.Use);
                continue;
            }

            lock (_gate)
            {
                if (step.Call is not { Receipt: var receipt }
                    || (_storedCalls.TryAdd(receipt, step) && !_begun.Contains(receipt)))
                {
                    _unrepeated.Add(step);
                }
            }
        }
    }

    private async Task<KeyedTransaction<T>.Done?> TryRunAsync<T>(KeyUse use, KeyedTransaction<T> transaction)
    {
        try
        {
            return await transaction.TryRunAsync(_log.NextSlot, use).ConfigureAwait(false);
        }
        finally
        {
            if (transaction.HasReceipt)
            {
                _log.Advance();
            }
        }
    }

    private async Task<KeyedTransaction<T>.Done?> TryRepeatAsync<T>(
        KeyUse use, KeyedTransaction<T> transaction, StoredStep earlier)
    {
        RequireSameRequest(use, [earlier]);
        try
        {
            return await transaction.TryRepeatAsync(earlier).ConfigureAwait(false);
        }
        finally
        {
            NoteRepeat(transaction.HasReceipt ? earlier : null);
        }
    }

    /// <summary>Returns once no change of another run is missing from this one.</summary>
    /// <param name="mayBeOwn">It also returns for a missing step that the caller has yet to compare with.</param>
    /// <exception cref="EntityException">This run has taken another way.</exception>
    private async Task RequireAllRepeatedAsync(string change, StepLimits limits, Predicate<StoredStep> mayBeOwn)
    {
        await SettleAsync(limits).ConfigureAwait(false);
        while (true)
        {
            Task repeat;
            lock (_gate)
            {
                if (_unrepeated.Find(static each => each.HasEffect == true) is not { } missing
                    || _unrepeated.Exists(mayBeOwn))
                {
                    return;
                }

                repeat = _hasWaitedInVain ? throw Diverged(change, missing) : _nextRepeat.Task;
            }

            Task delay = caller.Runtime.DelayAsync(Patience, caller.Clock, limits.Cancellation);
            await (await Task.WhenAny(repeat, delay).ConfigureAwait(false)).ConfigureAwait(false);
            lock (_gate)
            {
                _hasWaitedInVain = repeat == _nextRepeat.Task;
            }
        }
    }

    private async Task SettleAsync(StepLimits limits)
    {
        foreach (StoredStep step in Unrepeated(static each => each.HasEffect is null))
        {
            step.HasEffect = await _log.SettleAsync(step.Call!, limits).ConfigureAwait(false);
        }
    }

    private EntityException Diverged(string change, StoredStep missing) => new(
        EntityFailure.KeyReused,
        name[0] == AutomaticReceipts.OfRequest
            ? "An earlier request with this Idempotency-Key has taken effect, and this one would do something else."
            : $"An earlier run of this work {missing.Change}. This run has not repeated that, so {change} is refused. "
                + "Make the same changes in each run, without the current time or a new Guid. "
                + "If the work checks for itself what is left to do, use entities.WithoutAutomaticKeys().");

    private StoredStep? StoredCall(AnnouncedCall named)
    {
        lock (_gate)
        {
            return _storedCalls.GetValueOrDefault(named.Receipt);
        }
    }

    private void NoteRepeat(StoredStep? step)
    {
        TaskCompletionSource waiting;
        lock (_gate)
        {
            if (step is null || !_unrepeated.Remove(step))
            {
                return;
            }

            (waiting, _nextRepeat, _hasWaitedInVain) = (_nextRepeat, new TaskCompletionSource(), false);
        }

        waiting.SetResult();
    }

    private bool MayMissChanges()
    {
        lock (_gate)
        {
            return _unrepeated.Exists(static each => each.HasEffect != false);
        }
    }

    private StoredStep[] Unrepeated(Predicate<StoredStep> match)
    {
        lock (_gate)
        {
            return [.. _unrepeated.FindAll(match)];
        }
    }

    private Turns TurnsOf(ByteString entity)
    {
        lock (_gate)
        {
            return _entityTurns.GetValueOrDefault(entity) ?? (_entityTurns[entity] = new Turns());
        }
    }

    /// <summary>Numbers the calls of a run that send the same request to the same entity.</summary>
    private sealed class EqualCalls
    {
        private int _count;

        /// <summary>The numbers of calls that have ended without a receipt.</summary>
        public SortedSet<int> Free { get; } = [];

        public int TakeNumber()
        {
            int number = Free.Count > 0 ? Free.Min : _count++;
            Free.Remove(number);
            return number;
        }
    }
}
