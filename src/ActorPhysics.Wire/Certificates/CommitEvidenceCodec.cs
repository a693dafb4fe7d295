using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Wire.Protobuf;

namespace ActorPhysics.Wire.Certificates;

/// <summary>A position as fields of certificates.proto's <c>Position</c>.</summary>
internal readonly struct PositionCodec : IProtoEncoder<LogPosition>
{
    public static void Encode<TSink>(ref TSink sink, in LogPosition message)
        where TSink : struct, IProtoSink, allows ref struct
    {
        sink.UInt64(1, message.Epoch.Value);
        sink.UInt64(2, message.Index.Value);
    }

    /// <summary>Reads the nested message that <paramref name="reader"/> stands at.</summary>
    public static LogPosition Read(ref ProtoReader reader)
    {
        ulong epoch = 0, index = 0;
        ProtoReader fields = reader.Message();
        while (fields.Next(out int field))
        {
            switch (field)
            {
                case 1: epoch = fields.UInt64(); break;
                case 2: index = fields.UInt64(); break;
                default: fields.Skip(); break;
            }
        }

        reader.Absorb(fields);
        return new LogPosition(new LeaderEpoch(epoch), new LogIndex(index));
    }
}

/// <summary>
/// Commit evidence as fields of certificates.proto's <c>CommitEvidence</c>, without protoc's code: it travels with every batch and lies behind every
/// batch in the journal.
/// </summary>
internal readonly struct CommitEvidenceCodec : IProtoEncoder<CommitEvidence>
{
    private const int AcknowledgementsField = 5;

    public static void Encode<TSink>(ref TSink sink, in CommitEvidence message)
        where TSink : struct, IProtoSink, allows ref struct
    {
        sink.Message<Scope, Scope>(1, new Scope(message.Group, message.Incarnation, message.ConfigEpoch));
        sink.Message<PositionCodec, LogPosition>(2, message.Frontier);
        sink.UInt64(3, message.Leader.Value);
        sink.UInt64(4, message.Meaning == AcknowledgementMeaning.Durable ? 1u : 0u);
        foreach (Acknowledgement acknowledgement in message.Acknowledgements)
        {
            sink.Message<AcknowledgementEncoder, Acknowledgement>(AcknowledgementsField, acknowledgement);
        }

        sink.UInt64(15, message.InSync.Bits);
    }

    /// <summary>Reads the nested message that <paramref name="reader"/> stands at. Null when it does not say of which group it is.</summary>
    public static CommitEvidence? Read(ref ProtoReader reader)
    {
        Scope? scope = null;
        LogPosition frontier = default;
        ulong leader = 0, inSync = 0;
        bool durable = false;
        ProtoReader fields = reader.Message();
        var acknowledgements = new Acknowledgement[fields.Count(AcknowledgementsField)];
        int next = 0;
        while (fields.Next(out int field))
        {
            switch (field)
            {
                case 1: scope = Scope.Read(ref fields); break;
                case 2: frontier = PositionCodec.Read(ref fields); break;
                case 3: leader = fields.UInt64(); break;
                case 4: durable = fields.Bool(); break;
                case AcknowledgementsField: acknowledgements[next++] = ReadAcknowledgement(ref fields); break;
                case 15: inSync = fields.UInt64(); break;
                default: fields.Skip(); break;
            }
        }

        reader.Absorb(fields);
        return scope is not { } said
            ? null
            : new CommitEvidence(
                said.Group, said.Incarnation, said.ConfigEpoch, frontier, new ReplicaId(leader),
                durable ? AcknowledgementMeaning.Durable : AcknowledgementMeaning.Appended,
                System.Runtime.InteropServices.ImmutableCollectionsMarshal.AsImmutableArray(acknowledgements))
            {
                InSync = new MemberSet(inSync),
            };
    }

    private static Acknowledgement ReadAcknowledgement(ref ProtoReader reader)
    {
        ulong replica = 0, epoch = 0, held = 0;
        ProtoReader fields = reader.Message();
        while (fields.Next(out int field))
        {
            switch (field)
            {
                case 1: replica = fields.UInt64(); break;
                case 2: epoch = fields.UInt64(); break;
                case 3: held = fields.UInt64(); break;
                default: fields.Skip(); break;
            }
        }

        reader.Absorb(fields);
        return new Acknowledgement(new ReplicaId(replica), new LeaderEpoch(epoch), new LogIndex(held));
    }

    private readonly record struct Scope(GroupId Group, GroupIncarnation Incarnation, ConfigEpoch ConfigEpoch) : IProtoEncoder<Scope>
    {
        public static void Encode<TSink>(ref TSink sink, in Scope message)
            where TSink : struct, IProtoSink, allows ref struct
        {
            sink.UInt64(1, message.Group.Value);
            sink.Fixed64(2, message.Incarnation.Value);
            sink.UInt64(3, message.ConfigEpoch.Value);
        }

        public static Scope Read(ref ProtoReader reader)
        {
            ulong group = 0, incarnation = 0, configEpoch = 0;
            ProtoReader fields = reader.Message();
            while (fields.Next(out int field))
            {
                switch (field)
                {
                    case 1: group = fields.UInt64(); break;
                    case 2: incarnation = fields.Fixed64(); break;
                    case 3: configEpoch = fields.UInt64(); break;
                    default: fields.Skip(); break;
                }
            }

            reader.Absorb(fields);
            return new Scope(new GroupId(group), new GroupIncarnation(incarnation), new ConfigEpoch(configEpoch));
        }
    }

    private readonly struct AcknowledgementEncoder : IProtoEncoder<Acknowledgement>
    {
        public static void Encode<TSink>(ref TSink sink, in Acknowledgement message)
            where TSink : struct, IProtoSink, allows ref struct
        {
            sink.UInt64(1, message.Replica.Value);
            sink.UInt64(2, message.Epoch.Value);
            sink.UInt64(3, message.Held.Value);
        }
    }
}
