using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;
using Operation = ActorPhysics.Wire.Protos.Streams.StreamRequest.OperationOneofCase;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Streams;

/// <summary>Applies the valid commands of the <c>stream</c> machine. A command whose outcome is not <c>Done</c> changes nothing.</summary>
internal sealed class StreamCommands(StreamTables tables)
{
    private readonly StreamReply _appended = Reply(StreamOutcome.Done);

    public StreamTables Tables { get; } = tables;

    public StreamTrimmer Trimmer { get; } = new(tables);

    public StreamReply Apply(in ApplyContext context, StreamRequest request)
    {
        ReadOnlySpan<byte> stream = request.Stream.Span;
        StreamHead head = Tables.HeadOf(stream);
        StreamReply reply = request.OperationCase switch
        {
            Operation.PutBlob or Operation.DeleteBlobs when request.HasBlobEpoch && request.BlobEpoch != head.Epoch => Reply(StreamOutcome.Fenced, head),
            Operation.Fence => Fence(stream, head, request.Fence, context),
            Operation.Delete => Delete(stream, head, request.Delete),
            Operation.SetRetention => SetRetention(stream, head, request.SetRetention, context.Time),
            Operation.OpenConsumer => Open(stream, head, request.OpenConsumer, context),
            Operation.Commit => Commit(stream, head, request.Commit),
            Operation.DeleteConsumer => DeleteConsumer(stream, request.DeleteConsumer),
            Operation.PutBlob => PutBlob(stream, request.PutBlob),
            Operation.DeleteBlobs => DeleteBlobs(StreamKeys.Blob(stream, request.DeleteBlobs.Span)),
            _ => throw new ArgumentException($"{request.OperationCase} is no command.", nameof(request)),
        };
        reply.TakesBlobEpoch = request.OperationCase is Operation.Fence or Operation.Delete && context.MachineVersion >= StreamRequests.BlobEpochVersion;
        return reply;
    }

    /// <summary>The reply is valid until the next command.</summary>
    public StreamReply Append(in ApplyContext context, in AppendView append)
    {
        StreamHead head = Tables.HeadOf(append.Stream);
        StreamOutcome outcome = head.Pinned && !append.Pin ? StreamOutcome.Pinned
            : append.Epoch is not null && append.Epoch != head.Epoch ? StreamOutcome.Fenced
            : append.ExpectedSequence is not null && append.ExpectedSequence != head.LastSequence ? StreamOutcome.Conflict
            : FitsAfter(append, head.LastSequence) ? StreamOutcome.Done
            : StreamOutcome.Conflict;
        if (outcome != StreamOutcome.Done)
        {
            return Reply(outcome, head);
        }

        // An append may trim a little more than it adds, so retention keeps up with any writer and no entry takes long.
        int budget = 16;
        foreach (EventView each in append)
        {
            ulong clock = Tables.Tick(context);
            Tables.Add(append.Stream, head, each with
            {
                Sequence = SequenceOf(each, head.LastSequence),
                Clock = clock,
                Group = context.Coordinate.Group.Value,
                AppendedAt = Tables.Rewind.IsAhead(clock, context.Time) ? context.Time.UnixMilliseconds : 0,
            });
            budget += StreamTables.CostOf(each.Data.Length, each.TagCount);
        }

        Tables.SaveClocks();
        head.Pinned |= append.Pin;
        TrimAndSave(append.Stream, head, context.Time, budget);
        _appended.LastSequence = head.LastSequence;
        return _appended;
    }

    private static StreamReply Reply(StreamOutcome outcome, StreamHead? head = null, bool hasMore = false) => new() { Outcome = outcome, Head = head, HasMore = hasMore };

    private static long SequenceOf(in EventView record, long last) => record.Sequence == 0 ? last + 1 : record.Sequence;

    private static bool FitsAfter(in AppendView append, long last)
    {
        foreach (EventView each in append)
        {
            long sequence = SequenceOf(each, last);
            if (sequence <= last || sequence > StreamLimits.MaxSequence)
            {
                return false;
            }

            last = sequence;
        }

        return true;
    }

    private StreamReply Fence(ReadOnlySpan<byte> stream, StreamHead head, FenceWriters fence, in ApplyContext context)
    {
        head.Epoch = NextEpoch(context);
        head.Pinned |= fence.Pin;
        TrimAndSave(stream, head, context.Time, budget: 0);
        return Reply(StreamOutcome.Done, head);
    }

