using System.Diagnostics.CodeAnalysis;
using System.Text.Unicode;
using ActorPhysics.Entities.Upgrade;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;
using Operation = ActorPhysics.Wire.Protos.Entities.EntityRequest.OperationOneofCase;

namespace ActorPhysics.Entities.Formats;

/// <summary>Reads and checks the requests of the <c>entities</c> machine. Its limits decide replicated state, so they cannot shrink.</summary>
[Experimental("APINTERNAL")]
public static class EntityRequests
{
    public const string Malformed = "The payload is no request of the entities machine.";

    /// <summary>Of an id, an idempotency key or a timer's name.</summary>
    public const int MaxNameBytes = 512;

    /// <summary>Of a state, a message or a reply.</summary>
    public const int MaxValueBytes = StoredCodec.MaxValueBytes;

    /// <summary>Of all the states that the patches of one commit give.</summary>
    public const int MaxPatchedBytes = 16 * 1024 * 1024;

    public const int MaxPageRows = 1000;

    /// <summary>The end of the year 9999.</summary>
    public const ulong MaxTime = 253_402_300_800_000;

    /// <summary>The name of the event that marks a put-back.</summary>
    public const string PutBackEvent = "$put-back";

    /// <summary>Of a stored effect id.</summary>
    public const int EffectIdBytes = 48;

    /// <summary>How many entities one handler can ask for one message of answers.</summary>
    public const int MaxQuestions = 256;

    /// <summary>How many messages of one lane travel together.</summary>
    public const int MaxRunLength = 64;

    /// <summary>Of a place in an ordered index.</summary>
    public const int MaxPositionBytes = 8 * 1024;

    /// <summary>Begins the name of an ordered index. No member has such a name.</summary>
    public const char OrderedMark = '\u0002';

    private const int MaxKeyBytes = 2 * MaxNameBytes;

    private static readonly MessageParser<EntityRequest> Requests = EntityRequest.Parser.WithDiscardUnknownFields(discardUnknownFields: true);
    private static readonly MessageParser<EntityCall> Calls = EntityCall.Parser.WithDiscardUnknownFields(discardUnknownFields: true);

    public static byte[] Encode(IMessage message)
    {
        byte[] encoded = new byte[message.CalculateSize()];
        message.WriteTo(encoded.AsSpan());
        return encoded;
    }

    /// <summary>The type in a key or a prefix, without the slash.</summary>
    public static ReadOnlySpan<byte> TypeOf(ReadOnlySpan<byte> key) => key[..key.IndexOf((byte)'/')];

    internal static bool TryRead(ReadOnlySpan<byte> encoded, bool isQuery, [NotNullWhen(true)] out EntityRequest? request)
    {
        request = Parse(Requests, encoded);
        bool hasKey = EntityEnvelope.TryGetKey(encoded, out ReadOnlySpan<byte> key) && IsKey(key);
        bool hasStrayFlag = request is { Feed: null } and ({ OmitsStates: true } or { ReadsEvents: true })
            or { Close: null, CloseReason.Length: > 0 };
        return request is not null && isQuery != IsCommand(request) && !hasStrayFlag && request.OperationCase switch
        {
            Operation.Close => hasKey && request.Close is { Caller: 0, Receipt.IsEmpty: false } && IsValid(request.Close),
            Operation.Commit or Operation.Check => hasKey && IsValid(request.Commit ?? request.Check),
            Operation.Answer => hasKey && request.Answer.Message?.Answer is not null,
            Operation.Items => hasKey && request.Items is { Limit: >= 0 and <= MaxPageRows, From.Length: <= MaxNameBytes + 1 },
            Operation.Load or Operation.Receipt or Operation.PutBackStatus => hasKey,
            Operation.PendingFrom => hasKey && request.PendingFrom.Length <= MaxPositionBytes,
            Operation.PutBackStep => hasKey && IsValid(request.PutBackStep),
            Operation.EraseResult => hasKey && EntityEnvelope.IsInternal(key),
            Operation.PutBackPage => hasKey && IsValid(request.PutBackPage),
            Operation.Resend => hasKey && IsKey(request.Resend.Receiver.Span),
            Operation.GateMessage => hasKey && Enum.IsDefined(request.GateMessage.Kind) && IsValid(request.GateMessage.Ticket),
            Operation.TicketStatus => hasKey && IsValid(request.TicketStatus),
            Operation.History => hasKey && request.History is { After: >= 0 and < long.MaxValue },
            Operation.DetailsBefore => hasKey && request.DetailsBefore >= 0,
            Operation.Scan => IsValid(request.Scan)
                && (request.Key.IsEmpty
                    || request.Key.Span.SequenceEqual(EntityEnvelope.ScopeOf(request.Scan.Prefix.Span))),
            Operation.Report => request is { Key.IsEmpty: true, Report.Now: < MaxTime } && IsKey(request.Report.Prefix.Span),
            Operation.Unsettled => request.Key.IsEmpty && request.Unsettled.From.Span.SequenceCompareTo(request.Unsettled.End.Span) < 0,
            Operation.CountAt => request is { Key.IsEmpty: true, CountAt: <= MaxTime },
            Operation.Feed => request.Key.IsEmpty
                && (request.Feed!.OperationCase == StreamRequest.OperationOneofCase.ReadClock
                    || (request.Feed.ReadFeed is { } feed && IsKey(feed.Tag.Span))),
            _ => false,
        };
    }

