namespace ActorPhysics.Samples.Fulfilment;

/// <param name="Closing">When the shop closes its books, as a cron expression in UTC. The default is the first of each month.</param>
public sealed record Open(string Closing = "0 0 1 * *");

/// <summary>An event of a shop: what it has shipped since the previous one.</summary>
public sealed record MonthClosed(int Orders, long Cents);

/// <summary>A row of the sales report.</summary>
public sealed record CustomerSales(string Customer, int Orders, long Cents);
