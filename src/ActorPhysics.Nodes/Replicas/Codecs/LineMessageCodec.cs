using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Identity;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Certificates;
using ActorPhysics.Wire.Frames;
using ActorPhysics.Wire.Protobuf;
using Google.Protobuf;
using Protos = ActorPhysics.Wire.Protos;

namespace ActorPhysics.Nodes.Replicas.Codecs;

/// <summary>
/// Messages between replicas as frames of kind <see cref="FrameKind.LineMessages"/>. What is decoded is a claim: it becomes a message only
/// through a gateway that knows who sent the frame.
/// </summary>
internal static class LineMessageCodec
{
    private const int MessagesField = 1;

    /// <summary>Appends a message to the open frame, or to a new one when it does not fit.</summary>
    /// <exception cref="BufferLimitException">No frame can hold the message.</exception>
    public static void Write(FrameWriter frames, LineMessage message)
    {
        ArgumentNullException.ThrowIfNull(frames);
        if (ReplicationCodec.Encodes(message))
        {
            int length = ProtoSize.Of<ReplicationCodec, LineMessage>(message);
            frames.Reserve(FrameKind.LineMessages, ProtoSize.Delimited(MessagesField, length));
            ProtoEncoding.AppendCounted<ReplicationCodec, LineMessage>(frames.Output, MessagesField, message, length);
            return;
        }

        Protos.LineMessage encoded = ToMessage(message);
        int size = encoded.CalculateSize();
        int bytes = ProtoSize.Delimited(MessagesField, size);
        frames.Reserve(FrameKind.LineMessages, bytes);
        Span<byte> room = frames.Output.GetSpan(bytes)[..bytes];
        int header = bytes - size;
        var writer = new ProtoWriter(room);
        writer.Delimiter(MessagesField, size);
        encoded.WriteTo(room[header..]);
        frames.Output.Advance(bytes);
    }

    /// <summary>One message as such a frame's body, for transports that have frames of their own.</summary>
    public static byte[] ToBody(LineMessage message)
    {
        if (ReplicationCodec.Encodes(message))
        {
            byte[] whole = GC.AllocateUninitializedArray<byte>(ProtoSize.Delimited(MessagesField, ProtoSize.Of<ReplicationCodec, LineMessage>(message)));
            new ProtoWriter(whole).Message<ReplicationCodec, LineMessage>(MessagesField, message);
            return whole;
        }

        Protos.LineMessage encoded = ToMessage(message);
        int size = encoded.CalculateSize();
        byte[] body = new byte[ProtoSize.Delimited(MessagesField, size)];
        new ProtoWriter(body).Delimiter(MessagesField, size);
        encoded.WriteTo(body.AsSpan(body.Length - size));
        return body;
    }

    /// <summary>What <see cref="ToBody"/> returns, in an array of the shared pool.</summary>
    internal static ArraySegment<byte> RentBody(LineMessage message)
    {
        byte[]? generated = ReplicationCodec.Encodes(message) ? null : ToBody(message);
        int bytes = generated?.Length ?? ProtoSize.Delimited(MessagesField, ProtoSize.Of<ReplicationCodec, LineMessage>(message));
        var body = new ArraySegment<byte>(ArrayPool<byte>.Shared.Rent(bytes), 0, bytes);
        if (generated is null)
        {
            new ProtoWriter(body).Message<ReplicationCodec, LineMessage>(MessagesField, message);
        }
        else
        {
            generated.CopyTo(body.AsSpan());
        }

        return body;
    }

    /// <summary>Appends what <see cref="ToBody"/> returns.</summary>
    [Experimental("APINTERNAL")]
    public static void Append(PooledBuffer output, LineMessage message)
    {
        if (ReplicationCodec.Encodes(message))
        {
            ProtoEncoding.AppendField<ReplicationCodec, LineMessage>(output, MessagesField, message);
        }
        else
        {
            output.Write(ToBody(message));
        }
    }

    /// <summary>Passes over the next field of a frame's body. False at its end, or if it is malformed.</summary>
    /// <param name="group">The group with which the message begins; <c>default</c> if only decoding can tell.</param>
    internal static bool TrySkipMessage(ref ProtoReader body, out GroupId group)
    {
        group = default;
        if (!body.Next(out int field))
        {
            return false;
        }

        if (field == MessagesField)
        {
            ProtoReader message = body.Message();
            group = message.Next(out int first) && first == Protos.LineMessage.GroupFieldNumber ? new GroupId(message.UInt64()) : default;
        }
        else
        {
            body.Skip();
        }

        return !body.Failed;
    }

