using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Configuration;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.ControlPlane;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Nodes.Monitoring;

/// <summary>
/// Asks the config group about the spaces of the settings until each has been seen to serve, and logs the settings that they ignore. Used on the loop.
/// </summary>
internal sealed partial class DeclaredSpaces(NodeCore node) : ITimerTarget
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    // A node that takes no replicas does not register, so the others may not answer it.
    private readonly List<SpaceSetting> _unseen = node.Options.Node.TakesReplicas ? [.. node.Options.Spaces] : [];

    // A node that restarts with replicas of a space is judged by those, and needs no config group to become ready.
    private readonly HashSet<string> _resident =
    [
        .. node.Origins.All.Select(origin => origin.Space).OfType<string>(),
        .. node.Registry.Causal.Values.Where(item => !item.Space.IsDeleted).Select(item => item.Space.Name),
    ];

    // Only a config leader with the new settings creates a space, so a rollout must go on without it. Null while the cluster is still forming.
    private MonotonicTime? _waitsUntil;
    private int _turn;

    public IEnumerable<NodeProblem> Problems => _unseen.Where(space => !_resident.Contains(space.Name)).Select(ProblemOf);

    public bool HasProblems => Problems.Any();

    /// <summary>The spaces that this node creates, if they are missing while it leads the config group.</summary>
    public IEnumerable<SpaceSetting> ToCreate => node.Options.Spaces.Where(space => space.Name != node.Options.RefusedSpace?.Name);

    public bool HasSeenNone => _resident.Count == 0 && _unseen.Count == node.Options.Spaces.Length;

    /// <summary>Called once for each space, with the settings that it was created with.</summary>
    public Action<SpaceSettings>? Seen { get; set; }

    public void Start()
    {
        if (_unseen.Count > 0)
        {
            node.Loop.SetTimer(node.Loop.Now + (node.Loop.Now > _waitsUntil ? Timeout : Interval), this, tag: 0);
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        // Any one node may lack a replica of the config group, or have a stale one.
        NodeId[] sources = [node.Id, .. node.Directory.Others];
        NodeId source = sources[_turn % sources.Length];
        _turn = (_turn + 1) % sources.Length;
        Ask<SpacesAnswer>(source, new AskSpaces(), OnSpaces);
        if (_waitsUntil is null)
        {
            Ask<NodesAnswer>(source, new AskNodes(), OnNodes);
        }

        Start();
    }

    private static int NodesFor(SpaceSetting space) => space.Replicas + space.Witnesses;

    private NodeProblem ProblemOf(SpaceSetting space)
    {
        if (node.Options.RefusedSpace is var (name, reason) && name == space.Name)
        {
            return new NodeProblem($"{node.Id} does not create the space '{name}': {reason}", BlocksReadiness: true);
        }

        return new NodeProblem(
            $"{node.Id} waits for the space '{space.Name}', which needs the config group and {NodesFor(space)} node(s) that declare it",
            BlocksReadiness: _waitsUntil is not { } end || node.Loop.Now < end);
    }

    private void OnSpaces(SpacesAnswer answer)
    {
        foreach (SpaceSummary stored in answer.Spaces.Where(space => space.Stage == SpaceStage.Serving))
        {
            if (_unseen.Find(space => space.Name == stored.Settings.Name) is { } declared)
            {
                _unseen.Remove(declared);
                Seen?.Invoke(stored.Settings);

                // The number of a growing space is only the one that it begins with.
                SpaceSetting wanted = declared.Grows ? declared with { Replicas = stored.Settings.Replicas } : declared;
                if (IgnoredSpaceSettings.Describe(wanted.ToSpaceSettings(), stored) is { } ignored)
                {
                    LogIgnored(node.Logger, ignored);
                }

                if (stored.Settings.Replicas == 1 && node.Directory.Others.Any() && !IsAboutToGrow(declared))
                {
                    LogSingleCopy(node.Logger, declared.Name);
                }
            }
        }
    }

    private bool IsAboutToGrow(SpaceSetting space) =>
        node.Control?.Policy.GrowingSpaces.Contains(space.Name) == true && node.Directory.Nodes.Length >= Growth.Copies;

    private void OnNodes(NodesAnswer answer)
    {
        // Nodes other than the founders may be started only once this one is ready.
        int founders = node.Origins.TryFind(node.Options.Config.Group, out GroupOrigin? config) ? config.Founding.Members.Length : 1;
        if (_unseen.TrueForAll(space => _resident.Contains(space.Name) || answer.Nodes.Length >= Math.Min(founders, NodesFor(space))))
        {
            _waitsUntil ??= node.Loop.Now + node.Options.Node.FoundingTimeout;
        }
    }

    private void Ask<TAnswer>(NodeId source, ConfigQuery query, Action<TAnswer> then)
    {
        byte[] read = ProtoEncoding.ToArray<ReadOperation.Encoder, ReadOperation>(new ReadOperation { Query = ConfigCodec.Encode(query), Level = ConsistencyLevel.FollowerRead });
        node.Requests.Ask(source, node.Options.Config.Group, RequestKind.Read, read, Timeout, reply =>
        {
            if (reply.IsDone && ConfigCodec.TryRead(reply.Result.Span, out ConfigAnswer? known, out _) && known is TAnswer answer)
            {
                then(answer);
            }
        });
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Ignored}")]
    private static partial void LogIgnored(ILogger logger, string ignored);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The space '{Space}' keeps one copy of each shard, although the cluster has several nodes: one lost disk loses data. "
            + "See 'actorphysics spaces set-replicas'.")]
    private static partial void LogSingleCopy(ILogger logger, string space);
}
