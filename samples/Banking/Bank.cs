using System.Collections.Immutable;
using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;

namespace ActorPhysics.Samples.Banking;

// What can be asked of the bank. Plain records: they travel as JSON, and only the types that are named here can be read back.

[JsonDerivedType(typeof(OpenAccount), "open")]
[JsonDerivedType(typeof(Debit), "debit")]
[JsonDerivedType(typeof(Credit), "credit")]
[JsonDerivedType(typeof(Refuse), "refuse")]
[JsonDerivedType(typeof(Transfer), "transfer")]
internal abstract record BankCommand;

/// <summary>Opens an account with a first deposit.</summary>
internal sealed record OpenAccount(string Account, long Cents) : BankCommand;

/// <summary>Moves money from one account to another, or out of the bank. As a command it is for a group that has both accounts.</summary>
/// <param name="Id">Given by whoever orders it.</param>
/// <param name="To">An account, or <see cref="Outside"/>.</param>
/// <param name="MayComeAgain">Whether the bank shall know the id again, so that an order that is brought twice is carried out once.</param>
internal sealed record Transfer(string Id, string From, string To, long Cents, bool MayComeAgain = false) : BankCommand
{
    /// <summary>Somewhere that only the payment service knows.</summary>
    public const string Outside = "outside";
}

/// <summary>The half of a transfer that takes the money.</summary>
internal sealed record Debit(Transfer Transfer) : BankCommand;

/// <summary>The half that gives it. Accounts may be in different groups: a transaction makes one transfer of both.</summary>
internal sealed record Credit(Transfer Transfer) : BankCommand;

/// <summary>Notes why an order that may come again was not carried out, unless something is noted of it already; answers what is.</summary>
internal sealed record Refuse(Transfer Transfer, BankResult Reason) : BankCommand;

/// <summary>What the payment service is told.</summary>
internal sealed record Payout(string Reference, string Account, long Cents);

internal enum BankResult
{
    None = 0,
    Done = 1,
    NoSuchAccount = 2,
    AccountExists = 3,
    BalanceTooLow = 4,
    BadAmount = 5,

    /// <summary>The order came before; <see cref="Refuse"/> answers what became of it.</summary>
    CameBefore = 6,

    /// <summary>Another order had this id.</summary>
    IdReused = 7,
}

/// <summary>Asks for an account and one page of its entries, or for the sums of all accounts that a group has.</summary>
internal sealed record AuditQuery(string? Account, int FromEntry)
{
    public const int PageEntries = 20_000;

    public static AuditQuery Total { get; } = new(null, 0);
}

/// <param name="Cents">The balance; -1 when there is no such account.</param>
/// <param name="PaidOutCents">What has left the bank from this account.</param>
/// <param name="EntryCount">Of the whole account.</param>
internal sealed record AuditPage(long Cents, long PaidOutCents, int EntryCount, ImmutableArray<Entry> Page);

/// <summary>One line of an account's statement.</summary>
/// <param name="Cents">Below zero when the money went away.</param>
internal readonly record struct Entry(string Transfer, string Other, long Cents);

/// <summary>What the bank knows of an account. Immutable, so a snapshot of it costs nothing and disturbs nobody.</summary>
/// <param name="Orders">Orders that may come again, and what was answered.</param>
internal sealed record Account(long Cents, long PaidOutCents, ImmutableList<Entry> Entries, Inbox<BankResult> Orders)
{
    public Account With(Transfer transfer, string other, long cents) => this with { Cents = Cents + cents, Entries = Entries.Add(new Entry(transfer.Id, other, cents)) };
}

/// <summary>JSON metadata for the bank's messages and state, generated at compile time.</summary>
[JsonSerializable(typeof(BankCommand))]
[JsonSerializable(typeof(BankResult))]
[JsonSerializable(typeof(AuditQuery))]
[JsonSerializable(typeof(AuditPage))]
[JsonSerializable(typeof(ImmutableSortedDictionary<string, Account>))]
internal sealed partial class BankJson : JsonSerializerContext;

