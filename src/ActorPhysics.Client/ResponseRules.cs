using System.Text;
using ActorPhysics.Client.Connections;
using ActorPhysics.Client.Overload;
using ActorPhysics.Client.Requests;
using ActorPhysics.Client.Routing;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Client.Upgrade;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Space;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Client;

/// <summary>
/// What an answer means for its request: done, failed, asked elsewhere, or asked again later. The rule that all others serve: a command is
/// sent again only under its session and sequence, and is reported as failed only when no sending of it can have taken effect.
/// Everything here runs under the gate.
/// </summary>
internal sealed class ResponseRules(ClientCore core)
{
    private const int LongestDetail = 512;

    /// <summary>Handles one response. Returns the request if it has ended; the caller completes it outside the gate.</summary>
    public PendingRequest? Take(NodeConnection connection, in ClientResponse response, ReadOnlyMemory<byte> proof)
    {
        WaitMeter.OfProcess.Hear(TimeSpan.FromMilliseconds(response.WaitMs));
        if (core.Pending.Find(response.RequestId) is not { } request || request.Connection != connection)
        {
            // A second answer, or one to an attempt that was given up.
            return null;
        }

        GroupRoute? route = request.Route;
        PendingRequest? ended = Conclude(connection, request, response, proof);
        if (route is { Backlog.Count: > 0 })
        {
            core.SendBacklog(route);
        }

        return ended;
    }

    private PendingRequest? Conclude(NodeConnection connection, PendingRequest request, in ClientResponse response, ReadOnlyMemory<byte> proof)
    {
        PendingTable.EndAttempt(request);
        request.List?.Remove(request);
        request.OpenAttempts--;
        request.CausalSession?.Observe(response);
        connection.NoteAnswer(request, response.Result.Length);
        if (response.Outcome != ResponseOutcome.Overloaded)
        {
            request.Route?.Allowance.Accepted();
        }
        else
        {
            request.Route?.Allowance.Refused(connection.LastHeard, AdvisedBy(response));
        }

        if (response.Outcome == ResponseOutcome.Ok)
        {
            if (request.Route is { } route)
            {
                route.Served();
                core.Fallbacks.OnServed(route, connection, response.Frontier.ConfigEpoch);
            }

            core.Remove(request);
            request.Succeed(ReplyOf(request, response, proof));
            return request;
        }

        request.LastTrouble = $"{connection.Link.Address}: {response.Outcome}. {Reason(response)}";
        request.PutOffBecause = response.Outcome == ResponseOutcome.Unavailable ? Reason(response) : null;
        if (Answer(connection.Link, request, response) is not { } failure)
        {
            return null;
        }

        if (failure is RequestRefusedException refusal)
        {
            (refusal.Reply, refusal.Reason) = (ReplyOf(request, response, proof), Reason(response));
        }

        End(request, failure, response.Outcome);
        return request;
    }

    private static Reply<ReadOnlyMemory<byte>> ReplyOf(PendingRequest request, in ClientResponse response, ReadOnlyMemory<byte> proof) =>
        new(response.Result.ToArray(), response.Coordinate, response.Ordinal, response.Frontier, response.Level, proof, response.KnownLagEntries)
        {
            Token = request.CausalSession?.Token,
            ProofAgeMs = response.ProofAgeMs,
            HasOpenAttempts = request is { Kind: RequestKind.Entity or RequestKind.Command, OpenAttempts: > 0 },
        };

