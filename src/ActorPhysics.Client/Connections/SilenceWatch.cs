using ActorPhysics.Client.Control;
using ActorPhysics.Client.Requests;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Connections;

/// <summary>
/// Closes a TCP connection that has fallen silent, whatever kind of request waits on it. Closing fails the requests that cannot be repeated, so while any waits,
/// the connection is closed only if the node answers on a new one. A paused node answers on neither and keeps its connection.
/// </summary>
internal sealed class SilenceWatch(ClientCore core, NodeConnection connection)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    // With the intervals around it, longer than the pause between the keep-alives of a node that does not read, at its default settings.
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(3);

    private long _receipts;

    // Guarded by the gate.
    private long _receiptsWhenAsked;
    private bool _isRunning;

    private long Receipts => Volatile.Read(ref _receipts);

    /// <summary>Bytes have arrived, be they only part of a frame. Needs no gate.</summary>
    public void Heard() => Interlocked.Increment(ref _receipts);

    /// <summary>A request leaves. Call under the gate.</summary>
    public void Asked()
    {
        _receiptsWhenAsked = Receipts;
        if (!_isRunning)
        {
            _isRunning = true;
            _ = RunAsync();
        }
    }

    private async Task RunAsync()
    {
        try
        {
            do
            {
                long receipts = Receipts;
                await Task.Delay(Interval, core.Options.Clock, core.Closing).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
                if (IsSilentSince(receipts) && IsAnswerOwed())
                {
                    await ProbeAsync().ConfigureAwait(false);
                    await CloseIfDeadAsync(receipts).ConfigureAwait(false);
                }
            }
            while (GoesOn());
        }
        catch (OperationCanceledException) when (core.Closing.IsCancellationRequested)
        {
            // The client closes all its connections.
            return;
        }
    }

    private bool IsSilentSince(long receipts) => Receipts == receipts && !connection.IsClosed;

    /// <summary>A request that has timed out unanswered still counts: the next one would meet the same silence.</summary>
    private bool IsAnswerOwed()
    {
        lock (core.Gate)
        {
            return IsAwaited() || _receiptsWhenAsked == Receipts;
        }
    }

    private bool IsAwaited()
    {
        lock (core.Gate)
        {
            return connection.InFlight.Count > 0;
        }
    }

    private bool GoesOn()
    {
        lock (core.Gate)
        {
            return _isRunning = !connection.IsClosed && IsAnswerOwed();
        }
    }

    /// <summary>Asks what a node answers at once, since the request that waits may rightly take long.</summary>
    private async Task ProbeAsync()
    {
        PendingRequest request = core.Rent();
        (request.Kind, request.Group, request.Deadline) = (RequestKind.Status, ConfigGroupAccess.NoGroup, core.Now + ProbeTimeout);
        try
        {
            await core.SubmitTo(connection, request).ConfigureAwait(false);
        }
        catch (Exception trouble) when (trouble is RequestException or ObjectDisposedException)
        {
            // It only matters whether anything has arrived.
            _ = trouble;
        }
    }

    private async Task CloseIfDeadAsync(long receipts)
    {
        while (IsSilentSince(receipts))
        {
            bool mayClose = !IsAwaited() || await AnswersAnewAsync().ConfigureAwait(false);

            // After a pause of either process, the answers on the old connection may be just behind.
            await Task.Delay(Interval, core.Options.Clock, core.Closing).ConfigureAwait(false);
            if (mayClose && IsSilentSince(receipts))
            {
                connection.Close($"{connection.Link.Address}: the connection fell silent.");
            }
        }
    }

    private async Task<bool> AnswersAnewAsync()
    {
        try
        {
            using DialledNode node = await ClientHandshake.DialAsync(core.Options, connection.Link.Address, core.OurHello(), core.Closing).ConfigureAwait(false);
            return true;
        }
        catch (DialException)
        {
            return false;
        }
    }
}
