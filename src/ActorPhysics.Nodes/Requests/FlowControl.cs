using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Requests;

/// <summary>What <see cref="FlowControl"/> does with a request whose wait is over.</summary>
internal interface IRequestRunner
{
    void Run(Requester requester, in ClientRequest request, RequestToken token);

    void RefuseAsOverloaded(RequestToken token, string reason);
}

/// <summary>
/// Slows down clients' bursts of large commands and large answers, and lets small ones pass. Large commands wait for room in their group's window. A large
/// answer that finds no room in its client's window is dropped, and the read runs again later. See docs/design/overload.md. Used on the node's loop.
/// </summary>
internal sealed class FlowControl(NodeCore node, IRequestRunner runner) : ILoopWork, ITimerTarget
{
    public const int LargeBytes = 4 * 1024;

    private const long MaxGroupWindowBytes = 4 * 1024 * 1024;

    // Past the first two limits a connection is no longer read. Past the third, requests are refused: actors cannot be paused.
    private const long PauseClientBytes = 16 * 1024 * 1024;
    private const long PauseAllBytes = 64 * 1024 * 1024;
    private const long MaxWaitingBytes = 256 * 1024 * 1024;

    private const int OverheadBytes = 512;
    private const int MaxPooled = 4096;
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(20);

    private readonly long _groupWindowBytes = Math.Clamp(node.Options.Protocol.MaxUncommittedBytes / 2, 1, MaxGroupWindowBytes);
    private readonly Dictionary<GroupId, ByteWindow> _groups = [];
    private readonly HashSet<RequesterFlow> _withWaitingReads = [];
    private readonly Stack<HeldRequest> _pool = new();
    private long _waitingBytes;
    private bool _isPosted;
    private bool _isTimerSet;

    private MonotonicTime Now => node.Loop.Now;

    public void Admit(Requester requester) =>
        requester.Flow = requester.AnswerWindowBytes > 0 ? new RequesterFlow(requester, requester.AnswerWindowBytes, this, node.Loop) : null;

    /// <summary>Its waiting requests are dropped when their turn comes.</summary>
    public void Forget(Requester requester)
    {
        if (requester.Flow is not { } flow)
        {
            return;
        }

        flow.IsGone = true;
        foreach (HeldRequest held in flow.Requests.Values)
        {
            held.Window?.Leave(held);
        }

        RunSoon();
    }

    /// <summary>False if the request may run now. Otherwise it is run or refused later.</summary>
    public bool TryHold(Requester requester, in ClientRequest request, RequestToken token)
    {
        RequestRow row = RequestTable.Of(request.Kind);
        bool isRead = row.IsRead?.Invoke(request.Operation) == true;
        if (requester.Flow is not { } flow || !(isRead || (row.WaitsIfLarge && request.Operation.Length >= LargeBytes)))
        {
            return false;
        }

        if (flow.Requests.TryGetValue(token.Request, out HeldRequest? first))
        {
            // A retransmission. One answer is enough, but a first copy that runs may never get one.
            requester.Pending -= first.IsWaiting ? 1 : 0;
            return first.IsWaiting;
        }

        ByteWindow? window = isRead ? null : WindowOf(request.Group);
        bool waits = window is null ? !flow.HasReadSlot || flow.NewReads.Count > 0 : !window.IsOpen;
        if (waits && _waitingBytes >= MaxWaitingBytes)
        {
            runner.RefuseAsOverloaded(token, "too many requests wait for this node");
            return true;
        }

        HeldRequest held = _pool.TryPop(out HeldRequest? pooled) ? pooled : new HeldRequest();
        (held.Owner, held.Token, held.IsRead, held.Bytes) = (flow, token, isRead, isRead ? 0 : request.Operation.Length);
        held.Deadline = request.PatienceMs == 0 ? MonotonicTime.Never : Now + TimeSpan.FromMilliseconds(request.PatienceMs);
        flow.Requests.Add(token.Request, held);
        if (isRead || waits)
        {
            ProtoEncoding.Append<ClientRequest.Encoder, ClientRequest>(held.Copy, request);
        }

        if (waits)
        {
            Enqueue(held, window?.Waiting ?? flow.NewReads);
        }
        else
        {
            Start(held, window);
        }

        return waits;
    }

    /// <summary>True if a large answer must be dropped, because its read will run again when the client has room for it.</summary>
    /// <param name="mustWait">The node itself has no room for the answer.</param>
    public bool TryDefer(Requester requester, RequestToken token, int answerBytes, bool mustWait)
    {
        if (requester.Flow is not { } flow || !flow.Requests.TryGetValue(token.Request, out HeldRequest? held) || !held.IsRead || held.IsWaiting
            || (!mustWait && (held.Window is not null || flow.Answers.IsOpen)))
        {
            return false;
        }

        Stop(held, answerBytes);
        held.Bytes = Math.Max(answerBytes, LargeBytes);
        Enqueue(held, flow.Answers.Waiting);
        return true;
    }

    /// <summary>Call before the request's response is sent.</summary>
    public void End(Requester requester, RequestToken token, int answerBytes)
    {
        if (requester.Flow is { Requests.Count: > 0 } flow && flow.Requests.TryGetValue(token.Request, out HeldRequest? held) && !held.IsWaiting)
        {
            Stop(held, answerBytes);
            Release(held);
        }
    }

