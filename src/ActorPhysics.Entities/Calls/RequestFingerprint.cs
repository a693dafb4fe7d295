using System.Buffers;
using System.Reflection;
using System.Security.Cryptography;
using System.Text;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Calls;

/// <summary>Tells a repeat under an idempotency key from another request.</summary>
/// <param name="name">Of the request's type.</param>
internal sealed class RequestFingerprint(string idempotencyKey, string name, object request)
{
    private const int LengthBytes = 16;

    private readonly ByteString _receipt = ByteString.CopyFromUtf8("k" + Names.Require(idempotencyKey, "idempotency key"));
    private readonly ByteString _hash = HashOf(name, request);

    public static ByteString HashOf(string name, object request) =>
        HashOf(name, ValueCodec.Of(request.GetType(), JsonRole.Request).EncodeCanonically(request).Span);

    public Origin NewOrigin() => new() { Receipt = _receipt, Fingerprint = _hash };

    public bool Matches(Receipt receipt) => receipt.Fingerprint == _hash || receipt.Fingerprint == EarlierOrigin()?.Fingerprint;

    /// <summary>The origin that release 0.3.0 gave the request, whose receipt may still be kept. Null if it is no other.</summary>
    public Origin? EarlierOrigin()
    {
        var json = new ArrayBufferWriter<byte>();
        MethodInfo encode = typeof(RequestFingerprint).GetMethod(nameof(EncodeAsEarlier), BindingFlags.NonPublic | BindingFlags.Static)!;
        bool isWritten = RoundTrip.Attempt(() => encode.MakeGenericMethod(request.GetType()).Invoke(null, [request, json])) is null;
        ByteString earlier = HashOf(name, json.WrittenSpan);
        return isWritten && earlier != _hash ? new() { Receipt = _receipt, Fingerprint = earlier } : null;
    }

    private static void EncodeAsEarlier<T>(T value, ArrayBufferWriter<byte> json) =>
        new JsonCodec<T>(PayloadOptions.ForEntities.Strict).ForRequests().Encode(value, json);

    private static ByteString HashOf(string name, ReadOnlySpan<byte> json)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData(Encoding.UTF8.GetBytes(name + "\n"));

        // A note of default values begins with a CR. It is left out, so that a repeat from a build with a new optional member is the same request.
        foreach (Range part in json.Split((byte)'\r'))
        {
            hash.AppendData(json[part].TrimStart(" \t\n"u8));
        }

        return ByteString.CopyFrom(hash.GetHashAndReset(), 0, LengthBytes);
    }
}
