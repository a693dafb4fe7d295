using System.Collections.Concurrent;
using ActorPhysics.Akka;
using ActorPhysics.Hosting.Tests.Transport;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorPhysics.Hosts.Tests.Connections;

/// <summary>The ways in which a program gets an Akka.NET node.</summary>
public enum NodeSetup
{
    AddActorPhysics,
    AkkaHosting,
    ActorSystemSetup,

    /// <summary>Nothing of ours runs before the actor system exists, and the certificate is in Akka's settings.</summary>
    HoconAlone,
}

/// <summary>One node in this process, whose Akka.Remote uses TLS.</summary>
internal sealed class TlsNode : IAsyncDisposable
{
    private const string Name = "shop";

    private readonly IHost? _host;

    /// <summary>Creates the actor system, but does not start its node.</summary>
    public TlsNode(NodeSetup setup, string settings = "")
    {
        string hocon = $"{SettingsOf(Port, setup)}\n{settings}";
        HostApplicationBuilder builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(settings: null);
        switch (setup)
        {
            case NodeSetup.HoconAlone:
                System = ActorSystem.Create(Name, hocon);
                break;
            case NodeSetup.ActorSystemSetup:
                System = Create(hocon);
                break;
            case NodeSetup.AkkaHosting:
                builder.Services.AddAkka(Name, akka => akka.AddHocon(hocon, HoconAddMode.Prepend).WithActorPhysics());
                _host = builder.Build();
                break;
            default:
                _host = builder.AddActorPhysics(Name, _ => { }, beforeNode: (akka, _) => akka.AddHocon(hocon, HoconAddMode.Prepend)).Build();
                break;
        }

        System ??= _host!.Services.GetRequiredService<ActorSystem>();
        System.EventStream.Subscribe(System.ActorOf(Props.Create<Recorder>(Warnings)), typeof(Warning));
    }

    public CertificateMaker Certificates { get; } = new();

    public int Port { get; } = LoopbackPorts.Find(1)[0];

    public ActorSystem System { get; }

    public ConcurrentQueue<string> Warnings { get; } = [];

    public async Task StartAsync()
    {
        await (_host?.StartAsync() ?? Task.CompletedTask);
        await System.GetActorPhysics().Started.WaitAsync(Eventually.Patience);
    }

    public Task WarnsAsync(string text) => Eventually.HoldsAsync(
        () => Task.FromResult(Warnings.Any(line => line.Contains(text, StringComparison.Ordinal))), () => $"{text}\n{string.Join('\n', Warnings)}");

    /// <summary>Waits until a new system with a good certificate gets an answer from the node's actor.</summary>
    public async Task AnswersPeerAsync()
    {
        ActorSystem peer = Create($"{SettingsOf(port: 0, NodeSetup.ActorSystemSetup)}\nakka.actor.provider = remote");
        try
        {
            ActorSelection node = peer.ActorSelection($"akka.ssl.tcp://{Name}@127.0.0.1:{Port}/user/{PhysicsNode.ActorName}");
            await Eventually.HoldsAsync(async () => await Record.ExceptionAsync(() => node.ResolveOne(TimeSpan.FromSeconds(10))) is null);
        }
        finally
        {
            await peer.Terminate();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await (_host?.StopAsync() ?? System.Terminate());
        await System.WhenTerminated;
        _host?.Dispose();
        Certificates.Dispose();
    }

    private static ActorSystem Create(string hocon) => ActorSystem.Create(Name, BootstrapSetup.Create().WithConfig(hocon).WithActorPhysics(_ => { }));

    private string SettingsOf(int port, NodeSetup setup)
    {
        TlsOptions files = Certificates.Issue($"node-{port}", ["node-1.shop"], asPfx: true);
        string certificate = Quoted.Hocon(files.CertificatePath);
        return $$"""
            akka {
              loglevel = WARNING
              actor.provider = cluster
              cluster.seed-nodes = ["akka.ssl.tcp://{{Name}}@127.0.0.1:{{Port}}"]
              remote.retry-gate-closed-for = 100 ms
              remote.dot-netty.tcp {
                hostname = "127.0.0.1", port = {{port}}, enable-ssl = on, maximum-frame-size = 4 MiB, connection-timeout = 10 m
                {{(setup == NodeSetup.HoconAlone ? $"ssl.certificate {{ path = {certificate}, password = {files.Password} }}" : "")}}
              }
            }
            actorphysics {
              persistence.journal = "actorphysics.wal"
              wal { dir = {{Quoted.Hocon(Path.Combine(Certificates.Folder, "log"))}}, segment-bytes = 8 MiB, disk-reserve-bytes = 4 MiB }
              transport.tls {
                enabled = true, node-name-pattern = "node-{node}.shop", ca = {{Quoted.Hocon(files.AuthorityPath)}}
                certificate = {{certificate}}, password = {{files.Password}}
              }
            }
            """;
    }

    private sealed class Recorder(ConcurrentQueue<string> lines) : UntypedActor
    {
        protected override void OnReceive(object message) => lines.Enqueue($"{message}");
    }
}
