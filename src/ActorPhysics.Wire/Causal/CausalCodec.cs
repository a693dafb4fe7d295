using ActorPhysics.Core.Causal;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Crdts;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Causal;
using Google.Protobuf;
using Google.Protobuf.Collections;

namespace ActorPhysics.Wire.Causal;

/// <summary>Maps between the causal stepper's types and causal.proto.</summary>
internal static class CausalCodec
{
    private const int MaxSummaryLength = 100;

    public static EventId ToMessage(Dot dot) => new() { Origin = dot.Origin, Sequence = dot.Sequence };

    public static Dot FromMessage(EventId? id) => id is null ? default : new Dot(id.Origin, id.Sequence);

    public static Dot[] FromMessage(RepeatedField<EventId> ids) => ids.Count == 0 ? [] : [.. ids.Select(FromMessage)];

    public static CausalSpace ToMessage(CausalSpaceRecord space) => new()
    {
        Space = space.Space.Value,
        Name = space.Name,
        Replicas = (uint)space.Replicas,
        Version = space.Version,
        IsRestored = space.IsRestored,
        Members = { space.Members.Select(node => node.Value) },
        Leaving = { space.Leaving.Select(node => node.Value) },
    };

    public static CausalSpaceRecord FromMessage(CausalSpace space) => new(
        new SpaceId(space.Space),
        space.Name,
        (int)space.Replicas,
        space.Version,
        [.. space.Members.Select(node => new NodeId(node))],
        [.. space.Leaving.Select(node => new NodeId(node))],
        space.IsRestored);

    public static byte[] Encode(CausalSpaceRecord space) => ToMessage(space).ToByteArray();

    public static CausalSpaceRecord? DecodeSpace(ReadOnlySpan<byte> bytes) =>
        GeneratedMessages.TryParse(CausalSpace.Parser, bytes, out CausalSpace? space) ? FromMessage(space) : null;

    public static byte[] Encode(IReadOnlyList<CausalEvent> events, ulong member)
    {
        EventBatch record = ToBatch(events);
        record.Member = member;
        return record.ToByteArray();
    }

    /// <exception cref="InvalidProtocolBufferException">The record is malformed.</exception>
    public static List<CausalEvent> DecodeEvents(ReadOnlySpan<byte> record) => DecodeEvents(record, out _);

    /// <inheritdoc cref="DecodeEvents(ReadOnlySpan{byte})"/>
    public static List<CausalEvent> DecodeEvents(ReadOnlySpan<byte> record, out ulong member)
    {
        EventBatch batch = EventBatch.Parser.ParseFrom(record);
        member = batch.Member;
        return FromBatch(batch);
    }

    public static byte[] EncodeHeader(ulong member, ulong journalThrough) => new CheckpointHeader { Member = member, JournalThrough = journalThrough }.ToByteArray();

    /// <summary>Null for an empty header.</summary>
    /// <exception cref="InvalidProtocolBufferException">The header is malformed.</exception>
    public static (ulong Member, ulong JournalThrough)? DecodeHeader(ReadOnlySpan<byte> bytes) =>
        CheckpointHeader.Parser.ParseFrom(bytes) is { Member: not 0 } header ? (header.Member, header.JournalThrough) : null;

    public static byte[] Encode(CausalCheckpoint checkpoint) =>
        new Checkpoint { Image = ToImage(checkpoint.Image), Log = ToBatch(checkpoint.Log), Orphans = ToBatch(checkpoint.Orphans) }.ToByteArray();

    /// <exception cref="InvalidProtocolBufferException">The checkpoint is malformed.</exception>
    public static CausalCheckpoint DecodeCheckpoint(ReadOnlySpan<byte> bytes)
    {
        Checkpoint message = Checkpoint.Parser.ParseFrom(bytes);
        return new CausalCheckpoint(FromImage(message.Image ?? new StateImage()), FromBatch(message.Log), FromBatch(message.Orphans));
    }

