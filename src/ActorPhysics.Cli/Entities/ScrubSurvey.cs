using System.Text.Json.Nodes;
using ActorPhysics.Cli.Entities.Upgrade;
using ActorPhysics.Client;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Cli.Entities;

/// <param name="Report">Null if the node did not answer, and <paramref name="Trouble"/> then says why.</param>
internal sealed record ScrubbedNode(string Name, NodeAddress Address, ScrubReport? Report, string Trouble);

/// <summary>What the nodes say of erased data in their files.</summary>
/// <param name="IsOrdered">Whether they were told to scrub. Only the erasures before that order count then.</param>
/// <param name="Pending">The messages and calls that hold erased data.</param>
internal sealed record ScrubSurvey(ScrubbedNode[] Nodes, bool IsOrdered, long Pending)
{
    /// <summary>The archive does not count, since no scrub cleans it.</summary>
    public bool IsClean => !HasPending && ShardTrouble is null && Nodes.All(IsNodeClean);

    /// <summary>Why a shard did not answer, whose erasures the nodes may then not know; null if all did.</summary>
    public string? ShardTrouble { get; init; }

    /// <summary>What <see cref="UntracedSearch"/> has found.</summary>
    public IReadOnlyList<string> Untraced { get; init; } = [];

    public ArchiveVerdict? Archive { get; init; }

    public ulong RemovedAt => Nodes.Max(node => node.Report?.RemovedAt) ?? 0;

    private bool HasPending => Pending > 0 || Untraced.Count > 0;

    public static async Task<ScrubReport> AskAsync(ActorPhysicsClient client, NodeAddress node, ScrubRequest request, CancellationToken cancellation)
    {
        TimeSpan timeout = client.Options.RequestTimeout;
        ReadOnlyMemory<byte> answer = await client.OrderAsync(node, RequestKind.Scrub, default, request.ToByteArray(), timeout, cancellation);
        return ScrubReport.Parser.ParseFrom(answer.Span);
    }

    /// <param name="order">0 to begin nothing.</param>
    public static async Task<ScrubSurvey> TakeAsync(ActorPhysicsClient client, ulong order, CancellationToken cancellation)
    {
        List<NodeReport> found = await client.SurveyAsync(operation: default, only: default, patience: null, cancellation);
        ScrubbedNode[] nodes = await Task.WhenAll(found.OrderBy(node => node.Status?.Node.Value ?? ulong.MaxValue).Select(ReportOfAsync));
        return new ScrubSurvey(nodes, order != 0, nodes.Sum(node => node.Report?.Pending ?? 0));

        async Task<ScrubbedNode> ReportOfAsync(NodeReport node)
        {
            string name = node.Status is null ? $"{node.Address}" : $"{node.Status.Node}";
            try
            {
                ScrubReport? report = node.Status is null ? null : await AskAsync(client, node.Address, new() { Order = order }, cancellation);
                return new ScrubbedNode(name, node.Address, report, node.Trouble);
            }
            catch (RequestException fault) when (!cancellation.IsCancellationRequested)
            {
                return new ScrubbedNode(name, node.Address, Report: null, fault.Message);
            }
        }
    }

    public IEnumerable<string> ToLines()
    {
        yield return RemovedAt == 0 ? "no erasure is on record" : $"last erasure: {TextOf(RemovedAt)}";
        if (ShardTrouble is not null)
        {
            yield return $"not every shard serves, so this report may be incomplete: {ShardTrouble}";
        }

        foreach (ScrubbedNode node in Nodes)
        {
            yield return $"{node.Name}: {Describe(node)}";
        }

        if (Pending > 0)
        {
            yield return $"pending: {Pending} calls or messages of erased entities keep their data until they end; see 'actorphysics outbox', "
                + "also with --dead";
        }

        foreach (string finding in Untraced)
        {
            yield return $"pending: {finding}";
        }

        if (Archive is not null)
        {
            yield return $"archive: {Archive.Describe(HasPending)}";
        }
    }

    public JsonObject ToJson() => new()
    {
        ["clean"] = IsClean,
        ["lastErasure"] = TextOf(RemovedAt),
        ["pending"] = Pending,
        ["trouble"] = ShardTrouble,
        ["nodes"] = JsonText.ArrayOf(Nodes, node => new JsonObject
        {
            ["node"] = node.Name,
            ["clean"] = IsNodeClean(node),
            ["cleanAsOf"] = TextOf(node.Report?.CleanAsOf ?? 0),
            ["nextRound"] = TextOf(node.Report?.NextRound ?? 0),
            ["detail"] = Describe(node),
        }),
        ["untraced"] = JsonText.ArrayOf(Untraced, finding => finding),
        ["archive"] = Archive?.ToJson(HasPending),
    };

    private static string? TextOf(ulong time) => time == 0 ? null : ArchiveTime.Text(new LogTime(time));

    /// <summary>Without an order, two nodes' clocks are compared.</summary>
    private bool IsScrubbed(ScrubReport report) => IsOrdered ? report.IsDone : RemovedAt == 0 || report.CleanAsOf > RemovedAt;

    private bool IsNodeClean(ScrubbedNode node) => node.Report is { UsesDatabase: false } report && IsScrubbed(report);

    private string Describe(ScrubbedNode node) => node.Report switch
    {
        null => $"unknown: {node.Trouble}",
        { CleanAsOf: 0 } report when IsScrubbed(report) => "has not scrubbed since it started",
        { UsesDatabase: true } report when IsScrubbed(report) =>
            $"scrubbed as of {TextOf(report.CleanAsOf)}, but the database of its journal keeps the deleted rows in its files until you vacuum it",
        var report when IsScrubbed(report) => $"clean as of {TextOf(report.CleanAsOf)}",
        { Obstacle.Length: > 0 } report => $"not clean yet: {report.Obstacle}",
        var report => $"not clean yet: its next round begins {(report.NextRound == 0 ? "within minutes" : $"at {TextOf(report.NextRound)}")}",
    };
}
