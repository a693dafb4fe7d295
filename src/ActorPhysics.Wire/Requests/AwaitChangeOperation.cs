using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Space;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Wire.Requests;

/// <summary>Asks a leader to respond when a query's answer is no longer the known one. See docs/design/streams.md.</summary>
/// <param name="Scope">See <see cref="ReadOperation.Scope"/>.</param>
/// <param name="Digest">The <see cref="AnswerDigest"/> of the known answer.</param>
/// <param name="MinWaitMs">A change is reported no sooner than this.</param>
internal sealed record AwaitChangeOperation(byte[] Query, KeyRange? Scope, byte[] Digest, uint MinWaitMs = 0)
{
    /// <summary>After this time the leader responds with <see cref="Unchanged"/>, which shows that it is alive.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5);

    /// <summary>Any other result tells the client to read again.</summary>
    public static ReadOnlySpan<byte> Unchanged => [1];

    public static bool TryRead(ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out AwaitChangeOperation? operation)
    {
        ReadOnlySpan<byte> query = default, scope = default, digest = default;
        uint minWaitMs = 0;
        var reader = new ProtoReader(bytes);
        while (reader.Next(out int field))
        {
            switch (field)
            {
                case 1: query = reader.Bytes(); break;
                case 2: scope = reader.Bytes(); break;
                case 3: digest = reader.Bytes(); break;
                case 4: minWaitMs = reader.UInt32(); break;
                default: reader.Skip(); break;
            }
        }

        KeyRange range = default;
        bool isValid = !reader.Failed && digest.Length <= AnswerDigest.ShortBytes && (scope.IsEmpty || KeyScopeCodec.TryDecode(scope, out range));
        operation = isValid ? new AwaitChangeOperation(query.ToArray(), scope.IsEmpty ? null : range, digest.ToArray(), minWaitMs) : null;
        return isValid;
    }

    public byte[] Encode() => ProtoEncoding.ToArray<Encoder, AwaitChangeOperation>(this);

    private sealed class Encoder : IProtoEncoder<AwaitChangeOperation>
    {
        public static void Encode<TSink>(ref TSink sink, in AwaitChangeOperation message)
            where TSink : struct, IProtoSink, allows ref struct
        {
            sink.Bytes(1, message.Query);
            sink.Bytes(2, message.Scope is { } scope ? KeyScopeCodec.Encode(scope) : default);
            sink.Bytes(3, message.Digest);
            sink.UInt64(4, message.MinWaitMs);
        }
    }
}
