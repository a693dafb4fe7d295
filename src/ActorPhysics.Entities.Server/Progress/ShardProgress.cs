using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Progress;
using ActorPhysics.Entities.Server.Execution;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Requests;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Progress;

/// <summary>Takes a shard's reports while its replica leads, and holds the readers' requests. Used on the replica's loop.</summary>
internal sealed class ShardProgress(EntityShard shard, HostedGroup group) : ITimerTarget
{
    private const int SweptPerTurn = 128;

    private static readonly RequestRefusal Malformed = new(ResponseOutcome.BadRequest, "the request is malformed, or the group holds no entities");
    private static readonly RequestRefusal NotReady = new(ResponseOutcome.Unavailable, "the replica cannot serve progress now");
    private static readonly RequestRefusal Full = new(ResponseOutcome.Refused, "the node has the progress of too many calls");

    private readonly Dictionary<ByteString, Topic> _topics = [];
    private Queue<ByteString> _unswept = [];
    private bool _hasTimer;

    private MonotonicTime Now => group.Loop.Now;

    public RequestRefusal? Accept(in ClientRequest request, RequestToken token)
    {
        if (group.Actor!.Engine.State.Machine is not EntityMachine)
        {
            return Malformed;
        }

        if (request.Kind == RequestKind.ReportProgress)
        {
            return EntityRequests.Parse(ReportProgress.Parser, request.Operation) is { } report && IsValid(report) ? Take(report, token) : Malformed;
        }

        if (EntityRequests.Parse(FollowProgress.Parser, request.Operation) is not { } read || !ProgressReader.IsValid(read.Cursor ?? new()))
        {
            return Malformed;
        }

        var waiter = new Waiter(read, token, read is { Waits: true, Cursor: not null } ? Now + ProgressTimes.MaxWait : Now);
        return Visit(read.Key, (topic, view) =>
        {
            if (!TryAnswer(waiter, topic, view))
            {
                topic.Waiters.Add(waiter);
            }
        });
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        _unswept = _unswept.Count > 0 ? _unswept : new Queue<ByteString>(_topics.Keys);
        for (int left = SweptPerTurn; left > 0 && _unswept.TryDequeue(out ByteString? key); left--)
        {
            if (_topics.ContainsKey(key))
            {
                Sweep(key);
            }
        }

        _hasTimer = false;
        SetTimer();
    }

    private static bool IsValid(ReportProgress report) =>
        report is { Source.Lane.Span: [(byte)EntityTable.Lanes, ..], Offset: >= 0 and < long.MaxValue / 2 }
        && report.Pieces is { Length: <= ProgressReporter.BatchBytes + PieceJson.MaxBytes, Span: [] or [.., PieceJson.LineEnd] };

    private static EntityRequest ProbeOf(ByteString key) => new() { Key = key, Receipt = ProgressClient.NoReceipt };

    private static RequestRefusal? RefusalOfKey(ReplicaActor leader, ByteString key)
    {
        using var answer = new PooledBuffer(maxBytes: Array.MaxLength);
        return leader.Engine.State.Query(EntityRequests.Encode(ProbeOf(key)), scope: null, answer) switch
        {
            QueryOutcome.Answered => null,
            QueryOutcome.WrongShard => new RequestRefusal(ResponseOutcome.WrongShard, "") { Result = answer.WrittenSpan.ToArray() },
            _ => Malformed,
        };
    }

    private RequestRefusal? Take(ReportProgress report, RequestToken token)
    {
        if (shard.Runtime.ProgressBuffers.IsFull && _topics.GetValueOrDefault(report.Key)?.Progress.Knows(report.Source) != true)
        {
            return Full;
        }

        return Visit(report.Key, (topic, view) =>
        {
            ProgressAck ack = topic.Progress.Take(report, view);
            topic.Waiters.RemoveAll(waiter => TryAnswer(waiter, topic, view));
            Respond(token, ack);
        });
    }

    private void Sweep(ByteString key) => Visit(key, (topic, view) =>
    {
        if (topic.Progress.Sweep(view))
        {
            topic.Waiters.RemoveAll(waiter => TryAnswer(waiter, topic, view));
        }
        else
        {
            Drop(key, NotReady);
        }
    });

    /// <summary>A deposed leader may lack an erasure, so the page is made after a linearizable read.</summary>
    private bool TryAnswer(Waiter waiter, Topic topic, CallsView view)
    {
        if (view.Now < waiter.Until && topic.Progress.Read(waiter.Read, view).Parts.Count == 0)
        {
            return false;
        }

        shard.Ask(ProbeOf(waiter.Read.Key), answer =>
        {
            RequestRefusal? refusal = answer.IsDone
                ? Visit(waiter.Read.Key, (current, confirmed) => Respond(waiter.Token, current.Progress.Read(waiter.Read, confirmed)))
                : new RequestRefusal(answer.Outcome, answer.Detail, answer.Leader) { Result = answer.Result };
            if (refusal is not null)
            {
                Refuse(waiter.Token, refusal);
            }
        });
        return true;
    }

    /// <summary>Works on an entity's topic. If this replica cannot serve the entity, it drops the topic and returns why.</summary>
    private RequestRefusal? Visit(ByteString key, Action<Topic, CallsView> work)
    {
        RequestRefusal? refusal = group.Actor is { Role: not LineRole.Leader } follower ? ReplicaRequests.LeaderKnownTo(follower) : NotReady;

        // A new leader knows all calls and erasures once it has applied an entry of its own epoch.
        if (shard.Leader is { IsStopped: false } leader && !FirstRaise.IsLacking(leader)
            && leader.Progress.Applied.LeaderEpoch == leader.Epoch)
        {
            shard.Read(tables => refusal = RefusalOfKey(leader, key) ?? Serve(tables, leader.Epoch));
        }

        if (refusal is not null)
        {
            Drop(key, refusal);
        }

        return refusal;

        RequestRefusal? Serve(EntityTables tables, LeaderEpoch epoch)
        {
            var view = CallsView.Of(tables, key, Now, group.Node.Clock.WallTime);
            if (!_topics.TryGetValue(key, out Topic? topic) || topic.Epoch != epoch)
            {
                Drop(key, NotReady);
                topic = new Topic(new EntityProgress(shard.Runtime.ProgressBuffers, view), epoch, []);
                _topics.Add(key, topic);
                SetTimer();
            }

            work(topic, view);
            return null;
        }
    }

    private void Drop(ByteString key, RequestRefusal reason)
    {
        if (_topics.Remove(key, out Topic? topic))
        {
            topic.Progress.Release();
            topic.Waiters.ForEach(waiter => Refuse(waiter.Token, reason));
        }
    }

    private void SetTimer()
    {
        if (!_hasTimer && _topics.Count > 0)
        {
            _hasTimer = true;
            group.Loop.SetTimer(Now + (_unswept.Count > 0 ? TimeSpan.FromMilliseconds(5) : ProgressTimes.Heartbeat), this, tag: 0);
        }
    }

    private void Respond(RequestToken token, IMessage answer) =>
        shard.Runtime.Replies.SendFromAnyLoop(token, EntityRequests.Encode(answer), Now + ProgressTimes.Heartbeat);

    private void Refuse(RequestToken token, RequestRefusal refusal) =>
        group.Node.Router.Respond(token, refusal.Outcome, refusal.Detail, refusal.Leader, result: refusal.Result.Span);

    private sealed record Topic(EntityProgress Progress, LeaderEpoch Epoch, List<Waiter> Waiters);

    private sealed record Waiter(FollowProgress Read, RequestToken Token, MonotonicTime Until);
}
