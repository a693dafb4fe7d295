using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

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
    [InlineData("Archive=", "Physics:Archive is empty. Give it a value, or write 'none'.")]
    [InlineData("Founders=", "Physics:Founders is empty.")]
    [InlineData("Tls:Admins:0=", "Physics:Tls:Admins:0 is empty.")]
    [InlineData("Archive= ", "Archive begins or ends with a space")]
    [InlineData("DataDirectory=/data/node\r", "DataDirectory begins or ends with a space or a line break")]
    [InlineData("DataDirectory=/data/${NODE}", "DataDirectory has the variable ${NODE}")]
    [InlineData("WalDirectory=%DATA_DIR%", "WalDirectory has the variable %DATA_DIR%")]
    [InlineData("ClusterId=shop-$STAGE", "ClusterId has the variable $STAGE")]
    [InlineData("Tls:Admins:0=$(ADMIN)", "Tls.Admins has the variable $(ADMIN)")]
    [InlineData("Archive=~/backups", "Archive begins with ~")]
    [InlineData("DashboardToken=short", "at least 16 characters")]
    public void A_mistake_is_named_with_its_key(string setting, string error) =>
        Assert.Contains(error, FindError(setting), StringComparison.Ordinal);

    [Fact]
    public void All_unknown_keys_are_named_at_once() => Assert.Equal(
        "Physics:Lops is not an option. Did you mean Physics:Loops? Physics:Zoen is not an option. Did you mean Physics:Zone?",
        FindError("Zoen=a", "Lops=2"));

    [Theory]
    [InlineData("NODEID=1")]
    [InlineData("Nodes=")]
    [InlineData("Zone=")]
    [InlineData("Archive=none")]
    [InlineData("ConnectionString=Data Source=/data/node.db;Password=a$b%c%")]
    public void What_only_resembles_a_mistake_is_accepted(string setting) => Assert.Null(FindError(setting));

    [Fact]
    public void A_null_folder_is_refused()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Configuration.AddJsonStream(new MemoryStream("""{ "Physics": { "DataDirectory": null } }"""u8.ToArray()));
        using WebApplication app =
            builder.AddActorPhysics("bank", physics => physics.AddEntity<Account>("account")).Build();

        Assert.StartsWith(
            "Physics:DataDirectory is null.", app.Services.FindActorPhysicsSettingsError(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Production", "", true)]
    [InlineData("Development", "", false)]
    [InlineData("Production", "anonymous", false)]
    [InlineData("Production", "fallback", false)]
    public async Task A_route_without_a_rule_is_refused_outside_development(
        string environment, string rule, bool isRefused)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(
            ["--urls=http://127.0.0.1:0", "--Logging:LogLevel:Default=None", $"--environment={environment}"]);
        builder.AddActorPhysics("bank", physics => physics.AddEntity<Account>("account").NeedsAuthorization = true);
        builder.Services.UseActorPhysicsInMemory()
            .AddAuthorization(rules => rules.FallbackPolicy = rule == "fallback" ? rules.DefaultPolicy : null);
        WebApplication app = builder.Build().UseActorPhysics();
        RouteHandlerBuilder route = app.MapGet("/money", () => 1);
        _ = rule == "anonymous" ? route.AllowAnonymous() : route;
        IHostApplicationLifetime lifetime = app.Lifetime;
        lifetime.ApplicationStarted.Register(lifetime.StopApplication);
        CancellationToken started = lifetime.ApplicationStarted;

        await app.RunActorPhysicsAsync();
        Environment.ExitCode = 0;

        Assert.Equal(!isRefused, started.IsCancellationRequested);
    }

    private static string? FindError(params string[] settings)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder([.. settings.Select(setting => $"--Physics:{setting}")]);
        builder.AddActorPhysics("bank", physics => physics.AddEntity<Account>("account"));
        using WebApplication app = builder.Build();
        return app.Services.FindActorPhysicsSettingsError();
    }
}
