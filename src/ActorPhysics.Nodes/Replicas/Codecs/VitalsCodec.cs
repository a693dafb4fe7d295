using System.Collections.Immutable;
using ActorPhysics.Core.Fitness;
using ActorPhysics.Protocol.Fitness;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;
using Protos = ActorPhysics.Wire.Protos;

namespace ActorPhysics.Nodes.Replicas.Codecs;

/// <summary>The answer to <see cref="RequestKind.ReadVitals"/>: message Vitals of client.proto.</summary>
internal static class VitalsCodec
{
    public static byte[] Encode(Vitals vitals)
    {
        var message = new Protos.Vitals { Level = (uint)vitals.Level, CannotStore = !vitals.CanStore, DeclinesLeaders = !vitals.TakesLeaders };
        foreach ((Delay delay, TimeSpan usual) in vitals.Usual)
        {
            message.UsualMs.Add((uint)delay, uint.CreateSaturating(usual.TotalMilliseconds));
        }

        return message.ToByteArray();
    }

    /// <summary>Null if the bytes are malformed.</summary>
    public static Vitals? Decode(ReadOnlySpan<byte> bytes)
    {
        if (!GeneratedMessages.TryParse(Protos.Vitals.Parser, bytes, out Protos.Vitals? message))
        {
            return null;
        }

        var usual = message.UsualMs.ToImmutableSortedDictionary(each => (Delay)each.Key, each => TimeSpan.FromMilliseconds(each.Value));
        return new Vitals((FitnessLevel)message.Level, !message.CannotStore, !message.DeclinesLeaders, usual);
    }
}
