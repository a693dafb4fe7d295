using ActorPhysics.Client.Bft;
using ActorPhysics.Client.Connections;
using ActorPhysics.Client.Requests;
using ActorPhysics.Client.Routing;
using ActorPhysics.Client.Sessions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client;

/// <summary>Sessions of the client, and the way of a request once it is numbered.</summary>
internal sealed partial class ClientCore
{
    private Dictionary<GroupId, BftChannel> ByzantineGroups => field ??= Options.Credentials.ToDictionary(each => each.PublicKeys.Group, each => new BftChannel(this, each));

    /// <summary>The session for a group's commands; a new one when the last has expired.</summary>
    public ClientSession SessionWith(GroupId group)
    {
        if (!_sessions.TryGetValue(group, out ClientSession? session) || session.State == SessionState.Expired)
        {
            session = new ClientSession(group);
            _sessions[group] = session;
        }

        return session;
    }

    /// <summary>
    /// A group is gone from its space: what is kept for it is let go, unless something still waits for it. Commands that were numbered by its session keep the session.
    /// </summary>
    public void Retire(GroupId group)
    {
        if (_sessions.TryGetValue(group, out ClientSession? session) && session.Waiting.Count == 0)
        {
            _sessions.Remove(group);
        }

        foreach (RouteKind kind in (ReadOnlySpan<RouteKind>)[RouteKind.Leader, RouteKind.AnyReplica])
        {
            if (_routes.TryGetValue((group, kind), out GroupRoute? route) && route is { Searching: false, Parked.Count: 0, Backlog.Count: 0 })
            {
                _routes.Remove((group, kind));
            }
        }
    }

    /// <summary>
    /// The group has forgotten the session. What was sent under it may have taken effect and is refused; what never was moves to the next one.
    /// </summary>
    public void Expire(ClientSession session)
    {
        session.Expire();
        while (session.Waiting.Take() is { } waiting)
        {
            Place(waiting);
        }
    }

    /// <summary>Hands the request to its route's node, or parks it and sees to it that a node is searched for.</summary>
    public void Send(PendingRequest request)
    {
        if (request is { Attempts: 0, Session.State: SessionState.Expired, CommandKind: CommandKind.User })
        {
            // Numbered by a session that is gone, and never sent: the next session may number it anew.
            request.Sequence = default;
            Place(request);
            return;
        }

        if (ByzantineGroups.TryGetValue(request.Group, out BftChannel? channel))
        {
            channel.TrySend(request, Now);
            return;
        }

        GroupRoute route = request.Route!;
        if (route.Target?.Connection is { IsClosed: false } connection)
        {
            if (WaitsItsTurn(request) && ((route.Backlog.First ?? request) != request || !connection.HasWindowFor(route)))
            {
                request.LastTrouble = $"Earlier large requests to {connection.Link.Address} were still under way.";
                route.Backlog.Add(request);
                return;
            }

            MonotonicTime now = Now;
            if (IsUsers(request) && (connection.IsBehind || !route.Allowance.TryTake(now)) && HoldBack(request, route))
            {
                return;
            }

            if (!connection.TrySend(request, now))
            {
                Postpone(request, Options.ShortestBackoff);
            }

            return;
        }

        route.Parked.Add(request);
        StartSearch(route, isDoubt: false);
    }

    /// <summary>Sends the large requests that now have room, or parks them if the route has lost its node.</summary>
    public void SendBacklog(GroupRoute route)
    {
        while (route.Backlog.First is { } request && (route.Target?.Connection is not { IsClosed: false } connection || connection.HasWindowFor(route)))
        {
            Send(request);
        }
    }

    /// <summary>Room also comes free without an answer: when a request is given up, or takes another way.</summary>
    public void SendBacklogs()
    {
        foreach (GroupRoute route in _routes.Values.Where(route => route.Backlog.Count > 0).ToArray())
        {
            SendBacklog(route);
        }
    }

