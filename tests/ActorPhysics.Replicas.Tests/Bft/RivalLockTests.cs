using ActorPhysics.Core.Bft;

namespace ActorPhysics.Replicas.Tests.Bft;

/// <summary>
/// In view 1 only member 1 locks a block. View 2 starts without its report, the others lock another block at that index, and only member 4 commits it.
/// Then member 4 is gone, and view 3 hears of both locks.
/// </summary>
public sealed class RivalLockTests
{
    private const int MostTicks = 1000;

    private readonly SteppedGroup _group = new();
    private readonly QuorumCertificate _stale;
    private readonly Block _committed;

    public RivalLockTests()
    {
        _group.Tick(3);
        _group.Link = static (from, to, message) => message switch
        {
            BftMessage.Votes { Items: [{ Statement: { Kind: StatementKind.Prepare, View: 1 } }, ..] } when to != 1 => null,
            BftMessage.Votes { Items: [{ Statement: { Kind: StatementKind.Prepare, View: 2 } }, ..] } when to == 1 => null,
            BftMessage.Votes { Items: [{ Statement: { Kind: StatementKind.Commit, View: <= 2 } }, ..] } when to != 4 => null,
            BftMessage.ViewChange when from == 1 && to == 2 => null,
            BftMessage.Blocks => null,
            _ => message,
        };
        SignedRequest request = _group.NewRequest();
        Array.ForEach(_group.Present, node => _group[node].Submit(request, SteppedGroup.Now));
        TickUntil(() => _group[4].State.Committed == 1);
        (_stale, _committed) = (_group[1].State.Lock!, _group[4].State.After(0).Single().Block);
        _group.Present = [1, 2, 3];
    }

    [Fact]
    public void A_view_inherits_the_later_of_two_locks_at_one_index()
    {
        TickUntil(() => Array.TrueForAll(_group.Present, node => _group[node].State.Committed == 1));

        Assert.Equal((1UL, 1UL, 2UL), (_stale.Statement.Index, _stale.Statement.View, _committed.View));
        Assert.Contains(_stale.Statement, _group[3].State.Start!.Reports.Select(report => report.Lock));
        Assert.All(_group.Present, node => Assert.Equal(_committed.Digest, _group[node].State.After(0).Single().Block.Digest));
    }

    [Fact]
    public void A_member_refuses_a_view_that_starts_from_the_earlier_of_two_locks_at_one_index()
    {
        TickUntil(() => _group[3].State.StartedView == 3);
        BftMessage.NewView honest = _group[3].State.Start!;
        BftVote vote = _group.Founding.Sign(_stale.Statement.QuotedIn(StatementKind.NewView, 3), SteppedGroup.Id(3), _group.Keys[3]);

        _group[4].Receive(SteppedGroup.Id(3), honest with { Vote = vote, Lock = _stale }, SteppedGroup.Now);
        Assert.Equal(2UL, _group[4].State.StartedView);

        _group[4].Receive(SteppedGroup.Id(3), honest, SteppedGroup.Now);
        Assert.Equal(3UL, _group[4].State.StartedView);
    }

    private void TickUntil(Func<bool> condition)
    {
        for (int ticks = 0; !condition(); ticks++)
        {
            Assert.True(ticks < MostTicks, "the group did not get that far");
            _group.Tick();
        }
    }
}
