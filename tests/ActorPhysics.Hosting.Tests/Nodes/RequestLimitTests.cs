using System.Text;
using System.Threading.Channels;
using ActorPhysics.Hosting.Tests.Loops;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Tests.Nodes;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class RequestLimitTests
{
    private const int Limit = 64;

    private static readonly byte[] Put = ProtoEncoding.ToArray<CommandView.Encoder, CommandView>(new CommandView { Payload = KvCommands.Put("k", "v"u8) });

    [Theory]
    [InlineData("max-pending-requests-per-connection", "connection")]
    [InlineData("max-waiting-requests", "replica")]
    public async Task Only_the_request_past_the_limit_is_refused(string setting, string reason)
    {
        await using TestCluster cluster = await new TestCluster(nodes: 1, $"limits.{setting} = {Limit}").StartAsync();
        await cluster.LeaderAsync();
        var requester = new RecordingRequester();

        // The second burst shows that neither the answers nor the refusal used up any room.
        for (int burst = 0; burst < 2; burst++)
        {
            await cluster[1].OnLoopAsync(() => requester.Send(cluster[1].Core.Router, Limit + 1)).Within();

            (ResponseOutcome outcome, string detail) = await requester.NextAsync();
            Assert.Equal(ResponseOutcome.Overloaded, outcome);
            Assert.Contains(reason, detail, StringComparison.Ordinal);
            for (int i = 0; i < Limit; i++)
            {
                Assert.Equal(ResponseOutcome.Ok, (await requester.NextAsync()).Outcome);
            }
        }
    }

    private sealed class RecordingRequester : Requester
    {
        private readonly Channel<(ResponseOutcome, string)> _responses = Channel.CreateUnbounded<(ResponseOutcome, string)>();
        private ulong _sent;

        /// <summary>Runs in one turn of the loop, so no request completes before the last is sent.</summary>
        public ulong Send(RequestRouter router, int count)
        {
            if (_sent == 0)
            {
                router.Admit(this);
            }

            for (int i = 0; i < count; i++)
            {
                router.Accept(this, new ClientRequest { RequestId = new RequestId(++_sent), Group = TestCluster.FirstGroup, Kind = RequestKind.Command, Operation = Put });
            }

            return _sent;
        }

        public Task<(ResponseOutcome Outcome, string Detail)> NextAsync() => _responses.Reader.ReadAsync(CancellationToken.None).AsTask().Within();

        public override void Respond(in ClientResponse response, ReadOnlyMemory<byte> proof = default) =>
            _responses.Writer.TryWrite((response.Outcome, Encoding.UTF8.GetString(response.Detail)));
    }
}
