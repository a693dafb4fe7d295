using Akka.Hosting;
using Microsoft.AspNetCore.Builder;

namespace ActorPhysics.Akka.Testing.Tests;

/// <summary>Only the settings are checked, so no port is opened.</summary>
public sealed class RemoteTlsRuleTests
{
    [Theory]
    [InlineData("192.0.2.1", "", "in plain text")]
    [InlineData("bank-1.example", "", "in plain text")]
    [InlineData("127.0.0.1", "public-hostname = bank", "listens on 0.0.0.0")]
    [InlineData("192.0.2.1", "enable-ssl = on, ssl.suppress-validation = on", "without checking certificates")]
    public void Unprotected_remoting_is_refused_unless_the_settings_accept_it(string host, string tcp, string reason)
    {
        Assert.Contains(reason, FindError(needsTls: null, host, tcp), StringComparison.Ordinal);
        Assert.Null(FindError(needsTls: true, host, tcp, "--Physics:NeedsRemoteTls=false"));
    }

    [Theory]
    [InlineData("127.0.0.1", "")]
    [InlineData("localhost", "")]
    [InlineData("192.0.2.1", "enable-ssl = on")]
    public void Loopback_and_mutual_TLS_are_accepted(string host, string tcp) => Assert.Null(FindError(needsTls: true, host, tcp));

    private static string? FindError(bool? needsTls, string host, string tcp, params string[] arguments)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder([$"--Physics:Nodes:0={host}:4053", .. arguments]);
        builder.AddActorPhysics(
            "bank",
            physics => physics.AddEntity<Account>("account").NeedsRemoteTls = needsTls,
            beforeNode: (akka, _) => akka.AddHocon($"akka.remote.dot-netty.tcp {{ {tcp} }}", HoconAddMode.Prepend));
        using WebApplication app = builder.Build();
        return app.Services.FindActorPhysicsSettingsError();
    }
}
