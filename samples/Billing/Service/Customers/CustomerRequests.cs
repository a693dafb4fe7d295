namespace ActorPhysics.Samples.Billing;

public sealed record Subscribe(string Name, string Email, string Country, string Plan, string Card, byte TrialDays = 14);

public sealed record TrialEnded;

public sealed record SwitchPlan(string Plan);

public sealed record ReplaceCard(string Card);

/// <param name="ReadingId">A reading counts once, however often it is reported.</param>
public sealed record ReportUsage(string ReadingId, uint Units);

public sealed record AddCredit(uint Cents);

public sealed record BillMonth(string Month);

public sealed record InvoicePastDue(string Invoice);

public sealed record InvoiceClosed(string Invoice, bool IsWrittenOff);

public sealed record CancelSubscription;

public sealed record ErasePerson;
