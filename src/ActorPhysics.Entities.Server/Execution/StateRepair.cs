using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>
/// Turns an operator's put or delete into an outcome, in place of a handler. The present state may be unreadable.
/// The outcome is committed like any other, so indexes, unique values and watches follow.
/// </summary>
internal sealed class StateRepair(EntityTypes types, EntityCall call, EntityMarks marks, DateTimeOffset now)
{
    private Repair Repair => call.Repair;

    private ulong ImportedAsOf => Repair.PutBack is not null ? Repair.AsOf : 0;

    /// <param name="version">Of <paramref name="before"/>.</param>
    /// <exception cref="RefusedException">The entity has another version, or the state would not be stored as it is given.</exception>
    /// <exception cref="EntityException">This build cannot read or store the state.</exception>
    public (Outcome Outcome, StoredState After) ApplyTo(StoredState before, ulong version)
    {
        if (Repair.NeedsHold && !marks.IsImportHeld)
        {
            throw new RefusedException("The import's pause has ended.") { Kind = RefusalKind.ImportPauseEnded };
        }

        if (Repair.OnlyResends)
        {
            return (Resend(version), before);
        }

        // An entity of a type that this build has dropped can still be deleted.
        ByteString after = !call.Message.Json.IsEmpty ? ToStored(before.Bytes)
            : version != 0 || types.Find(call.Key.Span) is not null ? ByteString.Empty
            : throw UnknownType();

        // Whatever the version, so that an import can be run again. A deleted entity may still have events to erase.
        bool isSame = JsonEscapes.AreSame(after.Span, before.Bytes.Span) && HasSameContents(version);
        if (isSame && !Repair.Erases)
        {
            return LeaveAlone(before);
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

        Outcome outcome = Repair.PutBack is null
            ? new Outcome { Reply = reply, State = after, Events = { MarksOfEdit(version) } }
            : PutBackOf(reply, after);
        if (types.Find(call.Key.Span) is { IsProcess: true } type)
        {
            Outcome needs = ProcessRepair.Complete(type, type.IdOf(call.Key), before.Bytes, after, Repair.PutBack, now, marks.Restores.WasPutBack);
            outcome.PutBack = needs.PutBack;
            outcome.Timers.Add(needs.Timers);
            if (outcome.PutBack is not null)
            {
                ulong asOf = Repair.AsOf > 0 ? Repair.AsOf : StepJson.TimeOf(after.Span, "stepSince"u8);
                outcome.PutBack = new PutBack(outcome.PutBack) { AsOf = Math.Max(1, asOf) };
            }
        }

        if (outcome.PutBack is not null && version != 0)
        {
            outcome.PutBack = ImportedWork.WithOwnUpgrade(outcome.PutBack, Repair.AsOf, marks.Restores);
        }

        bool keepsTimers = version != 0 && Repair.AsOf > 0 && outcome.PutBack is { ReplacesTimers: false };
        if (keepsTimers)
        {
            outcome.PutBack = new PutBack(outcome.PutBack) { KeepsTimersSince = Repair.AsOf };
        }

        // A repair that names the present version edits the present state. Any other may take a put-back back.
        bool mayTakeBack = marks.Restores.WasPutBack && !(Repair.HasVersion && version != 0);
        if (Repair.StateClock != 0 || mayTakeBack)
        {
            outcome.StateClock = Repair.StateClock;
        }

        outcome.ImportedAsOf = ImportedAsOf;
        if (marks.IsImportHeld && outcome is { ImportedAsOf: not 0, StateClock: not 0 })
        {
            outcome.PutBack = new PutBack(outcome.PutBack) { ForgetsSince = ImportedAsOf };
        }

        if (Repair is { RestoresErased: true, PutBack: null } && marks is { Erasure.IsRepeated: true, IsPutBack: false })
        {
            // A state alone also ends the wait of the entity's messages.
            (outcome.PutBack ??= new PutBack()).Token = marks.Erasure.Clock;
        }

        return (outcome, new StoredState(after, Items: Repair.PutBack is null ? before.Items : null));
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

    private Outcome Resend(ulong version)
    {
        if (types.Find(call.Key.Span) is null)
        {
            throw UnknownType();
        }

        if (version != 0 && Repair.PutBack is { Awaited.Count: > 0 })
        {
            throw new RefusedException(
                "It had been deleted at the time of the backup, and exists here. Its present state would get the answers that it awaited "
                + "then. Delete it first, or remove 'awaited' from its line.");
        }

        if (marks.Erasure is { } erasure && erasure.Time > Repair.AsOf && !Repair.RestoresErased)
        {
            throw new RefusedException($"It was erased at {TextOf(erasure.Time)}. To send its messages all the same, pass --with-erased.");
        }

        // A line without the time of a backup has nothing to send again.
        if (ImportedAsOf == 0)
        {
            return new Outcome { Reply = new CallReply { Json = Names.RepairUnchanged } };
        }

        var work = new PutBack(Repair.PutBack) { ForgetsSince = marks.IsImportHeld && version == 0 ? ImportedAsOf : 0 };
        return new Outcome { Reply = new CallReply { Json = Names.RepairChanged }, Resends = work, ImportedAsOf = ImportedAsOf };
    }

    /// <summary>An import's hold covers the entity all the same. A new version stops the transactions that have read it already.</summary>
    private (Outcome Outcome, StoredState After) LeaveAlone(StoredState before)
    {
        var reply = new CallReply { Json = Names.RepairUnchanged };
        if (!marks.IsImportHeld || ImportedAsOf == 0 || Repair is { IsDryRun: true } or { WantsPlan: true })
        {
            return (new Outcome { Reply = reply }, before);
        }

        ByteString same = ByteString.CopyFrom(before.Bytes.Span);
        return (new Outcome { Reply = reply, State = same, IsRewrite = true, ImportedAsOf = ImportedAsOf }, before with { Bytes = same });
    }

    /// <summary>
    /// Other entities may count a timer's firings, so one that has gone on is a difference unless its work may be done twice. So is a handled
    /// message, whose repeat the entity may have to pass on, one under way whose other half the import may undo, and one that only
    /// the line has had.
    /// </summary>
    private bool HasSameContents(ulong version)
    {
        if (Repair.PutBack is null or { Sent.Count: > 0 } || Repair.SameAtVersion != version || marks.HasHandledSinceBackup
            || marks is { IsImportHeld: true, HasYoungerMessages: true } or { IsLineOfDiscardedHistory: true })
        {
            return Repair.PutBack is null;
        }

        return version == 0 || Repair.AsOf == 0 || types.Find(call.Key.Span) is not { } type
            || marks.FiredSinceBackup?.All(timer => TimerDoubt.MaySkip(timer.Name, type.FindHandler(timer.Message.Name))) == true;
    }

    private Outcome PutBackOf(CallReply reply, ByteString state)
    {
        if (Repair.PutBack.IsStaged && Repair.PutBack.Token != marks.PutBackToken)
        {
            throw new RefusedException(Names.PutBackOvertaken) { Kind = RefusalKind.PutBackOvertaken };
        }

        IReadOnlyDictionary<string, CollectionType> declared = types.Find(call.Key.Span)!.Collections;
        if (Repair.PutBack.Collections.FirstOrDefault(each => declared.GetValueOrDefault(each.Name)?.IsList == !each.IsList) is { } other)
        {
            throw new RefusedException($"'{other.Name}' is a {(other.IsList ? "map" : "list")} in this build, and not in the line.");
        }

        string json = Repair.AsOf == 0 ? "{}" : $$"""{"asOf":"{{TextOf(Repair.AsOf)}}"}""";
        var mark = new Message { Name = EntityRequests.PutBackEvent, Json = ByteString.CopyFromUtf8(json) };
        return new Outcome { Reply = reply, State = state, PutBack = Repair.PutBack, Events = { mark } };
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
            throw new RefusedException($"It was erased at {TextOf(erasure.Time)}. To bring it back all the same, pass --with-erased.");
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
        if (Repair.UndoesStart)
        {
            LoadedState unstarted = type.Load(id, ByteString.Empty);
            return type.Save(id, unstarted, unstarted.Value, evenIfUnchanged: true)!;
        }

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
