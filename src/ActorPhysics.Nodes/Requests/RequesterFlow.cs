using ActorPhysics.Machines.Runtime;

namespace ActorPhysics.Nodes.Requests;

/// <summary>What <see cref="FlowControl"/> keeps for one client. Used on the node's loop.</summary>
internal sealed class RequesterFlow(Requester requester, int windowBytes, FlowControl control, IEventLoop loop) : ILoopWork
{
    private const int MinReads = 16;
    private const int InitialReads = 64;
    private const int MaxReads = 512;

    // What the answers of the running reads should add up to at most.
    private const int ReadBudgetBytes = 512 * 1024;

    private int _readLimit = InitialReads;
    private int _runningReads;

    // Bytes of large answers that are not known to have left, and how many of them the client was asked about.
    private long _unconfirmedBytes;
    private long _askedBytes;

    public Requester Requester => requester;

    /// <summary>By request id.</summary>
    public Dictionary<ulong, HeldRequest> Requests { get; } = [];

    /// <summary>Reads that have not run yet, so the size of their answers is unknown.</summary>
    public Queue<HeldRequest> NewReads { get; } = new();

    /// <summary>Large answers on their way. Reads whose answers found no room wait here to run again.</summary>
    public ByteWindow Answers { get; } = new(windowBytes);

    public int WaitingCount { get; set; }

    public long WaitingBytes { get; set; }

    public bool IsPaused { get; set; }

    public bool IsGone { get; set; }

    public bool HasReadSlot => _runningReads < _readLimit;

    public void TakeReadSlot() => _runningReads++;

    /// <summary>Many small reads may run at once. As many larger ones would keep a leader from sending its heartbeats.</summary>
    public void ReturnReadSlot(int answerBytes)
    {
        _runningReads = Math.Max(0, _runningReads - 1);
        int fitting = Math.Clamp(ReadBudgetBytes / Math.Max(1, answerBytes), MinReads, MaxReads);
        _readLimit = _readLimit < fitting ? _readLimit + 1 : Math.Max(fitting, _readLimit / 2);
    }

    /// <summary>Reads that take long must not hold up those for other keys and groups.</summary>
    public void ResetReadSlots() => _runningReads = 0;

    public void OnLargeAnswerSent(int bytes)
    {
        _unconfirmedBytes += bytes;
        Answers.UsedBytes += bytes;
        AskIfDue();
    }

    /// <summary>What the client was asked about has left.</summary>
    void ILoopWork.RunOnLoop()
    {
        _unconfirmedBytes -= _askedBytes;
        Answers.UsedBytes -= _askedBytes;
        _askedBytes = 0;
        AskIfDue();
        control.RunSoon();
    }

    private void AskIfDue()
    {
        if (_askedBytes == 0 && _unconfirmedBytes >= windowBytes / 2 && !IsGone)
        {
            _askedBytes = _unconfirmedBytes;
            requester.WhenDelivered(() => loop.Post(this));
        }
    }
}
