using ActorPhysics.Core.Bft;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.Bft;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Bft;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Backup.Export;

/// <summary>A Byzantine member's share of backups: it captures its state after the block with a client's marker, and signs the hash. On the loop.</summary>
internal sealed class AttestedCaptures(NodeCore node) : ITimerTarget
{
    private readonly SortedDictionary<ulong, Export> _exports = [];

    public void Accept(IOrderAsker asker, BackupRequest request)
    {
        if (request.Step == BackupStep.AwaitMarker && _exports.Count < BackupHandler.MaxCuts)
        {
            _exports.TryAdd(request.Cut, new Export());
        }

        if (!_exports.TryGetValue(request.Cut, out Export? export))
        {
            asker.Answer(ResponseOutcome.Unavailable, "the member has dropped this backup, or too many are running");
            return;
        }

        node.Loop.CancelTimer(export.Expiry);
        export.Expiry = node.Loop.SetTimer(node.Loop.Now + (request.Step == BackupStep.Release ? TimeSpan.Zero : BackupRequest.IdleTimeout), this, request.Cut);
        switch (request.Step)
        {
            case BackupStep.AwaitMarker or BackupStep.Release:
                asker.Answer([]);
                break;
            case BackupStep.Attest when export.Vote is { } vote:
                asker.Answer(BftCodec.Encode(new BftMessage.Votes([vote])));
                break;
            case BackupStep.Attest:
                asker.Answer(export.Failure is null ? ResponseOutcome.Overloaded : ResponseOutcome.Refused, export.Failure ?? "the state is not captured yet");
                break;
            case BackupStep.ReadAttested when (ulong)request.OffsetBytes <= (ulong)export.State.Length:
                asker.Answer(BackupHandler.ChunkOf(node, export.State.Span[(int)request.OffsetBytes..]));
                break;
            default:
                asker.Answer(ResponseOutcome.BadRequest, $"this {request.Step} does not fit a Byzantine group's backup");
                break;
        }
    }

    public void OnApplied(Block block, BftDriver driver)
    {
        if (_exports.Count == 0)
        {
            return;
        }

        foreach ((ulong cut, Export export) in _exports)
        {
            if (!export.IsCaptured && HasMarker(block, BackupAttestation.MarkerOf(cut)))
            {
                export.IsCaptured = true;
                Capture(cut, export, driver);
            }
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag) => _exports.Remove(tag);

    private static bool HasMarker(Block block, byte[] marker) => block.Requests.Any(request => request.Body.Span.IndexOf(marker) >= 0);

    private void Capture(ulong cut, Export export, BftDriver driver)
    {
        (ReadOnlyMemory<byte> state, Statement statement) = (default, default);
        try
        {
            ReplicatedStateCapture capture = driver.Executor.State.CaptureStrict(default);
            node.RunBlocking(() => Serialize(capture), Sign);
        }
        catch (Exception fault)
        {
            // A machine that throws here fails the backup, not the member.
            export.Failure = fault.Message;
        }

        void Serialize(ReplicatedStateCapture capture)
        {
            using (capture)
            {
                using var bytes = new MemoryStream();
                capture.PrepareVerification().Invoke();
                capture.WriteTo(bytes);
                state = bytes.GetBuffer().AsMemory(0, (int)bytes.Length);
                statement = BackupAttestation.StatementOf(cut, state.Span);
            }
        }

        void Sign(Exception? fault)
        {
            export.Failure = fault?.Message ?? driver.Bar;
            (export.State, export.Vote) = (state, export.Failure is null ? driver.Replica.State.Sign(statement) : null);
        }
    }

    private sealed class Export
    {
        public TimerHandle Expiry { get; set; }

        public bool IsCaptured { get; set; }

        public ReadOnlyMemory<byte> State { get; set; }

        public BftVote? Vote { get; set; }

        public string? Failure { get; set; }
    }
}
