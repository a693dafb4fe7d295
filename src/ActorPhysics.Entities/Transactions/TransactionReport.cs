using System.Diagnostics;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Keys;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Transactions;

/// <summary>
/// Tells the trace, the metrics and a caller who has waited in vain how a transaction's attempts went.
/// </summary>
internal sealed class TransactionReport(EntityCaller caller) : IDisposable
{
    private const string Unnamed = "$empty";

    private readonly long _began = caller.Clock.GetTimestamp();
    private readonly Activity? _span = EntitySpans.StartTransaction();
    private EntityCopy[] _aborted = [];
    private ByteString? _changed;
    private string? _holder;
    private int _attempts;

    public string Name { get; private set; } = Unnamed;

    /// <summary>
    /// An abort does not say which entity has changed. The next attempt shows it, since it reads another version.
    /// </summary>
    public void OnAttemptEnded(EntityTransaction attempt)
    {
        EntityCopy[] copies = attempt.Copies.All;
        Name = attempt.Name ?? Name;
        if (_attempts > 0)
        {
            ByteString? changed = FindChanged(copies);
            _changed = changed ?? _changed;
            caller.Meter?.TransactionConflicted(changed ?? _aborted.FirstOrDefault(IsOfApplication)?.Key);
            _span?.AddEvent(new ActivityEvent(
                "conflict", attempt.Began, new() { ["actorphysics.entity"] = changed?.ToStringUtf8() }));
        }

        _attempts++;
        _aborted = copies;
        if (Array.Find(copies, static copy => copy.HeldBy is not null) is { } held)
        {
            _holder = $" '{held.Key.ToStringUtf8()}' was held by the transaction '{held.HeldBy}'.";
        }
    }

    /// <summary>Adds the transaction's name, and what it has met, to the reason of a timeout.</summary>
    public string Explain(string timeout)
    {
        string awaited = Array.Find(_aborted, static copy => copy.IsAwaited) is { } copy
            ? $" It was waiting for '{copy.Key.ToStringUtf8()}'."
            : "";
        string changed = _changed is null ? "" : $" Other calls have changed '{_changed.ToStringUtf8()}'.";
        return _attempts == 0
            ? timeout
            : $"{timeout.TrimEnd()} This was attempt {_attempts} of '{Name}'.{awaited}{changed}{_holder}";
    }

    /// <param name="fault">Null if it has committed.</param>
    public void OnEnded(Exception? fault)
    {
        ReplyKind kind = fault switch
        {
            null => ReplyKind.Done,
            RefusedException or WouldChangeException or EntityException { Failure: EntityFailure.KeyReused } =>
                ReplyKind.Refused,
            _ => ReplyKind.Failed,
        };

        // A repeat that gets its stored result runs no call, and so has no name.
        if (Name != Unnamed || kind == ReplyKind.Failed)
        {
            caller.Meter?.TransactionEnded(Name, kind, caller.Clock.GetElapsedTime(_began));
        }

        _span?.DisplayName = $"transaction {Name}";
        _span?.SetTag("actorphysics.attempts", _attempts);
        if (fault is not null)
        {
            _span.Fail(fault);
        }
    }

    public void Dispose() => _span?.Dispose();

    private static bool IsOfApplication(EntityCopy copy) => !EntityEnvelope.IsInternal(copy.Key.Span);

    private ByteString? FindChanged(EntityCopy[] later) => _aborted.Where(IsOfApplication)
        .Join(later, static copy => copy.Key, static copy => copy.Key, static (then, now) => (Then: then, Now: now))
        .FirstOrDefault(static each => each is { Then.Row: { } then, Now.Row: { } now } && then.Version != now.Version)
        .Then?.Key;
}
