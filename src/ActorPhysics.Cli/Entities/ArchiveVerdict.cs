using System.Diagnostics;
using System.Text.Json.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Cli.Entities;

/// <summary>Whether the archive may still hold erased data.</summary>
/// <param name="RemovedAt">Of the last erasure, in Unix milliseconds like <paramref name="Now"/>.</param>
internal sealed record ArchiveVerdict(ArchiveReach Reach, ArchiveFindings Findings, ulong RemovedAt, ulong Now)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    public bool IsClean => IsPruned && Findings is { Remnants.Count: 0, Doubts.Count: 0 };

    private bool IsPruned => RemovedAt <= Reach.Begins && Findings.OldObjects == 0;

    private bool IsOverdue => RemovedAt + Reach.KeptMs < Now;

    private string PrunedBy => ArchiveTime.Text(new LogTime(RemovedAt + Reach.KeptMs));

    private bool WillBeClean => !IsPruned && !IsOverdue && Findings is { Remnants.Count: 0, Doubts.Count: 0, Caveats.Count: 0 };

    /// <summary>Null without an archive, and without an erasure on record, since an earlier release may have made one.</summary>
    public static async Task<ArchiveVerdict?> FindAsync(ActorPhysicsClient client, ScrubSurvey survey, TimeSpan wait, CancellationToken cancellation)
    {
        ScrubbedNode[] nodes = [.. survey.Nodes.Where(node => node.Report?.Archive is not null).OrderBy(node => !node.Report!.Archive.IsWriter)];
        if (survey.RemovedAt == 0 || nodes is [])
        {
            return null;
        }

        var request = new ScrubRequest { Inspection = client.Options.Runtime.NextId() | 1, RemovedAt = survey.RemovedAt };
        ArchiveFindings? findings = null;
        foreach (ScrubbedNode node in nodes)
        {
            findings ??= await InspectAsync(client, node, request, wait, cancellation);
        }

        findings ??= new() { Doubts = { "the nodes run a release that does not search the store for versions and other remnants" } };
        if (survey.ShardTrouble is not null)
        {
            findings.Doubts.Add("a shard that does not serve may have a later erasure");
        }

        ArchiveReach reach = nodes.Select(node => node.Report!.Archive).MaxBy(archive => archive.Begins)!;
        return new ArchiveVerdict(reach, findings, survey.RemovedAt, (ulong)client.Options.Clock.GetUtcNow().ToUnixTimeMilliseconds());
    }

    /// <param name="hasPending">Whether the cluster's state still holds erased data, which every new base copies.</param>
    public string Describe(bool hasPending)
    {
        string pending = hasPending ? ", apart from what is pending" : "";
        if (WillBeClean)
        {
            return $"will be clean by {PrunedBy}{pending}";
        }

        List<string> reasons = [.. Findings.Remnants.Select(kind => $"erased data may remain in {kind}"), .. Findings.Doubts, .. Findings.Caveats];
        if (!IsPruned)
        {
            reasons.Insert(0, IsOverdue
                ? $"the retention should have deleted its old objects by {PrunedBy}"
                : $"the retention deletes its old objects by {PrunedBy}");
        }

        string details = string.Join("; ", reasons.Select(reason => reason.TrimEnd('.')));
        if (IsClean)
        {
            return reasons is [] ? $"clean{pending}" : $"clean{pending}, but mind later erasures: {details}";
        }

        return IsPruned && Findings.Remnants.Count == 0 ? $"unknown: {details}" : $"not clean: {details}";
    }

    /// <inheritdoc cref="Describe" path="/param"/>
    public JsonObject ToJson(bool hasPending) => new()
    {
        ["clean"] = IsClean && !hasPending,
        ["cleanBy"] = WillBeClean ? PrunedBy : null,
        ["detail"] = Describe(hasPending),
    };

    /// <summary>Null if the node's release cannot inspect.</summary>
    private static async Task<ArchiveFindings?> InspectAsync(
        ActorPhysicsClient client, ScrubbedNode node, ScrubRequest request, TimeSpan wait, CancellationToken cancellation)
    {
        var clock = Stopwatch.StartNew();
        try
        {
            ArchiveFindings? findings;
            while ((findings = (await ScrubSurvey.AskAsync(client, node.Address, request, cancellation)).Inspection) is { IsRunning: true })
            {
                if (clock.Elapsed >= wait)
                {
                    return new() { Doubts = { $"{node.Name} has not searched the whole store within --wait" } };
                }

                await Task.Delay(Pause, cancellation);
            }

            return findings;
        }
        catch (RequestException fault) when (!cancellation.IsCancellationRequested)
        {
            return new() { Doubts = { $"{node.Name} did not finish its search of the store: {fault.Message}" } };
        }
    }
}
