using ActorPhysics.Akka.Configuration;
using Microsoft.Extensions.Configuration;

namespace ActorPhysics.Akka.Tests.Configuration;

public sealed class StrayOptionTests
{
    [Theory]
    [InlineData("Physics_NodeId=1")]
    [InlineData("PHYSICS_NODES_0=127.0.0.1:4053")]
    [InlineData("Physics_Nodes:0=127.0.0.1:4053")]
    [InlineData("Physics.Archive=/backups")]
    [InlineData("Physics_Tls_Ca=ca.pem")]
    [InlineData("Physic:Archive=/backups")]
    [InlineData("ActorPhysics:Nodes:0=127.0.0.1:4053")]
    [InlineData("PhysicsOptions:ClusterId=shop")]
    [InlineData("Logging:Physics:Archive=/backups")]
    [InlineData("Physics:Archiv=/backups")]
    [InlineData("Physics:Archive=/backups")]
    public void An_option_that_has_not_reached_the_node_is_refused(string setting)
    {
        var refusal =
            Assert.Throws<PhysicsConfigurationException>(() => CheckStrays(new ActorPhysicsOptions(), setting));

        Assert.Contains("has no effect", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("PHYSICS_SERVICE_PORT=80")]
    [InlineData("ACTORPHYSICS_NODES=127.0.0.1:7101")]
    [InlineData("Redis:Nodes:0=127.0.0.1:6379", "Archive=/documents")]
    [InlineData("PhysicsDb:ConnectionString=Host=reports")]
    [InlineData("Game:Physics:Gravity=9.8", "Game:Physics:Loops=4")]
    [InlineData("actorphysics:archive:address=/backups")]
    [InlineData("ActorPhysics:Zone=north")]
    public void The_applications_own_settings_are_left_alone(params string[] settings) =>
        Assert.Null(Record.Exception(
            () => CheckStrays(new ActorPhysicsOptions { Zone = "read by the application" }, settings)));

    private static void CheckStrays(ActorPhysicsOptions options, params string[] settings) =>
        new StrayOptions(new ConfigurationBuilder().AddCommandLine(settings).Build(), options)
            .Check(checksSections: true);
}
