using ActorPhysics.Client.Connections;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Causal;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Causal;

/// <summary>The replica that a client uses.</summary>
internal sealed record CausalTarget(NodeConnection Connection, GroupId Group, NodeId Node);

/// <summary>Finds a replica of a causal space, and keeps it until it fails. Thread-safe.</summary>
/// <param name="pinned">The only node to use; <c>default</c> for any.</param>
internal sealed class CausalRoute(ActorPhysicsClient client, string space, NodeId pinned)
{
    private readonly Lock _gate = new();
    private Task<CausalTarget>? _search;

    /// <summary>Concurrent callers share one search.</summary>
    /// <exception cref="DialException">No replica serves at present.</exception>
    /// <exception cref="RequestRefusedException">Asking again will not help.</exception>
    public Task<CausalTarget> FindAsync()
    {
        lock (_gate)
        {
            return _search is null or { IsFaulted: true } or { IsCanceled: true } ? _search = SearchAsync() : _search;
        }
    }

    public void Forget(Task<CausalTarget> failed)
    {
        lock (_gate)
        {
            _search = _search == failed ? null : _search;
        }
    }

    private async Task<CausalTarget> SearchAsync()
    {
        ClientCore core = client.GetCore();
        ClientOptions options = client.Options;
        var survey = new CausalSurvey(client, space);
        NodeAddress nearest = options.NearestNode ?? options.Nodes[0];
        CausalAnswer? answer = await survey.FindAsync(each => pinned == default ? each.Address == nearest : each.Reply?.Node == pinned.Value, core.Closing).ConfigureAwait(false);

        // Whoever names one node means that replica. A node that never had one only refers the client to the members.
        if (answer?.Report is { } report && (pinned == default ? report.WasRemoved && options.Nodes.Length == 1 : !CausalCodec.FromMessage(report.Space).IsServedBy(pinned)))
        {
            throw new RequestRefusedException(ResponseOutcome.Refused, report.Problem);
        }

        bool isWorthWaiting = answer?.Report is { IsRecovering: true } && (options.NearestNode is not null || options.Nodes.Length == 1);
        if (answer is not { Serves: true } && pinned == default && !isWorthWaiting)
        {
            answer = await survey.FindAsync(each => each.Serves, core.Closing).ConfigureAwait(false);
        }

        if (answer is not { Serves: true })
        {
            string troubles = string.Join(' ', survey.Answers.Select(each => each.Failure?.Message ?? each.Report?.Problem ?? $"{each.Address} knows no causal space '{space}'."));
            throw survey.Answers.Find(each => each.Failure is RequestRefusedException { Outcome: ResponseOutcome.NotAuthorized })?.Failure
                ?? new DialException($"No replica of '{space}' serves{(pinned == default ? "" : $" on {pinned}")}. {troubles}");
        }

        NodeLink link;
        lock (core.Gate)
        {
            link = core.LinkTo(answer.Address) ?? throw new DialException($"{answer.Address}: too many nodes are known already.");
        }

        return new CausalTarget(await link.ConnectAsync().ConfigureAwait(false), CausalCodec.FromMessage(answer.Report!.Space).Group, new NodeId(answer.Reply!.Node));
    }
}
