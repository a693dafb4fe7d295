using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Bft;

namespace ActorPhysics.Nodes.Replicas.Bft;

/// <summary>Downloads a certified snapshot chunk by chunk, and serves this member's to its peers.</summary>
internal sealed class StateTransfer(BftDriver driver, BftMemberState state, BftSnapshots snapshots)
{
    private const int RetryTicks = 4;
    private const int IdleUploadTicks = 600;

    private readonly DownloadTimer _timer = new(state.Options.TimeoutTicks);
    private readonly SortedDictionary<NodeId, long> _lastServed = [];
    private readonly HashSet<NodeId> _reading = [];
    private BftEffect.Download? _download;
    private long _offset;
    private long _ticks;
    private bool _isWriting;

    private BftMessage.FetchChunk Wanted =>
        new(_download!.Checkpoint.State.Index, _offset, (int)Math.Min(state.Options.ChunkBytes, _download.Checkpoint.State.LengthBytes - _offset));

    /// <summary>Blocks have brought the member that far. The download must not overwrite its own snapshot.</summary>
    private bool IsOvertaken => _download!.Checkpoint.State.Index <= state.Committed;

    public void Begin(BftEffect.Download download)
    {
        (_download, _offset) = (download, 0);
        _timer.Begin(download.Checkpoint.State.LengthBytes);
        state.Send(Wanted, download.From);
    }

    public void Tick()
    {
        _ticks++;
        if (_download is not null && !_isWriting)
        {
            if (IsOvertaken || _timer.Tick())
            {
                End(restored: null);
            }
            else if (_timer.TicksSinceChunk % RetryTicks == 0)
            {
                state.Send(Wanted, _download.From);
            }
        }

        if (_lastServed.FirstOrDefault(upload => _ticks - upload.Value > IdleUploadTicks).Key is var idle && _lastServed.Remove(idle))
        {
            driver.RunBlocking(() => snapshots.CloseUpload(idle));
        }
    }

    public void OnFetch(NodeId from, BftMessage.FetchChunk fetch)
    {
        if (fetch.Length > state.Options.ChunkBytes || !_reading.Add(from))
        {
            return;
        }

        byte[] content = [];
        StateSummary? stable = state.Stable?.State;
        _lastServed[from] = _ticks;
        driver.RunBlocking(() => content = snapshots.ReadChunk(from, fetch, stable), _ =>
        {
            _reading.Remove(from);
            driver.SendNow(new BftMessage.Chunk(fetch.Index, fetch.Offset, content), from);
        });
    }

    public void OnChunk(NodeId from, BftMessage.Chunk chunk)
    {
        if (_download?.From != from || _isWriting || (chunk.Index, chunk.Offset) != (Wanted.Index, Wanted.Offset))
        {
            return;
        }

        if (chunk.Content.Length != Wanted.Length || IsOvertaken)
        {
            End(restored: null);
            return;
        }

        StateSummary certified = _download.Checkpoint.State;
        BlockExecutor? restored = null;
        (_isWriting, _offset) = (true, _offset + chunk.Content.Length);
        bool isLast = _offset == certified.LengthBytes;
        driver.RunBlocking(Write, isWritten =>
        {
            _isWriting = false;
            _timer.OnChunk();
            if (isWritten && !isLast)
            {
                state.Send(Wanted, from);
            }
            else
            {
                End(restored);
            }
        });

        void Write()
        {
            snapshots.WriteChunk(certified, chunk);
            if (isLast && (restored = snapshots.TryRestore(certified)) is null)
            {
                snapshots.Delete(index => index == certified.Index);
                throw new InvalidDataException($"{from} sent a snapshot that does not match its certificate");
            }
        }
    }

    private void End(BlockExecutor? restored)
    {
        if (restored is not null)
        {
            _timer.OnCompleted();
        }

        driver.RunBlocking(snapshots.CloseDownload);
        driver.Downloaded(_download!.Checkpoint, restored);
        _download = null;
    }
}
