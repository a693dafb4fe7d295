using ActorPhysics.Core.Bft;

namespace ActorPhysics.Replicas.Tests.Bft;

public sealed class LostStorageTests
{
    private readonly SteppedGroup _group = new();

    [Fact]
    public void Three_members_found_a_group_and_the_fourth_votes_when_it_comes()
    {
        _group.Present = [1, 2, 3];
        _group.Write();
        _group.Present = [1, 2, 4];
        _group.Write();

        Assert.Equal(2UL, _group[4].State.Committed);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void A_wiped_member_follows_the_log_and_signs_no_vote_even_after_a_restart(int wiped)
    {
        _group.Tick();
        _group.Restore(wiped, []);
        _group.Sent.Clear();
        _group.Write();
        _group.Restart(wiped);

        Assert.True(_group[wiped].State.IsBarred);
        _group.Write();
        Assert.Equal(2UL, _group[wiped].State.Committed);
        Assert.Empty(VotesOf(wiped));
    }

    [Fact]
    public void An_idle_group_leaves_a_wiped_leader()
    {
        _group.Tick();
        _group.Restore(1, []);
        _group.Tick(40);

        Assert.Equal(2UL, _group[3].State.StartedView);
    }

    [Fact]
    public void A_liar_and_a_member_that_missed_every_vote_do_not_admit_a_wiped_one()
    {
        _group.Tick();
        _group.Present = [1, 2, 4];
        _group.Write();

        // Member 2 lies by forgetting the block and the binding of member 4.
        _group.Restore(2, _group.Journals[2].OfType<BftRecord.Standing>());
        _group[2].State.IsAdmitted = true;
        _group.Restore(4, []);
        _group.Present = [2, 3, 4];
        _group.Write();

        Assert.True(_group[4].State.IsBarred);
        Assert.Equal(0UL, _group[3].State.Committed);
    }

    [Fact]
    public void Testimonies_that_are_replayed_or_stripped_admit_nobody()
    {
        _group.Tick();
        BftMessage[] earlier = [.. _group.Sent.Select(sent => sent.Message).OfType<BftMessage.Testimony>()];
        _group.Restore(4, []);
        Array.ForEach(earlier, testimony => _group[4].Receive(SteppedGroup.Id(2), testimony, SteppedGroup.Now));
        _group.Link = (_, _, message) => message is BftMessage.Testimony testimony ? testimony with { Shown = [_group[4].State.Standing.Binding] } : message;
        _group.Tick(40);

        Assert.False(_group[4].State.MayVote);
    }

    [Fact]
    public void An_old_copy_is_shown_its_vote_by_peers_that_have_restarted()
    {
        _group.Tick();
        BftRecord[] copy = [.. _group.Journals[4]];
        _group.Present = [1, 2, 4];
        _group.Write();
        _group.Restart(1);
        _group.Restart(2);
        _group.Restore(4, copy);
        _group.Sent.Clear();
        _group.Write();

        Assert.Contains("its vote for index 1", _group[4].State.Standing.Loss, StringComparison.Ordinal);
        Assert.Empty(VotesOf(4));
    }

    [Fact]
    public void An_old_copy_is_shown_a_view_change_that_no_leader_used()
    {
        _group.Tick();
        BftRecord[] copy = [.. _group.Journals[4]];
        (_group.Present, _group.Link) = ([2, 3, 4], (_, _, message) => message is BftMessage.ViewChange ? null : message);
        _group.Tick(30);
        _group.Restore(4, copy);
        _group.Present = [1, 3, 4];
        _group.Tick();

        Assert.Contains("its change to view 2", _group[4].State.Standing.Loss, StringComparison.Ordinal);
    }

    [Fact]
    public void An_old_copy_waits_a_moment_for_the_only_peer_that_saw_its_vote()
    {
        _group.Tick();
        BftRecord[] copy = [.. _group.Journals[4]];
        _group.Present = [1, 4];
        _group.Write();
        _group.Restore(4, copy);
        _group.Present = [2, 3, 4];
        _group.Tick();

        Assert.False(_group[4].State.MayVote);
        _group.Present = [1, 2, 3, 4];
        _group.Tick();
        Assert.True(_group[4].State.IsBarred);
    }

    [Fact]
    public void Neither_its_own_messages_nor_forged_votes_bar_a_member_with_whole_storage()
    {
        _group.Write();
        _group.Present = [2, 3, 4];
        _group.Write();
        _group.Restart(4);
        BftVote forged = _group[2].State.Sign(new Statement(StatementKind.ViewChange, 9, 9, default)) with { Author = SteppedGroup.Id(4) };
        foreach (BftMessage message in _group.Sent.Select(sent => sent.Message).Where(sent => sent is not BftMessage.Request).Append(new BftMessage.Votes([forged])))
        {
            _group[4].Receive(SteppedGroup.Id(2), message, SteppedGroup.Now);
        }

        _group.Write();

        Assert.Equal(3UL, _group[4].State.Committed);
    }

    [Fact]
    public void A_member_votes_again_when_its_own_disk_is_back()
    {
        _group.Write();
        BftRecord[] own = [.. _group.Journals[4]];
        _group.Restore(4, []);
        _group.Tick(2);
        _group.Restore(4, own);
        _group.Tick(2);

        Assert.True(_group[4].State.MayVote);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Among_peers_of_the_earlier_release_only_a_member_with_a_journal_votes(bool hasJournal)
    {
        _group.Link = (_, to, message) => to != 4 ? message : message is BftMessage.Status status ? status with { AnswersIntroductions = false } : message;
        _group.Restore(4, hasJournal ? [_group.Identity] : []);
        _group.Tick(40);

        Assert.Equal(hasJournal, _group[4].State.MayVote);
    }

    private IEnumerable<BftMessage> VotesOf(int node) => _group.Sent.Where(sent => sent.From == node).Select(sent => sent.Message).Where(message =>
        message is BftMessage.Proposal or BftMessage.ViewChange
        || (message is BftMessage.NewView start && start.Vote.Author == SteppedGroup.Id(node))
        || (message is BftMessage.Votes votes && votes.Items.Any(vote => vote.Author == SteppedGroup.Id(node))));
}
