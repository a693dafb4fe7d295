using System.Diagnostics;
using System.Text;
using System.Threading.Tasks.Sources;
using ActorPhysics.Client.Connections;
using ActorPhysics.Client.Overload;
using ActorPhysics.Client.Routing;
using ActorPhysics.Client.Sessions;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Requests;

/// <summary>
/// A request from the moment it is accepted until its caller has taken the outcome; then the object serves the next one. Everything but
/// the completion is guarded by <see cref="ClientCore.Gate"/>. Invariant: whoever takes a request out of the <see cref="PendingTable"/>,
/// under the gate, is the only one to complete it.
/// </summary>
internal sealed class PendingRequest : IValueTaskSource<Reply<ReadOnlyMemory<byte>>>
{
    private readonly PendingRequestPool _pool;
    private readonly bool _inlineContinuations;
    private ManualResetValueTaskSourceCore<Reply<ReadOnlyMemory<byte>>> _completion;
    private Reply<ReadOnlyMemory<byte>> _reply;
    private Exception? _failure;
    private Activity? _span;
    private CallWatch? _watch;

    public PendingRequest(PendingRequestPool pool, bool inlineContinuations)
    {
        (_pool, _inlineContinuations) = (pool, inlineContinuations);
        _completion.RunContinuationsAsynchronously = !inlineContinuations;
    }

    // What is asked.
    public RequestKind Kind;
    public CommandKind CommandKind;
    public ReadLevel ReadLevel;

    /// <summary>A strong read that goes out as a lease read until a leader has no lease.</summary>
    public bool TriesLease;
    public NodeId TransferTarget;
    public StatusOperation StatusOperation;
    public GroupId Group;

    /// <summary>The caller's memory, left alone by the caller until the outcome is there.</summary>
    public ReadOnlyMemory<byte> Payload;

    /// <summary>The space whose key it names; null for a request to a group.</summary>
    public SpaceRoute? Space;

    /// <summary>The key that decides which group it belongs to; the caller's memory, as the payload.</summary>
    public ReadOnlyMemory<byte> Key;

    /// <summary>For a read of many keys, which are those of one shard: the encoded range that its group must own. It never goes to another group.</summary>
    public ReadOnlyMemory<byte> Scope;

    /// <summary>The nonce of an open command.</summary>
    public SessionNonce Nonce;

    /// <summary>The session that makes the command apply once; null for everything else.</summary>
    public ClientSession? Session;
    public CommandSequence Sequence;

    /// <summary>See <see cref="ClientRequest.TraceParent"/>.</summary>
    public byte[]? TraceParent;

    /// <summary>Supplies the request's causal token and takes the reply's; null outside a causal session.</summary>
    public CausalSession? CausalSession;

    // How long.
    public MonotonicTime Deadline;
    public CancellationToken Cancellation;
    public CancellationTokenRegistration Registration;

    /// <summary>Whether the client asks for itself; set by the table.</summary>
    public bool IsInternal;

    /// <summary>
    /// Whether refusals that may pass are retried until the deadline instead of reported: overload, an expired session, a missing lease, and a group or
    /// space that does not exist yet. The actors of the Akka.NET host promise this.
    /// </summary>
    public bool IsPatient;

    /// <summary>Whether overload is retried until the deadline. A scan sets only this, since it must learn that a shard is gone.</summary>
    public bool WaitsOutOverload
    {
        get => field || IsPatient;
        set;
    }

    /// <summary>From this size on, a payload or a result waits its turn, and smaller ones pass it.</summary>
    public const int LargeBytes = 4 * 1024;

    public bool IsLarge => Payload.Length >= LargeBytes;

    /// <summary>Whether the node delays its response on purpose, so that the delay says nothing about its health.</summary>
    public bool IsLongPoll => Kind is RequestKind.AwaitChange or RequestKind.FollowProgress;

    // Where it is.
    public int Slot = -1;
    public RequestId AttemptId;

    /// <summary>The list it waits in; null between lists.</summary>
    public RequestList? List;
    public PendingRequest? Previous;
    public PendingRequest? Next;

    /// <summary>What must serve it, unless it belongs to one connection.</summary>
    public RouteKind RouteKind => ReadLevel.NeedsLeader && Kind is not (RequestKind.WeakWrite or RequestKind.WeakWriteQuery) ? RouteKind.Leader : RouteKind.AnyReplica;