    private StreamReply SetRetention(ReadOnlySpan<byte> stream, StreamHead head, RetentionPolicy policy, LogTime now)
    {
        if (head.Pinned)
        {
            return Reply(StreamOutcome.Pinned, head);
        }

        head.Retention = policy;
        TrimAndSave(stream, head, now, StreamTables.StepBudget);
        return Reply(StreamOutcome.Done, head);
    }

    private void TrimAndSave(ReadOnlySpan<byte> stream, StreamHead head, LogTime now, int budget)
    {
        head.Retention = head.Pinned ? null : head.Retention;
        Trimmer.Enforce(stream, head, now, budget);
        Tables.Save(stream, head);
    }

    private StreamReply Delete(ReadOnlySpan<byte> stream, StreamHead head, DeleteEvents delete)
    {
        if (delete.HasEpoch && delete.Epoch != head.Epoch)
        {
            return Reply(StreamOutcome.Fenced, head);
        }

        long through = Math.Min(delete.Through, head.LastSequence);
        if (through <= head.DeletedThrough)
        {
            return Reply(StreamOutcome.Done, head);
        }

        int budget = StreamTables.StepBudget;
        while (budget > 0 && Tables.OldestOf(stream, head) is { } oldest && oldest.Sequence <= through)
        {
            Tables.Delete(stream, head, oldest);
            budget -= StreamTables.CostOf(oldest.Data.Length, oldest.Tags.Count);
        }

        head.DeletedThrough = budget > 0 ? through : head.DeletedThrough;
        Tables.Save(stream, head);
        return Reply(StreamOutcome.Done, head, hasMore: head.DeletedThrough < through);
    }

    private StreamReply Open(ReadOnlySpan<byte> stream, StreamHead head, OpenConsumer open, in ApplyContext context)
    {
        long position = open.HasPosition ? open.Position : Tables.ConsumerOf(stream, open.Name)?.Position ?? (StreamTables.FirstSequence(head) - 1);
        return position > head.LastSequence
            ? Reply(StreamOutcome.PastTheEnd, head)
            : Save(stream, new ConsumerRecord { Name = open.Name, Epoch = NextEpoch(context), Position = position });
    }

    private StreamReply Commit(ReadOnlySpan<byte> stream, StreamHead head, ConsumerRecord commit)
    {
        if (Tables.ConsumerOf(stream, commit.Name) is not { } stored || stored.Epoch != commit.Epoch)
        {
            return Reply(StreamOutcome.Fenced, head);
        }

        stored.Position = Math.Max(stored.Position, commit.Position);
        return stored.Position > head.LastSequence ? Reply(StreamOutcome.PastTheEnd, head) : Save(stream, stored);
    }

    private StreamReply Save(ReadOnlySpan<byte> stream, ConsumerRecord consumer)
    {
        Tables.Store.PutOwned(StreamKeys.Consumer(stream, consumer.Name.Span), consumer.ToByteArray());
        return new StreamReply { Outcome = StreamOutcome.Done, Consumers = { consumer } };
    }

    private StreamReply DeleteConsumer(ReadOnlySpan<byte> stream, ByteString name)
    {
        StreamReply reply = Reply(StreamOutcome.Done);
        if (Tables.ConsumerOf(stream, name) is { } consumer)
        {
            Tables.Store.Delete(StreamKeys.Consumer(stream, name.Span));
            reply.Consumers.Add(consumer);
        }

        return reply;
    }

    private StreamReply PutBlob(ReadOnlySpan<byte> stream, PutBlob put)
    {
        Tables.Store.Put(StreamKeys.Blob(stream, put.Key.Span), put.Data.Span);
        return Reply(StreamOutcome.Done);
    }

    private StreamReply DeleteBlobs(byte[] prefix)
    {
        List<byte[]> keys = [];
        int budget = StreamTables.StepBudget;
        for (StoreCursor cursor = Tables.Store.Scan(prefix, StreamKeys.After(prefix)); budget > 0 && cursor.MoveNext();)
        {
            keys.Add(cursor.Key.ToArray());
            budget -= StreamTables.CostOf(cursor.Value.Length);
        }

        keys.ForEach(key => Tables.Store.Delete(key));
        return Reply(StreamOutcome.Done, hasMore: budget <= 0);
    }

    /// <summary>A counter would repeat its epochs after a consumer is deleted or a backup is restored. The clock does not.</summary>
    private long NextEpoch(in ApplyContext context)
    {
        Tables.Tick(context);
        Tables.SaveClocks();
        return (long)Tables.Clock;
    }
}