    /// <summary>Sees to it that the request goes on, or says how it ends.</summary>
    private Exception? Answer(NodeLink from, PendingRequest request, in ClientResponse response)
    {
        switch (response.Outcome)
        {
            case ResponseOutcome.WrongShard when request.Space is not null && request.Scope.IsEmpty:
                core.Spaces.NotOwned(request, from, WrongShard.TryDecode(response.Result, out WrongShard? said) ? said : null);
                return null;
            case ResponseOutcome.NotLeader or ResponseOutcome.NoSuchGroup or ResponseOutcome.Unknown when request.Route is { } route:
                if (response.Outcome == ResponseOutcome.Unknown)
                {
                    request.OpenAttempts++;
                }

                TakeHint(route, response);
                return AskElsewhere(from, route, request);
            case ResponseOutcome.Unavailable when request.Kind == RequestKind.TransferLeadership:
                // The leader tried and says that it did not work; whether to ask again is the caller's decision.
                return RefusalOf(response.Outcome, from, response);
            case ResponseOutcome.TooStale when request.Route is { } route && request.ReadLevel.IsSnapshot && MomentRefusal.TryDecode(response.Result, out MomentRefusal refusal):
                return AskWhenMomentIsPast(route, request, refusal, response.Frontier);
            case ResponseOutcome.Unavailable or ResponseOutcome.TooStale when request.Route is { } route:
                return AskElsewhereLater(from, route, request, response);
            case ResponseOutcome.NoLease when request.Route is not null:
                return AskWithoutLease(request);
            case ResponseOutcome.SessionWindowFull when request is { Kind: RequestKind.Command, OpenAttempts: 0, Session: { } session } && request.Sequence != session.Newest:
                return AskUnderNewNumber(request);
            case ResponseOutcome.Overloaded or ResponseOutcome.SessionWindowFull when request.Route is not null:
                return AskLater(request, response);
            case ResponseOutcome.KeyLocked when request.Route is not null:
                core.LockMet();
                if (request.Route.Kind == RouteKind.AnyReplica)
                {
                    // Only this replica may still hold the lock.
                    request.Route.Lost(from);
                }

                core.Postpone(request, core.Backoff.PauseOfLock(request.Postponements));
                return null;
            case ResponseOutcome.SessionExpired:
                return EndSession(request);
            case ResponseOutcome.BadRequest when response.IsUndecodable:
                return RefusalOf(ResponseOutcome.Refused, from, response);
            case ResponseOutcome.TimedOut:
                return new RequestTimedOutException(request.LastTrouble);
            default:
                return RefusalOf(response.Outcome, from, response);
        }
    }

    private void End(PendingRequest request, Exception failure, ResponseOutcome outcome)
    {
        // The trunk itself speaks in these; any other refusal says nothing about a sending that was not answered.
        bool isFinal = outcome is ResponseOutcome.SessionExpired or ResponseOutcome.Refused or ResponseOutcome.ResultTooLarge;
        if (isFinal)
        {
            core.Remove(request);
            request.Fail(failure);
        }
        else
        {
            core.GiveUp(request, UnknownCause.LaterRefusal, failure);
        }
    }

    private RequestRefusedException? AskElsewhere(NodeLink from, GroupRoute route, PendingRequest request)
    {
        const int MostRounds = 3;
        route.Lost(from);
        if (route.Kind == RouteKind.AnyReplica && !request.IsPatient && ++request.Postponements > MostRounds * core.Links.Count())
        {
            if (request.Space is not null && request.Scope.IsEmpty)
            {
                core.Spaces.GroupGone(request);
                return null;
            }

            return new RequestRefusedException(ResponseOutcome.NoSuchGroup, $"No node that answers hosts {request.Group}.");
        }

        if (!core.TryAwaitHinted(request, route))
        {
            core.Send(request);
        }

        return null;
    }

    private RequestRefusedException? AskElsewhereLater(NodeLink from, GroupRoute route, PendingRequest request, in ClientResponse response)
    {
        route.Lost(from);
        if (response.Outcome == ResponseOutcome.TooStale)
        {
            // Some replica has applied what a causal token covers, so that read goes on until its timeout.
            request.StaleRefusal = new RequestRefusedException(ResponseOutcome.TooStale, $"{from.Address}: {Reason(response)}")
            {
                Reply = ReplyOf(request, response, default),
                Reason = Reason(response),
            };
            if (request.ReadLevel.Level != ConsistencyLevel.Causal && request.Postponements >= core.Links.Count())
            {
                return request.StaleRefusal;
            }
        }

        core.Postpone(request, core.Backoff.Pause(request.Postponements, AdvisedBy(response)));
        return null;
    }

    /// <summary>
    /// The node leads and has no lease now, for instance before its first heartbeat round. A strong read promises the same and costs a round of the quorum. Who
    /// does not want that waits for a lease.
    /// </summary>
    private RequestRefusedException? AskWithoutLease(PendingRequest request)
    {
        if (request.TriesLease || (core.Options.StrongReadWithoutLease && !request.IsPatient))
        {
            (request.ReadLevel, request.TriesLease) = (ReadLevel.Strong, false);
            core.Send(request);
        }
        else
        {
            core.Postpone(request, core.Backoff.Pause(request.Postponements));
        }

        return null;
    }

