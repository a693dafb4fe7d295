using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Line.Records;

namespace ActorPhysics.Nodes.Verification;

/// <summary>Proves each stored certificate again, and checks it against the journals of the replicas that it names.</summary>
internal sealed class CertificateCheck(LogSummary[] logs, VerifiedState[] states,
    ILookup<ConfigEpoch, GroupConfiguration> configurations, GroupVerdict verdict)
{
    private const string NoQuorum = "the copies of a quorum are not given, or are trimmed there";

    private readonly Dictionary<LeaderEpoch, ReplicaId> _leaders = [];

    public void CheckAll(LogSummary owner) => owner.Replay(record =>
    {
        switch (record)
        {
            case TrunkExtended extended:
                Check(owner, extended.Commit);
                break;
            case Trimmed trimmed:
                Check(owner, trimmed.Evidence);
                break;
            case EntriesAppended appended:
                foreach (BarrierEntry barrier in appended.Entries.OfType<BarrierEntry>())
                {
                    Check(owner, barrier.Authority, barrier.Position);
                }

                break;
            default:
                break;
        }
    });

    private void Check(LogSummary owner, CommitEvidence commit)
    {
        (LeaderEpoch epoch, LogIndex index) = commit.Frontier;
        var at = new Coordinate(verdict.Group, commit.ConfigEpoch, epoch, index);
        foreach (LogSummary log in logs)
        {
            bool hasOther = log.EpochAt(index) is { } held && held != epoch;
            if (hasOther && log.Committed >= index)
            {
                Contradict(at, log, $"{owner} has a commit certificate for it, but {log.Replica} committed another entry");
                return;
            }

            if ((hasOther || log.End < index) && !log.IsInRepair && commit.Meaning == AcknowledgementMeaning.Durable && commit.Acknowledgements.Any(word => word.Replica == log.Replica && word.Held >= index))
            {
                Contradict(at, log, $"{log.Replica} acknowledged it, according to a commit certificate of {owner}, but lacks it: this copy lost entries, or is older");
                return;
            }
        }

        if (Prove(at, owner, configuration => CommitCertificate.TryProve(commit, configuration, out CertificateRefusal? refusal) is null ? refusal : null) is { } quorums)
        {
            MemberSet holders = Members(quorums, log => log.EpochAt(index) == epoch);
            Count(quorums.IsCommitQuorum(holders) && commit.InSync.IsSubsetOf(holders) ? null : NoQuorum);
        }
    }

    private void Check(LogSummary owner, AuthorityEvidence election, LogPosition barrier)
    {
        LeaderEpoch epoch = election.LeaderEpoch;
        var at = new Coordinate(verdict.Group, election.ConfigEpoch, barrier.Epoch, barrier.Index);
        bool Voted(LogSummary log) => election.Votes.Any(vote => vote.Voter == log.Replica);
        if (epoch != barrier.Epoch || (!_leaders.TryAdd(epoch, election.Leader) && _leaders[epoch] != election.Leader))
        {
            Contradict(at, owner, $"{election.Leader} opens an epoch that another election decided");
        }
        else if (logs.FirstOrDefault(log => Voted(log) && log.Votes.GetValueOrDefault(epoch, election.Leader) != election.Leader) is { } voter)
        {
            Contradict(at, voter, $"the election of {election.Leader} counts the vote of {voter.Replica}, which voted for {voter.Votes[epoch]}");
        }
        else if (logs.FirstOrDefault(log => Voted(log) && log is { IsInRepair: false, Damage: null } && log.Promised != default && log.Promised < epoch) is { } behind)
        {
            Contradict(at, behind, $"the election of {election.Leader} counts a vote that {behind.Replica} has no record of: this copy lost records, or is older");
        }
        else if (Prove(at, owner, configuration => AuthorityCertificate.TryProve(election, configuration, out CertificateRefusal? refusal) is null ? refusal : null) is { } quorums)
        {
            MemberSet voters = Members(quorums, log => log.Votes.GetValueOrDefault(epoch) == election.Leader);
            Count((quorums.IsAssigned ? voters.Contains(quorums.PositionOf(election.Leader)) : quorums.IsElectionQuorum(voters)) ? null : NoQuorum);
        }
    }

    private void Check(LogSummary owner, TrimEvidence trim)
    {
        var at = new Coordinate(verdict.Group, trim.ConfigEpoch, trim.TrimThrough.Epoch, trim.TrimThrough.Index);
        VerifiedState[] covering =
            [.. states.Where(state =>
                state.Source == owner.Journal.Source && state.Replica == owner.Replica && state.At.Index >= at.Index)];
        if (covering.Length > 0 && covering.All(state => state.Damage is not null))
        {
            // The snapshot's own damage is the better message.
            verdict.Contradicted++;
        }
        else if (covering.Length == 0 && owner is { Journal.HasSnapshotStore: true, IsInRepair: false })
        {
            Contradict(at, owner, $"{owner.Replica} trimmed its log through here, and the snapshot that replaces it is missing");
        }
        else if (Prove(at, owner, configuration => TrimCertificate.TryProve(trim, configuration, out CertificateRefusal? refusal) is null ? refusal : null) is not null)
        {
            Count(covering.Length > 0 ? null : "the snapshots are not given");
        }
    }

    /// <summary>The quorums under which the evidence holds. Otherwise the certificate is counted, and the result is null.</summary>
    private QuorumSystem? Prove(Coordinate at, LogSummary owner, Func<GroupConfiguration, CertificateRefusal?> refusalUnder)
    {
        // Two branches may give one epoch to different configurations.
        CertificateRefusal? refusal = null;
        foreach (GroupConfiguration configuration in configurations[at.ConfigEpoch])
        {
            refusal = refusalUnder(configuration);
            if (refusal is null)
            {
                return configuration.Quorums;
            }
        }

        if (refusal is null)
        {
            Count("no copy has the configuration");
        }
        else
        {
            Contradict(at, owner, $"a certificate of {owner.Replica} is invalid: {refusal.Detail}");
        }

        return null;
    }

    private MemberSet Members(QuorumSystem quorums, Func<LogSummary, bool> confirms) =>
        logs.Where(confirms).Select(log => quorums.PositionOf(log.Replica)).Where(position => position >= 0).Aggregate(MemberSet.Empty, (set, position) => set.With(position));

    private void Contradict(Coordinate at, LogSummary copy, string detail)
    {
        verdict.Contradicted++;
        verdict.Note(at, copy.Journal.Source, detail);
    }

    private void Count(string? whyUnverifiable)
    {
        if (whyUnverifiable is null)
        {
            verdict.Consistent++;
        }
        else
        {
            verdict.Unverifiable[whyUnverifiable] = verdict.Unverifiable.GetValueOrDefault(whyUnverifiable) + 1;
        }
    }
}
