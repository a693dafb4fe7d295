using System.Text;

namespace ActorPhysics.Wire.Machines;

/// <summary>Where a <c>kv</c> group keeps the leases of Akka.NET.</summary>
internal static class LeaseKeys
{
    private const int MaxRecordBytes = 4096;

    private static ReadOnlySpan<byte> Prefix => "akka-lease/"u8;

    public static string Of(string lease) => Encoding.UTF8.GetString(Prefix) + lease;

    /// <summary>Whether the request renews, releases or takes over a lease that has a record already.</summary>
    public static bool ReplacesRecord(in KvRequest request) =>
        request is { Operation: KvOperation.CompareAndSet, ExpectsValue: true, Value.Length: <= MaxRecordBytes } && request.Key.StartsWith(Prefix);
}