    /// <summary>
    /// Parks a request whose node has said who leads since then, if there is a connection with that one: nobody needs to search. It goes there with all others by
    /// <see cref="FollowHints"/>, when the rest of what the node said was heard.
    /// </summary>
    public bool TryAwaitHinted(PendingRequest request, GroupRoute route)
    {
        if (Hinted(route) is null)
        {
            return false;
        }

        route.Parked.Add(request);
        if (!_hinted.Contains(route))
        {
            _hinted.Add(route);
        }

        return true;
    }

    /// <summary>Retries a patient request later: its group may be about to be created.</summary>
    public void AwaitGroup(PendingRequest request)
    {
        request.LastTrouble = $"No node hosts {request.Group}.";
        Postpone(request, Options.LongestBackoff);
    }

    /// <summary>No leader was found, so the group's keys may have moved. Commands that still wait for a session with it need the new map too.</summary>
    public void DoubtOwner(GroupRoute route)
    {
        Spaces.Doubt(route.Parked);
        if (route.Target is null && _sessions.TryGetValue(route.Group, out ClientSession? session))
        {
            Spaces.Doubt(session.Waiting);
        }
    }

    public void FollowHints()
    {
        foreach (GroupRoute route in _hinted)
        {
            if (Hinted(route) is { } link)
            {
                Adopt(route, link, route.NewestEpoch);
            }
            else if (route.Target is null)
            {
                StartSearch(route, isDoubt: false);
            }
        }

        _hinted.Clear();
    }

    private NodeLink? Hinted(GroupRoute route) =>
        route is { Target: null, HintIsNews: true } && _links.TryGetValue(route.Hint!.Value, out NodeLink? link) && link.Connection is { IsClosed: false } ? link : null;

    /// <summary>The client's own requests and those that release locks never wait.</summary>
    private static bool WaitsItsTurn(PendingRequest request) =>
        request is { IsLarge: true, IsInternal: false } && (request.Kind != RequestKind.Command || request.CommandKind == CommandKind.User);

    /// <summary>Whether the request is throttled. The client's own requests, patient ones and those that release locks are always sent.</summary>
    private static bool IsUsers(PendingRequest request) =>
        request is { IsInternal: false, WaitsOutOverload: false }
        && (request.Kind == RequestKind.Read || (request.Kind == RequestKind.Command && request.CommandKind == CommandKind.User));

    /// <summary>
    /// Whether an overloaded node would not get the command anyway: it is held back before it has a number, or those that are would take the session's window from those
    /// that are sent.
    /// </summary>
    private bool IsHopeless(PendingRequest request, ClientSession session) =>
        IsUsers(request) && request.Route is { Target.Connection: { IsClosed: false } connection, Allowance: { IsLimited: true } allowance }
        && (connection.IsBehind || session is { State: SessionState.Open, HasRoom: false } || !allowance.IsThere(Now));

    /// <summary>Sends the request later, or never if its caller is still there to be told at once. False: it was tried often enough to be tried once more.</summary>
    private bool HoldBack(PendingRequest request, GroupRoute route)
    {
        if (request.OverloadRetries < Options.MaxOverloadRetries)
        {
            request.OverloadRetries++;
            Postpone(request, Backoff.Pause(request.OverloadRetries, route.Allowance.Advised));
            return true;
        }

        request.IsHeldBack = request.IsBeingSubmitted;
        return request.IsHeldBack;
    }

    private void Reroute(NodeConnection connection, GroupRoute route)
    {
        foreach (PendingRequest request in connection.UnansweredOf(route))
        {
            connection.InFlight.Remove(request);
            Send(request);
        }

        // A former leader may be silent. Its long polls time out now, and their readers go to the new one.
        for (PendingRequest? poll = route.Kind == RouteKind.Leader ? connection.LongPolls.First : null; poll is not null; poll = poll.Next)
        {
            if (poll.Group == route.Group)
            {
                poll.Deadline = Now;
                WakeBy(poll.Deadline);
            }
        }
    }
}