    /// <summary>Reads the messages of a frame's body.</summary>
    /// <param name="configurationsOf">The configurations of a group hosted here; messages of other groups concern nobody.</param>
    /// <returns>False when the body is malformed: close the connection.</returns>
    public static bool TryRead(
        ReadOnlySpan<byte> body, Func<GroupId, ConfigurationTrail?> configurationsOf, List<Unverified<LineMessage>> messages, [NotNullWhen(false)] out string? refusal)
    {
        ArgumentNullException.ThrowIfNull(configurationsOf);
        ArgumentNullException.ThrowIfNull(messages);
        refusal = null;
        var reader = new ProtoReader(body);
        while (refusal is null && reader.Next(out int field))
        {
            if (field == MessagesField)
            {
                refusal = Read(reader.Bytes(), configurationsOf, messages);
            }
            else
            {
                reader.Skip();
            }
        }

        refusal ??= reader.Failed ? "the frame's body holds no line messages" : null;
        return refusal is null;
    }

    /// <summary>Adds one message, unless its group does not live here, or no more: then it concerns nobody.</summary>
    /// <returns>What is wrong with it, or null.</returns>
    private static string? Read(ReadOnlySpan<byte> bytes, Func<GroupId, ConfigurationTrail?> configurationsOf, List<Unverified<LineMessage>> messages)
    {
        if (!TryReadEnvelope(bytes, out Envelope envelope, out int bodyField, out ReadOnlySpan<byte> body))
        {
            return "the frame's body holds no line messages";
        }

        if (configurationsOf(envelope.Group) is not { } configurations)
        {
            return null;
        }

        Protos.LineMessage? parsed = null;
        LineMessage? message = null;
        if (bodyField != 0)
        {
            message = ReplicationCodec.Read(envelope, bodyField, body);
        }
        else if (GeneratedMessages.TryParse(Protos.LineMessage.Parser, bytes, out parsed))
        {
            message = FromMessage(parsed, envelope, configurations);
        }

        if (message is null)
        {
            return $"a message of kind {parsed?.BodyCase.ToString() ?? $"{bodyField}"} for {envelope.Group} is malformed or unknown";
        }

        messages.Add(new Unverified<LineMessage>(message));
        return null;
    }

    /// <param name="bodyField">Where the body lies, if it is one of those that <see cref="ReplicationCodec"/> reads; otherwise 0.</param>
    private static bool TryReadEnvelope(ReadOnlySpan<byte> bytes, out Envelope envelope, out int bodyField, out ReadOnlySpan<byte> body)
    {
        ulong group = 0, incarnation = 0, from = 0, fromRun = 0, to = 0, epoch = 0;
        SenderStamp stamp = default;
        bodyField = 0;
        body = default;
        var reader = new ProtoReader(bytes);
        while (reader.Next(out int field))
        {
            switch (field)
            {
                case 1: group = reader.UInt64(); break;
                case 2: incarnation = reader.Fixed64(); break;
                case 3: from = reader.UInt64(); break;
                case 4: fromRun = reader.UInt64(); break;
                case 5: to = reader.UInt64(); break;
                case 6: epoch = reader.UInt64(); break;
                case SenderStampCodec.Field:
                    stamp = SenderStampCodec.Read(ref reader);
                    break;
                default:
                    if (ReplicationCodec.Reads(field))
                    {
                        bodyField = field;
                        body = reader.Bytes();
                    }
                    else
                    {
                        reader.Skip();
                    }

                    break;
            }
        }

        envelope = new Envelope(
            new GroupId(group), new GroupIncarnation(incarnation), new ReplicaId(from), new ReplicaRun(fromRun), new ReplicaId(to), new LeaderEpoch(epoch))
        {
            Stamp = stamp,
        };
        return !reader.Failed;
    }

    private static Protos.LineMessage ToMessage(LineMessage message)
    {
        Envelope envelope = message.Envelope;
        var encoded = new Protos.LineMessage
        {
            Group = envelope.Group.Value,
            Incarnation = envelope.Incarnation.Value,
            From = envelope.From.Value,
            FromRun = envelope.FromRun.Value,
            To = envelope.To.Value,
            Epoch = envelope.Epoch.Value,
            Stamp = SenderStampCodec.ToMessage(envelope.Stamp),
        };
        switch (message)
        {
            case AppendEntries append:
                encoded.AppendEntries = new Protos.AppendEntries
                {
                    Previous = EvidenceMapping.ToMessage(append.Previous),
                    Commit = EvidenceMapping.ToMessage(append.Commit),
                };
                EntryMapping.AddTo(encoded.AppendEntries.Entries, append.Entries);
                break;
            case AppendConflict conflict:
                encoded.AppendConflict = new Protos.AppendConflict
                {
                    Refused = EvidenceMapping.ToMessage(conflict.Refused),
                    Hint = EvidenceMapping.ToMessage(conflict.Hint),
                };
                break;
            default:
                EncodeElection(message, encoded);
                break;
        }

        return encoded;
    }