    /// <summary>Who finds the node to ask; null for a request that belongs to one connection.</summary>
    public GroupRoute? Route;

    /// <summary>The connection that carries the current attempt.</summary>
    public NodeConnection? Connection;
    public MonotonicTime SentAt;

    /// <summary>When the last copy of the current attempt left.</summary>
    public MonotonicTime TransmittedAt;

    /// <summary>For a postponed request: when it is tried again.</summary>
    public MonotonicTime NotBefore;

    // What happened so far.
    /// <summary>How often it was handed to a connection.</summary>
    public int Attempts;

    /// <summary>How many of those have neither been answered nor are known to have had no effect.</summary>
    public int OpenAttempts;
    public int OverloadRetries;

    /// <summary>Its caller has not got the task yet.</summary>
    public bool IsBeingSubmitted;

    /// <summary>It was not sent and is to fail for overload.</summary>
    public bool IsHeldBack;
    public int Postponements;

    /// <summary>A replica's refusal of a bounded or causal read. The caller gets it in place of a timeout.</summary>
    public RequestRefusedException? StaleRefusal;

    /// <summary>The group that does not own the key, or is gone, while a newer map is waited for.</summary>
    public GroupId RefusedBy;

    /// <summary>How many groups have sent it on to another one without a pause.</summary>
    public int Redirects;

    /// <summary>Since when it waits for the end of a handoff; <c>default</c> when it does not.</summary>
    public MonotonicTime HeldUpSince;
    public string LastTrouble = string.Empty;

    /// <inheritdoc cref="RequestException.PutOffBecause"/>
    public string? PutOffBecause;

    public short Version => _completion.Version;

    public ValueTask<Reply<ReadOnlyMemory<byte>>> Task => new(this, _completion.Version);

    /// <summary>Whether a session must number it before it may be sent.</summary>
    public bool NeedsSequence => Kind == RequestKind.Command && CommandKind == CommandKind.User && Sequence == default;

    /// <summary>What went wrong last, for people; empty when nothing did.</summary>
    public string Trouble => LastTrouble.Length > 0 ? LastTrouble : Route?.LastTrouble ?? Space?.LastTrouble ?? string.Empty;

    /// <summary>Whether giving up now leaves it open what becomes of it.</summary>
    public bool MayTakeEffect => (Kind is RequestKind.Command or RequestKind.Entity or RequestKind.ChangeMembership) && OpenAttempts > 0;

    public bool IsStrongRead => Kind == RequestKind.Read && ReadLevel.Level == ConsistencyLevel.StrongRead;

    public CommandView AsCommand() => new()
    {
        Session = CommandKind == CommandKind.OpenSession ? new(Nonce.Value) : Session?.Id ?? default,
        Sequence = Sequence,
        CompletedThrough = Session?.CompletedThrough ?? default,
        Kind = CommandKind,
        Payload = Payload.Span,
    };

    public ReadOperation AsRead() => new()
    {
        Query = Payload.Span,
        Level = TriesLease ? ConsistencyLevel.LeaseRead : ReadLevel.Level,
        MaxLagEntries = ReadLevel.MaxLagEntries,
        MaxLagMs = ReadLevel.MaxLagMs,
        Scope = Scope.Span,
        Moment = ReadLevel.Moment,
    };

    /// <summary>The bytes of <see cref="ClientRequest.Operation"/>. For admin calls the payload is the whole operation.</summary>
    public byte[] EncodeOperation() => Kind switch
    {
        RequestKind.Command => ProtoEncoding.ToArray<CommandView.Encoder, CommandView>(AsCommand()),
        RequestKind.Read => ProtoEncoding.ToArray<ReadOperation.Encoder, ReadOperation>(AsRead()),
        RequestKind.Status => ProtoEncoding.ToArray<StatusOperation.Encoder, StatusOperation>(StatusOperation),
        RequestKind.TransferLeadership => ProtoEncoding.ToArray<TransferOperation.Encoder, TransferOperation>(new TransferOperation(TransferTarget)),
        _ => Payload.ToArray(),
    };

    /// <summary>Runs this request's continuation on the thread that completes it. The continuation must not block.</summary>
    public void ContinueInline() => _completion.RunContinuationsAsynchronously = false;

