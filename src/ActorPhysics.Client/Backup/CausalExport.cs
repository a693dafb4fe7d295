using System.Buffers;
using ActorPhysics.Client.Causal;
using ActorPhysics.Client.Connections;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Causal;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Wire.Causal;
using ActorPhysics.Wire.Protos.Causal;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Client.Backup;

/// <summary>Backs up a causal space as the join of the states of its reachable members.</summary>
internal sealed class CausalExport(ActorPhysicsClient client, GroupId group, CancellationToken cancellation)
{
    private const int ChunkBytes = 64 * 1024;
    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(15);

    private byte[]? _joined;

    /// <summary>The next chunk; empty at the end.</summary>
    /// <exception cref="RequestTimedOutException">No member answers, or one was lost half way.</exception>
    public async Task<ReadOnlyMemory<byte>> ReadAsync(int offset)
    {
        _joined ??= await JoinAsync().ConfigureAwait(false);
        return _joined.AsMemory(offset, Math.Min(ChunkBytes, _joined.Length - offset));
    }

    private async Task<byte[]> JoinAsync()
    {
        CausalAnswer[] members = Array.FindAll(
            await new CausalSurvey(client, "") { Timeout = StepTimeout }.CollectAsync(cancellation).ConfigureAwait(false),
            answer => answer.Reply!.Spaces.Any(report => report.Origin != 0 && CausalCodec.FromMessage(report.Space).Group == group));
        var joined = new CausalHistory(new CrdtStore());
        foreach (CausalAnswer member in members)
        {
            joined.Merge(await FetchAsync(member.Address).ConfigureAwait(false));
        }

        return members.Length > 0 ? CausalCodec.Encode(joined.Checkpoint()) : throw new RequestTimedOutException("No member of a causal space answers; 'status' shows which.");
    }

    private async Task<CausalImage> FetchAsync(NodeAddress node)
    {
        var bytes = new ArrayBufferWriter<byte>();
        ulong id = client.GetCore().Runtime.NextId();
        var limit = new TimeLimit(client.Options.Clock, StepTimeout);
        while (true)
        {
            try
            {
                byte[] request = new CausalRequest { Export = new Export { Id = id, Offset = bytes.WrittenCount } }.ToByteArray();
                ReadOnlyMemory<byte> chunk = await client.OrderAsync(node, RequestKind.Causal, group, request, StepTimeout, cancellation).ConfigureAwait(false);
                if (chunk.IsEmpty)
                {
                    return CausalCodec.DecodeCheckpoint(bytes.WrittenSpan).Image;
                }

                bytes.Write(chunk.Span);
            }
            catch (RequestRefusedException notDurable) when (notDurable.Outcome == ResponseOutcome.Overloaded && !limit.IsPast)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(10), client.Options.Clock, cancellation).ConfigureAwait(false);
            }
            catch (Exception fault) when (fault is DialException or RequestRefusedException { Outcome: not ResponseOutcome.NotAuthorized })
            {
                throw new RequestTimedOutException($"The backup of a causal space broke off: {fault.Message}");
            }
        }
    }
}
