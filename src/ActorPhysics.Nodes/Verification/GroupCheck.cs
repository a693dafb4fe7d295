using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;

namespace ActorPhysics.Nodes.Verification;

/// <summary>Compares the logs and snapshots of one incarnation of a group.</summary>
internal sealed class GroupCheck(GroupId group, LogSummary[] logs, VerifiedState[] states)
{
    private readonly GroupVerdict _verdict = new(group) { Logs = logs.Length, Snapshots = states.Length, Entries = logs.Sum(log => (long)log.End.DistanceFrom(log.Base)) };

    private readonly PlacedConfiguration[] _configurations =
    [
        .. logs.SelectMany(log => log.Configurations),
        .. states.Where(state => state is { Configuration: not null, Damage: null }).Select(state => new PlacedConfiguration(state.At.Index, state.Configuration!)),
    ];

    public GroupVerdict Run()
    {
        for (int i = 0; i < logs.Length; i++)
        {
            if (logs[i].Damage is { } damage)
            {
                _verdict.Note(CoordinateOf(logs[i].End.Next), logs[i].Journal.Source, $"the journal of {logs[i].Replica} is damaged from here on: {damage}");
            }

            foreach (LogSummary other in logs.Skip(i + 1))
            {
                Compare(logs[i], other);
            }
        }

        Array.ForEach(states, Check);
        var certificates = new CertificateCheck(logs, states, _configurations.Select(placed => placed.Configuration).ToLookup(configuration => configuration.Epoch), _verdict);
        Array.ForEach(logs, certificates.CheckAll);
        return _verdict;
    }

    /// <summary>Equal positions have equal entries and equal predecessors, and committed entries have equal positions.</summary>
    private void Compare(LogSummary left, LogSummary right)
    {
        LogIndex? fork = null;
        for (LogIndex index = LogIndex.Max(left.Base, right.Base).Next; index <= LogIndex.Min(left.End, right.End); index = index.Next)
        {
            bool isSamePosition = left.EpochAt(index) == right.EpochAt(index);
            fork ??= isSamePosition && left.HashAt(index) == right.HashAt(index) ? null : index;
            if (fork is { } first && (isSamePosition || index <= LogIndex.Min(left.Committed, right.Committed)))
            {
                // Of two that differ, the one that more of the others agree with is likelier to be intact.
                (LogSummary odd, LogSummary usual) = Agreeing(left, first) < Agreeing(right, first) ? (left, right) : (right, left);
                _verdict.Note(CoordinateOf(first, usual.EpochAt(first)), odd.Journal.Source, $"the entry of {odd.Replica} differs from that of {usual}");
                return;
            }
        }
    }

    private int Agreeing(LogSummary with, LogIndex index) => logs.Count(log => index > log.Base && log.EpochAt(index) == with.EpochAt(index) && log.HashAt(index) == with.HashAt(index));

    private void Check(VerifiedState state)
    {
        (LeaderEpoch epoch, LogIndex index) = state.At.Position;
        string name = state.Replica.IsNone ? "the backup" : $"the snapshot of {state.Replica}";
        string? fault = state.Damage is not null ? $"is damaged: {state.Damage}"
            : logs.FirstOrDefault(log => log.Committed >= index && log.EpochAt(index) is { } held && held != epoch) is { } log ? $"is not on the committed branch of {log}"
            : states.FirstOrDefault(other => other.Damage is null && other.At.Index == index && Differ(state, other)) is { } other ? $"has a different state than the one in '{other.Source}'"
            : null;
        if (fault is not null)
        {
            _verdict.Note(state.At.ConfigEpoch == default ? CoordinateOf(index, epoch) : state.At, state.Source, $"{name} {fault}");
        }
    }

    /// <summary>The digest covers the bytes of results. A harmless deployment changes those of a user's machine, on each replica from another entry on.</summary>
    private static bool Differ(VerifiedState a, VerifiedState b) => a.At.Position != b.At.Position
        || (a.Digest is { } left && b.Digest is { } right && left != right
            && Array.Exists(BuiltInMachines.All, builtIn => builtIn.Name == a.Machine));

    private Coordinate CoordinateOf(LogIndex index, LeaderEpoch? epoch = null) => new(
        group,
        _configurations.Where(placed => placed.From < index).Select(placed => placed.Configuration.Epoch).DefaultIfEmpty().Max(),
        epoch ?? logs.Max(log => log.EpochAt(index)) ?? logs.Max(log => log.EpochAt(index.Previous)) ?? default,
        index);
}
