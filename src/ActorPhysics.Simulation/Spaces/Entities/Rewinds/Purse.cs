using ActorPhysics.Entities;

namespace ActorPhysics.Simulation.Spaces.Entities.Rewinds;

internal enum OrderKind
{
    /// <summary>Adds money from outside.</summary>
    Deposit,

    /// <summary>A timer sends the money through a third purse.</summary>
    Push,

    /// <summary>A timer asks the other purse for the money.</summary>
    Pull,

    /// <summary>A process takes the money, and its child hands it on.</summary>
    Errand,

    /// <summary>A transaction moves the money.</summary>
    Swap,
}

/// <summary>What a client wants of a purse. Its number is its amount too.</summary>
/// <remarks>The reply is the purse's mark.</remarks>
internal sealed record Order(int Number, OrderKind Kind, string From, string Via, string To, int DelayMs)
    : IRequest<int>;

internal sealed record Due(Order Order);

internal sealed record Credit(Order Order, bool IsPassing);

internal sealed record Debit(Order Order) : IRequest<int>;

/// <param name="Mark">That of the sender's state.</param>
internal sealed record Levy(int Order, int Mark) : IRequest<int>
{
    public const string Destination = "provider";

    /// <summary>A destination that is safe to repeat.</summary>
    public const string Mail = "mail";

    /// <summary>Null for the orders whose calls have derived keys.</summary>
    public static string? OwnKeyOf(int order) => order % 3 == 0 ? $"order {order}" : null;
}

/// <param name="Mark">That of the sender's state.</param>
internal sealed record News(int Order, int Mark);

internal sealed record Audit : IRequest<PurseAudit>;

/// <param name="Entries">How often each step of each order has taken effect, by names such as "17 debit".</param>
internal sealed record PurseAudit(long Balance, Dictionary<string, int> Entries);

internal sealed class PurseState
{
    public long Balance { get; set; }

    /// <summary>The operator raises it in the file, so that all shows which a state sends after its put-back.</summary>
    public int Mark { get; set; }
}

/// <summary>No step depends on the order of arrival, so every history ends in the same states.</summary>
internal sealed class Purse : Entity<PurseState>
{
    public const string Name = "purse";

    private DurableMap<int> Entries => MapOf<int>("entries");

    public async Task<int> HandleAsync(Order order)
    {
        if (order.Kind is OrderKind.Push or OrderKind.Pull or OrderKind.Errand)
        {
            SetTimer($"{order.Number}", TimeSpan.FromMilliseconds(order.DelayMs), new Due(order));
        }

        await BookAsync(order.Number, "order", order.Kind == OrderKind.Deposit ? order.Number : 0).ConfigureAwait(true);
        return State.Mark;
    }

    public Task HandleAsync(Due due)
    {
        Order order = due.Order;
        var charge = new Levy(order.Number, State.Mark);
        Call(Levy.Destination, charge, new CallOptions { IdempotencyKey = Levy.OwnKeyOf(order.Number) });
        Call(Levy.Mail, new News(order.Number, State.Mark));
        Send<Onlooker>(Onlooker.Outside, new News(order.Number, State.Mark));
        Send<Guest>(Guest.IdOf(order.Number), new News(order.Number, State.Mark));
        switch (order.Kind)
        {
            case OrderKind.Push:
                Send<Purse>(order.Via, new Credit(order, IsPassing: true));
                return BookAsync(order.Number, "debit", -order.Number);
            case OrderKind.Pull:
                this.Ask<Purse>(order.To, new Debit(order), Timeout.InfiniteTimeSpan);
                return Task.CompletedTask;
            default:
                Send<Courier>($"{order.Number}", due);
                return Task.CompletedTask;
        }
    }

    public Task HandleAsync(Credit credit)
    {
        if (credit.IsPassing)
        {
            Send<Purse>(credit.Order.To, credit with { IsPassing = false });
        }

        return BookAsync(
            credit.Order.Number, credit.IsPassing ? "pass" : "credit", credit.IsPassing ? 0 : credit.Order.Number);
    }

    public async Task<int> HandleAsync(Debit debit)
    {
        await BookAsync(debit.Order.Number, "debit", -debit.Order.Number).ConfigureAwait(true);
        return debit.Order.Number;
    }

    public Task HandleAsync(Answer<Debit, int> answer) =>
        BookAsync(answer.Request.Order.Number, "credit", answer.Reply);

    public Task HandleAsync(Answer<Levy, int> answer) =>
        BookAsync(answer.Request.Order, answer.Failure is not null ? "failure" : "charged", 0);

    public Task HandleAsync(Delivered done) => BookAsync(done.Order, done.HasFailed ? "failure" : "pass", 0);

    public async Task<PurseAudit> HandleAsync(Audit _)
    {
        Dictionary<string, int> entries = [];
        await foreach ((string name, int times) in Entries.ReadAsync().ConfigureAwait(true))
        {
            entries[name] = times;
        }

        return new PurseAudit(State.Balance, entries);
    }

    private async Task BookAsync(int order, string step, long amount)
    {
        State.Balance += amount;
        string name = $"{order} {step}";
        Entries.Set(name, await Entries.GetAsync(name).ConfigureAwait(true) + 1);
    }
}
