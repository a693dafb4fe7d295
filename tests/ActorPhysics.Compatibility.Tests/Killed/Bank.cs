using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Compatibility.Tests.Entities;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Processes;

namespace ActorPhysics.Compatibility.Tests.Killed;

internal sealed record Deposit(long Cents);
internal sealed record Transfer(string To, long Cents, string Fee);
internal sealed record PlanTransfer(TimeSpan Delay, Transfer Transfer);
internal sealed record Subscribe(TimeSpan Delay);
internal sealed record Bill;
internal sealed record PlanPayroll(TimeSpan Delay);
internal sealed record PayWage(string To) : IRequest<string>;

internal sealed class WalletState
{
    public long Cents { get; set; }
    public List<string> Fees { get; } = [];
}

internal sealed class SubscriptionState
{
    public int Billed { get; set; }
    public List<string> Paid { get; } = [];
}

internal sealed class PayrollState : ProcessState
{
    public TimeSpan Delay { get; set; }
    public List<string> Paid { get; } = [];
}

internal sealed class PayslipState : ProcessState;

internal sealed class Wallet : Entity<WalletState>
{
    public void Handle(Deposit deposit) => State.Cents += deposit.Cents;

    public void Handle(PlanTransfer plan) => SetTimer("transfer", plan.Delay, plan.Transfer);

    public void Handle(Transfer transfer)
    {
        State.Cents -= transfer.Cents;
        Send<Wallet>(transfer.To, new Deposit(transfer.Cents));
        Call(Provider.Invoices, new Invoice(transfer.Fee));
    }

    public void Handle(Answer<Invoice, string> answer) => State.Fees.Add($"{answer.Reply}{answer.Failure}");
}

/// <summary>Its timer skips periods when it is repeated, so its calls are held.</summary>
internal sealed class Subscription : Entity<SubscriptionState>
{
    public const int Instalments = 3;

    public void Handle(Subscribe subscribe) => SetTimer("bill", subscribe.Delay, new Bill(), TimeSpan.FromSeconds(1));

    public void Handle(Bill _)
    {
        State.Billed++;
        Call(Provider.Invoices, new Invoice($"instalment-{State.Billed}"));
        if (State.Billed == Instalments)
        {
            CancelTimer("bill");
        }
    }

    public void Handle(Answer<Invoice, string> answer) => State.Paid.Add($"{answer.Reply}{answer.Failure}");
}

/// <summary>Its children begin after the backup, and reach wallets.</summary>
internal sealed class Payroll : Process<PayrollState>
{
    public void Handle(PlanPayroll plan)
    {
        State.Delay = plan.Delay;
        MoveTo(Waiting);
    }

    private Step Waiting() => After(State.Delay, then: Paying);

    private Step Paying() => RunAll<Payslip>([new PayWage("anna"), new PayWage("bert")], then: Paid);

    private Step Paid(Answers<PayWage, string> wages)
    {
        State.Paid.AddRange(wages.Select(wage => $"{wage.Reply}{wage.Failure}"));
        return End();
    }
}

internal sealed class Payslip : Process<PayslipState>
{
    private Step Start(PayWage wage)
    {
        Send<Wallet>(wage.To, new Deposit(5));
        return EndWith(wage.To);
    }
}

/// <summary>The work that a put-back, an import or a restore repeats.</summary>
internal static class Bank
{
    /// <summary>The balances once all timers have fired, each exactly once.</summary>
    public const string FinalBalances = "anna 95, bert 115, carl 80, dora 120";

    public static IReadOnlyList<string> Owners { get; } = ["anna", "bert", "carl", "dora"];

    /// <summary>The types that have lines in an export.</summary>
    public static IReadOnlyList<string> Types { get; } = ["wallet", "subscription", "payroll"];

    public static void Register(StateMachineRegistry machines)
    {
        machines.AddEntity<Wallet>("wallet");
        machines.AddEntity<Subscription>("subscription");
        machines.AddEntity<Payroll>("payroll");
        machines.AddEntity<Payslip>("payslip");
    }

    public static async Task PlanAsync(EntityClient entities, TimeSpan delay)
    {
        await Task.WhenAll(Owners.Select(owner => entities.Get<Wallet>(owner).AskAsync(new Deposit(100))));
        await entities.Get<Wallet>("anna").AskAsync(new PlanTransfer(delay, new Transfer("bert", 10, "quick-fee")));
        await entities.Get<Wallet>("carl").AskAsync(new PlanTransfer(delay, new Transfer("dora", 20, "slow-fee")));
        await entities.Get<Subscription>("paper").AskAsync(new Subscribe(delay));
        await entities.Get<Payroll>("march").AskAsync(new PlanPayroll(delay));
    }

    public static Task WaitForTimersAsync(EntityClient entities) => EntityContents.UntilAsync(async () =>
        await BalancesAsync(entities) == FinalBalances
        && (await WalletAsync(entities, "anna")).Fees.Count > 0
        && (await SubscriptionAsync(entities)).Billed == Subscription.Instalments
        && (await PayrollAsync(entities)).HasEnded);

    public static async Task<string> BalancesAsync(EntityClient entities) =>
        string.Join(", ",
            await Task.WhenAll(Owners.Select(async owner => $"{owner} {(await WalletAsync(entities, owner)).Cents}")));

    public static async Task<WalletState> WalletAsync(EntityClient entities, string owner) =>
        (await entities.States<WalletState>().GetAsync(owner))!;

    public static async Task<SubscriptionState> SubscriptionAsync(EntityClient entities) =>
        (await entities.States<SubscriptionState>().GetAsync("paper"))!;

    public static async Task<PayrollState> PayrollAsync(EntityClient entities) =>
        (await entities.States<PayrollState>().GetAsync("march"))!;
}