/// <summary>
/// The bank: an ordinary class without a lock, a file, a socket or a retry. ActorPhysics runs it on every replica of every group and makes it behave like one object
/// that does not crash. It does not look for repetitions, except of orders from outside: that each command is applied once is the runtime's business, and the audit would show
/// it if it were not. Nor does it pay anybody: it says that money is to leave, and the runtime sees to it that this happens, once.
/// </summary>
internal sealed class Bank : StateMachine<BankCommand, BankResult, AuditQuery, AuditPage>,
    IPartitioned<BankCommand, AuditQuery>, ITransactional<BankCommand, BankResult, AuditQuery, AuditPage>
{
    private ImmutableSortedDictionary<string, Account> _accounts = ImmutableSortedDictionary.Create<string, Account>(StringComparer.Ordinal);

    public override BankResult Apply(in ApplyContext context, BankCommand command) => command switch
    {
        OpenAccount open => Open(open),
        Debit debit => Take(context, debit.Transfer),
        Credit credit => Give(credit.Transfer),
        Refuse refuse => Note(context, refuse),
        Transfer { To: Transfer.Outside } payout => Take(context, payout),
        Transfer transfer when !_accounts.ContainsKey(transfer.To) => BankResult.NoSuchAccount,
        Transfer transfer => Take(context, transfer) is var taken && taken == BankResult.Done ? Give(transfer) : taken,
        _ => throw new UnreachableException($"no rule for {command.GetType().Name}"),
    };

    public override AuditPage Query(AuditQuery query)
    {
        if (query.Account is null)
        {
            return new AuditPage(_accounts.Values.Sum(each => each.Cents), _accounts.Values.Sum(each => each.PaidOutCents), 0, []);
        }

        if (!_accounts.TryGetValue(query.Account, out Account? account))
        {
            return new AuditPage(-1, 0, 0, []);
        }

        int from = Math.Clamp(query.FromEntry, 0, account.Entries.Count);
        int count = Math.Min(AuditQuery.PageEntries, account.Entries.Count - from);
        return new AuditPage(account.Cents, account.PaidOutCents, account.Entries.Count, [.. account.Entries.GetRange(from, count)]);
    }

    private BankResult Open(OpenAccount open)
    {
        if (open.Cents < 0 || open.Account == Transfer.Outside)
        {
            return BankResult.BadAmount;
        }

        if (_accounts.ContainsKey(open.Account))
        {
            return BankResult.AccountExists;
        }

        _accounts = _accounts.Add(open.Account, new Account(open.Cents, 0, [], Inbox<BankResult>.Empty));
        return BankResult.Done;
    }

    private BankResult Take(in ApplyContext context, Transfer transfer)
    {
        if (transfer.Cents <= 0 || transfer.From == transfer.To)
        {
            return BankResult.BadAmount;
        }

        if (!_accounts.TryGetValue(transfer.From, out Account? account))
        {
            return BankResult.NoSuchAccount;
        }

        if (transfer.MayComeAgain && account.Orders.Look(transfer.Id, BytesOf(transfer), out _) is var verdict && verdict != InboxVerdict.First)
        {
            return verdict == InboxVerdict.Repeated ? BankResult.CameBefore : BankResult.IdReused;
        }

        if (account.Cents < transfer.Cents)
        {
            return BankResult.BalanceTooLow;
        }

        account = account.With(transfer, transfer.To, -transfer.Cents);
        if (transfer.To == Transfer.Outside)
        {
            account = account with { PaidOutCents = account.PaidOutCents + transfer.Cents };
            context.Emit("payments", orderingKey: "", JsonSerializer.SerializeToUtf8Bytes(new Payout(transfer.Id, transfer.From, transfer.Cents)));
        }

        Keep(context, transfer, account, BankResult.Done);
        return BankResult.Done;
    }

    private BankResult Give(Transfer transfer)
    {
        if (!_accounts.TryGetValue(transfer.To, out Account? account))
        {
            return BankResult.NoSuchAccount;
        }

        _accounts = _accounts.SetItem(transfer.To, account.With(transfer, transfer.From, transfer.Cents));
        return BankResult.Done;
    }

    private BankResult Note(in ApplyContext context, Refuse refuse)
    {
        if (!_accounts.TryGetValue(refuse.Transfer.From, out Account? account))
        {
            return BankResult.NoSuchAccount;
        }

        switch (account.Orders.Look(refuse.Transfer.Id, BytesOf(refuse.Transfer), out BankResult first))
        {
            case InboxVerdict.Repeated:
                return first;
            case InboxVerdict.KeyReused:
                return BankResult.IdReused;
            default:
                Keep(context, refuse.Transfer, account, refuse.Reason);
                return refuse.Reason;
        }
    }

    private void Keep(in ApplyContext context, Transfer transfer, Account account, BankResult result) => _accounts = _accounts.SetItem(
        transfer.From, transfer.MayComeAgain ? account with { Orders = account.Orders.With(context, transfer.Id, BytesOf(transfer), result) } : account);

    private static byte[] BytesOf(Transfer transfer) => JsonSerializer.SerializeToUtf8Bytes(transfer);

    // Snapshots.

    public override IStateCapture Capture() => StateCapture.Json(_accounts);

    public override void Restore(Stream snapshot) => _accounts = Read(snapshot);

    private static ImmutableSortedDictionary<string, Account> Read(Stream json) =>
        StateCapture.ReadJson<ImmutableSortedDictionary<string, Account>>(json).WithComparers(StringComparer.Ordinal);

    // For many groups: whose key an account is, and how accounts move to another group.

    public static SpaceKey? KeyOf(BankCommand command) => command switch
    {
        OpenAccount open => SpaceKey.OfText(open.Account),
        Debit debit => SpaceKey.OfText(debit.Transfer.From),
        Credit credit => SpaceKey.OfText(credit.Transfer.To),
        Refuse refuse => SpaceKey.OfText(refuse.Transfer.From),
        _ => null,
    };

    public static SpaceKey? KeyOf(AuditQuery query) => query.Account is { } account ? SpaceKey.OfText(account) : null;

    SpaceKey? IPartitioned<BankCommand, AuditQuery>.KeyOfCommand(BankCommand command) => KeyOf(command);

    SpaceKey? IPartitioned<BankCommand, AuditQuery>.KeyOfQuery(AuditQuery query) => KeyOf(query);

    public IStateCapture Partition(KeyRange range, ShardingKind kind) => StateCapture.Json(KeyedState.TakeOut(ref _accounts, range, kind));

    public void Absorb(Stream part) => _accounts = KeyedState.Join(_accounts, Read(part));

    public SpaceKey? MiddleKey(KeyRange range) => KeyedState.MiddleKey(_accounts, range);

    // For transactions: trying a command costs no copy, and one "no" undoes the other half.

    public StateMachine<BankCommand, BankResult, AuditQuery, AuditPage> Fork() => new Bank { _accounts = _accounts };

    public string? ObjectionIn(BankResult result) => result == BankResult.Done ? null : result.ToString();
}
