using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Nodes.Groups;

/// <summary>A replica that runs a <see cref="StepperDriver"/> on the loop and storage that a host lends it. It is recovered again when lost storage may be back.</summary>
internal abstract partial class AttachedReplica(NodeCore node, string name, JournalStreamId stream) : HostedReplica(node, name, stream), IDriverHost, ITimerTarget
{
    private bool _isRecovering;
    private string _lastWarning = "";

    /// <summary>Set by the host, to hear of the end of a run and of the fault that caused it, if any.</summary>
    public Action<Exception?>? OnEnded { get; set; }

    /// <summary>Once set, no other run begins.</summary>
    public bool IsRemoved { get; set; }

    /// <summary>Whether it has ended and no longer uses the storage.</summary>
    public bool IsClosed => StoppedBecause is not null && !_isRecovering && LastDriver is not { IsWriting: true };

    public sealed override bool IsDiskFull => StoppedBecause is null && LastDriver?.Stall is not null;

    /// <summary>The driver of this run, also after its end; null until it is recovered.</summary>
    protected StepperDriver? LastDriver { get; private set; }

    public void Start()
    {
        (StoppedBecause, LastDriver) = (Node.Ports.Replicas.IsVolatile ? $"it needs a journal that survives the process; journal.kind is memory on {Node.Id}" : null, null);
        if (StoppedBecause is null)
        {
            Node.Ports.Replicas.Open(Node, this);
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        if (!IsClosed)
        {
            StartLater();
        }
        else if (!IsRemoved)
        {
            Start();
        }
    }

    /// <summary>Called by the host when the storage is open.</summary>
    public void Attach(IEventLoop loop, IJournal journal, ISnapshotStore snapshots)
    {
        Func<StepperDriver>? create = null;
        _isRecovering = true;
        Node.Ports.Worker.Start(new BlockingJob(() => create = Recover(loop, journal, snapshots), Run), loop);

        void Run(Exception? fault)
        {
            _isRecovering = false;
            if (fault is not null)
            {
                End(fault.Message, MayPass(fault), fault);
            }
            else if (StoppedBecause is null)
            {
                (LastDriver = create!()).Latency = Node.Evidence.Journal;
                LastDriver.Start();
            }
        }
    }

    /// <summary>Called by the host when the loop that it attached has ended.</summary>
    public void Detach(string reason, bool mayRestart)
    {
        End(reason, mayRestart);
        (_isRecovering, LastDriver) = (false, null);
    }

    public void End(string reason, bool mayRestart, Exception? fault = null)
    {
        if (StoppedBecause is not null)
        {
            return;
        }

        StoppedBecause = reason;
        LastDriver?.Stop();
        OnEnding(mayRestart, fault);
        if (mayRestart)
        {
            NodeLog.ReplicaRestarts(Node.Logger, Name, reason);
            StartLater();
        }
        else if (fault is not null)
        {
            NodeLog.GroupStopped(Node.Logger, Name, reason);
        }

        OnEnded?.Invoke(fault);
    }

    public void Warn(string problem)
    {
        if (Interlocked.Exchange(ref _lastWarning, problem) != problem)
        {
            LogProblem(Node.Logger, Name, problem);
        }
    }

    public abstract void Failed(Exception fault);

    /// <summary>Whether another run might not meet the same fault.</summary>
    protected static bool MayPass(Exception fault) => fault is not (InvalidDataException or JournalFaultException);

    /// <summary>Reads the storage, on the worker. What it returns runs on the loop.</summary>
    protected abstract Func<StepperDriver> Recover(IEventLoop loop, IJournal journal, ISnapshotStore snapshots);

    protected abstract void OnEnding(bool mayRestart, Exception? fault);

    [LoggerMessage(1601, LogLevel.Warning, "Group '{Group}': {Problem}")]
    private static partial void LogProblem(ILogger logger, string group, string problem);

    private void StartLater() => Node.Loop.SetTimer(Node.Loop.Now + Node.Ports.Replicas.RestartPause, this, tag: 0);
}
