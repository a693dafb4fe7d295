using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Tests.Transport;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Receivers.AspNetCore;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorPhysics.Receivers.Tests;

/// <summary>A destination as a node's settings name it, against a service that wants to know who calls.</summary>
[Trait("Seed", "5.5")]
public sealed class MutualTlsTests : IDisposable
{
    private readonly CertificateMaker _ours = new();
    private readonly CertificateMaker _strangers = new();
    private readonly ConcurrentQueue<string> _sources = new();

    public void Dispose()
    {
        _ours.Dispose();
        _strangers.Dispose();
    }

    [Fact]
    public async Task Effects_pass_only_between_a_node_and_a_service_that_have_proved_themselves_to_each_other()
    {
        await using Database database = await Database.CreateAsync("sqlite");
        await using WebApplication service = await StartAsync(database);
        TlsOptions own = _ours.Issue("cluster-a", [], commonName: "cluster-a");
        TlsOptions forged = _strangers.Issue("cluster-a", [], commonName: "cluster-a");

        Assert.Equal(DeliveryResult.Delivered, await DeliverAsync(service, own));
        await Assert.ThrowsAsync<HttpRequestException>(() => DeliverAsync(service, forged with { AuthorityPath = own.AuthorityPath }));
        await Assert.ThrowsAsync<HttpRequestException>(() => DeliverAsync(service, own with { AuthorityPath = forged.AuthorityPath }));
        await Assert.ThrowsAsync<HttpRequestException>(() => DeliverAsync(service, own, host: "127.0.0.1"));

        Assert.Equal(["cluster-a"], _sources);
        Assert.Equal(1, await database.CountAsync());
    }

    private static Task<DeliveryResult> DeliverAsync(WebApplication service, TlsOptions tls, string host = "localhost")
    {
        var node = NodeOptions.FromText($$"""
            actorphysics.effects.destinations = [ {
              name = bank, url = "https://{{host}}:{{new Uri(service.Urls.First()).Port}}/payouts"
              certificate = {{Quoted(tls.CertificatePath)}}, key = {{Quoted(tls.KeyPath!)}}, ca = {{Quoted(tls.AuthorityPath)}}
            } ]
            """);
        Assert.True(node.Effects.ToDeliverers(NullLogger.Instance, TimeProvider.System).TryGet("bank", out IEffectDeliverer? deliverer));
        return deliverer.DeliverAsync(Proofs.Delivery(1, epoch: 2, "pay"u8.ToArray()), default);
    }

    private async Task<WebApplication> StartAsync(Database database)
    {
        TlsOptions own = _ours.Issue("service", ["localhost"]);
        var clients = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        clients.CustomTrustStore.ImportFromPemFile(own.AuthorityPath);
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseKestrelHttpsConfiguration();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, listen => listen.UseHttps(https =>
        {
            https.ServerCertificate = CertificateMaker.Load(own);
            https.ClientCertificateMode = ClientCertificateMode.RequireCertificate;
            https.OnAuthenticate = (_, handshake) => handshake.CertificateChainPolicy = clients;
        })));
        WebApplication service = builder.Build();
        var options = new FencedReceiverMiddlewareOptions { SourceOf = context => context.Connection.ClientCertificate!.GetNameInfo(X509NameType.SimpleName, forIssuer: false) };
        service.UseFencedReceiver("/payouts", new FencedReceiver(database.Open(), new ReceiverOptions()), options);
        service.MapPost("/payouts", async context =>
        {
            _sources.Enqueue(options.SourceOf(context));
            await Database.RunAsync(context.GetReceiptTransaction(), "INSERT INTO done (what, epoch) VALUES ('paid', 1)");
        });
        await service.StartAsync(CancellationToken.None);
        return service;
    }

    private static string Quoted(string text) => JsonSerializer.Serialize(text);
}
