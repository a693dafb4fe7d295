using ActorPhysics.Core.Causal;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Crdts;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Protocol.Escrow;

namespace ActorPhysics.Core.Escrow;

/// <summary>
/// The holders' side of a pool, as a value of a causal space. Only the run that opened an account changes it, so no copy of a disk can spend
/// its rights again (docs/design/escrow.md).
/// </summary>
internal sealed class EscrowState() : CrdtState(CrdtTypes.Escrow)
{
    // Clients of release 0.6.0 know these two refusals by their words.
    private static readonly UpdateRefusal TooFewRights =
        new("This holder has too few rights.", CausalRefusal.TooFewRights);

    private static readonly UpdateRefusal Restarted =
        new("The grant is for an earlier run of this holder.", CausalRefusal.GrantOfEarlierRun);

    /// <summary>How many of its latest spend ids an account keeps.</summary>
    public const int RememberedSpends = 65_536;

    private readonly SortedDictionary<ulong, Entry> _entries = [];

    public override Dot[] Writers => [];

    public override bool IsLive => _entries.Count > 0;

    public static CrdtUpdate Open(string pool, GroupId ledger) => new(pool, CrdtTypes.Escrow, CrdtOperation.Open) { Target = ledger.Value };

    public static CrdtUpdate Credit(string pool, EscrowAccount grant) => new(pool, CrdtTypes.Escrow, CrdtOperation.Credit) { Target = grant.Id, Amount = grant.Granted };

    public static CrdtUpdate Spend(string pool, GroupId ledger, string id, long units) =>
        new(pool, CrdtTypes.Escrow, CrdtOperation.Spend) { Target = ledger.Value, Element = id, Amount = units };

    public static CrdtUpdate Release(string pool, GroupId ledger, long keep) => new(pool, CrdtTypes.Escrow, CrdtOperation.Release) { Target = ledger.Value, Amount = keep };

    public override UpdateRefusal? Prepare(
        CrdtUpdate update, in UpdateContext context, CrdtWriter delta, ref byte[] result)
    {
        Entry? own = _entries.GetValueOrDefault(context.Run);
        EscrowAccount account = own?.Account ?? new EscrowAccount(context.Run, context.Member, 0, 0, 0);
        long spentBefore = update.Operation == CrdtOperation.Spend ? UnitsOf(update.Element) : 0;
        bool isSpend = update.Operation == CrdtOperation.Spend && spentBefore == 0;
        UpdateRefusal? refusal = update.Operation switch
        {
            < CrdtOperation.Open => Unsupported(update),
            _ when update.Path.Length > 1 => "An escrow pool cannot be a field of a map.",
            _ when update.Amount < 0 => "The number of units must not be negative.",
            CrdtOperation.Credit => own is null || update.Target != account.Id ? Restarted : null,
            _ when own is not null && own.Ledger != update.Target => $"The pool '{update.Key}' takes its rights from {new GroupId(own.Ledger)}.",
            CrdtOperation.Spend when update.Amount == 0 || update.Element.Length == 0 => "A spend needs an id and at least one unit.",
            CrdtOperation.Spend when !isSpend && spentBefore != update.Amount => $"The id '{update.Element}' was used for another number of units.",
            _ => isSpend && update.Amount > account.Held ? TooFewRights : null,
        };
        if (refusal is not null)
        {
            return refusal;
        }

        account = update.Operation switch
        {
            CrdtOperation.Credit => account with { Granted = Math.Max(account.Granted, update.Amount) },
            CrdtOperation.Release => account with { Returned = account.Returned + Math.Max(0, account.Held - update.Amount) },
            _ => isSpend ? account with { Spent = account.Spent + update.Amount } : account,
        };

        // A repeat is logged too, so that its reply waits until the original is durable.
        ulong ledger = own?.Ledger ?? update.Target;
        account.Write(delta).Unsigned(ledger).Text(isSpend ? update.Element : "");
        result = new HolderReply(account, spentBefore > 0, update.Operation == CrdtOperation.Open ? EarlierThan(account, ledger) : []).Encode();
        return null;
    }