    /// <summary>A group's time moves with its log, so one that nobody writes to is asked to note the time.</summary>
    private SnapshotLostException? AskWhenMomentIsPast(GroupRoute route, PendingRequest request, MomentRefusal refusal, Coordinate frontier)
    {
        // For longer only if another group's clock is ahead, or the replica far behind: another moment is better then.
        const int MostRounds = 8;
        LogTime moment = request.ReadLevel.Moment;

        // Whoever asks only for the group's time waits for the note, since the time of an idle log says nothing.
        const int MostRoundsForNote = 200;
        bool hasWaitedEnough = moment == SnapshotRun.Unreachable
            ? (request.Postponements > 0 && !route.NotesTime) || request.Postponements >= MostRoundsForNote
            : request.Postponements >= MostRounds;
        if (refusal.Now > moment || hasWaitedEnough)
        {
            return new SnapshotLostException(moment, refusal) { Frontier = frontier };
        }

        if (!route.NotesTime)
        {
            route.NotesTime = true;
            _ = new TimeNote(core, route).SendAsync();
        }

        core.Postpone(request, core.Backoff.PauseOfLock(request.Postponements));
        return null;
    }

    private OverloadedException? AskLater(PendingRequest request, in ClientResponse response)
    {
        TimeSpan advised = AdvisedBy(response);
        if (++request.OverloadRetries > core.Options.MaxOverloadRetries && !request.WaitsOutOverload)
        {
            return new OverloadedException(request.LastTrouble, advised);
        }

        // The node advises everybody the same. Who is refused again and again must ask less often, or the refusals become the load.
        core.Postpone(request, core.Backoff.Pause(request.OverloadRetries, advised));
        return null;
    }

    /// <summary>
    /// The session keeps too many bytes of results. It cannot drop those of later commands while this number is open, so the command, which has had no effect,
    /// gives the number up. Others are being served, so this does not count as overload.
    /// </summary>
    private OverloadedException? AskUnderNewNumber(PendingRequest request)
    {
        core.Renumber(request);
        core.Postpone(request, core.Backoff.Pause(request.Postponements));
        return null;
    }

    private SessionExpiredException? EndSession(PendingRequest request)
    {
        // A session that came along with keys may be unknown to their new group and alive at its own.
        if (request.Session is { } session && session.Group == request.Group)
        {
            core.Expire(session);
        }

        if (request is { IsPatient: true, OpenAttempts: 0 })
        {
            core.Renumber(request);
            core.Place(request);
            return null;
        }

        return new SessionExpiredException(request.Group, sentMoreThanOnce: request.OpenAttempts > 0);
    }

    private static TimeSpan AdvisedBy(in ClientResponse response) => TimeSpan.FromMilliseconds(response.RetryAfterMs);

    private static void TakeHint(GroupRoute route, in ClientResponse response)
    {
        if (NodeAddress.TryParse(Text(response.LeaderAddress), out NodeAddress? address))
        {
            route.Advise(address.Value, response.LeaderEpoch);
        }
    }

    private static RequestRefusedException RefusalOf(ResponseOutcome outcome, NodeLink by, in ClientResponse answer) =>
        new(outcome, $"{by.Address}: {Reason(answer)}")
        {
            Code = answer.Code == RefusalCode.None ? UncodedRefusals.CodeOf(answer.Detail) : answer.Code,
        };

    /// <summary>A machine's refusal is part of the history, so its reason comes as the command's result.</summary>
    private static string Reason(in ClientResponse response) =>
        Text(response.Outcome is (ResponseOutcome.Refused or ResponseOutcome.ResultTooLarge) && response.Detail.IsEmpty ? response.Result : response.Detail);

    private static string Text(ReadOnlySpan<byte> utf8) =>
        utf8.IsEmpty ? string.Empty : Encoding.UTF8.GetString(utf8[..Math.Min(utf8.Length, LongestDetail)]);
}
