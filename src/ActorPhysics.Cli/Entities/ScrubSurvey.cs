using System.Text.Json.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Cli.Entities;

/// <param name="Report">Null if the node did not answer, and <paramref name="Trouble"/> then says why.</param>
internal sealed record ScrubbedNode(string Name, ScrubReport? Report, string Trouble);

/// <summary>What the nodes say of erased data in their files.</summary>
/// <param name="IsOrdered">Whether they were told to scrub. Only the erasures before that order count then.</param>
/// <param name="Pending">The messages and calls that hold erased data.</param>
internal sealed record ScrubSurvey(ScrubbedNode[] Nodes, bool IsOrdered, long Pending)
{
    /// <summary>The archive does not count, since only time cleans it.</summary>
    public bool IsClean => Pending == 0 && ShardTrouble is null && Nodes.All(IsNodeClean);

    /// <summary>Why a shard did not answer, whose erasures the nodes may then not know; null if all did.</summary>
    public string? ShardTrouble { get; init; }

    private ulong RemovedAt => Nodes.Max(node => node.Report?.RemovedAt) ?? 0;

    /// <summary>Null too without an erasure on record, since the archive may still have one that an earlier release has made.</summary>
    private ArchiveReach? Archive =>
        RemovedAt == 0 ? null : Nodes.Select(node => node.Report?.Archive).OfType<ArchiveReach>().MaxBy(archive => archive.Begins);

    /// <summary>0 if it is clean already.</summary>
    private ulong ArchiveCleanBy => Archive is { } archive && RemovedAt > archive.Begins ? RemovedAt + archive.KeptMs : 0;

    /// <param name="order">0 to begin nothing.</param>
    public static async Task<ScrubSurvey> TakeAsync(ActorPhysicsClient client, ulong order, CancellationToken cancellation)
    {
        List<NodeReport> found = await client.SurveyAsync(operation: default, only: default, patience: null, cancellation);
        ScrubbedNode[] nodes = await Task.WhenAll(found.OrderBy(node => node.Status?.Node.Value ?? ulong.MaxValue).Select(AskAsync));
        return new ScrubSurvey(nodes, order != 0, nodes.Sum(node => node.Report?.Pending ?? 0));

        async Task<ScrubbedNode> AskAsync(NodeReport node)
        {
            string name = node.Status is null ? $"{node.Address}" : $"{node.Status.Node}";
            try
            {
                byte[] request = new ScrubRequest { Order = order }.ToByteArray();
                TimeSpan timeout = client.Options.RequestTimeout;
                ScrubReport? report = node.Status is null ? null : ScrubReport.Parser.ParseFrom(
                    (await client.OrderAsync(node.Address, RequestKind.Scrub, default, request, timeout, cancellation)).Span);
                return new ScrubbedNode(name, report, node.Trouble);
            }
            catch (RequestException fault) when (!cancellation.IsCancellationRequested)
            {
                bool isOld = fault is RequestRefusedException { Outcome: ResponseOutcome.BadRequest or ResponseOutcome.NoSuchGroup };
                return new ScrubbedNode(name, Report: null, isOld ? "it runs a release that does not scrub" : fault.Message);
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
            yield return $"pending: {Pending} calls or messages of erased entities keep their data until they end; see 'actorphysics outbox'";
        }

        if (Archive is not null)
        {
            string pending = Pending > 0 ? ", apart from what is pending" : "";
            yield return ArchiveCleanBy == 0 ? $"archive: clean{pending}" : $"archive: will be clean by {TextOf(ArchiveCleanBy)}{pending}";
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
        ["archive"] = Archive is null ? null : new JsonObject { ["clean"] = ArchiveCleanBy == 0, ["cleanBy"] = TextOf(ArchiveCleanBy) },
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
