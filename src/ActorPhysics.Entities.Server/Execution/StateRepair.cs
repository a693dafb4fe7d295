using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>
/// Turns an operator's put, delete or put-back into an outcome, in place of a handler. The present state may be
/// unreadable.
/// The outcome is committed like any other, so indexes, unique values and watches follow.
/// </summary>
internal sealed class StateRepair(EntityTypes types, EntityCall call, EntityMarks marks, DateTimeOffset now)
{
    private Repair Repair => call.Repair;

    /// <param name="version">Of <paramref name="before"/>.</param>
    /// <exception cref="RefusedException">The entity has another version, or the state would not be stored as it is given.</exception>
    /// <exception cref="EntityException">This build cannot read or store the state.</exception>
    public (Outcome Outcome, StoredState After) ApplyTo(StoredState before, ulong version)
    {
        // An entity of a type that this build has dropped can still be deleted.
        ByteString after = !call.Message.Json.IsEmpty ? ToStored(before.Bytes)
            : version != 0 || types.Find(call.Key.Span) is not null ? ByteString.Empty
            : throw UnknownType();

        bool isSame = JsonEscapes.AreSame(after.Span, before.Bytes.Span);
        if (Repair.Replaces is { } replacement)
        {
            return PutBack(replacement, before, after, isSame ? null : version);
        }

        // Whatever the version, so that an import can be run again. A deleted entity may still have events to erase.
        if (isSame && !Repair.Erases)
        {
            return (new Outcome { Reply = new CallReply { Json = Names.RepairUnchanged } }, before);
        }

        if (!after.IsEmpty)
        {
            RequireNotErased(version);
        }

        RequireVersion(version);
        var reply = new CallReply { Json = isSame ? Names.RepairUnchanged : Names.RepairChanged };
        if (after.IsEmpty)
        {
            var deletion = new Outcome { Reply = reply, Deleted = true, Erases = Repair.Erases };
            deletion.Events.Add(MarksOfEdit(version));
            return (deletion, new StoredState(after));
        }

        var outcome = new Outcome { Reply = reply, State = after, Events = { MarksOfEdit(version) } };
        if (types.Find(call.Key.Span) is { IsProcess: true } type)
        {
            bool hasHistory = version != 0 || marks.HasReceipts;
            outcome.Timers.Add(
                ProcessRepair.TimersAfterEdit(type, type.IdOf(call.Key), before.Bytes, after, hasHistory, now));
        }

        return (outcome, new StoredState(after, Items: before.Items));
    }

    /// <summary>Some editors save an accent as a combining character. Without ICU, <c>IsNormalized</c> misses that.</summary>
    private static bool MayBeMistyped(string id) =>
        id.Trim().Length != id.Length || id.AsSpan().ContainsAnyInRange('\u0300', '\u036f');

    private static string TextOf(ulong time) => ArchiveTime.Text(new LogTime(time));

    /// <summary>
    /// Tells the readers of events that a state has changed past its handlers. A new entity has no rows there to
    /// correct.
    /// </summary>
    private Message[] MarksOfEdit(ulong version) =>
        version == 0 || Repair.Erases
            ? []
            : [new Message { Name = EntityRequests.PutBackEvent, Json = ByteString.CopyFromUtf8("{}") }];

    /// <param name="changedVersion">The present version; null if the state stays the same.</param>
    private (Outcome Outcome, StoredState After) PutBack(
        Replacement replacement, StoredState before, ByteString after, ulong? changedVersion)
    {
        if (!Repair.IsDryRun && (marks.Member is not { } member || !Members.AwaitsReplacement(member, replacement.Id)))
        {
            return marks.Member?.Replacement?.Id == replacement.Id
                ? (new Outcome { Reply = new CallReply { Json = Names.RepairUnchanged } }, before)
                : throw new RefusedException("Another import, or 'entities thaw', has taken it from this import.");
        }

        RequireNotErased(version: 0);
        if (changedVersion is { } version)
        {
            RequireVersion(version);
        }

        var outcome = new Outcome
        {
            Reply = new CallReply { Json = Names.RepairChanged },
            Replaces = new Replacement(replacement),
        };
        outcome.Replaces.Collections.Clear();
        if (after.IsEmpty)
        {
            outcome.Deleted = true;
        }
        else
        {
            RequireFit(types.Find(call.Key.Span)!, replacement, after);
            outcome.State = after;
        }

        if (!after.IsEmpty || !before.Bytes.IsEmpty)
        {
            ByteString json = ByteString.CopyFromUtf8($$"""{"asOf":"{{TextOf(replacement.AsOf)}}"}""");
            outcome.Events.Add(new Message { Name = EntityRequests.PutBackEvent, Json = json });
        }

        return (outcome, new StoredState(after));
    }

    private void RequireFit(EntityType type, Replacement replacement, ByteString state)
    {
        foreach (CollectionEdits given in replacement.Collections)
        {
            if (type.Collections.GetValueOrDefault(given.Name)?.IsList == !given.IsList)
            {
                throw new RefusedException(
                    $"'{given.Name}' is a {(given.IsList ? "map" : "list")} in this build, and not in the line.");
            }
        }

        if (type.IsProcess)
        {
            ProcessRepair.RequireWhole(type, type.IdOf(call.Key), state);
        }
    }

    /// <summary>An entity that has begun again after its erasure can be repaired like any other.</summary>
    private void RequireNotErased(ulong version)
    {
        if (marks.Erasure is not { } erasure || Repair.RestoresErased || Repair.AfterErasure >= erasure.Clock)
        {
            return;
        }

        bool isOfNewEntity = version != 0 && (!Repair.HasForm || Repair.Version == version);
        if (!isOfNewEntity)
        {
            string reason =
                $"It was erased at {TextOf(erasure.Time)}. To bring it back all the same, pass --with-erased.";
            throw new RefusedException(reason) { Kind = RefusalKind.Erased };
        }
    }

    private EntityException UnknownType() => types.Unknown($"'{call.Key.ToStringUtf8()}'");

    private void RequireVersion(ulong version)
    {
        if (Repair.HasVersion && Repair.Version != version)
        {
            string found = version == 0 ? "It does not exist, or has been deleted since that version"
                : Repair.Version == 0 ? $"It exists, with the version {version:x16}"
                : $"It has changed, and has the version {version:x16}";
            throw new RefusedException($"{found}. Name its present version, or pass --force.");
        }
    }

    private ByteString ToStored(ByteString before)
    {
        EntityType type = types.Find(call.Key.Span) ?? throw UnknownType();
        string id = Names.RequireId(type.IdOf(call.Key));

        if (before.IsEmpty && !Repair.Converts && MayBeMistyped(id))
        {
            throw new RefusedException(
                $"The id '{id}' is new, and begins or ends with a space, or has an accent as a character of its own. "
                + "Correct it, or accept that with --convert.");
        }

        var state = new GivenState(type.StateCodec, Repair.HasForm ? Repair.Form : null);
        ByteString given = state.WithTrailer(call.Message.Json, before);
        if (Repair is { Converts: true, HasForm: true })
        {
            return type.Rewrite(id, given, mayKeepNested: false);
        }

        string? problem = state.TryStore(given, before, Repair.Converts, out ByteString stored);
        return problem is null ? type.WithStamp(type.Compact(stored)) : throw new RefusedException(problem);
    }
}
