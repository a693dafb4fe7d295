using System.Text.Json.Serialization;

namespace ActorPhysics.Samples.Billing;

internal static class Program
{
    private static Task Main(string[] args)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
        Settings settings = builder.Configuration.GetSection("Billing").Get<Settings>() ?? new();
        builder.Services.AddSingleton(settings).AddOpenApi();
        builder.Services.AddLocalViewers(settings.IsDemo);
        builder.Services.AddHttpClient(Provider.Payments, client => client.BaseAddress = settings.Provider);
        builder.Services.ConfigureHttpJsonOptions(json => json.SerializerOptions.Converters.Add(new JsonStringEnumConverter()));
        builder.AddActorPhysics("billing", physics => physics
            .AddEntity<Customer>("customer")
            .AddEntity<Invoice>("invoice")
            .AddEntity<NumberSeries>("number-series")
            .AddEntity<CreditRun>(CreditRun.Type)
            .AddEntity<InvoiceRun>(InvoiceRun.Type)
            .AddSchedule<InvoiceRun>("monthly-invoices", "0 0 1 * *", "UTC", InvoiceRun.ForMonthBefore, catchUp: true)
            .ConfigureEffects(Provider.AddDestinations));

        WebApplication app = builder.Build().UseActorPhysics();
        app.MapCustomers();
        app.MapInvoices();
        app.MapRuns();
        app.MapSupport();
        app.MapLivePage();
        app.MapActorPhysicsDashboard().AllowAnonymous().ShowEntitiesTo(LocalViewers.Policy);   // no sign-in here
        app.MapOpenApi();
        return app.RunActorPhysicsAsync();
    }
}
