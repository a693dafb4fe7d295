using System.Runtime.InteropServices;
using ActorPhysics.Client.Connections;
using ActorPhysics.Client.Requests;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Dialing;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Routing;

/// <summary>
/// Looks for the node that serves a route: first where the last hint points, then at all known nodes at once, in rounds with a growing,
/// jittered pause, for as long as somebody waits. Nodes are asked who leads; of several that claim to, the newest era wins.
/// </summary>
internal sealed class LeaderSearch(ClientCore core, GroupRoute route, bool isDoubt)
{
    private const int MaxProbeFactor = 8;
    private static readonly TimeSpan LongestProbe = TimeSpan.FromSeconds(1);

    /// <summary>Rounds do not wait for a suspect node. It may only be busy, so it gets one probe at a time.</summary>
    private Dictionary<NodeLink, Task<LeaderProbe>> _lastProbes = [];

    /// <summary>There is a target that may lead still. Once it is lost, whoever leads is welcome, be it the same again.</summary>
    private bool _isDoubt = isDoubt;

    /// <summary>How many nodes answered in the last round.</summary>
    private int _answering;

    /// <summary>Grows while nodes that are alive answer probes too late.</summary>
    private int _probeFactor = 1;

    private TimeSpan ProbeTime => (core.Options.AttemptTimeout < LongestProbe ? core.Options.AttemptTimeout : LongestProbe) * _probeFactor;