    public override void Apply(Dot dot, ref CrdtReader delta)
    {
        (EscrowAccount account, ulong ledger, string id) = (EscrowAccount.Read(ref delta), delta.Unsigned(), delta.Text());
        if (!_entries.TryGetValue(account.Id, out Entry? entry))
        {
            _entries[account.Id] = entry = new Entry(ledger);
        }

        if (id.Length > 0)
        {
            entry.Remember(id, account.Spent - entry.Account.Spent);
        }

        entry.Account = account;
    }

    public override string Describe(ref CrdtReader delta)
    {
        EscrowAccount account = EscrowAccount.Read(ref delta);
        return $"granted {account.Granted}, spent {account.Spent}, returned {account.Returned}";
    }

    /// <summary>A delete that has seen the pool is refused, and a concurrent one covers nothing of it.</summary>
    public override void Delete(Dot[] seen)
    {
    }

    public override void Merge(CrdtState other, MergeClocks clocks)
    {
        foreach ((ulong id, Entry theirs) in ((EscrowState)other)._entries)
        {
            if (!_entries.TryGetValue(id, out Entry? mine) || theirs.Progress > mine.Progress)
            {
                _entries[id] = theirs;
            }
        }
    }

    public override CrdtValue Read(CrdtQuery query, ref int budgetBytes)
    {
        IEnumerable<string> ids = _entries.Values.SelectMany(entry => entry.Order)
            .Where(id => id.StartsWith(query.Prefix, StringComparison.Ordinal) && string.CompareOrdinal(id, query.After) > 0);
        long spent = long.CreateSaturating(_entries.Values.Aggregate(Int128.Zero, (sum, entry) => sum + entry.Account.Spent));
        return Page(query.Limit == 0 ? ids : ids.Order(StringComparer.Ordinal), spent, query.Limit, ref budgetBytes);
    }

    public override void Capture(CrdtWriter output) => output.List(_entries.Values, static (writer, entry) =>
        entry.Account.Write(writer.Unsigned(entry.Ledger)).List(entry.Order, (each, id) => each.Text(id).Signed(entry.Units[id])));

    public override void Restore(ref CrdtReader input)
    {
        for (int entries = input.Count(); entries > 0; entries--)
        {
            var entry = new Entry(input.Unsigned()) { Account = EscrowAccount.Read(ref input) };
            _entries[entry.Account.Id] = entry;
            for (int spends = input.Count(); spends > 0; spends--)
            {
                entry.Remember(input.Text(), input.Int64());
            }
        }
    }

    private long UnitsOf(string id) => _entries.Values.Select(entry => entry.Units.GetValueOrDefault(id)).FirstOrDefault(units => units > 0);

    private EscrowAccount[] EarlierThan(EscrowAccount current, ulong ledger) =>
    [
        .. _entries.Values.Where(entry => entry.Ledger == ledger).Select(entry => entry.Account)
            .Where(account => account.Holder == current.Holder && account.Id != current.Id),
    ];

    private sealed class Entry(ulong ledger)
    {
        public ulong Ledger { get; } = ledger;

        public EscrowAccount Account { get; set; }

        /// <summary>The remembered spend ids, oldest first.</summary>
        public Queue<string> Order { get; } = new();

        public Dictionary<string, long> Units { get; } = new(StringComparer.Ordinal);

        /// <summary>Rises with every change of the account.</summary>
        public Int128 Progress => (Int128)Account.Granted + Account.Spent + Account.Returned;

        public void Remember(string id, long units)
        {
            if (Units.TryAdd(id, units))
            {
                Order.Enqueue(id);
            }

            if (Order.Count > RememberedSpends)
            {
                Units.Remove(Order.Dequeue());
            }
        }
    }
}
