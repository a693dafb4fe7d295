using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Execution;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.Requests;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Attempts;

/// <summary>
/// Handles one batch of reports on a shard's leader: it logs the checkpoints and results, proves that it still leads, and answers from the store.
/// Used on the replica's loop.
/// </summary>
internal sealed class ReportHandler(EntityShard shard, HostedGroup group, ByteString key, Settlements reports, RequestToken token)
{
    public static RequestRefusal? Accept(EntityShard shard, HostedGroup group, EntityCall call, RequestToken token)
    {
        if (Parse(call.AttemptReports) is not { } reports || !reports.Rows.All(IsValid))
        {
            return new RequestRefusal(ResponseOutcome.BadRequest, "the reports of attempts are malformed");
        }

        new ReportHandler(shard, group, call.Key, reports, token).Log();
        return null;
    }

    private static Settlements? Parse(ByteString encoded)
    {
        try
        {
            return Settlements.Parser.ParseFrom(encoded);
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
    }

    private static bool IsValid(Settlement report) =>
        report is { Attempt: not null, Lane.Span: [(byte)EntityTable.Lanes, ..], RetryAt: <= EntityRequests.MaxTime }
        && (report.Kind is SettlementKind.Heartbeat or SettlementKind.Checkpoint || (IsEnd(report) && report.Attempt.Serial > 0));

    private static bool IsEnd(Settlement report) => report.Kind is SettlementKind.Done or SettlementKind.Retry or SettlementKind.Dead;

    private static bool IsNews(EntityTables tables, OwedItem call, Settlement report) =>
        IsEnd(report) || (report.Kind == SettlementKind.Checkpoint && LoggedAttempts.LacksCheckpoint(tables, call, report));

    private void Log()
    {
        if (shard.Read(FindNews) is not { Rows.Count: > 0 } news)
        {
            Confirm();
            return;
        }

        // No lock of a transaction, and no quota, holds back this kind of command.
        group.Local.Command(CommandKind.SettleOwed, EntityRequests.Encode(news), answer =>
        {
            if (answer.IsDone)
            {
                Confirm();
            }
            else
            {
                Respond(answer);
            }
        });
    }

    private Settlements FindNews(EntityTables tables)
    {
        var news = new Settlements();
        foreach (Settlement report in reports.Rows.Where(each => each.Kind != SettlementKind.Heartbeat && IsHere(each)))
        {
            if (FindCall(tables, report) is { } call && IsNews(tables, call, report))
            {
                // The text of a failure may hold data of an entity that was erased while the attempt ran.
                report.Reason = call.AfterErasure == 0 ? report.Reason : "";
                news.Rows.Add(report);
            }
        }

        return news;
    }

    /// <summary>A deposed leader must not keep an attempt alive. Any linearizable read rules that out, even one that meets a lock.</summary>
    private void Confirm() => shard.Ask(new EntityRequest { Key = key, Receipt = ByteString.Empty }, answer =>
    {
        if (!answer.IsDone && answer.Outcome != ResponseOutcome.KeyLocked)
        {
            Respond(answer);
        }
        else if (shard.Read(tables => new AttemptStatuses { Rows = { reports.Rows.Select(report => StatusOf(tables, report)) } }) is { } statuses)
        {
            GroupLoop.TellNode(shard.Leader!, leader => TellScheduler(leader, statuses));
            Respond(new PeerAnswer(ResponseOutcome.Ok, EntityRequests.Encode(statuses), ""));
        }
        else
        {
            Respond(PeerAnswer.Failed(ResponseOutcome.Unknown, "the replica no longer leads"));
        }
    });

    private AttemptStatus StatusOf(EntityTables tables, Settlement report)
    {
        if (!IsHere(report))
        {
            return AttemptStatus.Elsewhere;
        }

        return FindCall(tables, report) switch
        {
            null => AttemptStatus.Over,

            // The entity, or the start, has arrived after the report.
            var call when IsNews(tables, call, report) => AttemptStatus.Elsewhere,
            { Ending: Ending.None, LateSuccess: null } => AttemptStatus.Running,
            _ => AttemptStatus.Cancelled,
        };
    }

    private bool IsHere(Settlement report) => shard.Leader is { } leader && !FirstRaise.IsLacking(leader)
        && leader.Ownership?.Owns(EntityKeys.EntityOf(report.Lane.Span)) != false;

    /// <summary>Null if the attempt is over, and the report of no use.</summary>
    private OwedItem? FindCall(EntityTables tables, Settlement report) =>
        tables.Lanes.Find(report.Lane.Span)?.Head is { } call && call.Number == report.Number
        && (LoggedAttempts.IsCurrent(call, report.Attempt, shard.Leader!.Progress.Applied) || LoggedAttempts.IsLateSuccess(call, report))
            ? call
            : null;

    /// <summary>On the node loop.</summary>
    private void TellScheduler(ReplicaActor leader, AttemptStatuses statuses)
    {
        foreach ((Settlement report, AttemptStatus status) in reports.Rows.Zip(statuses.Rows).Where(each => each.Second != AttemptStatus.Elsewhere))
        {
            shard.Runtime.SchedulerOf(leader)?.Hear(report, isOver: status == AttemptStatus.Over);
        }
    }

    private void Respond(PeerAnswer answer) =>
        group.Node.Router.Respond(token, answer);
}
