using System.Collections.Immutable;
using System.Globalization;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Client.Control;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Platform;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Requests;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;

namespace ActorPhysics.Akka.Clustering;

/// <summary>
/// Lives while its system is in no Akka cluster, and votes by the <see cref="FormationRules"/>. For an application that forms no cluster of its own it also
/// joins the known nodes, or forms the cluster. Consensus does not depend on it.
/// </summary>
internal sealed class ClusterJoiner : UntypedActor, IWithTimers
{
    public const string ActorName = "actorphysics-joiner";

    private const string Hello = "hello";
    private const string Reply = "reply";
    private const string Formed = "formed";

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan FormingMargin = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ConfigGroupWait = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan AnswerWait = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan WarningInterval = TimeSpan.FromSeconds(30);

    // A sole founder that restarts must hear of the running nodes before it forms a cluster of its own.
    private static readonly TimeSpan DiscoveryWait = TimeSpan.FromSeconds(15);

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly PhysicsSettings _settings;
    private readonly FormationRules _rules;
    private readonly WaiterKind _kind;
    private readonly SortedDictionary<NodeId, Address> _others = [];

    // Null until the application has asked to join.
    private PhysicsNode? _node;
    private MonotonicTime _began;
    private MonotonicTime _warned;
    private bool _hasStarted;
    private bool _isAskingConfigGroup;
    private bool _isForming;

    public ClusterJoiner(PhysicsSettings settings)
    {
        _settings = settings;
        _rules = new FormationRules(
            settings.Node, [.. settings.Groups.SelectMany(group => group.Members)], [.. settings.Nodes.Select(node => node.Node)], _cluster.Settings.SeedNodeTimeout + (2 * FormingMargin));
        _kind = _cluster.Settings.SeedNodes is [var first, _, ..] && first == _cluster.SelfAddress ? WaiterKind.FirstSeed
            : MayHoldReplicas(settings) ? WaiterKind.Holder
            : WaiterKind.Client;
        Learn(settings.Nodes);
    }

    private enum Alarm
    {
        Tick,
        FormingEnded,
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <returns>Null unless the text is <c>host:port</c>.</returns>
    public static Address? AddressOf(Address self, string text) => Address.TryParse($"{self.Protocol}://{self.System}@{text}", out Address address) ? address : null;

    public static bool MayHoldReplicas(PhysicsSettings settings) => settings.TakesReplicas || settings.Groups.Any(group => group.Members.Contains(settings.Node));

    protected override void PreStart()
    {
        _cluster.Subscribe(Self, ClusterEvent.InitialStateAsEvents, typeof(ClusterEvent.IMemberEvent));
        Context.System.EventStream.Subscribe(Self, typeof(NodeDiscovered));
    }

    protected override void PostStop() => _cluster.Unsubscribe(Self);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ClusterEvent.IMemberEvent:
                Broadcast(_isForming ? _others.Values : [], Formed, campaign: null);
                Context.Stop(Self);
                break;
            case Begin begin:
                (_node, _began, _warned) = (begin.Node, BootClock.Read(), BootClock.Read());
                Join();
                _ = _node.GetStatusAsync().PipeTo(Self, success: status => new NodeStarted(status.Nodes), failure: _ => new NodeStarted([]));
                Timers.StartPeriodicTimer(Alarm.Tick, Alarm.Tick, TimeSpan.Zero, Interval);
                break;
            case NodeStarted started:
                _hasStarted = _node!.Started.IsCompletedSuccessfully;

                // Without a config group, nothing would ever tell a listed client that is down from a holder.
                _rules.Known = _settings.ConfigGroup == default ? [] : [.. started.Directory.Select(node => node.Node)];
                OnTick();
                break;
            case NodeDiscovered discovered:
                Learn([discovered.Node]);
                break;
            case ConfigGroupAnswered answer:
                (_rules.Registered, _isAskingConfigGroup) = (answer.Nodes, false);

