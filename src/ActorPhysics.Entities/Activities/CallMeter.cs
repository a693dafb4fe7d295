using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Activities;

/// <summary>Measures a node's calls by type and request. Names that only a client knows share one label. Thread-safe.</summary>
internal sealed class CallMeter(Meter meter, InstrumentAdvice<double> seconds, EntityTypes types, RecentCalls recent)
{
    private const string Unknown = "$unknown";
    private const string Transaction = "transaction";
    private const int MaxTransactionNames = 200;

    private static readonly InstrumentAdvice<double> Bytes =
        new() { HistogramBucketBoundaries = [256, 1024, 4096, 16_384, 65_536, 131_072, 262_144] };

    private readonly Histogram<double> _calls = meter.CreateHistogram(
        "actorphysics.entity.call.duration", "s", "From a call's arrival until its outcome is committed or confirmed.", tags: null, seconds);

    private readonly ConcurrentDictionary<string, bool> _names = new(StringComparer.Ordinal);

    private readonly Histogram<double> _transactions = meter.CreateHistogram(
        "actorphysics.entity.transaction.duration", "s", "A whole transaction, with all its attempts and waits.",
        tags: null, seconds);

    private readonly Histogram<double> _sizes = meter.CreateHistogram(
        "actorphysics.entity.state.size", "By", "The size of an entity's state after each change.", tags: null, Bytes);

    private readonly Counter<long> _conflicts = meter.CreateCounter<long>(
        "actorphysics.entity.conflicts", "{conflict}", "Calls and transactions that ran again because another change came first.");

    public RecentCalls Recent => recent;

    /// <summary>Runs a handler of a transaction. Its attempt may yet be run again.</summary>
    public async ValueTask<(Outcome Outcome, StoredState After)> MeasureAsync(
        ByteString key, Message message, TimeProvider clock, Func<ValueTask<(Outcome Outcome, StoredState After)>> handle)
    {
        long began = clock.GetTimestamp();
        try
        {
            (Outcome outcome, StoredState after) = await handle().ConfigureAwait(false);
            Record(key, message, Transaction, ReplyKind.Done, outcome.State.Length, clock.GetElapsedTime(began));
            return (outcome, after);
        }
        catch (Exception fault)
        {
            ReplyKind kind = fault is RefusedException ? ReplyKind.Refused : ReplyKind.Failed;
            Record(key, message, Transaction, kind, stateBytes: 0, clock.GetElapsedTime(began));
            throw;
        }
    }

    public void CallConflicted(EntityCall call)
    {
        (string type, string request) = NamesOf(call.Key, call.Message);
        Conflicted(type, request);
    }

    /// <param name="key">The entity that has changed; null if the transaction has seen none.</param>
    public void TransactionConflicted(ByteString? key) =>
        Conflicted((key is null ? null : types.Find(key.Span)?.Name) ?? Unknown, $"${Transaction}");

    public void TransactionEnded(string name, ReplyKind kind, TimeSpan duration)
    {
        bool isKnown = _names.ContainsKey(name) || (_names.Count < MaxTransactionNames && _names.TryAdd(name, true));
        name = isKnown ? name : "$other";
        recent.CallEnded(key: null, $"${Transaction}", name, kind, stateBytes: 0, duration);
        _transactions.Record(duration.TotalSeconds, new("name", name), new("outcome", OutcomeOf(kind)));
    }

    /// <param name="stateBytes">0 unless the call has changed the state.</param>
    public void Record(ByteString key, Message message, string cause, ReplyKind kind, int stateBytes, TimeSpan duration)
    {
        if (kind is not (ReplyKind.Done or ReplyKind.Refused or ReplyKind.Failed))
        {
            return;
        }

        (string type, string request) = NamesOf(key, message);
        recent.CallEnded(key, type, request, kind, stateBytes, duration);
        string outcome = OutcomeOf(kind);
        _calls.Record(duration.TotalSeconds, new TagList { { "type", type }, { "request", request }, { "cause", cause }, { "outcome", outcome } });
        if (stateBytes > 0)
        {
            _sizes.Record(stateBytes, new("type", type), new("request", request));
        }
    }

    private static string OutcomeOf(ReplyKind kind) =>
        kind switch { ReplyKind.Done => "done", ReplyKind.Refused => "refused", _ => "failed" };

    private void Conflicted(string type, string request)
    {
        _conflicts.Add(1, new("type", type), new("request", request));
        recent.Conflicted(type, request);
    }

    private (string Type, string Request) NamesOf(ByteString key, Message message)
    {
        EntityType? type = types.Find(key.Span);
        string? request = message.Name switch
        {
            "" => "$expiry",
            Names.RepairMessage => Names.RepairMessage,
            string name => type?.FindHandler(name)?.Name,
        };
        return (type?.Name ?? Unknown, request ?? Unknown);
    }
}
