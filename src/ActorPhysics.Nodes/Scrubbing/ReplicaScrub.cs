using ActorPhysics.Core.Boundaries;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Scrubbing;

/// <summary>
/// Replaces all that one replica has stored, so that no file keeps what its state has lost. Each step waits for what it has caused, and trusts no
/// count. Used on the node's loop.
/// </summary>
internal sealed class ReplicaScrub
{
    private const string Replacing = "it is replacing its snapshots and its log";

    // A trim is made durable, then its deletion is, and then the journal takes that. Each is done once a later entry is durable.
    private const int EntriesUntilDeleted = 3;

    private static readonly TimeSpan EntryTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan FirstForkWait = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxForkWait = TimeSpan.FromMinutes(1);
    private static readonly byte[] Note = ProtoEncoding.ToArray<CommandView.Encoder, CommandView>(new CommandView { Kind = CommandKind.NoteTime });

    private readonly NodeCore _node;
    private readonly ReplicaActor _replica;
    private readonly ReplicatedState _state;
    private readonly Func<bool> _isOtherRewriting;
    private readonly IEnumerator<string> _steps;

    /// <param name="clean">The replica's <see cref="Revision"/> at its last scrub; null if it has had none.</param>
    public ReplicaScrub(NodeCore node, ReplicaActor replica, object? clean, Func<bool> isOtherRewriting)
    {
        _node = node;
        _replica = replica;
        _state = replica.Engine.State;
        _isOtherRewriting = isOtherRewriting;
        _steps = Steps(clean).SelectMany(waits => waits).GetEnumerator();
    }

    /// <inheritdoc cref="ErasureStatus.Revision"/>
    public object? Revision { get; private set; }

    public bool IsRewriting { get; private set; }

    private BoundariesView Log => _replica.Boundaries;

    /// <summary>A replica that was reopened, or has got a snapshot from its leader, has other files.</summary>
    public bool IsOf(ReplicaActor replica) => replica == _replica && replica.Engine.State == _state;

    /// <summary>Returns what it waits for, or null once it is done.</summary>
    public string? Advance() => _steps.MoveNext() ? _steps.Current : null;

    private static IEnumerable<string> While(Func<bool> waits, string reason)
    {
        while (waits())
        {
            yield return reason;
        }
    }

    private IEnumerable<IEnumerable<string>> Steps(object? clean)
    {
        yield return AddEntry();
        if (_replica.KeepsState && _state.Machine is IErasingMachine machine)
        {
            yield return While(() => machine.Erasures.IsMoving, "it waits for the end of a split or a merge");
            ErasureStatus status = machine.Erasures;
            Revision = status.Revision;
            if (Equals(Revision, clean))
            {
                yield break;
            }

            yield return While(() => machine.IsRemoving(status.Clock), "it is still removing erased rows");
        }

        LogIndex lastOld = Log.Appended;
        if (_state.Database is { } database)
        {
            IReadOnlyCollection<string> old;
            yield return TakeSnapshot();
            do
            {
                old = database.TableFiles;
                yield return AwaitForks(database);
                yield return Rewrite(database);
                lastOld = Log.Appended;
                yield return TakeSnapshot();
            }
            while (old.Intersect(database.TableFiles, StringComparer.Ordinal).Any());
        }

        yield return DropThrough(lastOld).SelectMany(waits => waits);
        for (int i = 0; i < EntriesUntilDeleted; i++)
        {
            yield return AddEntry();
        }
    }

    /// <summary>Afterwards the replica has all that was committed before, and a new position for a snapshot.</summary>
    private IEnumerable<string> AddEntry(string reason = "it waits for an entry from its leader")
    {
        PeerAnswer? answer = null;
        while (answer is not { IsDone: true })
        {
            answer = null;
            NodeId leader = _replica.LeaderNode == default ? _node.Id : _replica.LeaderNode;
            _node.Requests.Ask(leader, _replica.Group, RequestKind.Command, Note, EntryTimeout, given => answer = given);
            while (answer is null)
            {
                yield return reason;
            }
        }

        while (LogIndex.Min(Log.Applied, Log.Durable) < answer.Coordinate.Index)
        {
            yield return reason;
        }
    }

    private IEnumerable<string> TakeSnapshot()
    {
        foreach (string wait in AddEntry(Replacing))
        {
            yield return wait;
        }

        for (LogIndex wanted = Log.Applied; Log.SnapshotThrough < wanted;)
        {
            if (!_replica.Engine.Stepper.IsCapturing)
            {
                _replica.Signal(new SnapshotMail(new SnapshotRequested(_node.Loop.Now, isUrgent: false)));
            }

            yield return Replacing;
        }
    }

    /// <summary>The forks for reads of one moment end as the log's time moves on, and only the collector frees them.</summary>
    private IEnumerable<string> AwaitForks(StateDatabase database)
    {
        const string Reason = "it waits for a backup or a query that reads its former state";
        Func<bool> areHeld = database.WatchForks();
        for (TimeSpan pause = FirstForkWait; areHeld(); pause = pause < MaxForkWait ? pause * 2 : pause)
        {
            MonotonicTime until = _node.Loop.Now + pause;
            foreach (string wait in While(() => areHeld() && _node.Loop.Now < until, Reason).Concat(AddEntry(Reason)))
            {
                yield return wait;
            }

            if (areHeld())
            {
                _node.Ports.Resources.CollectForks();
            }
        }
    }

    /// <summary>The kept checkpoints hold the old files meanwhile, so the store needs its size once more.</summary>
    private IEnumerable<string> Rewrite(StateDatabase database)
    {
        const string Reason = "its store is being rewritten";
        while (true)
        {
            long neededBytes = 2 * Math.Min(database.FileBytes, database.LiveBytes);
            bool hasRoom = neededBytes <= _node.Capacity.Reading.FreeDiskBytes;
            if (hasRoom && !_isOtherRewriting())
            {
                break;
            }

            yield return hasRoom ? Reason : $"it needs {(neededBytes >> 20) + 1} MiB of free disk to rewrite its store";
        }

        IsRewriting = true;
        for (Task rewrite = database.RewriteAsync(); !rewrite.IsCompleted;)
        {
            yield return Reason;
        }

        IsRewriting = false;
    }

    /// <summary>Takes snapshots until neither the log nor a snapshot reaches back to the index.</summary>
    private IEnumerable<IEnumerable<string>> DropThrough(LogIndex lastOld)
    {
        yield return TakeSnapshot();
        yield return While(
            () => _replica.KeepsState && _replica.ArchiveHold?.ArchivedThrough <= lastOld && Log.TrimmedThrough.Index <= lastOld,
            "it keeps its log until the archive has it");
        for (bool? hasOld = true; hasOld == true;)
        {
            yield return TakeSnapshot();
            bool isStored = true;
            hasOld = null;
            _node.RunBlocking(() => isStored = _replica.Snapshots.HasAnyThrough(lastOld), _ => hasOld = isStored);
            yield return While(() => hasOld is null, Replacing);
            hasOld |= Log.TrimmedThrough.Index <= lastOld;
        }
    }
}
