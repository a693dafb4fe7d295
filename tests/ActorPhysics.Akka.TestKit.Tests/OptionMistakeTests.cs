using Microsoft.AspNetCore.Builder;

namespace ActorPhysics.Akka.Testing.Tests;

/// <summary>Only the settings are checked, so no port is opened.</summary>
public sealed class OptionMistakeTests
{
    [Theory]
    [InlineData("DataDirectroy=data", "Physics:DataDirectroy is not an option. Did you mean Physics:DataDirectory?")]
    [InlineData("NODE_ID=1", "Physics:NODE_ID is not an option. Did you mean Physics:NodeId?")]
    [InlineData("Tls:Certificat=node.pem", "Physics:Tls:Certificat is not an option. Did you mean Physics:Tls:Certificate?")]
    [InlineData("Colour=red", "Physics:Colour is not an option: see docs/reference/options.md.")]
    [InlineData("Nodes=127.0.0.1:4051,127.0.0.1:4052", "Physics:Nodes is a list. Give its items as Physics:Nodes:0, Physics:Nodes:1 and so on.")]
    [InlineData("Tls:Admins=anna", "Physics:Tls:Admins is a list.")]
    [InlineData("NodeId=one", "Physics:NodeId")]
    public void A_mistake_is_named_with_its_key(string setting, string error) =>
        Assert.Contains(error, FindError(setting), StringComparison.Ordinal);

    [Fact]
    public void All_unknown_keys_are_named_at_once() => Assert.Equal(
        "Physics:Lops is not an option. Did you mean Physics:Loops? Physics:Zoen is not an option. Did you mean Physics:Zone?",
        FindError("Zoen=a", "Lops=2"));

    [Theory]
    [InlineData("NODEID=1")]
    [InlineData("Nodes=")]
    public void Another_case_and_an_empty_list_are_accepted(string setting) => Assert.Null(FindError(setting));

    [Theory]
    [InlineData("Physics_NodeId", 1)]
    [InlineData("PHYSICS_NODES_0", 1)]
    [InlineData("Physics.NodeId", 1)]
    [InlineData("Physics:NodeId", 0)]
    [InlineData("PHYSICS_SERVICE_PORT", 0)]
    public void An_option_outside_its_section_gets_a_warning(string key, int expected)
    {
        var warnings = new Warnings();
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder([$"--{key}=1"]);
        warnings.AddTo(builder.Services);
        builder.AddActorPhysics("bank", physics => physics.AddEntity<Account>("account"));
        using WebApplication app = builder.Build();

        app.UseActorPhysics();

        Assert.Equal(expected, warnings.With($"{key} has no effect").Length);
    }

    private static string? FindError(params string[] settings)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder([.. settings.Select(setting => $"--Physics:{setting}")]);
        builder.AddActorPhysics("bank", physics => physics.AddEntity<Account>("account"));
        using WebApplication app = builder.Build();
        return app.Services.FindActorPhysicsSettingsError();
    }
}
