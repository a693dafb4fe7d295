using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Bft;
using ActorPhysics.Wire.Bft;

namespace ActorPhysics.Replicas.Tests.Bft;

public sealed class KeyChangeTests
{
    private readonly SteppedGroup _group = new();
    private readonly SigningKey _new = SigningKey.Create();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_wiped_member_votes_again_with_a_new_key(bool keepsJournal)
    {
        _group.Write();
        _group.Restore(4, []);
        _group.Tick();
        Replace(4);
        _group.Restore(4, keepsJournal ? _group.Journals[4] : []);
        _group.Present = [2, 3, 4];
        _group.Write();

        Assert.Equal(3UL, _group[4].State.Committed);

        _group.Restore(4, []);
        _group.Tick(3);
        Assert.NotEmpty(_group[4].State.Standing.Loss);
    }

    [Fact]
    public void A_change_needs_a_quorum_of_approvals_for_an_unused_key_and_holds_once()
    {
        _group.Tick();
        KeyChange valid = _group.ChangeOf(4, _new, 1, 2, 3);
        KeyChange[] invalid =
        [
            _group.ChangeOf(4, _new, 1, 2),
            _group.ChangeOf(4, _new, 1, 2, 2),
            _group.ChangeOf(4, _group.Keys[1], 1, 2, 3),
            _group.ChangeOf(5, _new, 1, 2, 3),
            valid with { Member = new NodeId(3) },
            valid with { PublicKey = SigningKey.Create().PublicKey },
            valid with { Number = 2 },
        ];

        Assert.All(invalid, change => Assert.Equal(RequestAdmission.BadSignature, _group[1].Submit(change.ToRequest(SteppedGroup.Now), SteppedGroup.Now)));
        _group.Write(valid.ToRequest(SteppedGroup.Now));
        Assert.Equal(1, _group[1].State.Group.ChangeCount);
        Assert.False(_group[1].State.Group.IsValid(valid with { Number = 2 }));
        Assert.False(_group[1].State.Group.IsValid(_group.ChangeOf(4, _group.Keys[4], 1, 2, 3)));
    }

    [Fact]
    public void A_malformed_change_is_refused()
    {
        byte[] body = _group.ChangeOf(4, _new, 1, 2, 3).ToRequest(SteppedGroup.Now).Body.ToArray();

        Assert.All(Enumerable.Range(0, body.Length), length => Assert.False(_group.Founding.IsValid(new SignedRequest(KeyChange.NoClient, SteppedGroup.Now, body.AsMemory(0, length), default))));
    }

    [Fact]
    public void Of_two_changes_that_wait_one_is_made_and_the_leader_is_not_blamed_for_the_other()
    {
        SignedRequest first = _group.ChangeOf(4, _new, 1, 2, 3).ToRequest(SteppedGroup.Now);
        Array.ForEach(_group.Present, node => Array.ForEach([first, _group.NewRequest()], request => _group[node].Submit(request, SteppedGroup.Now)));
        _group.Write(_group.ChangeOf(3, SigningKey.Create(), 1, 2, 4).ToRequest(SteppedGroup.Now));

        Assert.Equal((1, 1UL), (_group[2].State.Group.ChangeCount, _group[2].State.Group.LastChangeOf(new NodeId(4))));
        Assert.DoesNotContain(true, _group[2].State.After(1).SelectMany(entry => entry.Block.Requests).Select(request => request.IsKeyChange));
    }

    [Fact]
    public void The_old_key_proves_the_commits_before_the_change_and_nothing_after_it()
    {
        SigningKey old = _group.Keys[4];
        _group.Write();
        Replace(4);
        CommittedBlock[] changes = [.. _group[1].State.Group.Changes];
        GroupKeys founding = GroupKeys.Parse(_group.Text), learned = GroupKeys.Parse(_group.Text);
        learned.Learn(learned.Rules.With(changes));
        GroupKeys renewed = GroupKeys.Parse(_group.Text + string.Join('\n', learned.NewLines()));

        Assert.Equal(new LogIndex(2), renewed.ProveCommit(ProofOf(2, old, [])));
        Assert.Null(renewed.ProveCommit(ProofOf(3, old, [])));
        Assert.Null(renewed.ProveCommit(ProofOf(2, _new, [])));
        Assert.Equal(new LogIndex(3), founding.ProveCommit(ProofOf(3, _new, changes)));
        Assert.Null(founding.ProveCommit(ProofOf(3, _new, [changes[0] with { Certificate = changes[0].Certificate with { Votes = changes[0].Certificate.Votes[..2] } }])));

        byte[] ProofOf(ulong index, SigningKey fourth, CommittedBlock[] shown) =>
            BftCodec.Encode(
                new ByzantineProof(
                    CertificateOf(new Statement(StatementKind.Commit, 1, index, default), fourth), shown));
    }

