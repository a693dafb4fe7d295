using System.Net;
using System.Net.Sockets;
using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Frames;
using ActorPhysics.Wire.Handshake;
using ActorPhysics.Wire.Requests;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorPhysics.Compatibility.Tests.Scenario;

/// <summary>Nodes in generic hosts. The ledger's group names no <c>members</c>, unless a config group requires them.</summary>
internal sealed class StandaloneCluster(DataSet set, string folder) : Cluster(set)
{
    private readonly List<IHost> _hosts = [];
    private ActorPhysicsClient? _client;

    public override TransactionClient Transactions => _client!.Transactions;

    public override async Task StartAsync()
    {
        _hosts.AddRange(Enumerable.Range(1, Set.Nodes).Select(HostOf));
        await Task.WhenAll(_hosts.Select(host => host.StartAsync()));
        _client = await ActorPhysicsClient.ConnectAsync(
            new ClientOptions { Nodes = [.. Ports.Select(port => new NodeAddress("127.0.0.1", port))], ConnectTimeout = Timeout, RequestTimeout = Timeout });
    }

    public override async ValueTask DisposeAsync()
    {
        if (_client is not null)
        {
            await _client.DisposeAsync();
        }

        await Task.WhenAll(_hosts.Select(host => host.StopAsync()));
        _hosts.ForEach(host => host.Dispose());
    }

    protected override async Task<Response> SendAsync(int index, byte[] request, CancellationToken cancellation)
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(IPAddress.Loopback, Ports[index], cancellation);
        await socket.SendAsync(FramesOf(request), cancellation);
        var frames = new FrameReader(FrameLimits.Default);
        var responses = new ClientResponseBatchReader();
        while (await socket.ReceiveAsync(frames.GetReceiveMemory(), cancellation) is var received and > 0)
        {
            frames.Received(received);
            while (frames.TryRead(out Frame frame) == FrameReadResult.Frame)
            {
                if (frame.Kind == FrameKind.ClientResponses)
                {
                    responses.Start(frame.Body);
                    return responses.TryNext(out ClientResponse response) ? Response.Of(response) : throw new InvalidDataException("unreadable response");
                }
            }
        }

        return new Response(ResponseOutcome.Unavailable, [], "the node closed the connection");
    }

    private static byte[] FramesOf(byte[] request)
    {
        using var hello = new PooledBuffer();
        new Hello(VersionRange.Supported, default, default, "compatibility", new ProcessRun(1), "test", 1 << 20).WriteTo(hello);
        using var output = new PooledBuffer();
        var frames = new FrameWriter(output, FrameLimits.Default);
        frames.Write(FrameKind.Hello, hello.WrittenSpan);
        var batch = new ClientRequestBatch(frames);
        batch.Add(ClientRequest.TryRead(request, out ClientRequest decoded) ? decoded : throw new InvalidDataException("unreadable request"));
        batch.Flush();
        return output.WrittenSpan.ToArray();
    }

    private IHost HostOf(int node)
    {
        string settings = $$"""
            {{SettingsOf(node, Set.HasSpace ? ", members = [1]" : "")}}
            actorphysics {
              node { data-dir = {{Quoted.Hocon(Path.Combine(folder, $"node-{node}"))}}, shutdown-timeout = 2 s }
              journal { kind = {{Set.Store}}, segment-bytes = 4 MiB, disk-reserve-bytes = 4 MiB }
            }
            """;
        NodeOptions options = NodeOptions.FromText(settings);

        // Set in code, because a settings file allows a year at most.
        options = options with { Protocol = options.Protocol with { Session = options.Protocol.Session with { Timeout = TimeSpan.FromDays(SessionDays) } } };
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddStandaloneActorPhysics(options, Register).AddEffectDeliverer("mail", DeliverAsync);
        return builder.Build();
    }
}
