using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Bft;
using ActorPhysics.Nodes.Replicas.Founding;
using ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;
using ActorPhysics.Protocol.Bft;
using ActorPhysics.Wire.Bft;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Replicas.Tests.Bft;

/// <summary>The guards of a Byzantine group, with real keys.</summary>
public sealed class BftGuardTests
{
    // The client's, then those of members 1 to 4.
    private static readonly SigningKey[] Keys = [.. Enumerable.Range(0, 5).Select(_ => SigningKey.Create())];
    private static readonly string Text = $"cluster a\ngroup 1\nclient c {Keys[0].PublicKey}\n" + string.Concat(Enumerable.Range(1, 4).Select(node => $"member {node} {Keys[node].PublicKey}\n"));
    private static readonly BftGroup Group = GroupKeys.Parse(Text).Rules;
    private static readonly LogTime Now = new(1_700_000_000_000);
    private static readonly Statement Commit = new(StatementKind.Commit, 1, 7, Digest.Of("block"u8));

    [Fact]
    public void A_signature_is_bound_to_cluster_group_view_index_and_kind()
    {
        BftVote vote = VoteOf(1, Commit);

        Assert.True(Group.IsValid(vote));
        Assert.False(GroupKeys.Parse(Text.Replace("cluster a", "cluster b", StringComparison.Ordinal)).Rules.IsValid(vote));
        Assert.False(GroupKeys.Parse(Text.Replace("group 1", "group 2", StringComparison.Ordinal)).Rules.IsValid(vote));
        Assert.All(
            [Commit with { View = 2 }, Commit with { Index = 8 }, Commit with { Kind = StatementKind.Prepare }, Commit with { Digest = default }],
            other => Assert.False(Group.IsValid(vote with { Statement = other })));
        Assert.All([0, 63, 64], length => Assert.False(Group.IsValid(vote with { Signature = new byte[length] })));
    }

    [Fact]
    public void A_certificate_needs_three_distinct_members_and_every_byte()
    {
        var keys = GroupKeys.Parse(Text);
        byte[] valid = BftCodec.Encode(CertificateOf(Commit, 1, 2, 4));

        Assert.Equal(new LogIndex(7), keys.ProveCommit(valid));
        Assert.Null(keys.ProveCommit(BftCodec.Encode(CertificateOf(Commit, 1, 2))));
        Assert.Null(keys.ProveCommit(BftCodec.Encode(CertificateOf(Commit, 1, 2, 2))));
        Assert.All(Enumerable.Range(0, valid.Length), at => Assert.Null(keys.ProveCommit([.. valid[..at], (byte)(valid[at] ^ 1), .. valid[(at + 1)..]])));
    }

    [Fact]
    public void A_forged_vote_neither_blocks_nor_replaces_the_real_one()
    {
        var votes = new VoteSet(Group);
        BftVote forged = VoteOf(4, Commit with { Digest = default }) with { Author = new NodeId(1) };

        Assert.All([forged, VoteOf(1, Commit), forged, VoteOf(2, Commit), VoteOf(2, Commit)], vote => Assert.Null(votes.Add(vote, isVerified: false)));
        Assert.Null(votes.TryCertify(Commit));
        votes.Add(VoteOf(3, Commit), isVerified: false);
        Assert.True(Group.IsValid(votes.Add(VoteOf(3, forged.Statement), isVerified: false)!));
        Assert.True(Group.IsValid(votes.TryCertify(Commit)!, StatementKind.Commit));
    }

    [Fact]
    public void A_client_believes_two_equal_replies_to_its_own_request_and_keeps_a_valid_certificate()
    {
        SignedRequest request = RequestOf(1);
        var tally = new ReplyTally(Group, request);
        QuorumCertificate valid = CertificateOf(Commit, 1, 2, 3);
        QuorumCertificate forged = valid with { Votes = [.. valid.Votes[..2], valid.Votes[2] with { Author = new NodeId(4) }] };

        Assert.Null(tally.Add(Reply(3, RequestOf(2), valid)));
        Assert.Null(tally.Add(Reply(1, request, forged)));
        Assert.Null(tally.Add(Reply(1, request, valid)));
        Assert.True(Group.IsValid(tally.Add(Reply(2, request, valid))!.Commit, StatementKind.Commit));

        static byte[] Reply(ulong member, SignedRequest to, QuorumCertificate commit) =>
            BftCodec.Encode(new SignedReply(VoteOf(member, SignedReply.StatementOf(to.Digest, [], commit)), default, commit));
    }

