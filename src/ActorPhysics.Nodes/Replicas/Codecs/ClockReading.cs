using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;
using Protos = ActorPhysics.Wire.Protos;

namespace ActorPhysics.Nodes.Replicas.Codecs;

/// <summary>The answer to <see cref="RequestKind.ReadClock"/>: message ClockReading of client.proto.</summary>
internal static class ClockReading
{
    public static byte[] Encode(LogTime reading) => new Protos.ClockReading { WallClockMs = reading.UnixMilliseconds }.ToByteArray();

    public static bool TryDecode(ReadOnlySpan<byte> bytes, out LogTime reading)
    {
        bool isOne = GeneratedMessages.TryParse(Protos.ClockReading.Parser, bytes, out Protos.ClockReading? message);
        reading = isOne ? new LogTime(message!.WallClockMs) : default;
        return isOne;
    }
}
