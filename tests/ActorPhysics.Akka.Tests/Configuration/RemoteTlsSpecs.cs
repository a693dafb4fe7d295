using ActorPhysics.Akka.Clustering;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Hosting.Tests.Transport;
using ActorPhysics.Nodes.Configuration.Hocon;
using ActorPhysics.Nodes.Transport;
using Akka.Actor;
using Akka.Event;
using Akka.TestKit.Xunit2;
using Microsoft.Extensions.Hosting;
using static ActorPhysics.Akka.Tests.Configuration.HostedNodes;

namespace ActorPhysics.Akka.Tests.Configuration;

public sealed class RemoteTlsSpecs
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Nodes_commit_over_mutual_TLS_and_refuse_other_certificates(bool hasIntermediate)
    {
        using CertificateMaker ours = hasIntermediate ? new(intermediateUntil: DateTimeOffset.UtcNow.AddDays(2)) : new(), foreign = new();
        string SettingsOf(TlsOptions tls) => $$"""
            akka.remote.dot-netty.tcp.enable-ssl = on
            actorphysics.transport.tls {
              enabled = true, node-name-pattern = "node-{node}.shop", ca = {{HoconTree.Quote(ours.AuthorityPath)}}
              certificate = {{HoconTree.Quote(tls.CertificatePath)}}, key = {{HoconTree.Quote(tls.KeyPath!)}}
            }
            """;
        await using var nodes = new HostedNodes();
        IHost[] hosts = await Task.WhenAll(Enumerable.Range(1, 2).Select(id => nodes.StartAsync(
            new ActorPhysicsOptions { NodeId = id, Nodes = nodes.Addresses[..2] }.AddGroup<Counter>("counter"), SettingsOf(ours.Issue($"n{id}", [$"node-{id}.shop"])))));
        Assert.Equal(new Total(5, 1), await AskAsync<Counter>(hosts[1], new Add(5)));

        (TlsOptions Certificate, string Cause)[] strangers = [(ours.Issue("client", ["reader.shop"]), "names no node"), (foreign.Issue("n3", ["node-3.shop"]), "authority")];

        // A foreign stranger lacks our intermediate, and may hang up on the node before the node has looked at it.
        foreach ((TlsOptions certificate, string cause) in strangers.Take(hasIntermediate ? 1 : 2))
        {
            using var stranger = new TestKit(BootstrapSetup.Create()
                .WithConfig($"{SettingsOf(certificate)}\nakka {{ loglevel = OFF, actor.provider = remote, remote.dot-netty.tcp {{ hostname = \"127.0.0.1\", port = 0 }} }}").WithActorPhysics(_ => { }));
            SystemOf(hosts[0]).EventStream.Subscribe(stranger.TestActor, typeof(Warning));

            stranger.Sys.ActorSelection($"akka.ssl.tcp://hosted@{nodes.Addresses[0]}/user/actorphysics").Tell(new Identify(1), stranger.TestActor);

            // An identity without a subject comes from the stranger's own dead letters.
            Assert.IsType<Warning>(await stranger.FishForMessageAsync(message => message is ActorIdentity { Subject: not null } || $"{message}".Contains(cause, StringComparison.Ordinal), Patience));
        }
    }

    [Fact]
    public void An_expired_certificate_is_refused_by_its_file()
    {
        using var certificates = new CertificateMaker();
        TlsOptions files = certificates.Issue("old", ["node-1.shop"], expired: true);
        BootstrapSetup setup = BootstrapSetup.Create().WithConfig($$"""
            akka.remote.dot-netty.tcp.enable-ssl = on
            actorphysics.transport.tls {
              enabled = true, node-name-pattern = "node-{node}.shop", ca = {{HoconTree.Quote(files.AuthorityPath)}}
              certificate = {{HoconTree.Quote(files.CertificatePath)}}, key = {{HoconTree.Quote(files.KeyPath!)}}
            }
            """);

        var refusal = Assert.Throws<PhysicsConfigurationException>(() => setup.WithActorPhysics(_ => { }));

        Assert.Contains($"'{files.CertificatePath}' expired on", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("hostname = \"192.0.2.1\"", "192.0.2.1 in plain text")]
    [InlineData("hostname = \"\", public-hostname = localhost", "0.0.0.0 in plain text")]
    [InlineData("hostname = shop, enable-ssl = on, ssl.suppress-validation = on", "without checking")]
    [InlineData("hostname = shop, enable-ssl = on, ssl.require-mutual-authentication = off", "without checking")]
    [InlineData("hostname = shop, enable-ssl = on", "no warning")]
    [InlineData("hostname = localhost", "no warning")]
    public void Unauthenticated_remoting_off_loopback_gets_a_warning(string settings, string warning) =>
        Assert.Contains(warning, SystemChecks.TransportRisk($"akka.remote.dot-netty.tcp {{ {settings} }}", tls: null) ?? "no warning", StringComparison.Ordinal);
}
