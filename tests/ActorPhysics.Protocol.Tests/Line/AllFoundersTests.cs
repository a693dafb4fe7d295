using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Tests.Harness;
using static ActorPhysics.Protocol.Tests.Harness.ReplicaUnderTest;

namespace ActorPhysics.Protocol.Tests.Line;

public sealed class AllFoundersTests
{
    [Theory]
    [InlineData(true, null, LineRole.PreCandidate)]
    [InlineData(true, false, LineRole.PreCandidate)]
    [InlineData(true, true, LineRole.Candidate)]
    [InlineData(false, null, LineRole.Candidate)]
    public void Only_a_replica_with_an_empty_log_needs_the_pre_vote_of_every_founder(bool isEmpty, bool? thirdGrants, LineRole role)
    {
        ReplicaUnderTest replica = Holding(4, isEmpty ? [] : [At(4, 1)], options: new LineOptions { NeedsAllFounders = true });
        replica.Pass(TimeSpan.FromMinutes(1));
        replica.Fire(LineTimer.Election);

        replica.Hear(new PreVoteAnswer(replica.From(2, 4), new LeaderEpoch(5), granted: true));
        if (thirdGrants is { } granted)
        {
            replica.Hear(new PreVoteAnswer(replica.From(3, 4), new LeaderEpoch(5), granted));
        }

        Assert.Equal(role, replica.Line.RoleKind);
    }

    [Theory]
    [InlineData(true, false, LineRole.PreCandidate)]
    [InlineData(true, true, LineRole.Candidate)]
    [InlineData(false, false, LineRole.Candidate)]
    public void Only_a_replica_with_an_empty_log_needs_the_consent_of_its_host(bool isEmpty, bool isAllowed, LineRole role)
    {
        ReplicaUnderTest replica = Holding(4, isEmpty ? [] : [At(4, 1)], options: new LineOptions { NeedsFoundingConsent = true });
        replica.Pass(TimeSpan.FromMinutes(1));
        replica.Fire(LineTimer.Election);

        replica.Hear(new PreVoteAnswer(replica.From(2, 4), new LeaderEpoch(5), granted: true));
        if (isAllowed)
        {
            replica.Step(new FoundingAllowed(replica.Now));
        }

        Assert.Equal(role, replica.Line.RoleKind);
    }
}
