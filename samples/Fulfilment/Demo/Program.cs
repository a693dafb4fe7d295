using System.Globalization;
using ActorPhysics.Samples;
using ActorPhysics.Samples.Fulfilment.Demo;
using Microsoft.AspNetCore.Builder;

int? orders = args switch
{
    [] => 120,
    ["--orders", var text] when int.TryParse(text, CultureInfo.InvariantCulture, out int count) && count is >= 1 and <= 100_000 => count,
    _ => null,
};
if (orders is null)
{
    Console.Error.WriteLine("The only option is --orders N, with N from 1 to 100000.");
    return 2;
}

var provider = new PaymentProvider();
await using WebApplication providerHost = await provider.StartAsync();
using var ending = CancellationTokenSource.CreateLinkedTokenSource(providerHost.Lifetime.ApplicationStopping);
ending.CancelAfter(TimeSpan.FromMinutes(10) + TimeSpan.FromSeconds(orders.Value / 2));

return await DemoRun.InTemporaryFolderAsync("fulfilment", async folder =>
{
    using var deployment = new Deployment(folder, providerHost.Urls.Single());
    return await new Scenario(new Plan(orders.Value), deployment, provider, ending.Token).RunAsync();
});
