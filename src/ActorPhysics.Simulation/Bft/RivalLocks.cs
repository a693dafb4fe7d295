using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Simulation.Randomness;

namespace ActorPhysics.Simulation.Bft;

/// <summary>
/// Drops messages so that a view change meets locks on two blocks at one index, of which only the later is safe. In the first view one member alone locks
/// a block. The second view starts without that member's report, and the others lock another block. The third view hears of both.
/// </summary>
internal sealed class RivalLocks(BftGroup group, SeededRandom random)
{
    // The first proposal since the fault began.
    private Statement _first;
    private NodeId _loner;
    private NodeId _unheard;

    public bool Drops(BftMessage message, NodeId to)
    {
        if (_first == default && message is BftMessage.Proposal proposal)
        {
            _first = proposal.Vote.Statement;
            _loner = AnyBut(group.LeaderOf(_first.View + 1));
            _unheard = AnyBut(_loner, group.LeaderOf(_first.View + 2));
        }

        return _first != default && message switch
        {
            BftMessage.Votes { Items: [{ Statement: var vote }, ..] } when vote.Index == _first.Index && (vote.View == _first.View || vote.View == _first.View + 1) =>
                vote.Kind == StatementKind.Commit || (vote.Kind == StatementKind.Prepare && (vote.View == _first.View ? to != _loner : to == _loner)),
            BftMessage.ViewChange { Report.Vote: var report } =>
                (report.Statement.View == _first.View + 1 && report.Author == _loner) || (report.Statement.View == _first.View + 2 && report.Author == _unheard),
            _ => false,
        };
    }

    private NodeId AnyBut(params NodeId[] others) => random.Pick([.. group.Members.Except(others)]);
}
