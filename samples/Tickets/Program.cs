using System.CommandLine;
using System.Text.Json;
using ActorPhysics.Samples.Tickets;

if (args is ["site", var settings])
{
    await Site.RunAsync(JsonSerializer.Deserialize<SiteSettings>(settings)!);
    return 0;
}

var seats = new Option<int>("--seats") { Description = "How many seats to sell, from 100 to 100000.", DefaultValueFactory = _ => 10_000 };
var command = new RootCommand("Three Akka.NET nodes sell seats while they are cut apart, healed and killed, and are then audited.") { seats };
command.SetAction(async (parsed, cancellation) =>
{
    if (parsed.GetValue(seats) is < 100 or > 100_000)
    {
        await Console.Error.WriteLineAsync("--seats must be from 100 to 100000.", CancellationToken.None);
        return 1;
    }

    using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
    deadline.CancelAfter(TimeSpan.FromMinutes(10));
    using var sale = new Sale(parsed.GetValue(seats), deadline.Token);
    return await sale.RunAsync() ? 0 : 1;
});
return await command.Parse(args).InvokeAsync(cancellationToken: CancellationToken.None);
