using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Boundaries;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Records;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>
/// A replica's snapshots in the node's store. All blocking work is a job of the background worker; what it found comes back as mail. The
/// readers and writers that stay open between jobs are touched by jobs only, and jobs run one after another.
/// </summary>
internal sealed class SnapshotDesk(
    ReplicaActor replica,
    ISnapshotStore store,
    IBackgroundWorker worker,
    IEventLoop loop,
    StateMachineDefinition machine,
    JournalStreamId stream,
    int kept,
    IReplicaObserver observer) : IReplicaSnapshots
{
    // How far the log may grow to keep a value that this build does not read. Beyond it, a full disk is the greater harm.
    private const long MostHeldLogBytes = 256L * 1024 * 1024;

    // The leader sends a snapshot that was refused again and again.
    private static readonly TimeSpan RefusalPause = TimeSpan.FromSeconds(2);

    private ISnapshotReader? _reader;
    private ISnapshotWriter? _writer;

    // Whether the last use of the reader reached the end of its snapshot.
    private bool _isReadThrough;

    // Whether there is another file by now than the reader's, which is closed by who reads next: to close it may fail, and the new file is sound all the same.
    private bool _isReplaced;

    // Damaged or gone: whoever asks for more of it is told so at once, until another was written, or could not be.
    private SnapshotName? _unreadable;
    private volatile bool _isHasty;
    private volatile RefusedSnapshot? _refused;

    // Canceled when a stopping node waits for snapshots no longer.
    private CancellationToken _stopTimeout;

    /// <summary>Why this build cannot restore the snapshot that the replica needs from its leader; null if it needs none such.</summary>
    public string? Refusal => _refused is { } refused && replica.Boundaries.Applied < refused.Index ? refused.Reason : null;

    public void Save(ReplicatedStateCapture capture, CaptureSnapshot order)
    {
        _isHasty = _stopTimeout.CanBeCanceled;
        var job = new SaveJob(this, capture, Hold() ?? capture.PrepareVerification(), order);
        if (capture.Checkpoint is { } checkpoint)
        {
            // The files of a replica that has stopped meanwhile may be deleted, or belong to its successor.
            checkpoint.CreateFiles(loop, () => worker.Start(replica.IsStopped ? new BlockingJob(capture.Dispose, static _ => { }) : job, loop));
        }
        else
        {
            worker.Start(job, loop);
        }
    }

    public void Hasten() => _isHasty = true;

    /// <summary>Writes this and every later snapshot at full speed, and gives them up after <paramref name="timeout"/>.</summary>
    public void HurryUntil(CancellationToken timeout) => (_stopTimeout, _isHasty) = (timeout, true);

    public void Read(ReadSnapshotChunk order) => worker.Start(new ReadJob(this, order), loop);

    public void Store(StoreSnapshotChunk order) => worker.Start(new StoreJob(this, order), loop);

    public void Discard(DiscardSnapshots order) => worker.Start(new DiscardJob(this), loop);

    /// <summary>Whether a snapshot up to this index is stored, complete or not. Call it in a job of the worker.</summary>
    public bool HasAnyThrough(LogIndex index) =>
        store.List(stream.Group, stream.Replica).Concat(store.ListUnfinished(stream.Group, stream.Replica)).Any(name => name.Position.Index <= index);

    /// <summary>Closes the files of transfers under way, once the earlier jobs have run.</summary>
    public void Close() => worker.Start(new BlockingJob(CloseFiles, static _ => { }), loop);

    /// <summary>The description of a complete snapshot: what its header says and what was measured.</summary>
    internal static SnapshotDescription Describe(LogPosition position, GroupConfiguration configuration, long lengthBytes, SnapshotChecksum checksum) => new(
        new StateSnapshotHeader(
            configuration.Group, configuration.Incarnation, configuration.Epoch, position, (ulong)lengthBytes, checksum),
        configuration);

    private SnapshotName NameOf(LogPosition position) => new(stream.Group, stream.Replica, position);

    private static VerifiedStateSnapshot Prove(SnapshotDescription snapshot) =>
        VerifiedStateSnapshot.TryProve(snapshot.Header, snapshot.Header.LengthBytes, snapshot.Header.Checksum, out string? refusal)
        ?? throw new InvalidDataException(refusal);

    /// <summary>Fails a snapshot that would replace the last one with a value that this build does not read; null if there is no such value.</summary>
    private Action? Hold() => replica.Engine.State.Unread is { } unread && replica.Engine.Log.RetainedBytes < MostHeldLogBytes
        ? () => throw new UnrestorableStateException(
            $"State machine '{machine.Name}' has not read all that an earlier release stored, so its old snapshot and up to {MostHeldLogBytes >> 20} MiB of log are kept. {unread}")
        : null;

    private void AnswerAfterPause(ReplicaMail mail) => loop.SetTimer(loop.Now + RefusalPause, new LateMail(replica, mail), tag: 0);

    private sealed class LateMail(ReplicaActor replica, ReplicaMail mail) : ITimerTarget
    {
        public void TimerFired(TimerHandle timer, ulong tag) => replica.Signal(mail);
    }

    private sealed record RefusedSnapshot(LogIndex Index, string Reason);

    private abstract class Job(SnapshotDesk desk) : IBackgroundJob
    {
        private Exception? _fault;

        protected SnapshotDesk Desk { get; } = desk;
        protected ReplicaMail? Mail { get; set; }
        protected bool IsRefused { get; set; }

        public virtual bool CanWait => false;

        public abstract void Run();

        /// <summary>Who writes a snapshot may be the first to meet what the medium has lost of the state: the replica must not go on with it.</summary>
        public void Failed(Exception fault) => (_fault, Mail) = (fault, fault is InvariantViolationException ? new BrokenMail(fault) : GiveUp());

        /// <summary>What the replica is told when the job failed; null: nothing.</summary>
        protected abstract ReplicaMail? GiveUp();

        public void RunOnLoop()
        {
            if (_fault is not null)
            {
                Desk.Tell(_fault);
            }
            else if (Mail is PreparedMail { State.Unread: { } unread })
            {
                Desk.Tell(new InvalidDataException($"The leader's snapshot is of an earlier release, so it is installed although it is not read whole. {unread}"));
            }

            if (Mail is not null && IsRefused)
            {
                Desk.AnswerAfterPause(Mail);
            }
            else if (Mail is not null)
            {
                Desk.OnJobDone(Mail);
            }
        }
    }

    private void Tell(Exception fault) => observer.SnapshotFailed(fault);

    private void OnJobDone(ReplicaMail mail) => replica.Signal(mail);

    private sealed class SaveJob(SnapshotDesk desk, ReplicatedStateCapture capture, Action verify, CaptureSnapshot order) : Job(desk)
    {
        public override bool CanWait => !Desk._isHasty && capture.Checkpoint is null;

        public override void Run()
        {
            using (capture)
            {
                Desk._stopTimeout.ThrowIfCancellationRequested();
                verify();
                using ISnapshotWriter writer = Desk.NewWriter(order.Position, order.Configuration);
                capture.SaveTo(writer, Desk.Rest);
                long length = writer.LengthBytes;
                SnapshotDescription snapshot = Describe(order.Position, order.Configuration, length, writer.Complete());
                Desk.OnWritten(order.Position);
                Mail = new SnapshotMail(new SnapshotCaptured(default, Prove(snapshot), snapshot));
            }
        }

        protected override ReplicaMail GiveUp()
        {
            // Perhaps the one that was to be replaced can be read after all.
            Desk._unreadable = null;
            return new SnapshotMail(new SnapshotCaptureFailed(default));
        }
    }

    private sealed class ReadJob(SnapshotDesk desk, ReadSnapshotChunk order) : Job(desk)
    {
        public override void Run()
        {
            ISnapshotReader? reader = Desk.OpenForReading(order.Snapshot);
            byte[] bytes = [];
            if (reader is not null)
            {
                bytes = new byte[Math.Min((ulong)order.MaximumBytes, order.Snapshot.Header.LengthBytes - Math.Min(order.OffsetBytes, order.Snapshot.Header.LengthBytes))];
                int filled = 0;
                while (filled < bytes.Length && reader.Read((long)order.OffsetBytes + filled, bytes.AsSpan(filled)) is var read and > 0)
                {
                    filled += read;
                }

                Desk._isReadThrough = (long)order.OffsetBytes + filled >= reader.LengthBytes;
                if (filled < bytes.Length)
                {
                    bytes = [];
                    Desk._unreadable = reader.Name;
                }
            }

            Mail = Answer(bytes);
        }

        // No bytes: the snapshot is gone or damaged, and the leader begins again with its newest.
        protected override ReplicaMail GiveUp()
        {
            Desk._unreadable = Desk.NameOf(order.Snapshot.Position);
            return Answer(default);
        }

        private SnapshotMail Answer(ReadOnlyMemory<byte> bytes) =>
            new(new SnapshotChunkRead(default, order.Peer, order.Snapshot, order.OffsetBytes, bytes));
    }

    private sealed class StoreJob(SnapshotDesk desk, StoreSnapshotChunk order) : Job(desk)
    {
        public override void Run()
        {
            if (order.Snapshot.Configuration.Find(Desk.Replica) is { Role: MemberRole.Witness })
            {
                Mail = WithoutState();
                return;
            }

            ISnapshotWriter writer = Desk.WriterAt(order);
            if ((ulong)writer.LengthBytes != order.OffsetBytes)
            {
                Mail = Stored((ulong)writer.LengthBytes);
                return;
            }

            writer.Write(order.Bytes.Span);
            if ((ulong)writer.LengthBytes < order.Snapshot.Header.LengthBytes)
            {
                Mail = Stored((ulong)writer.LengthBytes);
                return;
            }

            Mail = Complete(writer);
        }

        protected override ReplicaMail GiveUp()
        {
            Desk.DropWriter();
            return Stored(0);
        }

        private ReplicaMail Complete(ISnapshotWriter writer)
        {
            SnapshotDescription received = Describe(order.Snapshot.Position, order.Snapshot.Configuration, writer.LengthBytes, writer.Complete());
            Desk.OnWritten(order.Snapshot.Position);
            Desk.DropWriter();
            VerifiedStateSnapshot? proof = VerifiedStateSnapshot.TryProve(
                order.Snapshot.Header, received.Header.LengthBytes, received.Header.Checksum, out _);
            if (proof is null)
            {
                Desk.DeleteSnapshot(order.Snapshot.Position);
                return Stored(0);
            }

            ISnapshotReader reader = Desk.OpenForReading(order.Snapshot) ?? throw new InvalidDataException("the snapshot just received cannot be opened");
            try
            {
                ReplicatedState state = ReplicatedState.RestoreSnapshot(Desk.Machine, reader);
                Desk._isReadThrough = true;
                return new PreparedMail(proof, order.Snapshot, state);
            }
            catch (InvalidDataException refusal)
            {
                Desk._refused = new RefusedSnapshot(order.Snapshot.Position.Index, refusal.Message);
                IsRefused = true;
                throw;
            }
        }

        /// <summary>A witness goes on from the position; the rest of the snapshot need not travel, nor what has come be kept.</summary>
        private PreparedMail WithoutState()
        {
            Desk.DropWriter();
            (LogPosition position, GroupConfiguration configuration) = (order.Snapshot.Position, order.Snapshot.Configuration);
            using ISnapshotWriter writer = Desk.NewWriter(position, configuration);
            SnapshotDescription bare = Describe(position, configuration, writer.LengthBytes, writer.Complete());
            return new PreparedMail(Prove(bare), bare, ReplicatedState.LogOnly(Desk.Machine, bare.Coordinate));
        }

        private SnapshotMail Stored(ulong nextOffset) => new(new SnapshotChunkStored(default, order.Snapshot, nextOffset));
    }

    private sealed class DiscardJob(SnapshotDesk desk) : Job(desk)
    {
        public override bool CanWait => true;

        public override void Run() => Desk.KeepNewest();

        // Old snapshots that cannot be deleted cost room and nothing else; the next trim tries again.
        protected override ReplicaMail? GiveUp() => null;
    }

    private void Rest()
    {
        _stopTimeout.ThrowIfCancellationRequested();
        if (!_isHasty)
        {
            worker.Rest();
        }
    }

    private StateMachineDefinition Machine => machine;

    private ReplicaId Replica => stream.Replica;

    private ISnapshotWriter NewWriter(LogPosition position, GroupConfiguration configuration) =>
        store.Create(NameOf(position), SnapshotHeaderCodec.Encode(position, configuration));

    private ISnapshotReader? OpenForReading(SnapshotDescription snapshot)
    {
        SnapshotName name = NameOf(snapshot.Position);
        if (name == _unreadable)
        {
            return null;
        }

        if (_reader?.Name != name || _isReplaced)
        {
            _reader?.Dispose();
            (_reader, _isReplaced) = (null, false);
            _reader = store.Open(name).Reader;
            _unreadable = _reader is null ? name : _unreadable;
        }

        // Who asks for what was replaced by other bytes begins again with those.
        return _reader?.LengthBytes == (long)snapshot.Header.LengthBytes && _reader.Checksum == snapshot.Header.Checksum ? _reader : null;
    }

    /// <summary>Another file has taken the place of the one of this position, which may be open, or known to be damaged.</summary>
    private void OnWritten(LogPosition position)
    {
        SnapshotName name = NameOf(position);
        _isReplaced |= _reader?.Name == name;
        _unreadable = _unreadable == name ? null : _unreadable;
    }

    private ISnapshotWriter WriterAt(StoreSnapshotChunk order)
    {
        SnapshotName name = NameOf(order.Snapshot.Position);
        if (_writer is null || _writer.Name != name || order.OffsetBytes == 0)
        {
            DropWriter();
            ReadOnlyMemory<byte> header = SnapshotHeaderCodec.Encode(order.Snapshot.Position, order.Snapshot.Configuration);
            _writer = order.OffsetBytes == 0 ? store.Create(name, header) : store.Resume(name, header);
        }

        return _writer;
    }

    private void DropWriter()
    {
        _writer?.Dispose();
        _writer = null;
    }

    private void CloseFiles()
    {
        _reader?.Dispose();
        _reader = null;
        DropWriter();
    }

    private void DeleteSnapshot(LogPosition position) => store.Delete(NameOf(position));

    private void KeepNewest()
    {
        store.KeepNewest(stream.Group, stream.Replica, kept);
        if (_reader is { } reader && _isReadThrough)
        {
            // A deleted file keeps its disk space while it is open.
            _reader = null;
            reader.Dispose();
        }
    }
}
