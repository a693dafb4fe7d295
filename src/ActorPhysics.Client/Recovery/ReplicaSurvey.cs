using System.Collections.Concurrent;
using ActorPhysics.Client.Connections;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Recovery;

/// <summary>Sends an encoded quarantine order to one node and returns its encoded report.</summary>
/// <exception cref="RequestException">The node gave no report.</exception>
internal delegate Task<ReadOnlyMemory<byte>> QuarantineSender(NodeId node, byte[] order, TimeSpan timeout, CancellationToken cancellation);

/// <summary>Asks the replicas of a halted group what they know of an entry.</summary>
/// <param name="seeds">Nodes that may host the group; the other members are learned from them.</param>
internal sealed class ReplicaSurvey(QuarantineSender send, LogIndex entry, IEnumerable<NodeId> seeds)
{
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(3);

    private NodeId[] _nodes = [.. seeds.Distinct()];

    /// <summary>Of the last round.</summary>
    public Dictionary<NodeId, QuarantineReport> Reports { get; } = [];

    /// <summary>Why a node last gave no report.</summary>
    public ConcurrentDictionary<NodeId, string> Troubles { get; } = new();

    /// <summary>The newest committed acceptance that a replica has reported. Each round passes it on to the others.</summary>
    public LogIndex AcceptedAt { get; private set; }

    public async Task RepeatAsync(CancellationToken cancellation)
    {
        var inspect = new QuarantineOrder(QuarantineStep.Inspect, entry) { AcceptedAt = AcceptedAt };
        QuarantineReport?[] answers = await Task.WhenAll(_nodes.Select(node => AskAsync(node, inspect, cancellation))).ConfigureAwait(false);
        Reports.Clear();
        foreach ((NodeId node, QuarantineReport? answer) in _nodes.Zip(answers))
        {
            if (answer is not null)
            {
                Reports.Add(node, answer);
                AcceptedAt = LogIndex.Max(AcceptedAt, answer.Accepted.At);
            }
        }

        _nodes = Reports.Count == 0 ? _nodes : [.. Reports.Values.SelectMany(report => report.Members).Select(member => member.Node).Union(Reports.Keys)];
    }

    public async Task<QuarantineReport?> AskAsync(NodeId node, QuarantineOrder order, CancellationToken cancellation)
    {
        try
        {
            return QuarantineReport.Decode((await send(node, order.Encode(), AnswerTimeout, cancellation).ConfigureAwait(false)).Span);
        }
        catch (Exception trouble) when (trouble is RequestException or DialException)
        {
            Troubles[node] = trouble.Message;
            return null;
        }
    }
}
