using System.Text.Json;
using ActorPhysics.Client;
using ActorPhysics.Wire.Machines;
using Akka.Coordination;

namespace ActorPhysics.Akka.Leases;

/// <summary>The stored state of a lease. It holds no point in time.</summary>
/// <param name="Owner">For operators.</param>
/// <param name="Holder">Identifies a <see cref="LeaseClaim"/>, since two processes may have one owner name. Null once released.</param>
/// <param name="Timeout">How long others must see this record unchanged before they may replace it.</param>
/// <param name="Write">Makes every record differ from all earlier ones.</param>
internal sealed record LeaseRecord(string Owner, Guid? Holder, long Token, TimeSpan Timeout, Guid Write);

/// <summary>A linearizable register. A call that fails may still take effect, at any later time.</summary>
internal interface ILeaseStore
{
    Task<LeaseRecord?> ReadAsync(CancellationToken cancellation);

    /// <returns>What is stored afterwards.</returns>
    Task<LeaseRecord?> CompareAndSetAsync(LeaseRecord? expected, LeaseRecord next, CancellationToken cancellation);
}

/// <summary>Keeps a lease as JSON under one key of a <c>kv</c> group.</summary>
internal sealed class KvLeaseStore(Func<Task<KvClient>> findGroup, string key, TimeSpan timeout) : ILeaseStore
{
    public KvLeaseStore(KvClient kv, string key, TimeSpan timeout)
        : this(() => Task.FromResult(kv), key, timeout)
    {
    }

    public async Task<LeaseRecord?> ReadAsync(CancellationToken cancellation)
    {
        KvClient kv = await findGroup().WaitAsync(cancellation).ConfigureAwait(false);
        return RecordIn(kv, (await kv.GetAsync(key, ReadLevel.Strong, timeout, cancellation).ConfigureAwait(false)).Result);
    }

    public async Task<LeaseRecord?> CompareAndSetAsync(LeaseRecord? expected, LeaseRecord next, CancellationToken cancellation)
    {
        KvClient kv = await findGroup().WaitAsync(cancellation).ConfigureAwait(false);
        ReadOnlyMemory<byte>? present = expected is null ? default(ReadOnlyMemory<byte>?) : Encode(expected);
        KvResult result = (await kv.CompareAndSetAsync(key, present, Encode(next), timeout, cancellation).ConfigureAwait(false)).Result;
        return result.Outcome == KvOutcome.Stored ? next : RecordIn(kv, result);
    }

    private static ReadOnlyMemory<byte> Encode(LeaseRecord record) => JsonSerializer.SerializeToUtf8Bytes(record, JsonSerializerOptions.Web);

    private LeaseRecord? RecordIn(KvClient kv, KvResult result)
    {
        if (result.Outcome is not (KvOutcome.Found or KvOutcome.NotFound or KvOutcome.Mismatch))
        {
            throw new LeaseException($"{kv.Group} answered {result.Outcome}");
        }

        return result.Value is not { } value ? null : Decode(value.Span) ?? throw new LeaseException($"the key '{key}' of {kv.Group} holds something that is not a lease");
    }

    private static LeaseRecord? Decode(ReadOnlySpan<byte> value)
    {
        try
        {
            // Compare-and-set compares bytes.
            return JsonSerializer.Deserialize<LeaseRecord>(value, JsonSerializerOptions.Web) is { } record && value.SequenceEqual(Encode(record).Span) ? record : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