    [Fact]
    public void A_member_joins_the_complaint_of_two_others_but_not_of_one()
    {
        BftReplica replica = Admitted(NewState());
        var complaint = new Statement(StatementKind.Complaint, replica.State.View + 1, 0, default);

        replica.Receive(new NodeId(4), new BftMessage.Votes([VoteOf(4, complaint)]), Now);
        Assert.False(HasComplained());

        replica.Receive(new NodeId(3), new BftMessage.Votes([VoteOf(3, complaint)]), Now);
        Assert.True(HasComplained());

        bool HasComplained() => replica.State.Effects.Any(effect =>
            effect is BftEffect.Send { Message: BftMessage.Votes { Items: [{ Statement.Kind: StatementKind.Complaint }] } });
    }

    [Fact]
    public void A_flooding_member_takes_no_room_from_clients()
    {
        var replica = new BftReplica(NewState());
        for (ulong count = 1; count < 100; count++)
        {
            replica.Receive(new NodeId(4), new BftMessage.Request(RequestOf(count)), Now);
            replica.Receive(new NodeId(4), new BftMessage.Votes([VoteOf(4, Commit with { Index = count })]), Now);
        }

        Assert.Equal((4, Agreement.Window), (replica.Pool.Count, replica.Agreement.SlotCount));
        Assert.Equal(RequestAdmission.Accepted, replica.Submit(RequestOf(0), Now));
    }

