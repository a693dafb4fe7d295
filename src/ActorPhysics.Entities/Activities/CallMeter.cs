using ActorPhysics.Entities.Activities;
using ActorPhysics.Entities.Types;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Runtime;

/// <summary>
/// Gives a node's <see cref="EntityMetrics"/> and <see cref="RecentCalls"/> their labels. Names that only a client knows share one label.
/// Thread-safe.
/// </summary>
internal sealed class CallMeter(EntityMetrics metrics, EntityTypes types, RecentCalls recent)
{
    private const string Unknown = "$unknown";
    private const string Transaction = "transaction";

    public RecentCalls Recent => recent;

    /// <param name="stateBytes">0 unless the call has changed the state.</param>
    public void CallEnded(PendingCall call, ReplyKind kind, int stateBytes, TimeSpan duration)
    {
        string cause = call.Cause switch { HandlerCause.Client => "client", HandlerCause.Timer => "timer", _ => "message" };
        Record(call.Call.Key, call.Call.Message, cause, kind, stateBytes, duration);
    }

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

    public void CallConflicted(PendingCall call)
    {
        (string type, string request) = NamesOf(call.Call.Key, call.Call.Message);
        metrics.Conflicted(type, request);
        recent.Conflicted(type, request);
    }

    public void TransactionConflicted(IEnumerable<ByteString> keys)
    {
        foreach (EntityType type in keys.Select(key => types.Find(key.Span)).OfType<EntityType>().Distinct())
        {
            metrics.Conflicted(type.Name, $"${Transaction}");
            recent.Conflicted(type.Name, $"${Transaction}");
        }
    }

    private void Record(ByteString key, Message message, string cause, ReplyKind kind, int stateBytes, TimeSpan duration)
    {
        if (kind is not (ReplyKind.Done or ReplyKind.Refused or ReplyKind.Failed))
        {
            return;
        }

        (string type, string request) = NamesOf(key, message);
        recent.CallEnded(key, type, request, kind, stateBytes, duration);
        if (!metrics.IsObserved)
        {
            return;
        }

        metrics.CallEnded(type, request, cause, kind switch { ReplyKind.Done => "done", ReplyKind.Refused => "refused", _ => "failed" }, duration);
        if (stateBytes > 0)
        {
            metrics.StateChanged(type, request, stateBytes);
        }
    }

    private (string Type, string Request) NamesOf(ByteString key, Message message)
    {
        EntityType? type = types.Find(key.Span);
        string? request = message.Name switch
        {
            "" => "$expiry",
            StateRepair.MessageName => StateRepair.MessageName,
            string name => type?.FindHandler(name)?.Name,
        };
        return (type?.Name ?? Unknown, request ?? Unknown);
    }
}
