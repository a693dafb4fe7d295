using System.Buffers;
using System.Collections.Concurrent;
using ActorPhysics.Client.Connections;
using ActorPhysics.Core.Bft;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Bft;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Backup;

/// <summary>Fetches a state of a Byzantine group that f + 1 members have signed, so at least one honest member had it after the backup began.</summary>
/// <param name="nodes">Any nodes. Only signatures show which of them are members.</param>
internal sealed class ByzantineExport(ActorPhysicsClient client, GroupKeys keys, NodeAddress[] nodes, CancellationToken cancellation)
{
    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan CaptureTimeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan PollPause = TimeSpan.FromMilliseconds(50);

    private readonly ulong _cut = client.Options.Runtime.NextId();
    private readonly ConcurrentDictionary<NodeAddress, string> _failures = [];

    /// <exception cref="RequestTimedOutException">The group does not commit, or too few members agree.</exception>
    public async Task<ReadOnlyMemory<byte>> FetchAsync()
    {
        try
        {
            await AskAllAsync(BackupStep.AwaitMarker).ConfigureAwait(false);
            await MarkAsync().ConfigureAwait(false);
            return await FetchAgreedAsync().ConfigureAwait(false) ?? throw new RequestTimedOutException(
                $"fewer than {keys.Rules.WeakQuorumSize} members signed and sent the same state. {string.Join(' ', _failures.Select(each => $"{each.Key}: {each.Value}"))}".TrimEnd());
        }
        finally
        {
            await AskAllAsync(BackupStep.Release).ConfigureAwait(false);
        }
    }

    /// <summary>What enough different members have signed for this cut; null if nothing.</summary>
    internal static Statement? AgreedBy(BftGroup group, ulong cut, IEnumerable<BftVote> votes) => votes
        .Where(vote => vote.Statement.Kind == StatementKind.Backup && vote.Statement.View == cut && group.IsValid(vote))
        .GroupBy(vote => vote.Statement, vote => vote.Author).FirstOrDefault(authors => authors.Distinct().Count() >= group.WeakQuorumSize)?.Key;

    private async Task MarkAsync()
    {
        try
        {
            await client.ReadAsync(keys.Group, BackupAttestation.MarkerOf(_cut), cancellation: cancellation).ConfigureAwait(false);
        }
        catch (RequestRefusedException refusal) when (refusal.Outcome is not (ResponseOutcome.NotAuthorized or ResponseOutcome.BadRequest))
        {
            // Only its place in the log matters, not what the machine makes of the query.
        }
    }

    private async Task<ReadOnlyMemory<byte>?> FetchAgreedAsync()
    {
        Dictionary<NodeAddress, BftVote> votes = [];
        var limit = new TimeLimit(client.Options.Clock, CaptureTimeout);
        while (!limit.IsPast && nodes.Any(node => !votes.ContainsKey(node) && !_failures.ContainsKey(node)))
        {
            await client.Options.Runtime.DelayAsync(PollPause, client.Options.Clock, cancellation).ConfigureAwait(false);
            foreach ((NodeAddress node, ReadOnlyMemory<byte> answer) in nodes.Zip(await AskAllAsync(BackupStep.Attest).ConfigureAwait(false)))
            {
                if (BftCodec.DecodeMessage(answer.Span) is BftMessage.Votes { Items: [var vote] })
                {
                    votes[node] = vote;
                }
            }

            Statement? agreed = AgreedBy(keys.Rules, _cut, votes.Values);
            foreach ((NodeAddress node, BftVote vote) in votes.Where(each => each.Value.Statement == agreed))
            {
                ReadOnlyMemory<byte> state = await DownloadAsync(node, vote.Statement.Index).ConfigureAwait(false);
                if (BackupAttestation.StatementOf(_cut, state.Span) == agreed)
                {
                    return state;
                }

                _failures.TryAdd(node, "It sent another state than it signed.");
            }
        }

        return null;
    }

    private async Task<ReadOnlyMemory<byte>> DownloadAsync(NodeAddress node, ulong lengthBytes)
    {
        var state = new ArrayBufferWriter<byte>((int)lengthBytes);
        while ((ulong)state.WrittenCount < lengthBytes && await AskAsync(node, BackupStep.ReadAttested, state.WrittenCount).ConfigureAwait(false) is { IsEmpty: false } chunk)
        {
            state.Write(chunk.Span);
        }

        return state.WrittenMemory;
    }

    private Task<ReadOnlyMemory<byte>[]> AskAllAsync(BackupStep step) => Task.WhenAll(nodes.Select(node => AskAsync(node, step)));

    /// <summary>Empty if the node is not ready, or has failed. One that has failed is not asked again.</summary>
    private async Task<ReadOnlyMemory<byte>> AskAsync(NodeAddress node, BackupStep step, long offsetBytes = 0)
    {
        try
        {
            byte[] request = new BackupRequest(step, _cut, OffsetBytes: offsetBytes) { ByzantineGroup = keys.Group }.Encode();
            return _failures.ContainsKey(node) ? default : await client.OrderAsync(node, RequestKind.Backup, default, request, StepTimeout, cancellation).ConfigureAwait(false);
        }
        catch (RequestRefusedException notReady) when (notReady.Outcome == ResponseOutcome.Overloaded && step == BackupStep.Attest)
        {
            return default;
        }
        catch (Exception fault) when (fault is DialException or RequestException)
        {
            _failures[node] = fault.Message;
            return default;
        }
    }
}
