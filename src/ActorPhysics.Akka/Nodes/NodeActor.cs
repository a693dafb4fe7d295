using ActorPhysics.Actors.ControlPlane;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Groups;
using ActorPhysics.Akka.Loops;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Akka.Replicas;
using ActorPhysics.Akka.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.ControlPlane;
using ActorPhysics.Wire.Requests;
using Akka;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Akka.Remote;

namespace ActorPhysics.Akka.Nodes;

/// <summary>
/// The actor of a node: it holds the replicas that live in this system, brings messages and requests to them, and hears of connections. Everything that
/// another system says to this one comes through here, and counts as said by the node whose system sent it.
/// </summary>
internal sealed class NodeActor : UntypedActor, IWithTimers
{
    private const int MaxFailedOpenings = 30;

    private readonly PhysicsSettings _settings;
    private readonly TaskCompletionSource _started;
    private readonly TaskCompletionSource _ended;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly SortedDictionary<GroupId, IActorRef> _groups = [];

    /// <summary>The actors of groups in this system, also those that Cluster Sharding made.</summary>
    private readonly HashSet<IActorRef> _listeners = [];
    private readonly ActorLoop _loop;
    private readonly NodeRoster _roster;
    private readonly ReplicaHomes _homes;
    private readonly NodeRequests _requests;
    private readonly LeaderDuties _duties;
    private readonly NodeDesk? _desk;
    private readonly ReplicaReplacer _replacer;
    private readonly ManifestStore _manifest;
    private readonly BackgroundWorker _worker;

    /// <summary>Who was ignored last: said once, and not for each message.</summary>
    private (NodeId Claimed, Address From) _stranger;

    /// <summary>The incarnation in which this system had its book open last; 0 before it was opened.</summary>
    private ulong _bookIncarnation;
    private int _failedOpenings;

