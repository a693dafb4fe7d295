using System.Text;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Tests.Loops;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Access;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Tests.Nodes;

public sealed class RequestTableTests
{
    private const string Everybody = "none read:other write:other admin:other read:main write:main admin:main read consume write admin open node";
    private const string AnyReader = "read:other write:other admin:other read:main write:main admin:main read consume write admin open node";
    private const string AnyWriter = "write:other admin:other write:main admin:main write admin open node";
    private const string GroupReader = "read:main write:main admin:main read consume write admin open node";
    private const string GroupWriter = "write:main admin:main write admin open node";
    private const string GroupAdmin = "admin:main admin open node";
    private const string ClusterReader = "read consume write admin open node";
    private const string ClusterAdmin = "admin open node";
    private const string NoRole = "open node";
    private const string Nodes = "node";

    private static readonly byte[] Malformed = [0xFF];
    private static readonly byte[] Put = ProtoEncoding.ToArray<CommandView.Encoder, CommandView>(new CommandView { Payload = KvCommands.Put("k", "v"u8) });

    // Who may send each kind to the group "main". A word is a grant, as role or role:group. "open" is a client of a cluster without grants.
    private static readonly Dictionary<RequestKind, string> Senders = new()
    {
        [RequestKind.Unknown] = ClusterAdmin,
        [RequestKind.Command] = GroupWriter,
        [RequestKind.Read] = GroupReader,
        [RequestKind.AwaitChange] = GroupReader,
        [RequestKind.Status] = AnyReader,
        [RequestKind.TransferLeadership] = GroupAdmin,
        [RequestKind.ChangeMembership] = ClusterAdmin,
        [RequestKind.HostReplica] = ClusterAdmin,
        [RequestKind.DiscardReplica] = ClusterAdmin,
        [RequestKind.RetireGroup] = NoRole,
        [RequestKind.NodeReport] = Everybody,
        [RequestKind.FetchHandoff] = Nodes,
        [RequestKind.ReadParcel] = Nodes,
        [RequestKind.RecoverGroup] = ClusterAdmin,
        [RequestKind.GroupRecovered] = NoRole,
        [RequestKind.ReadOutbox] = GroupAdmin,
        [RequestKind.Quarantine] = GroupAdmin,
        [RequestKind.ReadPosition] = ClusterAdmin,
        [RequestKind.Entity] = GroupWriter,
        [RequestKind.ReportProgress] = GroupWriter,
        [RequestKind.FollowProgress] = GroupReader,
        [RequestKind.EntitySchemas] = AnyReader,
        [RequestKind.EntityActivity] = ClusterReader,
        [RequestKind.WeakWrite] = GroupWriter,
        [RequestKind.WeakWriteQuery] = AnyWriter,
        [RequestKind.ReplaceLostReplica] = Nodes,
        [RequestKind.Relay] = Nodes,
        [RequestKind.ReadClock] = Nodes,
        [RequestKind.ReadVitals] = Nodes,
        [RequestKind.CrashEvidence] = Nodes,
        [RequestKind.Backup] = ClusterAdmin,
        [RequestKind.Scrub] = ClusterAdmin,
        [RequestKind.History] = GroupReader,
        [RequestKind.Causal] = AnyReader,
        [RequestKind.Byzantine] = AnyReader,
    };

    [Fact]
    public void Every_kind_has_a_row() => Assert.All(Enum.GetValues<RequestKind>(), kind => Assert.Equal(kind, RequestTable.Of(kind).Kind));

    [Fact]
    public void Every_kind_is_read_from_the_wire_as_itself() => Assert.All(Enum.GetValues<RequestKind>(), kind =>
    {
        Assert.True(ClientRequest.TryRead(ProtoEncoding.ToArray<ClientRequest.Encoder, ClientRequest>(new ClientRequest { Kind = kind, Operation = Put }), out ClientRequest read));
        Assert.Equal(kind, read.Kind);
    });

    [Fact]
    public void Flow_control_holds_large_commands_and_repeats_only_reads()
    {
        Assert.Equal([RequestKind.Command], KindsWhere(row => row.WaitsIfLarge));
        Assert.Equal([RequestKind.Read, RequestKind.ReadOutbox], KindsWhere(row => row.IsRead?.Invoke(Put) == true));
        Assert.Equal([RequestKind.Read, RequestKind.ReadOutbox, RequestKind.Causal], KindsWhere(row => row.IsRead is not null));
    }