    internal static bool IsCommand(EntityRequest request) =>
        request.OperationCase is Operation.Commit or Operation.Answer or Operation.Close or Operation.EraseResult or Operation.PutBackPage
            or Operation.GateMessage or Operation.Resend or Operation.PutBackStep;

    /// <summary>Whether a timer from an export can be put back.</summary>
    internal static bool IsValidInPutBack(TimerRow timer) =>
        timer is { Name.Length: <= MaxNameBytes, Due: <= MaxTime, PeriodMs: <= MaxTime, SetAt: <= MaxTime, FirstDue: <= MaxTime }
        and { Message: not null, Cause.Length: EffectIdBytes, DeadLetter.IsEmpty: true, FormerSetAt: 0, KeepsCause: false }
        and { IsOfClient: false, Skipped: null or { From: <= MaxTime, To: <= MaxTime } };

    internal static bool IsValidInPutBack(AwaitedWork work) =>
        work is { Id.Length: EffectIdBytes, Since: <= MaxTime, Send: { HasCancel: false, Questions.Count: 0 } } && IsValid(work.Send)
        && (work.Parts.Count == 0 || IsValidAsGather(work));

    internal static bool IsValidAsSent(AwaitedWork work) => IsValidInPutBack(work) && work is { Send.HasEntity: true, Parts.Count: 0 };

    /// <summary>The first version of the machine that can apply a valid command.</summary>
    internal static int VersionOf(EntityRequest command) =>
        OwedMarks.AreIn(command) || EntityEnvelope.HasPartition(command.Key)
            ? EntityVersions.Release07
            : ReleasedCommands.VersionOf(command);

    /// <summary>Null if the bytes are no valid call.</summary>
    internal static EntityCall? ReadCall(ReadOnlySpan<byte> encoded) =>
        Parse(Calls, encoded) is { OperationCase: not EntityCall.OperationOneofCase.None, Trial: not { Message: null } } call
        && call is { Repair: null } or { Message: not null, Repair: { Form: >= 0 and <= JsonTrailer.MaxNumber } }
        && IsKey(call.Key.Span) && IsValid(call.Origin)
        && IsValidDelivery(call)
            ? call
            : null;