    [Fact]
    public void A_client_that_is_shown_the_change_drops_the_reply_of_the_old_key()
    {
        SigningKey old = _group.Keys[4];
        Replace(4);
        SignedRequest request = _group.NewRequest();
        var tally = new ReplyTally(_group.Founding, request);
        QuorumCertificate commit = _group[1].State.After(0).First().Certificate;

        Assert.Null(tally.Add(Reply(4, old, [])));
        Assert.Null(tally.Add(Reply(1, _group.Keys[1], [.. _group[1].State.Group.Changes])));
        Assert.Null(tally.Add(Reply(4, old, [])));
        Assert.NotNull(tally.Add(Reply(4, _new, [])));

        byte[] Reply(int member, SigningKey key, CommittedBlock[] changes) => BftCodec.Encode(
            new SignedReply(_group.Founding.Sign(SignedReply.StatementOf(request.Digest, [], commit), SteppedGroup.Id(member), key), default, commit) { KeyChanges = changes });
    }

    [Fact]
    public void A_view_that_the_old_key_helped_to_start_ends_with_the_change()
    {
        _group.Present = [2, 3, 4];
        _group.Write();
        _group.Present = [1, 2, 3, 4];
        _group.Tick(3);
        Replace(4);
        _group.Write();

        Assert.Equal([2UL, 2UL, 3UL], _group[1].State.After(0).Select(entry => entry.Certificate.Statement.View));
    }

    [Fact]
    public void Votes_of_the_old_key_that_came_early_do_not_count()
    {
        _group.Tick();
        var block = new Block(1, 2, SteppedGroup.Now, [_group.NewRequest()]);
        QuorumCertificate early = CertificateOf(new Statement(StatementKind.Commit, 1, 2, block.Digest), _group.Keys[4]);
        _group[3].Receive(new NodeId(1), new BftMessage.Votes(early.Votes), SteppedGroup.Now);
        Replace(4);
        BftVote proposal = _group.Founding.Sign(early.Statement with { Kind = StatementKind.Prepare }, new NodeId(1), _group.Keys[1]);
        _group[3].Receive(new NodeId(1), new BftMessage.Proposal(proposal, block), SteppedGroup.Now);
        _group[3].Receive(new NodeId(1), new BftMessage.Blocks([new(block, early)]), SteppedGroup.Now);
        _group[3].Flush(SteppedGroup.Now);

        Assert.Equal(1UL, _group[3].State.Committed);
    }

    [Fact]
    public void A_checkpoint_is_taken_only_with_the_changes_that_it_skips_and_they_outlive_its_trim()
    {
        Replace(4);
        _group.Write();
        Array.ForEach(_group.Present, node => _group.Journals[node].Clear());
        Array.ForEach(_group.Present, node => _group[node].Checkpoints.Taken(new StateSummary(1, 2, 10, Digest.Of("state"u8))));
        _group.Tick();
        StableCheckpoint stable = _group[1].State.Stable!;
        _group.Restart(1);

        Assert.False(_group.Founding.IsValid(stable));
        Assert.False(_group.Founding.IsValid(stable with { State = stable.State with { KeyChanges = 0 } }));
        Assert.True(_group[1].State.Group.IsValid(stable));
        Assert.Equal([2UL, 3UL], _group[1].State.Bindings.Keys.Select(node => node.Value));
    }

    private void Replace(int member)
    {
        _group.Write(_group.ChangeOf(member, _new, 1, 2, 3).ToRequest(SteppedGroup.Now));
        _group.Keys[member] = _new;
    }

    private QuorumCertificate CertificateOf(Statement statement, SigningKey fourth) => new(
        statement, [_group.Founding.Sign(statement, new NodeId(1), _group.Keys[1]), _group.Founding.Sign(statement, new NodeId(2), _group.Keys[2]), _group.Founding.Sign(statement, new NodeId(4), fourth)]);
}