    [Fact]
    public void A_Byzantine_group_answers_only_status_and_signed_requests() =>
        Assert.Equal([RequestKind.Status, RequestKind.Relay, RequestKind.Byzantine], KindsWhere(row => row.ServesByzantine));

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task Each_kind_is_open_to_its_roles_and_to_no_others()
    {
        await using TestCluster cluster = await StartAsync();

        foreach (RequestKind kind in Enum.GetValues<RequestKind>())
        {
            var admitted = new List<string>();
            foreach (string sender in Everybody.Split(' '))
            {
                // A member's message to a Byzantine group has no answer.
                if ((kind, sender) is (RequestKind.Byzantine, "node")
                    || (await AskAsync(cluster, sender, kind, kind == RequestKind.Command ? Put : Malformed)).Outcome != ResponseOutcome.NotAuthorized)
                {
                    admitted.Add(sender);
                }
            }

            Assert.Equal($"{kind}: {Senders[kind]}", $"{kind}: {string.Join(' ', admitted)}");
        }
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_malformed_operation_of_any_kind_is_a_bad_request()
    {
        await using TestCluster cluster = await StartAsync();

        // A position is read without an operation.
        foreach (RequestKind kind in Enum.GetValues<RequestKind>().Where(kind => kind != RequestKind.ReadPosition))
        {
            (ResponseOutcome outcome, string detail) = await AskAsync(cluster, kind == RequestKind.Byzantine ? "open" : "node", kind, Malformed);

            Assert.Equal((kind, ResponseOutcome.BadRequest), (kind, outcome));
            Assert.NotEmpty(detail);
        }
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_kind_of_a_newer_client_is_refused_as_unknown()
    {
        await using TestCluster cluster = await StartAsync();

        foreach (int number in (int[])[22, 59, 61, 1000])
        {
            byte[] newer = ProtoEncoding.ToArray<ClientRequest.Encoder, ClientRequest>(new ClientRequest { Kind = (RequestKind)number, Operation = Put });
            Assert.True(ClientRequest.TryRead(newer, out ClientRequest read));
            Assert.Equal(RequestKind.Unknown, read.Kind);

            foreach (RequestKind kind in (RequestKind[])[RequestKind.Unknown, (RequestKind)number])
            {
                Assert.Equal((ResponseOutcome.BadRequest, "the operation is malformed, or unknown to this version"), await AskAsync(cluster, "open", kind, Put));
            }
        }
    }

    private static RequestKind[] KindsWhere(Func<RequestRow, bool> matches) => [.. Enum.GetValues<RequestKind>().Where(kind => matches(RequestTable.Of(kind)))];

    private static async Task<TestCluster> StartAsync()
    {
        TestCluster cluster = await new TestCluster(nodes: 1).StartAsync();
        await cluster.LeaderAsync();
        return cluster;
    }

    private static AccessPolicy? AccessOf(string sender, GroupId configGroup) => sender.Split(':') switch
    {
        ["open" or "node"] => null,
        ["none"] => new AccessPolicy(PeerCertificate.None, [], configGroup),
        var grant => new AccessPolicy(
            PeerCertificate.None, [new AccessGrant { Client = "*", Role = Enum.Parse<AccessRole>(grant[0], ignoreCase: true), Group = grant.ElementAtOrDefault(1) }], configGroup),
    };

    private static async Task<(ResponseOutcome Outcome, string Detail)> AskAsync(TestCluster cluster, string sender, RequestKind kind, byte[] operation)
    {
        NodeCore node = cluster[1].Core;
        var requester = new WaitingRequester(sender == "node" ? node.Id : default) { Access = AccessOf(sender, node.Options.Config.Group) };
        return await cluster[1].OnLoopAsync(() =>
        {
            node.Router.Admit(requester);
            node.Router.Accept(requester, new ClientRequest { RequestId = new RequestId(1), Group = TestCluster.FirstGroup, Kind = kind, Operation = operation });
            return requester.Answer.Task;
        }).Unwrap().Within();
    }

    private sealed class WaitingRequester(NodeId node) : Requester
    {
        public TaskCompletionSource<(ResponseOutcome, string)> Answer { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override NodeId Node => node;

        public override void Respond(in ClientResponse response, ReadOnlyMemory<byte> proof = default) => Answer.SetResult((response.Outcome, Encoding.UTF8.GetString(response.Detail)));
    }
}