    [Fact]
    public void A_member_votes_for_one_block_across_a_restart()
    {
        (BftMemberState before, BftMemberState after) = (NewState(), NewState());
        Propose(before, 1);
        foreach (BftEffect.Store store in before.Effects.TakeWhile(effect => effect is not BftEffect.Send).Cast<BftEffect.Store>())
        {
            after.Replay(BftCodec.DecodeRecord(BftCodec.Encode(store.Record))!);
        }

        Propose(after, 2);

        Assert.Equal(before.Prepared!.Statement, after.Prepared!.Statement);

        static void Propose(BftMemberState state, ulong nonce)
        {
            var (replica, block) = (Admitted(state), new Block(1, 1, Now, [RequestOf(nonce)]));
            replica.Receive(new NodeId(1), new BftMessage.Proposal(VoteOf(1, new Statement(StatementKind.Prepare, 1, 1, block.Digest)), block), Now);
            replica.Flush(Now);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_block_that_repeats_a_request_gets_no_vote(bool repeats)
    {
        SignedRequest first = RequestOf(1);
        var (replica, block) = (Admitted(NewState()), new Block(1, 1, Now, [first, repeats ? first : RequestOf(2)]));

        replica.Receive(new NodeId(1), new BftMessage.Proposal(VoteOf(1, new Statement(StatementKind.Prepare, 1, 1, block.Digest)), block), Now);
        replica.Flush(Now);

        Assert.Equal(repeats, replica.State.Prepared is null);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void A_leader_that_commits_in_time_but_lets_the_queue_grow_is_blamed(int requestsPerCommit, bool isBlamed)
    {
        BftReplica replica = Admitted(NewState());
        ulong nonce = 0;
        for (int commit = 0; commit < 12; commit++)
        {
            Assert.All(Enumerable.Range(0, requestsPerCommit), _ => Assert.Equal(RequestAdmission.Accepted, replica.Submit(RequestOf(++nonce), Now)));
            for (int tick = 1; tick < replica.State.Options.TimeoutTicks; tick++)
            {
                replica.Receive(new NodeId(1), new BftMessage.Status(1, 0, 0, null), Now);
                replica.Receive(new NodeId(3), new BftMessage.Status(1, 0, 0, null), Now);
                replica.Tick(Now);
            }

            replica.Pool.Committed(new Block(1, 1, Now, [replica.Pool.Oldest!]));
        }

        Assert.Equal(isBlamed, replica.State.Effects.Any(effect => effect is BftEffect.Send { Message: BftMessage.Votes { Items: [{ Statement.Kind: StatementKind.Complaint }] } }));
    }

    [Fact]
    public void A_source_that_trickles_a_snapshot_is_dropped_and_the_next_gets_twice_the_time()
    {
        var timer = new DownloadTimer(timeoutTicks: 12);

        Assert.Equal([248, 496, 992], Enumerable.Range(0, 3).Select(_ => TicksAllowed()));

        int TicksAllowed()
        {
            timer.Begin(lengthBytes: 100 * 1024 * 1024);
            return Enumerable.Range(0, 10_000).TakeWhile(_ =>
            {
                timer.OnChunk();
                return !timer.Tick();
            }).Count();
        }
    }

    [Fact]
    public void A_command_that_could_be_replayed_or_halt_the_members_is_refused()
    {
        SignedRequest request = RequestOf(
            1,
            Operation(new CommandView { Payload = KvCommands.Add("n", 1) }),
            Operation(new CommandView { Kind = CommandKind.RaiseVersion, Payload = [9, 0, 0, 0] }),
            Operation(new CommandView { Kind = (CommandKind)999 }),
            Operation(new CommandView { Session = new(1), Sequence = new(1), Payload = [0xFF], IsValidated = true }),
            [0xFF]);
        List<ReadOnlyMemory<byte>> responses = [];

        BlockExecutor.Empty(Group, KvMachine.Definition).Apply(new Block(1, 1, Now, [request]), (_, results) => responses = BftCodec.ResponsesIn(results));

        Assert.Equal(5, responses.Count(encoded => ClientResponse.TryRead(encoded.Span, out ClientResponse response) && response.Outcome == ResponseOutcome.Refused));

        static byte[] Operation(in CommandView command) =>
            ProtoEncoding.ToArray<ClientRequest.Encoder, ClientRequest>(new ClientRequest { Kind = RequestKind.Command, Operation = ProtoEncoding.ToArray<CommandView.Encoder, CommandView>(command) });
    }

    [Theory]
    [InlineData("member 4", "# member 4", "at least 4 members")]
    [InlineData("member 4", "member 3", "line 7")]
    [InlineData("member 4 ", "member 4 x", "a public key in Base64")]
    [InlineData("group 1", "", "are required")]
    public void A_bad_public_keys_file_is_refused(string find, string with, string reason) =>
        Assert.Contains(reason, Assert.Throws<FormatException>(() => GroupKeys.Parse(Text.Replace(find, with, StringComparison.Ordinal))).Message, StringComparison.Ordinal);

    [Fact]
    public void A_member_cannot_also_be_a_client() => Assert.Throws<FormatException>(() => GroupKeys.Parse($"{Text}client d {Keys[1].PublicKey}"));

    [Fact]
    public void A_key_file_is_private_and_never_overwritten()
    {
        string path = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());
        Keys[0].Save(path);
        try
        {
            Assert.Throws<IOException>(() => Keys[1].Save(path));
            Assert.Equal(Keys[0].PublicKey, SigningKey.Load(path).PublicKey);
            if (!OperatingSystem.IsWindows())
            {
                File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.OtherRead);
                Assert.Contains("chmod 600", Assert.Throws<ArgumentException>(() => SigningKey.Load(path)).Message, StringComparison.Ordinal);
            }
        }
        finally
        {
            File.Delete(path);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_failure_model_of_stored_data_cannot_change(bool wasByzantine)
    {
        NodeManifest stored = NodeManifest.TryDecode(Manifest(wasByzantine).UpdateOf(null)!)!;

        Assert.Null(Manifest(wasByzantine).ConflictWith(stored));
        Assert.Contains("failure-model", Manifest(!wasByzantine).ConflictWith(stored), StringComparison.Ordinal);

        static NodeManifest Manifest(bool isByzantine) => new("a", new NodeId(1), default, [new(Group.Id, "main", IsFounder: true, isByzantine)]);
    }

    private static BftMemberState NewState() => new(Group, new NodeId(2), Keys[2], new BftOptions(), new BftRecord.Identity(Group.Domain, "kv", ""));

    private static BftReplica Admitted(BftMemberState state) => new(state) { State = { IsAdmitted = true } };

    private static BftVote VoteOf(ulong member, Statement statement) => Group.Sign(statement, new NodeId(member), Keys[member]);

    private static QuorumCertificate CertificateOf(Statement statement, params ulong[] members) => new(statement, [.. members.Select(member => VoteOf(member, statement))]);

    private static SignedRequest RequestOf(ulong nonce, params byte[][] operations) =>
        Group.SignRequest(GroupKeys.FingerprintOf(Keys[0].PublicKey), Now, BftCodec.EncodeBatch(nonce, operations), Keys[0]);
}