    /// <summary>Runs until a node is found, nobody waits any more, or the client closes. The route is told.</summary>
    public async Task RunAsync()
    {
        // The caller holds the gate.
        core.Pacer.Searches++;
        await core.Runtime.Yield();
        try
        {
            if (EarlierLosses() is > 1 and int losses)
            {
                await PauseAsync(backoff => backoff.Pause(losses - 2)).ConfigureAwait(false);
            }

            // In rounds whose number grows with the logarithm of the outage: who waits for an election hears of its end soon after.
            MonotonicTime began = core.Now;
            int answering = 0;
            while (!await TryRoundAsync().ConfigureAwait(false))
            {
                // More nodes than before: they come back, and will soon have a leader.
                began = _answering > answering ? core.Now : began;
                answering = _answering;
                await PauseAsync(backoff => backoff.After(core.Now.Since(began))).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (core.Closing.IsCancellationRequested)
        {
            // The client closes and has ended everything that waited.
            return;
        }
        finally
        {
            lock (core.Gate)
            {
                core.Pacer.Searches--;
            }
        }
    }

    private TimeSpan PacingPause()
    {
        lock (core.Gate)
        {
            // All spaces wait for the config group.
            return route.Group == core.Options.ConfigGroup ? TimeSpan.Zero : core.Pacer.PauseAfter(route.SearchedAt, core.Now);
        }
    }

    private int EarlierLosses()
    {
        lock (core.Gate)
        {
            return route.Losses;
        }
    }

    private Task PauseAsync(Func<Backoff, TimeSpan> choose)
    {
        TimeSpan pause;
        lock (core.Gate)
        {
            pause = choose(core.Backoff);
        }

        return Task.Delay(pause, core.Options.Clock, core.Closing);
    }

    private async Task<bool> TryRoundAsync()
    {
        while (PacingPause() is { TotalMilliseconds: >= 1 } pause)
        {
            await PauseAsync(backoff => backoff.Stretch(pause)).ConfigureAwait(false);
        }

        Finding finding = route.Kind == RouteKind.Leader ? await FindLeaderAsync().ConfigureAwait(false) : await FindAnyAsync().ConfigureAwait(false);
        var completed = new List<PendingRequest>();
        bool isOver;
        lock (core.Gate)
        {
            isOver = Conclude(finding, completed);
        }

        ClientCore.Complete(completed);
        return isOver;
    }

    private bool Conclude(in Finding finding, List<PendingRequest> completed)
    {
        route.LastTrouble = finding.Trouble;
        route.SearchedAt = core.Now;
        _answering = finding.Answers;
        bool isOutrun = !_isDoubt || (finding.Target is not null && finding.Epoch < route.TargetEpoch);
        if (isOutrun && route is { Target.Connection.IsClosed: false, Parked.Count: 0 })
        {
            // A node that was lost has said meanwhile who leads.
            route.Searching = false;
            return true;
        }

        if (finding.Target is { Connection: not null } target)
        {
            route.Searching = false;
            core.Adopt(route, target, finding.Epoch);
            return true;
        }

        if (finding.NobodyHosts)
        {
            core.ParkUnanswered(route);
            while (route.Parked.Take() is { } request)
            {
                if (request.Space is not null && request.Scope.IsEmpty)
                {
                    core.Spaces.GroupGone(request);
                    continue;
                }

                if (request.IsPatient)
                {
                    core.AwaitGroup(request);
                    continue;
                }

                core.GiveUp(
                    request, UnknownCause.LaterRefusal, new RequestRefusedException(ResponseOutcome.NoSuchGroup, $"No node hosts {route.Group}."));
                completed.Add(request);
            }
        }

        if (finding.MayBeGone)
        {
            ReturnScans(completed);
        }

        if (finding.Answers == 0)
        {
            core.Fallbacks.Link();
        }

        core.DoubtOwner(route);
        _isDoubt &= route.Target is not null;

        // A doubted target is kept when nobody better is found; its requests have their deadlines. While it answers nobody the others may be electing.
        bool isOver = (route.Parked.Count == 0 && SilentTarget() is null) || core.Closing.IsCancellationRequested;
        route.Searching = !isOver;
        return isOver;
    }

    /// <summary>The read of a whole shard names no key by which it could follow a merge, so its scan must look at the map again.</summary>
    private void ReturnScans(List<PendingRequest> completed)
    {
        for (PendingRequest? request = route.Parked.First, next; request is not null; request = next)
        {
            next = request.Next;
            if (!request.Scope.IsEmpty)
            {
                core.GiveUp(request, UnknownCause.LaterRefusal, new RequestRefusedException(ResponseOutcome.NoSuchGroup, $"No node that answers hosts {route.Group}."));
                completed.Add(request);
            }
        }
    }

    private async Task<Finding> FindLeaderAsync()
    {
        var asked = new HashSet<NodeLink>();
        if (Hinted() is { } hinted && !hinted.IsSuspect && asked.Add(hinted))
        {
            LeaderProbe probe = await AskAsync(hinted).ConfigureAwait(false);
            if ((probe.Leads || probe.MayLead) && !_isDoubt)
            {
                return new Finding(hinted, probe.Epoch, string.Empty, NobodyHosts: false);
            }
        }

        return await AskAllAsync(asked).ConfigureAwait(false);
    }

    private async Task<Finding> AskAllAsync(HashSet<NodeLink> asked)
    {
        var open = new List<Task<LeaderProbe>>();
        var heard = new List<LeaderProbe>();
        LeaderEpoch doubted;
        NodeLink? silent;
        lock (core.Gate)
        {
            doubted = route.TargetEpoch;
            silent = SilentTarget();
        }

        _lastProbes = _lastProbes.Where(last => !last.Value.IsCompleted).ToDictionary();
        var unlikely = new List<Task<LeaderProbe>>();
        foreach (NodeLink link in KnownLinks())
        {
            asked.Add(link);
            Task<LeaderProbe> probe = link.IsSuspect && _lastProbes.TryGetValue(link, out Task<LeaderProbe>? earlier) ? earlier : AskAsync(link);
            open.Add(_lastProbes[link] = probe);
            if (link == silent || link.IsSuspect)
            {
                unlikely.Add(probe);
            }
        }

        LeaderProbe? best = null;
        var repeated = new List<Task<LeaderProbe>>();
        while (open.Count > 0)
        {
            if (open.TrueForAll(unlikely.Contains))
            {
                // Waiting for the silent one would keep the next round waiting, by which the others may have elected. It may host the group alone.
                return Judge(heard, best) with { NobodyHosts = false };
            }

            // Dialling a silent leader takes the whole connect timeout. Meanwhile its followers are woken, and asked again.
            Task<Task<LeaderProbe>> next = Task.WhenAny(open);
            if (best is null && heard.Exists(IsWorthRepeating) && !open.TrueForAll(repeated.Contains) && await IsLateAsync(next).ConfigureAwait(false))
            {
                WakeFollowers(heard);
                Task<LeaderProbe>[] again = [.. heard.Where(IsWorthRepeating).Select(probe => AskAsync(probe.Link))];
                heard.RemoveAll(IsWorthRepeating);
                repeated.AddRange(again);
                open.AddRange(again);
                continue;
            }

            Task<LeaderProbe> first = await next.ConfigureAwait(false);
            open.Remove(first);
            LeaderProbe probe = await first.ConfigureAwait(false);
            heard.Add(probe);
            if (probe.Leads && (best is null || probe.Epoch > best.Value.Epoch))
            {
                best = probe;
            }

            foreach (NodeLink other in probe.Others.Where(asked.Add))
            {
                open.Add(AskAsync(other));
            }

            // Whoever is doubted may itself claim to lead still: then only the leader of a newer era is believed at once.
            if (best is { } leader && (_isDoubt ? leader.Epoch > doubted : heard.TrueForAll(p => p.Epoch <= leader.Epoch)))
            {
                break;
            }
        }

        return Judge(heard, best);
    }

    /// <summary>Over a lossy transport no round waits for a silent node twice, and probes are costly.</summary>
    private static bool IsWorthRepeating(LeaderProbe probe) => probe is { Hosts: true, MayLead: false, IsLossy: false };

    private async Task<bool> IsLateAsync(Task answer)
    {
        await answer.WaitAsync(TimeLimit.ForTimer(NodeConnection.BearableSilence(core.Options.AttemptTimeout)), core.Options.Clock, core.Closing)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        core.Closing.ThrowIfCancellationRequested();
        return !answer.IsCompleted;
    }

    /// <summary>
    /// Followers of a quiescent group notice a silent leader only when its connection times out, and a status request does not wake them. A command does.
    /// It goes to each of them, since a learner or a witness would start no election.
    /// </summary>
    private void WakeFollowers(List<LeaderProbe> heard)
    {
        foreach (LeaderProbe probe in heard)
        {
            if (probe is { Follows: true, Link.Connection: { } follower })
            {
                _ = new TimeNote(core, route).SendAsync(follower);
            }
        }
    }

    /// <summary>The doubted target, if it answers nobody while somebody waits for it. Call under the gate.</summary>
    private NodeLink? SilentTarget() =>
        _isDoubt && route.Target?.Connection is { } connection && connection.SilentFor(core.Now) >= NodeConnection.BearableSilence(core.Options.AttemptTimeout) && connection.Owes(route)
            ? route.Target
            : null;

    /// <summary>Picks one of the nodes that give no status, keeping the current target. If it does not lead, its refusal names the leader.</summary>
    private LeaderProbe? Guess(List<LeaderProbe> heard)
    {
        List<LeaderProbe> candidates = heard.FindAll(probe => probe.MayLead);
        lock (core.Gate)
        {
            int current = candidates.FindIndex(probe => probe.Link == route.Target);
            return candidates.Count == 0 ? null : candidates[current >= 0 ? current : core.Random.Next(candidates.Count)];
        }
    }

    private Finding Judge(List<LeaderProbe> heard, LeaderProbe? best)
    {
        best ??= Guess(heard);
        if (best is null)
        {
            WakeFollowers(heard);
        }

        int answers = heard.Count(probe => probe.Answered);
        bool nobodyHosts = heard.Count > 0 && heard.TrueForAll(probe => probe is { Answered: true, Hosts: false });
        string trouble = string.Join(" ", heard.Where(probe => probe.Trouble.Length > 0).Select(probe => probe.Trouble).Take(5));
        if (trouble.Length == 0 && best is null)
        {
            trouble = heard.Exists(probe => probe.Follows) ? "Only followers answered." : "No node knows of a leader.";
        }

        return new Finding(best?.Link, best?.Epoch ?? default, trouble, nobodyHosts)
        { Answers = answers, MayBeGone = answers > 0 && !heard.Exists(probe => probe.Hosts) };
    }

    private async Task<Finding> FindAnyAsync()
    {
        var asked = new HashSet<NodeLink>();
        var heard = new List<LeaderProbe>();
        var next = new Queue<NodeLink>(ShuffledLinks());
        while (next.TryDequeue(out NodeLink? link))
        {
            if (!asked.Add(link))
            {
                continue;
            }

            // A fallback may not be reachable from here. If it connects, the next round finds it.
            Task<LeaderProbe> answer = AskAsync(link);
            LeaderProbe probe = link is { IsSuspect: true, Connection: null } && !answer.IsCompleted
                ? new LeaderProbe(link) : await answer.ConfigureAwait(false);
            if (probe.Hosts)
            {
                return new Finding(link, default, string.Empty, NobodyHosts: false);
            }

            heard.Add(probe);
            foreach (NodeLink other in probe.Others)
            {
                next.Enqueue(other);
            }
        }

        return Judge(heard, best: null);
    }

    /// <summary>Asks a node who leads. Never throws: trouble is an answer too.</summary>
    private async Task<LeaderProbe> AskAsync(NodeLink link)
    {
        NodeConnection? connection = null;
        MonotonicTime began = core.Now;
        try
        {
            connection = await link.ConnectAsync().ConfigureAwait(false);
            began = core.Now;
            PendingRequest request = core.Rent();
            request.Kind = RequestKind.Status;
            request.Group = route.Group;
            request.Deadline = core.Now + ProbeTime;
            Reply<ReadOnlyMemory<byte>> reply = await core.SubmitTo(connection, request).ConfigureAwait(false);
            return NodeStatus.TryRead(reply.Result.Span, out NodeStatus? status)
                ? new ProbeReader(core, route).Read(connection, status)
                : new LeaderProbe(link) { Trouble = $"{link.Address}: sent no status." };
        }
        catch (RequestRefusedException refusal) when (refusal.Outcome == ResponseOutcome.ResultTooLarge)
        {
            // A status may be too large for Akka's frame.
            return new LeaderProbe(link) { Answered = true, Hosts = true, MayLead = true, Epoch = route.NewestEpoch };
        }
        catch (Exception trouble) when (trouble is DialException or RequestException or ObjectDisposedException)
        {
            GiveUpOn(link, connection, began, trouble);
            return new LeaderProbe(link) { Trouble = trouble.Message };
        }
    }

    private void GiveUpOn(NodeLink link, NodeConnection? connection, MonotonicTime began, Exception trouble)
    {
        bool isSilent;
        lock (core.Gate)
        {
            // What a doubted node has taken would all be sent again: it is left to its requests until it has been silent for the whole patience and a probe.
            isSilent = trouble is RequestTimedOutException && connection is not null && connection.LastHeard <= began
                && (!_isDoubt || connection.SilentFor(core.Now) >= core.Options.AttemptTimeout + ProbeTime);
            if (isSilent && !_isDoubt && connection is { IsLossy: true, InFlight.Count: > 0 })
            {
                // A lossy connection is never half-open. Closing it would only discard the answers that a busy node still owes for other groups.
                (link.IsSuspect, isSilent) = (true, false);
            }

            bool isSlow = trouble is RequestTimedOutException && connection?.LastHeard > began;
            _probeFactor = Math.Min(_probeFactor + (isSlow ? 1 : 0), MaxProbeFactor);
            core.Forget(link);
        }

        if (isSilent)
        {
            // Not a word since it was asked: the connection may be half-open, and everything on it waits in vain.
            connection!.Close($"{link.Address}: silent.");
        }
    }

    private NodeLink? Hinted()
    {
        lock (core.Gate)
        {
            return route.TakeHint() is { } hint ? core.LinkTo(hint) : null;
        }
    }

    private List<NodeLink> KnownLinks()
    {
        lock (core.Gate)
        {
            return [.. core.Links];
        }
    }

    private List<NodeLink> ShuffledLinks()
    {
        lock (core.Gate)
        {
            List<NodeLink> links = [.. core.Links.Where(link => link != route.Avoided)];
            core.Random.Shuffle(CollectionsMarshal.AsSpan(links));
            if (route.Avoided is { } avoided)
            {
                links.Add(avoided);
            }

            return [.. links.OrderBy(link => link.IsSuspect)];
        }
    }

    private readonly record struct Finding(NodeLink? Target, LeaderEpoch Epoch, string Trouble, bool NobodyHosts)
    {
        public int Answers { get; init; }

        /// <summary>No node that answered hosts the group. One that is down might.</summary>
        public bool MayBeGone { get; init; }
    }
}
