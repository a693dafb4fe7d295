using ActorPhysics.Client.Connections;
using ActorPhysics.Client.Routing;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Causal;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Client.Causal;

/// <summary>One node's account of causal spaces.</summary>
/// <param name="Reply">Null if it gave none.</param>
internal sealed record CausalAnswer(NodeAddress Address, InspectReply? Reply, Exception? Failure)
{
    /// <summary>The newest space in the reply.</summary>
    public ReplicaReport? Report => Reply?.Spaces.LastOrDefault();

    public bool Serves => Report is { Problem.Length: 0 };
}

/// <summary>Asks the nodes themselves about causal spaces, so that it works without the config group.</summary>
/// <param name="space">Empty for all.</param>
/// <param name="events">How many of the newest events to ask for.</param>
internal sealed class CausalSurvey(ActorPhysicsClient client, string space, int events = 0)
{
    private readonly HashSet<NodeAddress> _asked = [];
    private readonly List<Task<CausalAnswer>> _open = [];

    public TimeSpan Timeout { get; init; } = client.Options.AttemptTimeout + client.Options.ConnectTimeout;

    /// <summary>In the order of their arrival.</summary>
    public List<CausalAnswer> Answers { get; } = [];

    /// <summary>Asks a node, unless it was asked already.</summary>
    public void Include(NodeAddress node)
    {
        if (_asked.Add(node))
        {
            _open.Add(AskAsync(node));
        }
    }

    /// <summary>Asks the configured nodes and the members that they name, until an answer is wanted or all have answered. It may be called again.</summary>
    public async Task<CausalAnswer?> FindAsync(Predicate<CausalAnswer> isWanted, CancellationToken cancellation)
    {
        foreach (NodeAddress node in client.Options.Nodes)
        {
            Include(node);
        }

        while (!Answers.Exists(isWanted) && _open.Count > 0)
        {
            Task<CausalAnswer> first = await Task.WhenAny(_open).WaitAsync(cancellation).ConfigureAwait(false);
            _open.Remove(first);
            Answers.Add(await first.ConfigureAwait(false));
            foreach ((ulong member, string text) in Answers[^1].Reply?.Addresses ?? [])
            {
                if (!Answers.Exists(answer => answer.Reply?.Node == member) && NodeAddress.TryParse(text, out NodeAddress? address))
                {
                    Include(address.Value);
                }
            }

            UseFallbacks();
        }

        return Answers.Find(isWanted);
    }

    /// <summary>One answer of every node that gives one.</summary>
    /// <exception cref="RequestRefusedException">The client lacks the role.</exception>
    public async Task<CausalAnswer[]> CollectAsync(CancellationToken cancellation)
    {
        CausalAnswer? denied = await FindAsync(answer => answer.Failure is RequestRefusedException { Outcome: ResponseOutcome.NotAuthorized }, cancellation).ConfigureAwait(false);
        return denied is null
            ? [.. Answers.Where(answer => answer.Reply is not null).DistinctBy(answer => answer.Reply!.Node).OrderBy(answer => answer.Reply!.Node)]
            : throw denied.Failure!;
    }

    /// <summary>Ends at the first node that has a disk. False if none answers.</summary>
    public async Task<bool> AreAllJournalsInMemoryAsync(CancellationToken cancellation) =>
        await FindAsync(answer => answer.Reply is { IsVolatile: false }, cancellation).ConfigureAwait(false) is null
        && Answers.Exists(answer => answer.Reply is not null);

    /// <summary>Remembers the members that the last answer names, or asks the remembered nodes if nobody has answered. A client with one address means that replica.</summary>
    private void UseFallbacks()
    {
        FallbackNodes fallbacks = client.GetCore().Fallbacks;
        if (Answers[^1].Reply is { } reply)
        {
            fallbacks.Add(reply.Addresses.Where(member => member.Key != reply.Node).Select(member => member.Value));
        }
        else if (_open.Count == 0 && client.Options.Nodes.Length > 1 && Answers.TrueForAll(answer => answer.Reply is null))
        {
            foreach (NodeAddress node in fallbacks.Addresses)
            {
                Include(node);
            }
        }
    }

    private async Task<CausalAnswer> AskAsync(NodeAddress node)
    {
        try
        {
            byte[] request = new CausalRequest { Inspect = new Inspect { Space = space, Events = (uint)events } }.ToByteArray();
            ReadOnlyMemory<byte> bytes = await client.OrderAsync(node, RequestKind.Causal, default, request, Timeout, CancellationToken.None).ConfigureAwait(false);
            return GeneratedMessages.TryParse(InspectReply.Parser, bytes.Span, out InspectReply? reply) && reply.Spaces.All(report => report.Space is not null)
                ? new CausalAnswer(node, reply, null)
                : throw new ReplyUnreadableException("expected a report of causal spaces.", default);
        }
        catch (Exception failure) when (failure is DialException or RequestException or ObjectDisposedException or OperationCanceledException)
        {
            return new CausalAnswer(node, null, failure);
        }
    }
}