    /// <summary>
    /// Starts the span of a write, if anybody listens. It covers all attempts, and ends in <see cref="Complete"/>. If the current flow is
    /// watched, the time until the caller takes the outcome counts as its wait.
    /// </summary>
    /// <param name="parent">A W3C traceparent; null for the current span.</param>
    public void StartMeasuring(string? parent)
    {
        _watch = IsInternal || IsLongPoll ? null : CallWatch.Current;
        _watch?.BeginCall();
        if (Telemetry.Source.HasListeners() && Kind == RequestKind.Command && CommandKind is CommandKind.User or CommandKind.Execute or CommandKind.Prepare or CommandKind.Finish)
        {
            _ = ActivityContext.TryParse(parent, traceState: null, out ActivityContext context);
            _span = Telemetry.StartDetached("actorphysics.write", ActivityKind.Client, context)?.SetTag("actorphysics.space", Space?.Name);

            // A parent that is not sampled is passed on too, so that the nodes leave its effects out.
            TraceParent = (_span?.Id ?? parent ?? Activity.Current?.Id) is { } id ? Encoding.ASCII.GetBytes(id) : null;
        }
    }

    /// <summary>Notes the outcome, under the gate; <see cref="Complete"/> follows outside it.</summary>
    public void Succeed(in Reply<ReadOnlyMemory<byte>> reply) => _reply = reply;

    /// <summary>As <see cref="Succeed"/>.</summary>
    public void Fail(Exception failure)
    {
        _failure = failure is RequestTimedOutException ? StaleRefusal ?? failure : failure;
        if (failure is RequestTimedOutException or OutcomeUnknownException { Cause: UnknownCause.Deadline })
        {
            ((RequestException)failure).PutOffBecause = PutOffBecause;
        }
    }

    /// <summary>Hands the noted outcome to the caller, whose code may run before this returns: never under the gate.</summary>
    public void Complete()
    {
        // Not Dispose: that would wait for a cancellation callback which waits for the gate.
        Registration.Unregister();
        if (_span is not null)
        {
            Telemetry.StopDetached(_span, _failure?.Message);
        }

        if (_failure is { } failure)
        {
            _pool.Failures.Count(this, failure);
            _completion.SetException(failure);
        }
        else
        {
            _completion.SetResult(_reply);
        }
    }

    public Reply<ReadOnlyMemory<byte>> GetResult(short token)
    {
        bool whole = _completion.GetStatus(token) != ValueTaskSourceStatus.Pending;
        try
        {
            return _completion.GetResult(token);
        }
        finally
        {
            if (whole)
            {
                _watch?.EndCall();
                Reset();
                _pool.Return(this);
            }
        }
    }

    public ValueTaskSourceStatus GetStatus(short token) => _completion.GetStatus(token);

    public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _completion.OnCompleted(continuation, state, token, flags);

    private void Reset()
    {
        _completion.Reset();
        _completion.RunContinuationsAsynchronously = !_inlineContinuations;
        _reply = default;
        _failure = null;
        _span = null;
        _watch = null;
        TraceParent = null;
        CausalSession = null;
        StaleRefusal = null;
        PutOffBecause = null;
        Kind = default;
        CommandKind = default;
        ReadLevel = default;
        TriesLease = false;
        TransferTarget = default;
        StatusOperation = default;
        Group = default;
        Payload = default;
        Space = null;
        Key = default;
        Scope = default;
        Nonce = default;
        Session = null;
        Sequence = default;
        Deadline = default;
        Cancellation = default;
        Registration = default;
        IsPatient = false;
        WaitsOutOverload = false;
        Route = null;
        Connection = null;
        Attempts = 0;
        OpenAttempts = 0;
        OverloadRetries = 0;
        IsHeldBack = false;
        Postponements = 0;
        RefusedBy = default;
        Redirects = 0;
        HeldUpSince = default;
        LastTrouble = string.Empty;
    }
}

/// <summary>Keeps a bounded number of request objects for reuse.</summary>
internal sealed class PendingRequestPool(bool inlineContinuations, CallerFailures failures)
{
    private const int Kept = 1024;

    private readonly Lock _gate = new();
    private readonly Stack<PendingRequest> _free = new(64);

    public CallerFailures Failures => failures;

    public PendingRequest Rent()
    {
        lock (_gate)
        {
            if (_free.TryPop(out PendingRequest? request))
            {
                return request;
            }
        }

        return new PendingRequest(this, inlineContinuations);
    }

    public void Return(PendingRequest request)
    {
        lock (_gate)
        {
            if (_free.Count < Kept)
            {
                _free.Push(request);
            }
        }
    }
}
