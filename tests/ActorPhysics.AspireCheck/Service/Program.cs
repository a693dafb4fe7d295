// A node, or a front end if it is given a connection string. A node exports by OTLP and names nothing of ours, as Aspire's service defaults do.
using System.Diagnostics;
using ActorPhysics.Entities;
using OpenTelemetry;

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddOpenTelemetry().WithTracing(traces => traces.AddSource("Microsoft.AspNetCore")).WithMetrics().UseOtlpExporter();
builder.Services.AddHealthChecks();
string? nodes = builder.Configuration.GetConnectionString("bank");
if (nodes is null)
{
    builder.AddActorPhysics("bank", physics => physics.AddEntity<Account>("account"));
}
else
{
    builder.Services.AddRemoteEntityClient(nodes);
    builder.Services.AddOpenTelemetry().WithTracing(traces => traces.AddSource("ActorPhysics"));
}

var app = builder.Build();
app.MapHealthChecks("/health", new() { ResponseWriter = (http, report) => http.Response.WriteAsJsonAsync(report.Entries.Keys) });
app.MapPost("/deposits", async (EntityClient entities) =>
{
    Balance balance = await entities.Get("account", "anna").AskAsync(new Deposit("anna", 1));
    return new { balance.Cents, Trace = Activity.Current!.TraceId.ToString() };
});
await (nodes is null ? app.RunActorPhysicsAsync() : app.RunAsync());
