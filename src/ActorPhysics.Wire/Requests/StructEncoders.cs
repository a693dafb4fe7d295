using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protobuf;

namespace ActorPhysics.Wire.Requests;

/// <summary>The public encoders that every request passes, as a struct. Generic code is shared between classes, and must look the encoder up on each call.</summary>
internal readonly struct StructEncoders : IProtoEncoder<ClientRequest>, IProtoEncoder<ClientResponse>, IProtoEncoder<CommandView>, IProtoEncoder<Coordinate>
{
    public static void Encode<TSink>(ref TSink sink, in ClientRequest message)
        where TSink : struct, IProtoSink, allows ref struct => ClientRequest.Encoder.Encode(ref sink, message);

    public static void Encode<TSink>(ref TSink sink, in ClientResponse message)
        where TSink : struct, IProtoSink, allows ref struct => ClientResponse.Encoder.Encode(ref sink, message);

    public static void Encode<TSink>(ref TSink sink, in CommandView message)
        where TSink : struct, IProtoSink, allows ref struct => CommandView.Encoder.Encode(ref sink, message);

    public static void Encode<TSink>(ref TSink sink, in Coordinate message)
        where TSink : struct, IProtoSink, allows ref struct => CoordinateEncoder.Encode(ref sink, message);
}
