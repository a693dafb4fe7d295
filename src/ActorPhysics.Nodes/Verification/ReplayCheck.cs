using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Ownership;

namespace ActorPhysics.Nodes.Verification;

/// <summary>Replays the logs of one machine in a copy of a node's data, and compares the results with the logs' digests.</summary>
internal static class ReplayCheck
{
    /// <summary>Returns how many entries agreed; never zero.</summary>
    /// <exception cref="InvalidOperationException">An entry differs, the machine cannot read a command or a snapshot, or nothing can be compared.</exception>
    /// <exception cref="InvalidDataException">The copy is damaged.</exception>
    public static long Run(StoredData data, StateMachineDefinition machine, string path)
    {
        StoredLog[] all = [.. data.Journals.Where(journal => !CausalSpaceRecord.IsCausal(journal.Stream.Group)).Select(journal => StoredLog.Read(journal, data.States)).OfType<StoredLog>()];
        StoredLog[] logs = Array.FindAll(all, log => log.Machine == machine.Name);
        if (data.Damage.Count > 0 || logs.Any(log => log.Damage is not null) || data.States.Exists(state => state.Damage is not null))
        {
            throw new InvalidDataException($"'{path}' is damaged; 'actorphysics verify' says where. Copy the data of a stopped node.");
        }

        if (logs.Length == 0)
        {
            string found = string.Join(", ", all.Select(log => log.Machine).Distinct().Order(StringComparer.Ordinal).DefaultIfEmpty("none"));
            throw new InvalidOperationException($"'{path}' has no log of state machine '{machine.Name}'. The machines there are: {found}.");
        }

        var config = new Lazy<ConfigState?>(() => ConfigIn(all));
        long agreed = logs.Sum(log => Replay(log, machine, config, path));
        return agreed > 0 ? agreed : throw new InvalidOperationException(
            $"Nothing in '{path}' can be compared: no command of '{machine.Name}' has a digest in the retained log. Earlier releases log no digests, "
            + "and a snapshot may have replaced the commands. Take a new copy after more commands.");
    }

    /// <summary>Starts from the beginning and from every snapshot, because a node may start from any of them.</summary>
    private static long Replay(StoredLog log, StateMachineDefinition machine, Lazy<ConfigState?> config, string path)
    {
        // Only the config group knows the keys that a shard was born with.
        bool isMade = log.Group.Value >= GroupCharter.FirstMadeGroup.Value;
        GroupCharter? charter = isMade && log.IsWhole ? config.Value?.Groups.GetValueOrDefault(log.Group)?.Charter : null;
        KeysAtBirth? keys = charter?.Keys;
        List<long> agreed = log.IsWhole && (!isMade || charter is not null) ? [Attempt("its beginning", () => log.ReplayFromBirth(machine, keys))] : [];
        agreed.AddRange(log.Snapshots.Select(snapshot => Attempt($"its snapshot at entry {snapshot.At.Index.Value}", () => log.ReplayFrom(machine, snapshot))));
        return agreed.Count > 0 ? agreed.Max() : throw new InvalidOperationException($"Group {log.Group.Value} in '{path}' has no state to start from. " + (log.IsWhole
            ? "It has no snapshot, and no config group in the copy says which keys it was born with. Copy a node that is a member of the config group."
            : "Its log is trimmed, and the copy has no snapshot of it in memory form. Use a recording for a group with storage = disk."));

        long Attempt(string start, Func<(ReplicatedState State, long Agreed)> replay)
        {
            try
            {
                return replay().Agreed;
            }
            catch (Exception fault) when (fault is not OutOfMemoryException)
            {
                string advice = fault is InvariantViolationException
                    ? "Keep decoding and applying old commands as before, and put new behaviour behind context.MachineVersion."
                    : "Restore must read every earlier shape of the state.";
                throw new InvalidOperationException($"Group {log.Group.Value} in '{path}' does not replay from {start}: {fault.Message.TrimEnd('.')}. {advice}", fault);
            }
        }
    }

    private static ConfigState? ConfigIn(StoredLog[] logs) => Array.Find(logs, log => log.Machine == ConfigMachine.Name) switch
    {
        { Snapshots: [.., var newest] } log => ((ConfigMachine)log.ReplayFrom(ConfigMachine.Definition, newest).State.Machine).State,
        { IsWhole: true } log => ((ConfigMachine)log.ReplayFromBirth(ConfigMachine.Definition, keys: null).State.Machine).State,
        _ => null,
    };
}
