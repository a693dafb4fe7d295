using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Types;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server;

/// <summary>
/// Names the partitions that have over half the size at which a shard splits, since no split can divide one. It walks
/// through the shards that this node leads and that are so large, a few rows at a time. Used on the node loop.
/// </summary>
internal sealed class LargePartitions(NodeCore node, EntityRuntime runtime) : ITimerTarget
{
    private const int StepRows = 500;

    // The rows of a table and type lie in runs. Shorter runs than this share of the limit are not remembered.
    private const int SmallestShare = 1000;
    private static readonly TimeSpan StepPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LookPeriod = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan WalkPeriod = TimeSpan.FromMinutes(30);

    private static readonly EntityTable[] Tables =
        [EntityTable.Bases, EntityTable.Items, EntityTable.Entities, EntityTable.Histories];

    private readonly Dictionary<GroupId, (MonotonicTime At, long ShardBytes, (string Place, long Bytes)[] Large)>
        _walked = [];
    private Walk? _walk;

    /// <param name="showsData">Whether the reader may see ids.</param>
    public IEnumerable<NodeProblem> FindProblems(bool showsData) =>
        from each in _walked.Values.SelectMany(static shard => shard.Large)
        let size = $"has {each.Bytes / 1024} KiB, over half the size at which a shard splits, and no split divides it."
        let withoutId = $"A partition of '{each.Place.Split('/')[0]}' {size}"
        select new NodeProblem(showsData ? $"The partition '{each.Place}' {size}" : withoutId, BlocksReadiness: false)
        {
            OfEntities = withoutId,
        };

    private long LimitBytes => node.Options.Config.SplitAboveBytes / 2;

    public void Start()
    {
        if (runtime.Types.All.Any(static type => Names.HasPartitions(type.Name)))
        {
            node.Loop.SetTimer(node.Loop.Now + LookPeriod, this, tag: 0);
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        _walk ??= ChooseWalk();
        if (_walk is not { } walk)
        {
            Start();
            return;
        }

        runtime.ReadShard(walk.Group, tables => ReadStep(tables, walk.From), step =>
        {
            _walk = step is null ? null : Continue(walk, step);
            node.Loop.SetTimer(node.Loop.Now + StepPause, this, tag: 0);
        });
    }

    /// <summary>Returns the sizes of the next rows that lie in partitions, and the key at which to go on.</summary>
    private static Step ReadStep(EntityTables tables, byte[] from)
    {
        var step = new Step();
        int rows = 0;
        foreach (EntityTable table in Tables.Where(table => (byte)table >= from[0]))
        {
            StoreCursor row = tables.Store.Scan((byte)table == from[0] ? from : [(byte)table], [(byte)(table + 1)]);
            while (row.MoveNextOrPause())
            {
                if (++rows > StepRows || row.IsPaused)
                {
                    step.Next = row.Key.ToArray();
                    return step;
                }

                ReadOnlySpan<byte> entity = EntityKeys.EntityOf(row.Key);
                if (!EntityEnvelope.ScopeOf(entity).IsEmpty)
                {
                    step.Rows.Add(
                        (ByteString.CopyFrom(EntityEnvelope.PlaceOf(entity)), row.Key.Length + row.Value.Length));
                }
            }
        }

        return step;
    }

    private Walk? ChooseWalk()
    {
        Dictionary<GroupId, long> large = node.Leaders
            .Where(static leader => leader is { KeepsState: true, Engine.State.Machine: EntityMachine })
            .Select(static leader => leader.Group).ToArray()
            .Select(group =>
                (group, runtime.ReadShard(group, static tables => Tuple.Create(tables.Store.SizeBytes))?.Item1 ?? 0))
            .Where(each => each.Item2 > LimitBytes).ToDictionary();
        foreach (GroupId gone in _walked.Keys.Except(large.Keys).ToArray())
        {
            _walked.Remove(gone);
        }

        return large.Where(each => IsDue(each.Key, each.Value)).Select(each => new Walk(each.Key, each.Value))
            .FirstOrDefault();
    }

    private bool IsDue(GroupId group, long bytes) =>
        !_walked.TryGetValue(group, out (MonotonicTime At, long ShardBytes, (string, long)[]) last)
        || node.Loop.Now >= last.At + WalkPeriod || Math.Abs(bytes - last.ShardBytes) > last.ShardBytes / 4;

    /// <summary>Null at the end of the shard.</summary>
    private Walk? Continue(Walk walk, Step step)
    {
        foreach ((ByteString place, int bytes) in step.Rows)
        {
            if (walk.Last is { } last && last != place && walk.Bytes[last] < LimitBytes / SmallestShare)
            {
                walk.Bytes.Remove(last);
            }

            walk.Bytes[place] = walk.Bytes.GetValueOrDefault(place) + bytes;
            walk.Last = place;
        }

        if (step.Next is not null)
        {
            walk.From = step.Next;
            return walk;
        }

        (string, long)[] large =
            [.. walk.Bytes.Where(each => each.Value > LimitBytes)
                .Select(each => (each.Key.ToStringUtf8(), each.Value))];
        _walked[walk.Group] = (node.Loop.Now, walk.ShardBytes, large);
        return null;
    }

    private sealed record Walk(GroupId Group, long ShardBytes)
    {
        public Dictionary<ByteString, long> Bytes { get; } = [];

        public ByteString? Last { get; set; }

        public byte[] From { get; set; } = [(byte)Tables[0]];
    }

    private sealed class Step
    {
        public List<(ByteString Place, int Bytes)> Rows { get; } = [];

        public byte[]? Next { get; set; }
    }
}
