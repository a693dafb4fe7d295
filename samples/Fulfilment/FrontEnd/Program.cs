using System.Text.Json.Serialization;
using ActorPhysics.Samples.Fulfilment;
using Microsoft.Extensions.Configuration;

WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(args);
var report = new SalesReport(builder.Configuration["Report"]!);
builder.Services.AddRemoteEntityClient(builder.Configuration.GetSection("Nodes").Get<string[]>()!);
builder.Services.AddSqlProjection(EntityTypes.Order, "sales", report.Projection);
builder.Services.ConfigureHttpJsonOptions(json =>
{
    json.SerializerOptions.Converters.Add(new JsonStringEnumConverter());
    json.SerializerOptions.RespectNullableAnnotations = true;
    json.SerializerOptions.RespectRequiredConstructorParameters = true;
});

WebApplication app = builder.Build();
app.UseEntityProblemDetails();
app.Use(async (http, next) =>
{
    // A real service takes the tenant from a claim of the signed-in user.
    string tenant = http.Request.Headers["Tenant"].ToString();
    if (tenant.Length is 0 or > 64 || !tenant.All(char.IsAsciiLetterOrDigit))
    {
        http.Response.StatusCode = StatusCodes.Status401Unauthorized;
        return;
    }

    using IDisposable scope = Tenant.Enter(tenant);
    await next(http);
});

EntityClient entities = app.Services.GetRequiredService<EntityClient>();
app.MapShop(entities, report);
app.MapCustomers(entities);
app.MapOrders(entities);
await app.RunAsync();
