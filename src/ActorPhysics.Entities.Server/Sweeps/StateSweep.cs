using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Crashes;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Migration;
using ActorPhysics.Entities.Queries;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Types;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Server.Sweeps;

/// <summary>
/// Looks for outdated states in the shards that this node leads, and runs one <see cref="SweepPass"/> at a time. It keeps no progress of its own: a
/// state's stamp says whether it is done. Used on the loop. See docs/design/stored-form.md.
/// </summary>
internal sealed partial class StateSweep(NodeCore node, EntityRuntime runtime) : ITimerTarget
{
    private static readonly TimeSpan LookPeriod = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan NodeTimeout = TimeSpan.FromSeconds(5);

    // Only another build mends an unreadable state, and that starts a new process.
    private static readonly TimeSpan PauseAfterUnreadable = TimeSpan.FromHours(1);

    private readonly Dictionary<(GroupId, string Type, ByteString Stamp), (MonotonicTime Until, long States)> _paused = [];
    private readonly Dictionary<EntityType, string> _awaitedNodes = [];
    private readonly Queue<SweepPass> _passes = [];
    private readonly List<(EntityType Type, OrderedIndex Index)> _unchecked = [];
    private CrashRecord? _evidence;

    public NodeCore Node => node;

    public EntityRuntime Runtime => runtime;

    public void Start()
    {
        if (runtime.Types.All.Any(type => type.Schema.Meanings.Count > 0))
        {
            RunNext();
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        if (_evidence != runtime.Crashes.Evidence)
        {
            // A migration that was set aside may run again.
            _evidence = runtime.Crashes.Evidence;
            _paused.Clear();
        }

        foreach (ReplicaActor leader in node.Leaders.Where(KeepsStamps).ToArray())
        {
            foreach (EntityType type in runtime.Types.All.Where(each => each.Schema.Meanings.Count > 0))
            {
                Plan(leader.Group, type);
            }
        }

        if (_passes.Count == 0)
        {
            _unchecked.ForEach(each => new DuplicateCheck(this, each.Type, each.Index).Start());
            _unchecked.Clear();
        }

        RunNext();
    }

    /// <summary>Tells whether every node has this build's indexes and steps. Any of them may read a state, whether it has a replica or not.</summary>
    public void CheckNodes(EntityType type, Action<bool> then)
    {
        NodeId[] nodes = [node.Id, .. node.Directory.Others];
        SortedSet<string> behind = new(StringComparer.Ordinal);
        int open = nodes.Length;
        foreach (NodeId other in nodes)
        {
            node.Requests.Ask(other, default, RequestKind.EntitySchemas, [], NodeTimeout, answer => OnAnswer(other, answer), isCounted: false);
        }

        void OnAnswer(NodeId other, PeerAnswer answer)
        {
            if (!answer.IsDone || Schemas.Parser.ParseFrom(answer.Result.Span).Rows.Any(each => each.Name == type.Name && !each.Equals(type.Schema)))
            {
                behind.Add(other.ToString());
            }

            if (--open == 0)
            {
                ReportAwaited(type, string.Join(", ", behind));
                then(behind.Count == 0);
            }
        }
    }

    /// <param name="unreadable">How many states a pass that reached its end had to leave as they are.</param>
    public void OnEnded(SweepPass pass, long unreadable)
    {
        if (unreadable > 0)
        {
            _paused[(pass.Group, pass.Type.Name, pass.Stamp)] = (node.Loop.Now + PauseAfterUnreadable, unreadable);
        }

        RunNext();
    }

    private static bool KeepsStamps(ReplicaActor leader) =>
        leader.KeepsState && leader.Engine.State.Machine is EntityMachine && !FirstRaise.IsLacking(leader);

    private void Plan(GroupId group, EntityType type)
    {
        if (runtime.ReadShard(group, tables => tables.FindType(type.Prefix.Span)) is not { Entities: > 0 } stored)
        {
            return;
        }

        if (IndexValues.FindIndex(stored, StateStamp.IndexName) is null)
        {
            // A commit without outcomes has the shard index its stamps.
            var any = new Scan { Prefix = type.Prefix, Limit = 1 };
            if (runtime.ReadShard(group, tables => EntityQueries.Scan(tables, any))?.Rows is [var first])
            {
                var empty = new EntityRequest { Key = first.Key, Commit = type.NewCommit(expectedVersion: 0) };
                runtime.TellShard(group, CommandKind.User, EntityRequests.Encode(empty), static _ => { });
            }
        }
        else if (IndexValues.AreStampsComplete(stored))
        {
            foreach (StampRow outdated in type.Schema.OutdatedIn(stored).Where(row => !IsPaused(group, type, row)))
            {
                _passes.Enqueue(new SweepPass(this, group, type, outdated.Stamp, outdated.States));
                NoteUniqueIndexes(group, type, outdated);
            }
        }
    }

    private void NoteUniqueIndexes(GroupId group, EntityType type, StampRow outdated)
    {
        bool wasUnreadable = _paused.ContainsKey((group, type.Name, outdated.Stamp));
        foreach (OrderedIndex index in type.OrderedIndexes.Where(each => each.IsUnique && !each.Trusts(outdated)))
        {
            if (!wasUnreadable && !_unchecked.Contains((type, index)))
            {
                _unchecked.Add((type, index));
            }
        }
    }

    private bool IsPaused(GroupId group, EntityType type, StampRow row) =>
        _paused.TryGetValue((group, type.Name, row.Stamp), out (MonotonicTime Until, long States) pause)
        && node.Loop.Now < pause.Until && row.States <= pause.States;

    private void RunNext()
    {
        if (_passes.TryDequeue(out SweepPass? pass))
        {
            pass.Schedule();
        }
        else
        {
            node.Loop.SetTimer(node.Loop.Now + LookPeriod, this, tag: 0);
        }
    }

    private void ReportAwaited(EntityType type, string nodes)
    {
        if (nodes.Length > 0 && _awaitedNodes.GetValueOrDefault(type) != nodes)
        {
            Waiting(node.Logger, type.Name, nodes);
        }

        _awaitedNodes[type] = nodes;
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "Older states of {Type} are rewritten once these nodes answer with this build: {Nodes}")]
    private static partial void Waiting(ILogger logger, string type, string nodes);
}