                // Under discovery, a stored address may be another application's by now.
                Learn(answer.Nodes.IsDefault || _settings.Options.Cluster.Discovery is not null ? [] : answer.Nodes.Select(each => each.Node)
                    .Where(node => node.AbsentSince is null && !_others.ContainsKey(node.Node)).Select(node => new ClusterNodeStatus(node.Node, node.Name, node.Address)));
                break;
            case Alarm.Tick:
                OnTick();
                break;
            case Alarm.FormingEnded:
                _isForming = false;
                Join();
                break;
            case string text:
                Hear(text.Split('\n'));
                break;
            case ActorIdentity { Subject: not null, MessageId: string id } when ulong.TryParse(id, CultureInfo.InvariantCulture, out ulong node):
                _rules.Hear(new NodeId(node), WaiterKind.EarlierRelease, vote: null, BootClock.Read());
                Advance();
                break;
            default:
                break;
        }
    }

    private void Learn(IEnumerable<ClusterNodeStatus> nodes)
    {
        bool isNews = false;
        foreach (ClusterNodeStatus node in nodes.Where(node => node.Node != _settings.Node).ToArray())
        {
            if (AddressOf(_cluster.SelfAddress, node.Address) is { } address && address != _cluster.SelfAddress && address != _others.GetValueOrDefault(node.Node))
            {
                (_others[node.Node], isNews) = (address, true);
            }
        }

        if (isNews)
        {
            Join();
        }
    }

    private void OnTick()
    {
        MonotonicTime now = BootClock.Read();
        if (_kind != WaiterKind.Holder)
        {
            return;
        }

        Advance();
        Broadcast(_others.Values, Hello, _rules.Campaign);
        foreach ((NodeId node, Address address) in _others)
        {
            // Releases without votes have their joiner there, until they are members.
            Context.ActorSelection(new RootActorPath(address) / "user" / ActorName).Tell(new Identify(node.Value.ToString(CultureInfo.InvariantCulture)), Self);
        }

        if (_hasStarted && _settings.ConfigGroup != default && _rules.Registered.IsDefault && !_isAskingConfigGroup && !_isForming && now.Since(_began) >= ConfigGroupWait)
        {
            _isAskingConfigGroup = true;
            _ = new ControlClient(_node!.Client).NodesWithRemovedAsync(CancellationToken.None)
                .PipeTo(Self, success: nodes => new ConfigGroupAnswered(nodes), failure: _ => new ConfigGroupAnswered(default));
        }

        if (now.Since(_warned) >= WarningInterval)
        {
            _warned = now;
            _log.Warning(
                "This node is in no Akka cluster yet. No member answers, and forming one takes most of the founders and most of [{0}]. Start them, or drain those that are gone for good",
                string.Join(", ", _rules.Electorate.Order()));
        }
    }

    private void Hear(string[] lines)
    {
        if (lines is not [string verb, string cluster, string id, string kindName, string began, ..] || cluster != _settings.Cluster
            || !ulong.TryParse(id, CultureInfo.InvariantCulture, out ulong number) || number == _settings.Node.Value || !Enum.TryParse(kindName, out WaiterKind kind))
        {
            return;
        }

        (var node, MonotonicTime now) = (new NodeId(number), BootClock.Read());
        MonotonicTime? campaign = long.TryParse(began, CultureInfo.InvariantCulture, out long microseconds) ? new MonotonicTime(microseconds) : null;
        switch (verb)
        {
            case Hello:
                Sender.Tell(Announcement(Reply, campaign is not null && _rules.TryVoteFor(node, now) ? campaign : null));
                break;
            case Reply:
                _rules.Hear(node, kind, campaign, now);
                Advance();
                break;
            case Formed:
                Join();
                break;
            default:
                break;
        }
    }

    private void Advance()
    {
        MonotonicTime now = BootClock.Read();
        if (!_hasStarted || _isForming || (_settings.Options.Cluster.Discovery is not null && _others.Count == 0 && now.Since(_began) < DiscoveryWait))
        {
            return;
        }

        _rules.MayFoundAlone = _settings.FormsAlone && _node!.IsFirstStart && now.Since(_began) >= AnswerWait;
        bool wasCampaigning = _rules.Campaign is not null;
        if (_rules.Advance(now))
        {
            if (_rules.IsAlone && _others.Count > 0)
            {
                _log.Warning(
                    "This node has no data and no votes, so it forms an Akka cluster alone unless a member answers. That is right for a new cluster. "
                    + "If it has lost its disk and is cut off, singletons now run twice; node.forms-alone = off prevents that");
            }

            // As the first seed node, Akka asks the others once more, and forms a cluster only if none is a member. It must not go on trying when the votes have run out.
            _isForming = true;
            _cluster.JoinSeedNodes(_others.Values.Prepend(_cluster.SelfAddress));
            Timers.StartSingleTimer(Alarm.FormingEnded, Alarm.FormingEnded, _cluster.Settings.SeedNodeTimeout + FormingMargin);
        }
        else if (!wasCampaigning && _rules.Campaign is not null)
        {
            Broadcast(_others.Values, Hello, _rules.Campaign);
        }
    }

    private void Join()
    {
        if (_node is not null && !_isForming && _others.Count > 0)
        {
            _cluster.JoinSeedNodes(_others.Values);
        }
    }

    private void Broadcast(IEnumerable<Address> systems, string verb, MonotonicTime? campaign)
    {
        foreach (Address system in systems)
        {
            Context.ActorSelection(new RootActorPath(system) / "system" / ActorName).Tell(Announcement(verb, campaign), Self);
        }
    }

    private string Announcement(string verb, MonotonicTime? campaign) =>
        FormattableString.Invariant($"{verb}\n{_settings.Cluster}\n{_settings.Node.Value}\n{_kind}\n{campaign?.Microseconds}");

    /// <summary>The application leaves joining to this actor.</summary>
    internal sealed record Begin(PhysicsNode Node) : INoSerializationVerificationNeeded;

    private sealed record NodeStarted(ImmutableArray<ClusterNodeStatus> Directory) : INoSerializationVerificationNeeded;

    private sealed record ConfigGroupAnswered(ImmutableArray<NodeAnswer> Nodes) : INoSerializationVerificationNeeded;
}