    private static void EncodeElection(LineMessage message, Protos.LineMessage encoded)
    {
        switch (message)
        {
            case PreVoteRequest request:
                encoded.PreVoteRequest = new Protos.PreVoteRequest
                {
                    ProspectiveEpoch = request.ProspectiveEpoch.Value,
                    Tail = EvidenceMapping.ToMessage(request.Tail),
                };
                break;
            case PreVoteAnswer answer:
                encoded.PreVoteAnswer = new Protos.PreVoteAnswer { ProspectiveEpoch = answer.ProspectiveEpoch.Value, Granted = answer.Granted };
                break;
            case VoteRequest request:
                encoded.VoteRequest = new Protos.VoteRequest
                {
                    Tail = EvidenceMapping.ToMessage(request.Tail),
                    LeadershipTransfer = request.LeadershipTransfer,
                };
                break;
            case VoteAnswer answer:
                encoded.VoteAnswer = new Protos.VoteAnswer { Granted = answer.Granted, CandidateNonce = answer.CandidateNonce };
                break;
            case EpochFenced:
                encoded.EpochFenced = new Protos.EpochFenced();
                break;
            case TransferNow order:
                encoded.TransferNow = new Protos.TransferNow { Successor = order.Successor.Value, Tail = EvidenceMapping.ToMessage(order.Tail), SuccessorNonce = order.SuccessorNonce };
                break;
            default:
                EncodeRest(message, encoded);
                break;
        }
    }

    private static void EncodeRest(LineMessage message, Protos.LineMessage encoded)
    {
        switch (message)
        {
            case ReadIndexRequest request:
                encoded.ReadIndexRequest = new Protos.ReadIndexRequest { Token = request.Token.Value };
                break;
            case ReadIndexAnswer answer:
                encoded.ReadIndexAnswer = new Protos.ReadIndexAnswer
                {
                    Token = answer.Token.Value,
                    Evidence = answer.Evidence is { } evidence ? EvidenceMapping.ToMessage(evidence) : null,
                };
                break;
            case SnapshotChunk chunk:
                encoded.SnapshotChunk = new Protos.SnapshotChunk
                {
                    Snapshot = EntryMapping.ToMessage(chunk.Snapshot),
                    OffsetBytes = chunk.OffsetBytes,
                    Content = UnsafeByteOperations.UnsafeWrap(chunk.Bytes),
                };
                break;
            case SnapshotProgress progress:
                encoded.SnapshotProgress = new Protos.SnapshotProgress
                {
                    Snapshot = EvidenceMapping.ToMessage(progress.Snapshot),
                    NextOffsetBytes = progress.NextOffsetBytes,
                };
                break;
            case SnapshotInstalled installed:
                encoded.SnapshotInstalled = new Protos.SnapshotInstalled { Snapshot = EvidenceMapping.ToMessage(installed.Snapshot) };
                break;
            case RepairRequest request:
                encoded.RepairRequest = new Protos.RepairRequest { Token = request.Token.Value };
                break;
            case RepairAnswer answer:
                encoded.RepairAnswer = new Protos.RepairAnswer { Token = answer.Token.Value, End = EvidenceMapping.ToMessage(answer.End) };
                break;
            case Quiesce quiesce:
                encoded.Quiesce = new Protos.Quiesce { End = EvidenceMapping.ToMessage(quiesce.End), Round = quiesce.Round.Value };
                break;
            case QuiesceAccepted accepted:
                encoded.QuiesceAccepted = new Protos.QuiesceAccepted { Round = accepted.Round.Value };
                break;
            case WakeUp:
                encoded.WakeUp = new Protos.WakeUp();
                break;
            case RollbackSuspected suspicion:
                encoded.RollbackSuspected = new Protos.RollbackSuspected
                {
                    Run = suspicion.Seen.Run.Value,
                    Nonce = suspicion.Seen.Nonce,
                    DurableRecord = suspicion.Seen.Durable.Value,
                    Acknowledged = EvidenceMapping.ToMessage(suspicion.Acknowledged),
                };
                break;
            case MembershipInquiry:
                encoded.MembershipInquiry = new Protos.MembershipInquiry();
                break;
            case MembershipEnded ended:
                encoded.MembershipEnded = new Protos.MembershipEnded
                {
                    Configuration = ConfigurationMapping.ToMessage(ended.Configuration),
                    Commit = EvidenceMapping.ToMessage(ended.Commit),
                };
                break;
            default:
                throw new ArgumentException($"no encoding for {message.GetType().Name}", nameof(message));
        }
    }

