using ActorPhysics.Client;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Entities.Progress;

/// <summary>Carries one client's reports and reads of progress to the leaders. Thread-safe.</summary>
internal sealed class ProgressClient(EntityCaller caller)
{
    /// <summary>No entity has this receipt, so reading it only finds and confirms the leader.</summary>
    public static readonly ByteString NoReceipt = ByteString.CopyFromUtf8("?");

    // Further readers poll, so that the connections keep room for calls.
    private const int MaxWaiting = 1024;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private int _reading;

    /// <summary>Of the attempts that run on this node.</summary>
    public PieceBuffers Buffers { get; } = new();

    /// <summary>Null if no leader has answered.</summary>
    public Task<ProgressAck?> TryReportAsync(ReportProgress report) =>
        TryAskAsync(RequestKind.ReportProgress, report.Key, report, ProgressAck.Parser, CancellationToken.None);

    /// <summary>Returns news, or a page without any after a while. Null if no leader has answered.</summary>
    public async Task<ProgressPage?> TryReadAsync(FollowProgress read, CancellationToken cancellation)
    {
        read.Waits = Interlocked.Increment(ref _reading) <= MaxWaiting;
        ProgressPage? page;
        try
        {
            page = await TryAskAsync(RequestKind.FollowProgress, read.Key, read, ProgressPage.Parser, cancellation).ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Decrement(ref _reading);
        }

        if (!read.Waits && page is { Parts.Count: 0 })
        {
            await caller.Runtime.DelayAsync(Pause, caller.Clock, cancellation).ConfigureAwait(false);
        }

        return page;
    }

    private async Task<T?> TryAskAsync<T>(RequestKind kind, ByteString key, IMessage request, MessageParser<T> answer, CancellationToken cancellation)
        where T : class, IMessage<T>
    {
        TimeSpan timeout = kind == RequestKind.FollowProgress ? Timeout + ProgressTimes.MaxWait : Timeout;
        try
        {
            return answer.ParseFrom((await caller.Submit(kind, key, request, timeout, cancellation).ConfigureAwait(false)).Result.Span);
        }
        catch (RequestException failure) when (kind == RequestKind.ReportProgress || failure is not RequestRefusedException)
        {
            await caller.Runtime.DelayAsync(Pause, caller.Clock, cancellation).ConfigureAwait(false);

            // A long poll at a silent node does not make the client look for the leader.
            await ((Task)caller.ReadReceiptAsync(key, NoReceipt, Timeout, cancellation)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return null;
        }
    }
}