    public static void OnSent(Requester requester, int answerBytes)
    {
        if (answerBytes >= LargeBytes)
        {
            requester.Flow?.OnLargeAnswerSent(answerBytes);
        }
    }

    /// <summary>There may be room again. Waiting requests start in a turn of their own, never inside a replica's call.</summary>
    public void RunSoon()
    {
        if (_waitingBytes > 0 && !_isPosted)
        {
            _isPosted = true;
            node.Loop.Post(this);
        }
    }

    void ILoopWork.RunOnLoop()
    {
        _isPosted = false;
        foreach ((GroupId group, ByteWindow window) in _groups.ToArray())
        {
            RunWaiting(window);
            if (window.IsIdle)
            {
                _groups.Remove(group);
            }
        }

        foreach (RequesterFlow flow in _withWaitingReads.ToArray())
        {
            RunWaiting(flow.Answers);
            while (flow.NewReads.TryPeek(out HeldRequest? next) && (flow.HasReadSlot || IsOver(next)))
            {
                Run(flow.NewReads.Dequeue(), window: null);
            }

            if (flow.NewReads.Count + flow.Answers.Waiting.Count == 0)
            {
                _withWaitingReads.Remove(flow);
            }
        }
    }

    void ITimerTarget.TimerFired(TimerHandle timer, ulong tag)
    {
        _isTimerSet = false;
        foreach (RequesterFlow flow in _withWaitingReads)
        {
            flow.ResetReadSlots();
        }

        RunSoon();
        KeepTicking();
    }

    private static long CostOf(HeldRequest held) => held.Copy.WrittenCount + OverheadBytes;

    private bool IsOver(HeldRequest held) => held.Owner.IsGone || held.Deadline <= Now;

    private ByteWindow WindowOf(GroupId group)
    {
        // Requests for groups that do not live here are refused at once, so they can share a window.
        group = node.Replicas.Find(group) is null ? default : group;
        if (!_groups.TryGetValue(group, out ByteWindow? window))
        {
            _groups.Add(group, window = new ByteWindow(_groupWindowBytes));
        }

        return window;
    }

    private void Start(HeldRequest held, ByteWindow? window)
    {
        if (window is null)
        {
            held.Owner.TakeReadSlot();
        }
        else
        {
            window.Enter(held, Now);
        }
    }

    private void Stop(HeldRequest held, int answerBytes)
    {
        held.Window?.Leave(held);
        if (held is { IsRead: true, Bytes: 0 })
        {
            held.Owner.ReturnReadSlot(answerBytes);
        }

        RunSoon();
    }

    private void Enqueue(HeldRequest held, Queue<HeldRequest> queue)
    {
        queue.Enqueue(held);
        if (held.IsRead)
        {
            _withWaitingReads.Add(held.Owner);
        }

        SetWaiting(held, isWaiting: true);
        KeepTicking();
    }

    private void SetWaiting(HeldRequest held, bool isWaiting)
    {
        RequesterFlow flow = held.Owner;
        int sign = isWaiting ? 1 : -1;
        held.IsWaiting = isWaiting;
        flow.WaitingCount += sign;
        flow.WaitingBytes += sign * CostOf(held);
        _waitingBytes += sign * CostOf(held);
        bool pauses = flow.WaitingBytes > PauseClientBytes || (flow.WaitingCount > 0 && _waitingBytes > PauseAllBytes);
        if (pauses != flow.IsPaused)
        {
            flow.IsPaused = pauses;
            flow.Requester.PauseRequests(pauses);
        }
    }

    private void KeepTicking()
    {
        if (_waitingBytes > 0 && !_isTimerSet)
        {
            _isTimerSet = true;
            node.Loop.SetTimer(Now + Tick, this, tag: 0);
        }
    }

    private void RunWaiting(ByteWindow window)
    {
        window.EvictOverdue(Now);
        while (window.Waiting.TryPeek(out HeldRequest? next) && (window.HasRoom || IsOver(next)))
        {
            Run(window.Waiting.Dequeue(), window);
        }
    }

    private void Run(HeldRequest held, ByteWindow? window)
    {
        SetWaiting(held, isWaiting: false);
        if (IsOver(held))
        {
            RequestToken token = held.Token;
            Release(held);
            runner.RefuseAsOverloaded(token, "its time ran out behind earlier large requests");
            return;
        }

        Start(held, window);
        _ = ClientRequest.TryRead(held.Copy.WrittenSpan, out ClientRequest request);
        uint patienceMs = request.PatienceMs == 0 ? 0 : (uint)Math.Max(1, held.Deadline.Since(Now).TotalMilliseconds);
        runner.Run(held.Owner.Requester, request with { PatienceMs = patienceMs }, held.Token);
    }

    private void Release(HeldRequest held)
    {
        held.Owner.Requests.Remove(held.Token.Request);
        if (held.Copy.Capacity <= OverheadBytes && _pool.Count < MaxPooled)
        {
            held.Owner = null!;
            held.Copy.ResetWrittenCount();
            _pool.Push(held);
        }
    }
}
