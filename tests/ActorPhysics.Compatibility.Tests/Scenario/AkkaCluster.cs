using ActorPhysics.Akka;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;
using Akka.Actor;
using Akka.Configuration;
using Google.Protobuf;

namespace ActorPhysics.Compatibility.Tests.Scenario;

/// <summary>Actor systems with Akka.Persistence.Sql on SQLite.</summary>
internal sealed class AkkaCluster(DataSet set, string folder, string settings = "") : Cluster(set)
{
    private readonly List<ActorSystem> _systems = [];

    public override TransactionClient Transactions => _systems[0].GetActorPhysics().Transactions;

    public override Task StartAsync()
    {
        _systems.AddRange(Enumerable.Range(1, Set.Nodes).Select(SystemOf));
        return Task.WhenAll(_systems.Select(system => system.GetActorPhysics().Started)).WaitAsync(Timeout);
    }

    public override async ValueTask DisposeAsync() => await Task.WhenAll(_systems.Select(system => system.Terminate()));

    /// <summary>The messages are internal types, so they are built from their wire format, as akka.proto defines it.</summary>
    protected override async Task<Response> SendAsync(int index, byte[] request, CancellationToken cancellation)
    {
        var serializer = new PhysicsSerializer((ExtendedActorSystem)_systems[index]);
        object message = serializer.FromBinary(NodeRequestOf(request), "request.1");
        object reply = await _systems[index].ActorSelection($"/user/{PhysicsNode.ActorName}").Ask<object>(message, cancellation);
        using var fields = new CodedInputStream(serializer.ToBinary(reply));
        fields.ReadTag();
        return ClientResponse.TryRead(fields.ReadBytes().Span, out ClientResponse response) ? Response.Of(response) : throw new InvalidDataException("unreadable response");
    }

    private static byte[] NodeRequestOf(byte[] request)
    {
        const int GroupField = 2, RequestField = 3;
        using var bytes = new MemoryStream();
        using var fields = new CodedOutputStream(bytes);
        fields.WriteTag(GroupField, WireFormat.WireType.Varint);
        fields.WriteUInt64(1);
        fields.WriteTag(RequestField, WireFormat.WireType.LengthDelimited);
        fields.WriteBytes(ByteString.CopyFrom(request));
        fields.Flush();
        return bytes.ToArray();
    }

    private ActorSystem SystemOf(int node)
    {
        Config config = ConfigurationFactory.ParseString($$"""
            {{SettingsOf(node, $", members = [{string.Join(", ", Enumerable.Range(1, Set.Nodes))}]")}}
            actorphysics.journal.connection-string = {{Quoted.HoconDataSource(Path.Combine(folder, $"node-{node}.db"))}}
            actorphysics.protocol.session-timeout = {{SessionDays}} d
            {{settings}}
            akka {
              loglevel = ERROR
              actor.provider = cluster
              cluster.seed-nodes = [ "akka.tcp://shop@127.0.0.1:{{Ports[0]}}" ]
              remote.retry-gate-closed-for = 100 ms
              remote.use-passive-connections = off
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{Ports[node - 1]}}, batching.enabled = off }
              coordinated-shutdown.run-by-actor-system-terminate = off
            }
            """);
        return ActorSystem.Create("shop", BootstrapSetup.Create().WithConfig(config).WithActorPhysics(Register, effects => effects.Add("mail", DeliverAsync)));
    }
}
