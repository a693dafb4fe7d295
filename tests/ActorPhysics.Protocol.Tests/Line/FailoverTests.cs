using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Tests.Harness;
using static ActorPhysics.Protocol.Tests.Harness.ReplicaUnderTest;

namespace ActorPhysics.Protocol.Tests.Line;

/// <summary>The replica follows 2; 3 is the other voter.</summary>
public sealed class FailoverTests
{
    private readonly ReplicaUnderTest _replica = Holding(epoch: 5, []);

    [Fact]
    public void A_pre_vote_counts_although_its_voter_refused_before()
    {
        LoseLeader();

        Answer(granted: false);
        Answer(granted: true);

        Assert.Equal(LineRole.Candidate, _replica.Line.RoleKind);
    }

    [Fact]
    public void A_voter_that_refuses_is_soon_asked_again_but_only_in_the_first_attempt()
    {
        LoseLeader();
        Answer(granted: false);

        Assert.Equal(_replica.Options.ElectionTimeoutMinimum / 6, FireWhenDue());
        Assert.Equal(new ReplicaId(3), Assert.IsType<PreVoteRequest>(Assert.Single(_replica.Sent)).Envelope.To);

        FireWhenDue();
        Assert.Equal(2, _replica.Sent.Count);
        Answer(granted: false);
        Assert.Empty(_replica.Effects);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_follower_with_a_backlog_stands_only_when_that_is_applied_or_nobody_else_has_won(bool applies)
    {
        Commit(after: 0, entries: 200);
        LogIndex handedOut = LastHandedOut();
        LoseLeader();
        Assert.Equal(LineRole.Follower, _replica.Line.RoleKind);
        FireWhenDue();
        Assert.Equal(LineRole.Follower, _replica.Line.RoleKind);

        if (applies)
        {
            _replica.Step(new EntriesApplied(_replica.Now, handedOut));
        }
        else
        {
            _replica.Pass(_replica.Options.ElectionTimeoutMaximum);
        }

        _replica.Fire(LineTimer.Election);
        Assert.Equal(LineRole.PreCandidate, _replica.Line.RoleKind);
    }

    [Fact]
    public void A_backlog_is_applied_in_short_runs_that_outpace_new_commits()
    {
        Commit(after: 0, entries: 500);
        _replica.Step(new EntriesApplied(_replica.Now, LastHandedOut()));
        Assert.Equal(15, _replica.Single<ApplyEntries>().Entries.Count);
        LogIndex handedOut = LastHandedOut();

        Commit(after: 500, entries: 40);
        _replica.Step(new EntriesApplied(_replica.Now, handedOut));

        Assert.Equal(80, _replica.Single<ApplyEntries>().Entries.Count);
    }

    private void Commit(int after, int entries)
    {
        LogEntry[] added = [.. Enumerable.Range(after + 1, entries).Select(index => new CommandEntry(At(5, (ulong)index), new byte[1024], 1, default))];
        _replica.Hear(new AppendEntries(_replica.From(2, 5), after == 0 ? default : At(5, (ulong)after), [.. added], commit: null));
        _replica.Persist();
        _replica.Hear(_replica.Append(2, 5, added[^1].Position, [], commit: added[^1].Position));
    }

    private LogIndex LastHandedOut() => _replica.Single<ApplyEntries>().Entries[^1].Entry.Position.Index;

    private void LoseLeader()
    {
        _replica.Hear(new Heartbeat(_replica.From(2, 5), new(1), commit: null, withoutLease: true));
        _replica.Step(new PeerDisconnected(_replica.Now, new ReplicaId(2)));
        FireWhenDue();
    }

    private void Answer(bool granted) => _replica.Hear(new PreVoteAnswer(_replica.From(3, 5), new LeaderEpoch(6), granted));

    private TimeSpan FireWhenDue()
    {
        TimeSpan wait = _replica.Single<SetTimer>().Due - _replica.Now;
        _replica.Pass(wait);
        _replica.Fire(LineTimer.Election);
        return wait;
    }
}