    /// <param name="started">Completed when the groups of the settings are recovered, or with the reason why they cannot be.</param>
    /// <param name="ended">Completed when the actor ends.</param>
    public NodeActor(PhysicsSettings settings, PhysicsSetup setup, TaskCompletionSource started, TaskCompletionSource ended)
    {
        (_settings, _started, _ended) = (settings, started, ended);
        _loop = new ActorLoop(Self, Context.System.Scheduler, _log);
        _roster = new NodeRoster((ExtendedActorSystem)Context.System, settings.Node, Self, settings.Nodes);
        _worker = new BackgroundWorker($"{settings.Node}/snapshots");
        _requests = new NodeRequests(_roster, _loop);
        var random = new ActorChance();
        _homes = new ReplicaHomes(settings, setup.Machines, Context, _log);
        _manifest = new ManifestStore((ExtendedActorSystem)Context.System, settings);
        _homes.Services = new NodeServices(settings, setup.Machines, _roster, _worker, random, _homes, _manifest);
        _homes.Duties = _duties = new LeaderDuties(settings, setup.Effects, _roster, _requests, _loop, random, _homes.All, Context);
        _homes.Hosting = new HostingDesk(_homes, _worker, _loop);
        _replacer = new ReplicaReplacer(_loop, _requests, _homes, _homes.Hosting);
        if (settings.ConfigGroup != default && settings.TakesReplicas)
        {
            _homes.Desk = _desk = new NodeDesk(settings, _roster, _requests, _loop, _homes.Hosting, _homes.All, _log);
        }
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Again: the replica has an actor of its own for each life, and is told from its journal whether it may have another.</summary>
    private sealed record Return(GroupId Group) : INoSerializationVerificationNeeded;

    private sealed class OpenBook : INoSerializationVerificationNeeded
    {
        public static OpenBook Instance { get; } = new();
    }

    protected override void PreStart()
    {
        (string probe, string journal) = (JournalProbe.IdOf(_settings), _settings.Journal);
        Context.ActorOf(Props.Create(() => new JournalProbe(probe, journal)), "probe");
        Context.System.EventStream.Subscribe(Self, typeof(AssociationEvent));
        if (((ExtendedActorSystem)Context.System).Provider is IClusterActorRefProvider)
        {
            Cluster.Get(Context.System).Subscribe(
                Self, ClusterEvent.SubscriptionInitialStateMode.InitialStateAsEvents, typeof(ClusterEvent.IReachabilityEvent), typeof(ClusterEvent.IMemberEvent));
        }
    }

    protected override void PostStop()
    {
        _started.TrySetException(new InvalidOperationException("the node's actor ended before it had begun"));
        _loop.Stop();
        _worker.Dispose();
        _ended.TrySetResult();
    }

    /// <summary>A replica that failed is not resumed: it may come back from its journal, and only if that says so.</summary>
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(fault =>
    {
        _log.Error(fault, "{0}: {1}", _settings.Node, fault.Message);
        return Directive.Stop;
    });

    protected override void OnReceive(object message) => _loop.Iterate(Handle, message);

    private void Handle(object message)
    {
        if (_loop.Take(message))
        {
            return;
        }

        switch (message)
        {
            case LineParcel parcel when IsFrom(parcel.From):
                Note(parcel.From, isUp: true);
                _homes.All.GetValueOrDefault(parcel.Group)?.Actor?.Forward(parcel);
                break;
            case LineParcel parcel:
                Ignore(parcel.From);
                break;
            case NodeRequest request when request.From == default || IsFrom(request.From) || Meet(request):
                Accept(request);
                break;
            case NodeRequest request:
                Ignore(request.From);
                break;
            case RequestBatch batch:
                foreach (ReadOnlyMemory<byte> request in batch.Requests)
                {
                    Accept(new NodeRequest(default, batch.Group, request));
                }

                break;
            case NodeResponse response:
                _requests.Hear(response, _roster.Find(Sender.Path.Address));
                break;
            case ResponseBatch batch:
                foreach (NodeResponse response in batch.Responses)
                {
                    _requests.Hear(response, _roster.Find(Sender.Path.Address));
                }

                break;
            case LeaveOffice:
                HandOverAll();
                break;
            case AssociationEvent or ClusterEvent.IClusterDomainEvent or SignOfLife:
                Hear(message);
                break;
            case HearOfLinks:
                _listeners.Add(Context.Watch(Sender));
                break;
            case Terminated ended:
                _listeners.Remove(ended.ActorRef);
                break;
            default:
                Serve(message);
                break;
        }
    }

    /// <summary>What callers in this system want, and other systems' questions about replicas.</summary>
    private void Serve(object message)
    {
        switch (message)
        {
            case FindGroup find:
                Sender.Tell(GroupOf(find.Group));
                break;
            case ToGroup to:
                GroupOf(to.Group).Forward(to.Message);
                break;
            case FindSpace find:
                Sender.Tell(SpaceOf(find.View));
                break;
            case ToSpace to:
                SpaceOf(to.View).Forward(to.Message);
                break;
            case AskNode ask:
                (_roster.ActorOf(ask.Node) ?? Self).Tell(ask.Question, Sender);
                break;
            case AskRoster:
                Sender.Tell(_roster);
                break;
            case AskReplica ask:
                Sender.Tell(ReplicaPicture.Of(_settings.Node, ask.Group, _homes.All.GetValueOrDefault(ask.Group)));
                break;
            case AskReplicas:
                Sender.Tell(new ReplicaPictures([.. _homes.All.Select(replica => ReplicaPicture.Of(_settings.Node, replica.Key, replica.Value))]));
                break;
            default:
                Manage(message);
                break;
        }
    }

    /// <summary>What the node's own parts say, and what they are waited for with.</summary>
    private void Manage(object message)
    {
        switch (message)
        {
            case ReplicaEnded ended:
                OnEnded(ended);
                break;
            case Return { Group: var group } when _homes.All.TryGetValue(group, out HostedReplica? hosted) && hosted.Actor is null:
                _homes.Start(hosted);
                break;
            case JournalProbe.Fit:
                _ = _manifest.CheckAsync().PipeTo(Self, success: static () => OpenBook.Instance);
                break;
            case OpenBook:
                (string id, string journal, string snapshots) = ($"actorphysics/{_settings.Cluster}/{_settings.Node}/book", _settings.Journal, _settings.SnapshotStore);
                (ulong former, string system) = (_bookIncarnation, _roster.SystemName);
                _homes.Book = Context.ActorOf(Props.Create(() => new HostingBook(id, journal, snapshots, former, system)));
                break;
            case NodeTaken:
                _desk?.Resign();
                TellReplicas(message);
                break;
            case BookOver over:
                _log.Error("{0}: {1}; this system takes no orders about replicas any more", _settings.Node, over.Reason);
                _desk?.Resign();
                break;
            case BookOpened opened:
                _bookIncarnation = opened.Incarnation;
                Begin(opened);
                break;
            case BookClosed closed when !_homes.IsOpen && ++_failedOpenings >= MaxFailedOpenings:
                Fail(new JournalUnfitException($"The list of this node's replicas cannot be opened: {closed.Reason}"));
                break;
            case BookClosed closed:
                _log.Warning("{0}: the list of its replicas is opened again: {1}", _settings.Node, closed.Reason);
                Timers.StartSingleTimer(OpenBook.Instance, OpenBook.Instance, _settings.RestartPause);
                break;
            case Status.Failure failure:
                Fail(failure.Cause);
                break;
            default:
                break;
        }
    }

    /// <summary>Membership and reachability are hints: they hasten elections and retries, and decide nothing.</summary>
    private void Hear(object message)
    {
        switch (message)
        {
            case SignOfLife sign:
                Note(sign.Node, isUp: true);
                break;
            case AssociationEvent association:
                Note(_roster.Find(association.RemoteAddress), isUp: association is AssociatedEvent);
                break;
            case ClusterEvent.IReachabilityEvent reachability:
                Note(_roster.Find(((ClusterEvent.ReachabilityEvent)reachability).Member.Address), isUp: reachability is ClusterEvent.ReachableMember);
                break;
            case ClusterEvent.IMemberEvent member and (ClusterEvent.MemberUp or ClusterEvent.MemberRemoved):
                Note(_roster.Find(member.Member.Address), isUp: member is ClusterEvent.MemberUp);
                break;
            default:
                break;
        }
    }

    private void Note(NodeId node, bool isUp)
    {
        bool wasWorthAsking = _roster.IsWorthAsking(node);
        bool isNews = _roster.Note(node, isUp);
        var news = new LinkNews(node, isUp);
        if (isNews)
        {
            TellReplicas(news);
        }

        if (isNews || (!isUp && wasWorthAsking))
        {
            // What was sent there is gone, also when it was sent to find out whether the node is back.
            if (!isUp)
            {
                _requests.Lost(node);
                _desk?.Control.Doubt(node);
            }

            foreach (IActorRef group in _listeners)
            {
                group.Tell(news);
            }
        }
    }

    private void TellReplicas(object message)
    {
        foreach (IActorRef replica in _homes.All.Values.Select(replica => replica.Actor).OfType<IActorRef>())
        {
            replica.Tell(message);
        }
    }

    /// <summary>Whether the sender's system is that of the node that the message names: remoting proves who the system is, as far as it is configured to.</summary>
    private bool IsFrom(NodeId node) => _roster.Find(Sender.Path.Address) == node;

    /// <summary>
    /// Whether a node reports from where it says to be: it is new, or has moved, and nobody else could tell. It is heard at once, for the config group may need its vote.
    /// </summary>
    private bool Meet(NodeRequest message)
    {
        bool isIntroduction = ClientRequest.TryRead(message.Request.Span, out ClientRequest request) && request.Kind == RequestKind.NodeReport;
        if (!isIntroduction || !NodeReportCodec.TryDecode(request.Operation, out NodeReport? report, out _) || report.Node != message.From || !_roster.IsAt(report.Address, Sender.Path.Address))
        {
            return false;
        }

        _log.Info("{0}: {1} is at {2} now", _settings.Node, report.Node, report.Address);
        _roster.Learn(report.Node, report.Name, report.Address);
        return true;
    }

    private void Ignore(NodeId claimed)
    {
        (NodeId, Address) stranger = (claimed, Sender.Path.Address);
        if (stranger != _stranger)
        {
            _stranger = stranger;
            _log.Warning(
                "{0}: what {1} says to be {2} is ignored, for that one is at '{3}': a node that is elsewhere must be in the settings, or report to a config group",
                _settings.Node, Sender.Path.Address, claimed, _roster.TextOf(claimed));
        }
    }

    private void Accept(NodeRequest message)
    {
        if (!ClientRequest.TryRead(message.Request.Span, out ClientRequest request))
        {
            return;
        }

        if (!_homes.IsOpen)
        {
            _roster.Refuse(Sender, request.RequestId, ResponseOutcome.Unavailable, $"{_settings.Node} has not started");
        }
        else if (request.Kind == RequestKind.ReplaceLostReplica)
        {
            _replacer.Accept(new OrderAsker(_roster, Sender, message.From, request.RequestId), request);
        }
        else if (OrderDesk.AreOfKind(request.Kind) && _desk is not null)
        {
            _desk.Accept(message, request, Sender);
        }
        else if (_homes.All.TryGetValue(message.Group, out HostedReplica? hosted) && hosted.Actor is { } replica)
        {
            replica.Forward(message);
        }
        else if (hosted is null)
        {
            _roster.Refuse(Sender, request.RequestId, ResponseOutcome.NoSuchGroup, $"{_settings.Node} holds no replica of {message.Group}");
        }
        else
        {
            _roster.Refuse(Sender, request.RequestId, ResponseOutcome.Unavailable, hosted.EndedBecause ?? "the replica is being recovered");
        }
    }

    private void Begin(BookOpened opened)
    {
        try
        {
            bool isFirst = !_homes.IsOpen;
            IReadOnlyList<HostedReplica> configured = _homes.Open(opened.Pages);
            _desk?.Start();
            if (isFirst)
            {
                _duties.Start();
                _replacer.Start();
                _ = CompleteStartAsync(_manifest.HasSnapshotStoreChanged ? [.. _homes.All.Values] : configured).PipeTo(Self);
            }
        }
        catch (PhysicsConfigurationException wrong)
        {
            Fail(wrong);
        }
    }

    private async Task CompleteStartAsync(IReadOnlyList<HostedReplica> replicas)
    {
        bool isChecked = true;
        foreach (HostedReplica replica in replicas)
        {
            try
            {
                if (await replica.SettingsConflict.Task.ConfigureAwait(false) is { } conflict)
                {
                    throw new PhysicsConfigurationException(conflict);
                }
            }
            catch (OperationCanceledException)
            {
                // The replica checks again when it returns. Until then these settings are not stored as good.
                isChecked = false;
            }
        }

        if (isChecked)
        {
            await _manifest.SaveAsync().ConfigureAwait(false);
        }

        _started.TrySetResult();
    }

    private void Fail(Exception cause)
    {
        _log.Error(cause, "{0} cannot start: {1}", _settings.Node, cause.Message);
        _started.TrySetException(cause);
    }

    private void OnEnded(ReplicaEnded ended)
    {
        if (!_homes.All.TryGetValue(ended.Group, out HostedReplica? hosted) || hosted.Actor is null || !hosted.Actor.Equals(Sender))
        {
            return;
        }

        hosted.Leave();
        if (ended.MayReturn)
        {
            _log.Warning("{0}: the replica of {1} ended and returns: {2}", _settings.Node, hosted.Plan.Name, ended.Reason);
            Timers.StartSingleTimer(ended.Group, new Return(ended.Group), _settings.RestartPause);
        }
        else
        {
            hosted.EndedBecause = ended.Reason;
            _log.Error("{0}: the replica of {1} ended: {2}", _settings.Node, hosted.Plan.Name, ended.Reason);
        }

        Context.System.EventStream.Publish(ended);
    }

    private IActorRef GroupOf(GroupId group)
    {
        if (!_groups.TryGetValue(group, out IActorRef? actor))
        {
            actor = Context.ActorOf(GroupActor.PropsOf(group, _roster, ActorRefs.Nobody), $"clients-of-{group}");
            _groups.Add(group, actor);
        }

        return actor;
    }

    private IActorRef SpaceOf(ShardMapView view)
    {
        string name = $"space-{view.Space}";
        return Context.Child(name) is { } present && !present.IsNobody() ? present : Context.ActorOf(SpaceActor.PropsOf(view, _settings.ConfigGroup, Self), name);
    }

    private void HandOverAll()
    {
        Task[] asked = [.. _homes.All.Values.Where(replica => replica is { Leads: true, Actor: not null }).Select(replica => HandOverAsync(replica.Plan.Name, replica.Actor!))];
        _ = Task.WhenAll(asked).PipeTo(Sender, success: static () => Done.Instance);
    }

    /// <summary>Nobody waits longer for a leadership that cannot be handed over: the others elect when they miss this node.</summary>
    private async Task HandOverAsync(string group, IActorRef replica)
    {
        string? trouble;
        try
        {
            NodeResponse answer = await replica.Ask<NodeResponse>(HandOver.Instance, _settings.ShutdownTimeout).ConfigureAwait(false);
            trouble = ClientResponse.TryRead(answer.Response.Span, out ClientResponse response) && response.Outcome == ResponseOutcome.Ok ? null : $"{response.Outcome}";
        }
        catch (AskTimeoutException silence)
        {
            trouble = silence.Message;
        }

        if (trouble is not null)
        {
            _log.Warning("{0}: leadership of {1} was not handed over: {2}", _settings.Node, group, trouble);
        }
    }
}
