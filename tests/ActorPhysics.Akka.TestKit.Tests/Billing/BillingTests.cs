using System.Net;
using System.Text.Json.Nodes;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Jobs;

namespace ActorPhysics.Samples.Billing.Tests;

public sealed class BillingTests
{
    private const string IdasInvoice = "/invoices/Ida.2030-03";

    [Fact]
    public async Task An_invoice_has_the_fees_after_the_trial_each_reading_once_and_the_credit()
    {
        await using var host = new BillingHost();
        await host.SubscribeAsync("Ida", ChargeStatus.Succeeded, trialDays: 7);
        await host.PostAsync("/customers/Ida/usage", new ReportUsage("in the trial", 900));
        await host.AdvanceAsync(days: 16);
        await host.PostAsync("/customers/Ida/plan", new SwitchPlan("team"));
        await host.PostAsync("/customers/Ida/usage", new ReportUsage("repeated", 510));
        await host.PostAsync("/customers/Ida/usage", new ReportUsage("repeated", 510));
        await host.PostAsync("/credit-runs/apology", new StartJob<AddCredit>(new(100)));
        await host.AdvanceAsync(days: 16);

        Assert.Equal([9 * 50, 15 * 200, 10 * 3, -100], (await host.GetAsync<InvoiceState>(IdasInvoice)).Lines.Select(line => line.Cents));
        Assert.Equal(3_380, Assert.Single(host.Charges).Request.AmountCents);
        Assert.Equal("""{"basic":450,"team":2930}""", await host.Http.GetStringAsync("/support/revenue/2030-03"));
        Assert.Equal(
            ["TakeNumber", "Charge", "AwaitResult", "Poll", "Paid"],
            (await host.GetAsync<JsonArray>($"{IdasInvoice}/timeline")).Select(entry => (string?)entry!["step"]));
    }

    [Fact]
    public async Task A_declined_card_is_tried_four_times_before_the_subscription_ends()
    {
        await using var host = new BillingHost();
        await host.SubscribeAsync("Ida", ChargeStatus.Failed);
        await host.AdvanceAsync(days: 50);

        Assert.Equal([1, 1 + 1, 2 + 3, 5 + 7], host.Charges.Select(charge => charge.Day));
        Assert.Equal("WrittenOff", (await host.GetAsync<InvoiceState>(IdasInvoice)).Step);
        Assert.Equal(Standing.Cancelled, (await host.GetAsync<CustomerState>("/customers/Ida")).Standing);
    }

    [Fact]
    public async Task A_new_card_a_transfer_and_an_erasure_each_end_the_dunning()
    {
        await using var host = new BillingHost();
        await host.SubscribeAsync("Ida", ChargeStatus.Failed);
        await host.SubscribeAsync("Jan", ChargeStatus.Failed);
        await host.SubscribeAsync("Kim", ChargeStatus.Failed);
        await host.AdvanceAsync(days: 31, hours: 2);
        Assert.Equal(Standing.PastDue, (await host.GetAsync<CustomerState>("/customers/Jan")).Standing);

        host.Charges.Clear();
        await host.PostAsync("/customers/Ida/erasure");
        await host.PostAsync("/customers/Jan/card", new ReplaceCard(nameof(ChargeStatus.Succeeded)));
        await host.PostAsync("/invoices/Kim.2030-03/transfer");
        await host.AdvanceAsync(days: 20);

        Assert.Equal([(1, "2:Jan.2030-03")], host.Charges.Select(charge => (charge.Day, charge.Request.Reference)));
        Assert.Equal(new() { ["Paid"] = 2, ["Voided"] = 1 }, await host.GetAsync<Dictionary<string, int>>("/support/steps/2030-03"));
        Assert.Equal(Standing.Active, (await host.GetAsync<CustomerState>("/customers/Jan")).Standing);
        Assert.True(await host.GetAsync<InvoiceState>(IdasInvoice) is { Addressee: "", Card: "", Number: not null });
        Assert.Equal(HttpStatusCode.NotFound, (await host.Http.GetAsync("/customers/Ida")).StatusCode);
    }

    [Fact]
    public async Task An_overdue_charge_of_a_voided_invoice_is_refunded_once_when_it_succeeds()
    {
        await using var host = new BillingHost();
        await host.SubscribeAsync("Ida", ChargeStatus.Pending);
        await host.AdvanceAsync(days: 31, hours: 3);
        Assert.Single(await host.GetAsync<JsonArray>("/support/overdue"));
        Assert.Equal(HttpStatusCode.Conflict, (await host.Http.PostAsync($"{IdasInvoice}/transfer", content: null)).StatusCode);

        var success = new ChargeReport(Assert.Single(host.Charges).Request.Reference, ChargeStatus.Succeeded);
        await host.PostAsync($"{IdasInvoice}/void");
        await host.PostAsync("/webhook", success);
        await host.PostAsync("/webhook", success);

        Assert.Equal([success.Reference], host.Refunds);
        Assert.Equal(["charge:1:Ida.2030-03", "refund:1:Ida.2030-03"], host.Keys);
        Assert.Equal("Voided", (await host.GetAsync<InvoiceState>(IdasInvoice)).Step);
        Assert.Empty(await host.GetAsync<JsonArray>("/support/overdue"));
    }

    [Fact]
    public async Task Each_month_of_an_outage_is_billed_once()
    {
        await using var host = new BillingHost();
        await host.SubscribeAsync("Ida", ChargeStatus.Succeeded);
        await host.SkipAsync(days: 70);
        await host.PostAsync("/invoice-runs/again", new StartJob<BillMonth>(new("2030-03")));

        Assert.Equal(["1:Ida.2030-03", "1:Ida.2030-04"], host.Charges.Select(charge => charge.Request.Reference).Order());
    }

    [Fact]
    public async Task A_customer_whose_id_is_not_ascii_is_charged()
    {
        await using var host = new BillingHost();
        await host.SubscribeAsync("Zoë", ChargeStatus.Succeeded);

        await host.AdvanceAsync(days: 32);

        Assert.Single(host.Charges);
    }

    [Fact]
    public async Task Names_are_searched_and_addresses_are_unique_in_any_letter_case()
    {
        await using var host = new BillingHost();
        await host.SubscribeAsync("Ida", ChargeStatus.Succeeded);
        await host.SubscribeAsync("Ivo", ChargeStatus.Succeeded);

        var refusal = await Assert.ThrowsAsync<HttpRequestException>(() => host.SubscribeAsync("IDA", ChargeStatus.Succeeded));
        Assert.Equal(HttpStatusCode.Conflict, refusal.StatusCode);
        Assert.Equal(["Ida"], (await host.GetAsync<EntityPage<CustomerState>>("/support/customers?name=iD")).Items.Keys);
    }
}