    /// <summary>The size differs if a field is unknown or repeated. Ignoring a later build's field would apply half a command.</summary>
    public static T? Parse<T>(MessageParser<T> parser, ReadOnlySpan<byte> encoded)
        where T : class, IMessage<T>
    {
        try
        {
            T message = parser.ParseFrom(encoded);
            return message.CalculateSize() == encoded.Length ? message : null;
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
    }

    private static bool IsValidDelivery(EntityCall call) => call.Followers is { Rows: var followers }
        ? followers.Count < MaxRunLength && IsRun(call, followers)
        : call.Settles is not { HasEarlyAnswer: true };

    /// <summary>A run holds either the messages of one lane or the calls of one client.</summary>
    private static bool IsRun(EntityCall head, IList<EntityCall> followers) =>
        followers.All(each => each.Key == head.Key && each.Followers is null)
        && (followers.Prepend(head).All(IsMessage) || AreCallsInOrder([head, .. followers]));

    private static bool AreCallsInOrder(EntityCall[] calls) =>
        Array.TrueForAll(calls, call => IsCallOfClient(call) && call.Origin.Caller == calls[0].Origin.Caller)
        && calls.Zip(calls.Skip(1)).All(pair => pair.First.Origin.Sequence < pair.Second.Origin.Sequence);

    private static bool IsCallOfClient(EntityCall call) =>
        call is { Message: not null, Repair: null, Settles: null, WantsCertificate: false }
        && call.Origin is { Caller: not 0, TimerToken: 0 } && IsValid(call.Origin);

    private static bool IsMessage(EntityCall call) =>
        call is { Message: not null, Repair: null, Settles: not { HasEarlyAnswer: true } }
        && call.Origin is { Caller: 0, TimerToken: 0, Receipt.IsEmpty: false } && IsValid(call.Origin);

    /// <summary>An early answer is checked before the commit, as a timer is.</summary>
    private static bool MaySettle(Outcome outcome, int place) =>
        outcome is { Reply: not null, Origin: not null, Settles.Lane: { Length: <= 3 * MaxKeyBytes, Span: [(byte)'l', .. var lane] } }
        && lane.Contains((byte)0) && (place == 0 || !outcome.Settles.HasEarlyAnswer);

    private static bool IsValid(Scan scan) =>
        scan is { Limit: > 0 and <= MaxPageRows, Index.Length: <= MaxNameBytes, Value.Length: <= MaxNameBytes } && IsKey(scan.Prefix.Span)
        && scan.Keys.Count <= MaxPageRows && scan.Keys.All(key => IsKey(key.Span))
        && scan.OutdatedStamps.Count <= MaxPageRows && scan.OutdatedStamps.All(stamp => stamp.Length <= MaxNameBytes)
        && (scan.Range is null || scan is { Index: [OrderedMark, ..], Range: { From.Length: <= MaxPositionBytes, To.Length: <= MaxPositionBytes } });

    public static bool IsKey(ReadOnlySpan<byte> key) =>
        key.Length <= MaxKeyBytes && key.IndexOf((byte)'/') > 0 && !key.Contains((byte)0) && Utf8.IsValid(key);

    private static bool IsValid(Origin? origin) => origin is null or { Receipt.Length: <= MaxKeyBytes, Timer.Length: <= MaxNameBytes, SentAt: <= MaxTime };

    private static bool IsValid(Commit commit)
    {
        for (int i = 0; i < commit.Outcomes.Count; i++)
        {
            // A timer is checked before the commit, so no outcome that could cancel it may precede its own.
            Outcome outcome = commit.Outcomes[i];
            bool changesState = outcome.HasState || outcome.HasPatch || outcome.Collections.Count > 0;
            if (!IsValid(outcome) || (i > 0 && outcome.Origin?.TimerToken > 0) || (commit.Version == 0 && changesState)
                || (outcome.Replaces is not null && !IsReplacement(commit)))
            {
                return false;
            }

            bool mustBeFiring = outcome is { SkipsPeriods: true } or { MadeUpThrough: not 0 } or { AddsSkipped: true };
            if ((outcome.Settles is not null && !MaySettle(outcome, i)) || (mustBeFiring && outcome.Origin is null or { TimerToken: 0 }))
            {
                return false;
            }
        }

        return (commit.Indexes.Count == 0 || commit.Indexes.All(static member => member.Length is > 0 and <= MaxNameBytes))
            && (commit.OrderedIndexes.Count == 0
                || commit.OrderedIndexes.All(static name => name is [OrderedMark, _, ..] and { Length: <= MaxNameBytes }))
            && !commit.DroppedIndexes.Contains(StateStamp.IndexName);
    }

    private static bool IsValid(Outcome outcome) =>
        IsValid(outcome.Origin)
            && outcome is { NextDue: <= MaxTime, ImportedAsOf: <= MaxTime }
            and not ({ HasState: true, State.IsEmpty: true } or { HasPatch: true, IsRewrite: true })
        && outcome is { Steering: >= Steering.None and <= Steering.Confirm }
        && (!outcome.Erases || (outcome.ChangeCase != Outcome.ChangeOneofCase.None && outcome.ChangedTogether.All(static key => IsKey(key.Span))))
        && (outcome.Resends is null || (outcome.ImportedAsOf != 0 && IsValid(outcome.Resends)))
        && (outcome.PutBack is null || ((outcome.HasState || outcome.HasPatch) && IsValid(outcome.PutBack)))
        && (outcome.Missed is null || OwedMarks.IsValid(outcome.Missed))
        && (outcome.Events.Count == 0 || outcome.Events.All(static each => each.Name.Length > 0))
        && (outcome.Collections.Count == 0 || outcome.Collections.All(IsValid))
        && (outcome.Timers.Count == 0 || outcome.Timers.All(IsValid))
        && (outcome.Sends.Count == 0 || outcome.Sends.All(IsValid));

    /// <summary>Only the machine writes what a timer knows of dead letters, rewinds and skipped periods.</summary>
    private static bool IsValid(TimerRow timer) =>
        timer is { Name.Length: <= MaxNameBytes, Due: <= MaxTime, PeriodMs: <= MaxTime, SetAt: <= MaxTime }
        and { Cause.Length: 0 or EffectIdBytes, DeadLetter.IsEmpty: true, IsDead: false, FirstDue: 0, FormerSetAt: 0 }
        and { IsOfClient: false, Skipped: null };

    private static bool IsValid(Ticket? ticket) =>
        ticket is { Limit: > 0, Time: <= MaxTime, Lane: { Length: <= 2 * MaxKeyBytes, Span: [(byte)'l', .. var lane] } }
        && lane.IndexOf((byte)0) is > 0 and var end && IsKey(lane[..end]);

    private static bool IsValid(PutBack back) =>
        back is { AsOf: <= MaxTime, KeepsTimersSince: <= MaxTime }
        && back.Collections.All(IsValid) && back.Timers.All(IsValidInPutBack) && back.Awaited.All(IsValidInPutBack)
        && back.Sent.All(IsValidAsSent);

    private static bool IsReplacement(Commit commit) =>
        commit.Outcomes is [{ Replaces: { Id: not 0, AsOf: <= MaxTime }, Erases: false } only]
        && only.ChangeCase != Outcome.ChangeOneofCase.None;

    private static bool IsValid(PutBackStep step) => step is { Id: not 0, StepCase: not PutBackStep.StepOneofCase.None }
        && (step.Page is not { } page
            || (page.Work.Count <= MaxPageRows && (page.Items is null || IsValid(page.Items))));

    private static bool IsValidAsGather(AwaitedWork work) =>
        work is { Send: { HasEntity: true, WantsAnswer: false }, IsCancelled: false, Parts.Count: <= MaxQuestions }
        && work.Parts.All(static part => IsValidAsSent(part) && part.Send is { WantsAnswer: true } or { Message.Answer: not null })
        && work.Parts.Any(static part => part.Send.WantsAnswer);

    private static bool IsValid(PutBackPage page) =>
        page is { Token: not 0, Number: > 0 } && (page.Items is null || IsValid(page.Items))
        && page.Timers.Concat(page.StagedTimers).All(IsValidInPutBack);

    private static bool IsValid(CollectionEdits edits) => edits.Name.Length is > 0 and <= MaxNameBytes
        && edits.Items.All(static item => item.Key is { Length: > 0 and <= MaxNameBytes, Span: not [byte.MaxValue, ..] });

    private static bool IsValid(Send send) => send.HasCancel
        ? send.Cancel.Length <= MaxNameBytes
        : send is { Message: not null, Name.Length: <= MaxNameBytes, Deadline: <= MaxTime, Cause.Length: 0 or EffectIdBytes }
            and { Subject.Length: <= MaxNameBytes, Firing: null or { Timer.Length: <= MaxNameBytes, Due: <= MaxTime } }
            and ({ LimitKey: "" } or { HasDestination: true, LimitKey.Length: <= MaxNameBytes })
            and ({ OwnKey: "" } or { HasDestination: true, OwnKey.Length: <= MaxNameBytes })
            and not { HasEntity: true, WantsAnswer: true, Name.Length: > 0 }
            && (send.Destination.Length > 0 || IsKey(send.Entity.Span))
            && (send.Questions.Count == 0 || (send is { HasEntity: true, Questions.Count: <= MaxQuestions } && send.Questions.All(IsQuestion)));

    private static bool IsQuestion(Send send) =>
        send is { HasEntity: true, WantsAnswer: true, Questions.Count: 0, AfterErasure: 0 } && IsValid(send);
}
