using System.Text.Json;
using System.Text.Json.Nodes;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities;

namespace ActorPhysics.Akka.Testing.Tests.Text;

public sealed class NodeCaseTests
{
    private const string Remedy = "JsonNode.Parse(node.ToJsonString())";

    [Theory]
    [InlineData("member")]
    [InlineData("nested")]
    [InlineData("item")]
    public async Task An_entity_refuses_to_store_an_object_that_ignores_case(string place)
    {
        var tool = new EntityTester<Tool, ToolState>("a");

        EntityException refusal = await Assert.ThrowsAsync<EntityException>(() => tool.AskAsync(new Parse(place)));

        Assert.Contains(Remedy, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_body_of_a_web_request_can_be_passed_on_and_stored()
    {
        var tool = new EntityTester<Tool, ToolState>("a");

        await tool.AskAsync(new Take(FromWeb()));

        Assert.Equal("tea", (string?)tool.State!.Arguments!["Query"]);
    }

    [Fact]
    public void A_machine_refuses_to_capture_an_object_that_ignores_case()
    {
        Exception refusal = Assert.ThrowsAny<Exception>(
            () => StateCapture.Json(new ToolState { Arguments = FromWeb() }).WriteTo(Stream.Null));

        Assert.Contains(Remedy, refusal.Message, StringComparison.Ordinal);
    }

    private static JsonObject FromWeb() =>
        JsonSerializer.Deserialize<JsonObject>("""{"Query":"tea"}""", JsonSerializerOptions.Web)!;

    public sealed record Parse(string Place);

    public sealed record Take(JsonObject Body);

    public sealed class ToolState
    {
        public JsonNode? Arguments { get; set; }
    }

    public sealed class Tool : Entity<ToolState>
    {
        private DurableList<JsonObject> Uses => ListOf<JsonObject>("uses");

        public void Handle(Take take) => State.Arguments = take.Body;

        public void Handle(Parse parse)
        {
            if (parse.Place == "item")
            {
                Uses.Add(FromWeb());
            }
            else
            {
                State.Arguments = parse.Place == "member"
                    ? FromWeb()
                    : new JsonObject { ["all"] = new JsonArray(FromWeb()) };
            }
        }
    }
}
