using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Line.Log;

namespace ActorPhysics.Simulation.Monitors;

/// <summary>
/// CommitQuorumDurability under <c>min-in-sync</c>: the last committed command lies on that many disks of the group's members, less one for each disk that was
/// lost. Replies, reads, effects and handoffs all rest on a commit, so this covers them.
/// </summary>
internal sealed class CopiesMonitor(Observatory observatory) : Monitor(observatory)
{
    private LogPosition _command;

    public override void TrunkExtended(LogEntry entry)
    {
        int promised = Configuration.Quorums.MinInSync;
        if (promised < 2)
        {
            return;
        }

        if (entry is CommandEntry)
        {
            _command = entry.Position;
            Require(promised, Observatory.Subjects.Count(subject => subject.OwesRepair || subject.Vouches(_command)), "when it commits");
        }
        else if (entry is ConfigurationEntry { Configuration: var next } && _command != default)
        {
            int copies = Observatory.Subjects.Count(subject => next.Find(subject.Id) is not null && (subject.OwesRepair || subject.Vouches(_command)));
            Require(promised, copies, $"among the members of {next.Epoch}");
        }
    }

    private void Require(int promised, int copies, string when)
    {
        if (copies < promised)
        {
            Report(Symptom.CommittedNotDurable, InvariantNames.CommitQuorumDurability, $"the command at {_command} has {copies} copies {when}, and min-in-sync is {promised}");
        }
    }
}