    public static byte[] Encode(SyncRequest sync) => new CausalRequest
    {
        Sync = new Sync
        {
            Origin = sync.Origin,
            Membership = sync.Membership,
            KnownOrigin = sync.KnownOrigin,
            KnownCount = sync.KnownCount,
            Events = ToBatch(sync.Events),
            Part = sync.Part is null ? null : ToImage(sync.Part.Content),
            Transfer = sync.Part?.Transfer ?? 0,
            Offset = sync.Part?.Offset ?? 0,
            IsLast = sync.Part is { IsLast: true },
        },
    }.ToByteArray();

    public static SyncRequest FromMessage(Sync sync) => new(
        sync.Origin,
        sync.Membership,
        sync.KnownOrigin,
        sync.KnownCount,
        FromBatch(sync.Events),
        sync.Part is null ? null : new ImagePart(sync.Transfer, sync.Offset, sync.IsLast, FromImage(sync.Part)));

    public static byte[] Encode(SyncAck ack) => new SyncReply
    {
        Origin = ack.Origin,
        Durable = { ack.Durable.Select(ToMessage) },
        Direct = { ack.Direct },
        Transfer = ack.Transfer,
        ReceivedBytes = ack.ReceivedBytes,
    }.ToByteArray();

    public static SyncAck? DecodeAck(ReadOnlySpan<byte> bytes) => GeneratedMessages.TryParse(SyncReply.Parser, bytes, out SyncReply? ack) && ack.ReceivedBytes >= 0
        ? new SyncAck(ack.Origin, FromMessage(ack.Durable), [.. ack.Direct], ack.Transfer, ack.ReceivedBytes)
        : null;

    public static byte[] EncodeCall(ReadOnlyMemory<byte> payload, int replicas) => new CausalRequest
    {
        Call = new Call { Payload = UnsafeByteOperations.UnsafeWrap(payload), Replicas = (uint)replicas },
    }.ToByteArray();

    public static byte[] EncodeReply(byte[] result, Dot[] heads) =>
        new CallReply { Result = UnsafeByteOperations.UnsafeWrap(result), Heads = { heads.Select(ToMessage) } }
            .ToByteArray();

    public static EventSummary Summarize(CausalEvent summarized, bool isStable) => new()
    {
        Id = ToMessage(summarized.Id),
        Node = summarized.Node.Value,
        Parents = { summarized.Parents.Select(ToMessage) },
        Text = string.Concat(CrdtStore.Describe(summarized.Delta.Span).EnumerateRunes().Take(MaxSummaryLength)),
        Time = summarized.Time,
        IsStable = isStable,
    };

    private static StateImage ToImage(CausalImage image) =>
        new() { Seen = { image.Seen.Select(ToMessage) }, Heads = { image.Heads.Select(ToMessage) }, Time = image.Time, Store = UnsafeByteOperations.UnsafeWrap(image.Store) };

    private static CausalImage FromImage(StateImage image) => new(FromMessage(image.Seen), FromMessage(image.Heads), image.Time, image.Store.Memory);

    private static EventBatch ToBatch(IReadOnlyList<CausalEvent> events)
    {
        var batch = new EventBatch();
        EventRun? run = null;
        ulong time = 0;
        foreach (CausalEvent next in events)
        {
            if (run is null || next.Parents.Length > 0 || next.Id != new Dot(run.First.Origin, run.First.Sequence + (ulong)run.Deltas.Count))
            {
                batch.Runs.Add(run = new EventRun { First = ToMessage(next.Id), Node = next.Node.Value, Parents = { next.Parents.Select(ToMessage) } });
            }

            run.Deltas.Add(UnsafeByteOperations.UnsafeWrap(next.Delta));
            run.TimeSteps.Add((long)(next.Time - time));
            time = next.Time;
        }

        return batch;
    }

    private static List<CausalEvent> FromBatch(EventBatch? batch)
    {
        List<CausalEvent> events = [];
        ulong time = 0;
        foreach (EventRun run in batch?.Runs ?? [])
        {
            Dot first = FromMessage(run.First);
            for (int i = 0; i < run.Deltas.Count; i++)
            {
                time += (ulong)run.TimeSteps.ElementAtOrDefault(i);
                events.Add(new CausalEvent(first with { Sequence = first.Sequence + (ulong)i }, new NodeId(run.Node), i == 0 ? FromMessage(run.Parents) : [], time, run.Deltas[i].Memory));
            }
        }

        return events;
    }
}
