using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Identity;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Wire.Protobuf;
using Protos = ActorPhysics.Wire.Protos;

namespace ActorPhysics.Nodes.Replicas.Codecs;

/// <summary>line.proto's <c>SenderStamp</c>. Every message has one, so it is read and written without allocating.</summary>
internal readonly struct SenderStampCodec : IProtoEncoder<SenderStamp>
{
    /// <summary>Its field in <c>LineMessage</c>.</summary>
    public const int Field = 7;

    public static void Encode<TSink>(ref TSink sink, in SenderStamp message)
        where TSink : struct, IProtoSink, allows ref struct
    {
        sink.UInt64(1, message.Nonce);
        sink.UInt64(2, message.Recovered.Value);
        sink.UInt64(3, message.Durable.Value);
        sink.Fixed64(4, message.Lineage.Id);
        sink.UInt64(5, (uint)message.Lineage.Stage);
        sink.UInt64(6, message.Settings.Machine);
        sink.UInt64(7, message.Settings.Founding);
        sink.UInt64(8, (uint)message.Host.MachineVersion);
        sink.UInt64(9, message.Host.LacksMemory ? 1u : 0u);
        sink.UInt64(10, message.Host.LacksDisk ? 1u : 0u);
        sink.UInt64(11, message.Host.SharesKeys ? 1u : 0u);
        sink.UInt64(12, message.Host.TakesEffectSalt ? 1u : 0u);
        sink.UInt64(13, message.Host.TakesControls ? 1u : 0u);
        sink.UInt64(14, message.WallClock.UnixMilliseconds);
        sink.UInt64(15, message.Host.RenewsEffectSalt ? 1u : 0u);
    }

    public static Protos.SenderStamp? ToMessage(in SenderStamp stamp) =>
        stamp.IsPresent ? Protos.SenderStamp.Parser.ParseFrom(ProtoEncoding.ToArray<SenderStampCodec, SenderStamp>(stamp)) : null;

    public static SenderStamp Read(ref ProtoReader reader)
    {
        uint nonce = 0, stage = 0, machine = 0, founding = 0;
        ulong recovered = 0, durable = 0, lineage = 0, wallClock = 0;
        HostReport host = default;
        ProtoReader fields = reader.Message();
        while (fields.Next(out int field))
        {
            switch (field)
            {
                case 1:
                    nonce = fields.UInt32();
                    break;
                case 2:
                    recovered = fields.UInt64();
                    break;
                case 3:
                    durable = fields.UInt64();
                    break;
                case 4:
                    lineage = fields.Fixed64();
                    break;
                case 5:
                    stage = fields.UInt32();
                    break;
                case 6:
                    machine = fields.UInt32();
                    break;
                case 7:
                    founding = fields.UInt32();
                    break;
                case 8:
                    host = host with { MachineVersion = (int)Math.Min(fields.UInt32(), int.MaxValue) };
                    break;
                case 9:
                    host = host with { LacksMemory = fields.Bool() };
                    break;
                case 10:
                    host = host with { LacksDisk = fields.Bool() };
                    break;
                case 11:
                    host = host with { SharesKeys = fields.Bool() };
                    break;
                case 12:
                    host = host with { TakesEffectSalt = fields.Bool() };
                    break;
                case 13:
                    host = host with { TakesControls = fields.Bool() };
                    break;
                case 14:
                    wallClock = fields.UInt64();
                    break;
                case 15:
                    host = host with { RenewsEffectSalt = fields.Bool() };
                    break;
                default:
                    fields.Skip();
                    break;
            }
        }

        reader.Absorb(fields);
        return new SenderStamp(
            nonce, new RecordNumber(recovered), new RecordNumber(durable), new Lineage(lineage, (LineageStage)stage), new SettingsHash(machine, founding))
        { Host = host, WallClock = new LogTime(wallClock) };
    }
}
