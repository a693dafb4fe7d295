using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Moments;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Transactions;

/// <summary>
/// The stored pages that one attempt has read of partitions. Its commit reads them again. Thread-safe.
/// </summary>
internal sealed class TransactionQueries(EntityCaller caller)
{
    // Every replica repeats each of them.
    private const int MaxPages = 256;

    private readonly List<TransactionStep> _checks = [];
    private readonly OrderedDictionary<ByteString, ReadLog> _logs = [];

    public TransactionStep[] Checks
    {
        get
        {
            lock (_checks)
            {
                return [.. _checks];
            }
        }
    }

    public async Task<ScanPage> ReadAsync(Scan scan, TimeLimit deadline, CancellationToken cancellation)
    {
        (KeyRange, ScanPage Page)[] pages = await caller.Pages
            .ScanAsync(scan, ReadLevel.Strong, deadline.Remaining, cancellation).ConfigureAwait(false);
        ScanPage page = pages[0].Page;
        if (page.IsIndexIncomplete)
        {
            return page;
        }

        lock (_checks)
        {
            if (_checks.Count == MaxPages)
            {
                throw new EntityException(
                    EntityFailure.TooLarge,
                    $"The queries of a transaction read up to {MaxPages} pages. Use a snapshot.");
            }

            _checks.Add(EntitySteps.Expect(
                ShardPages.RequestOf(new Scan(scan) { IsCheck = true }), EntityRequests.Encode(
                    ScanRules.ToCheck(page))));
            _logs.TryAdd(scan.Prefix, new ReadLog(caller, scan.Prefix));
            _logs[scan.Prefix].Add(scan, pages);
        }

        return page;
    }

    /// <summary>As <see cref="ReadLog.IsCurrentAsync"/>. Call it after the attempt has ended.</summary>
    public async Task<bool> AreCurrentAsync(TimeLimit deadline, CancellationToken cancellation)
    {
        Task<bool>[] checks;
        lock (_checks)
        {
            checks = [.. _logs.Values.Select(log => log.IsCurrentAsync(ReadLevel.Strong, deadline, cancellation))];
        }

        return !(await Task.WhenAll(checks).ConfigureAwait(false)).Contains(false);
    }
}