    private static LineMessage? FromMessage(Protos.LineMessage message, Envelope envelope, ConfigurationTrail configurations)
    {
        return message.BodyCase switch
        {
            Protos.LineMessage.BodyOneofCase.AppendConflict => new AppendConflict(
                envelope, EvidenceMapping.FromMessage(message.AppendConflict.Refused), EvidenceMapping.FromMessage(message.AppendConflict.Hint)),
            Protos.LineMessage.BodyOneofCase.PreVoteRequest => new PreVoteRequest(
                envelope, new LeaderEpoch(message.PreVoteRequest.ProspectiveEpoch), EvidenceMapping.FromMessage(message.PreVoteRequest.Tail)),
            Protos.LineMessage.BodyOneofCase.PreVoteAnswer => new PreVoteAnswer(
                envelope, new LeaderEpoch(message.PreVoteAnswer.ProspectiveEpoch), message.PreVoteAnswer.Granted),
            Protos.LineMessage.BodyOneofCase.VoteRequest => new VoteRequest(
                envelope, EvidenceMapping.FromMessage(message.VoteRequest.Tail), message.VoteRequest.LeadershipTransfer),
            Protos.LineMessage.BodyOneofCase.VoteAnswer => new VoteAnswer(envelope, message.VoteAnswer.Granted) { CandidateNonce = message.VoteAnswer.CandidateNonce },
            Protos.LineMessage.BodyOneofCase.EpochFenced => new EpochFenced(envelope),
            Protos.LineMessage.BodyOneofCase.TransferNow => new TransferNow(
                envelope, new ReplicaId(message.TransferNow.Successor), EvidenceMapping.FromMessage(message.TransferNow.Tail))
            {
                SuccessorNonce = message.TransferNow.SuccessorNonce,
            },
            Protos.LineMessage.BodyOneofCase.ReadIndexRequest => new ReadIndexRequest(envelope, new ReadIndexToken(message.ReadIndexRequest.Token)),
            Protos.LineMessage.BodyOneofCase.ReadIndexAnswer => new ReadIndexAnswer(
                envelope, new ReadIndexToken(message.ReadIndexAnswer.Token), EvidenceMapping.FromMessage(message.ReadIndexAnswer.Evidence, configurations)),
            Protos.LineMessage.BodyOneofCase.SnapshotChunk => EntryMapping.FromMessage(message.SnapshotChunk.Snapshot) is { } snapshot
                ? new SnapshotChunk(envelope, snapshot, message.SnapshotChunk.OffsetBytes, message.SnapshotChunk.Content.Memory)
                : null,
            Protos.LineMessage.BodyOneofCase.SnapshotProgress => new SnapshotProgress(
                envelope, EvidenceMapping.FromMessage(message.SnapshotProgress.Snapshot), message.SnapshotProgress.NextOffsetBytes),
            Protos.LineMessage.BodyOneofCase.SnapshotInstalled => new SnapshotInstalled(
                envelope, EvidenceMapping.FromMessage(message.SnapshotInstalled.Snapshot)),
            Protos.LineMessage.BodyOneofCase.RepairRequest => new RepairRequest(envelope, new RepairToken(message.RepairRequest.Token)),
            Protos.LineMessage.BodyOneofCase.RepairAnswer => new RepairAnswer(
                envelope, new RepairToken(message.RepairAnswer.Token), EvidenceMapping.FromMessage(message.RepairAnswer.End)),
            Protos.LineMessage.BodyOneofCase.Quiesce => new Quiesce(
                envelope, EvidenceMapping.FromMessage(message.Quiesce.End), new ReadRound(message.Quiesce.Round)),
            Protos.LineMessage.BodyOneofCase.QuiesceAccepted => new QuiesceAccepted(envelope, new ReadRound(message.QuiesceAccepted.Round)),
            Protos.LineMessage.BodyOneofCase.WakeUp => new WakeUp(envelope),
            Protos.LineMessage.BodyOneofCase.MembershipInquiry => new MembershipInquiry(envelope),
            Protos.LineMessage.BodyOneofCase.MembershipEnded => FromMessage(envelope, message.MembershipEnded),
            Protos.LineMessage.BodyOneofCase.RollbackSuspected => FromMessage(envelope, message.RollbackSuspected),
            _ => null,
        };
    }

    private static RollbackSuspected FromMessage(Envelope envelope, Protos.RollbackSuspected message) => new(
        envelope,
        new JournalMark(new ReplicaRun(message.Run), message.Nonce, new RecordNumber(message.DurableRecord)),
        EvidenceMapping.FromMessage(message.Acknowledged));

    private static MembershipEnded? FromMessage(Envelope envelope, Protos.MembershipEnded message) =>
        ConfigurationMapping.TryFromMessage(message.Configuration, out GroupConfiguration? configuration, out _)
        && EvidenceMapping.FromMessage(message.Commit) is { } commit
            ? new MembershipEnded(envelope, configuration, commit)
            : null;
}
