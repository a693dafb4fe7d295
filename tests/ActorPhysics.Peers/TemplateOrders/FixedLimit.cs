using ActorPhysics.Entities;

/// <summary>The control for a surge: the template's routes without admission, behind a fixed limit.</summary>
public static class FixedLimit
{
    public static void Use(WebApplication app)
    {
        int running = 0;
        app.UseWhen(http => http.Request.RouteValues.ContainsKey("limit"), limited => limited.Use(async (http, next) =>
        {
            try
            {
                if (Interlocked.Increment(ref running) <= int.Parse((string)http.Request.RouteValues["limit"]!))
                {
                    await next(http);
                }
                else
                {
                    http.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
                }
            }
            finally
            {
                Interlocked.Decrement(ref running);
            }
        }));

        RouteGroupBuilder routes = app.MapGroup("/limit/{limit:int}").WithoutAdmission();
        routes.MapPost("/deposits", (Deposit deposit, EntityClient entities, HttpContext http) =>
            entities.Get<Account>(deposit.Account).AskAsync(deposit, http));
        routes.MapPost("/transfers", (Transfer transfer, EntityClient entities, HttpContext http) =>
            entities.TransactAsync(http, transfer, async transaction =>
            {
                Balance left = await transaction.Get<Account>(transfer.From).AskAsync(new Withdraw(transfer.Cents));
                await transaction.Get<Account>(transfer.To).AskAsync(new Deposit(transfer.To, transfer.Cents));
                return left;
            }));
    }
}
