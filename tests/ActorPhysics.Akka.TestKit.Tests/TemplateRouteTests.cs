using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Akka.Configuration;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Akka.Testing.Tests;

/// <summary>What <c>AddActorPhysics</c> and <c>UseActorPhysics</c> give the template's routes.</summary>
public sealed class TemplateRouteTests
{
    [Fact]
    public async Task The_configuration_replaces_the_callbacks_nodes_and_no_default_overrides_HOCON()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(["--Physics:Nodes:0", "127.0.0.1:4001"]);
        builder.AddActorPhysics(
            "shop",
            physics => physics.Nodes = ["127.0.0.1:4002"],
            beforeNode: (akka, _) => akka.AddHocon("actorphysics.node.stays-in-minority = off", HoconAddMode.Prepend));
        await using WebApplication app = builder.Build();

        Config settings = app.Services.GetRequiredService<AkkaConfigurationBuilder>().Configuration.Value.GetConfig("actorphysics");

        Assert.Contains("4001", Assert.Single(settings.GetValue("cluster.nodes").GetArray()).ToString(), StringComparison.Ordinal);
        Assert.False(settings.GetBoolean("node.stays-in-minority", @default: true));
    }

    [Theory]
    [InlineData("Production")]
    [InlineData("Development")]
    public async Task A_rejected_body_names_its_member_and_the_routes_are_described(string environment)
    {
        await using var factory = new WebApplicationFactory<Program>();
        using HttpClient http = factory
            .WithWebHostBuilder(web => web.UseEnvironment(environment).UseSetting("Physics:NeedsAuthorization", "false")
                .ConfigureServices(services => services.UseActorPhysicsInMemory()))
            .CreateClient();
        (string Body, string Named)[] mistakes =
        [
            ("""{"account":"anna"}""", "cents"),
            ("""{"account":null,"cents":1}""", "$.account"),
            ("""{"account":"anna","cents":-1}""", "$.cents. The value has the wrong type or format, or is out of range."),
            ("{", "The body is wrong"),
            ("""{"account":"anna","cents":1,}""", "trailing comma"),
            ("", "needs a body"),
            ("null", "needs a body"),
        ];

        foreach ((string body, string named) in mistakes)
        {
            using var content = new StringContent(body, Encoding.UTF8, "application/json");
            using HttpResponseMessage response = await http.PostAsync("/deposits", content);
            Assert.Equal(
                (HttpStatusCode.BadRequest, "application/problem+json"), (response.StatusCode, response.Content.Headers.ContentType?.MediaType));
            string? detail = (string?)(await response.Content.ReadFromJsonAsync<JsonNode>())?["detail"];
            Assert.Contains(named, detail, StringComparison.Ordinal);
            Assert.DoesNotMatch("annotation|reader options|Service", detail);
        }

        JsonNode? document = await http.GetFromJsonAsync<JsonNode>("/openapi/v1.json");
        Assert.Equal(["/deposits", "/transfers", "/accounts/{id}", "/accounts/{id}/events"], document!["paths"]!.AsObject().Select(path => path.Key));
        Assert.Equal("Healthy", await http.GetStringAsync("/healthz"));
    }
}
