using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Backup;
using RestorePlan = ActorPhysics.Wire.Protos.RestorePlan;

namespace ActorPhysics.Nodes.Backup.Restore;

/// <summary>
/// How the nodes of a restored cluster agree in their new archive. A node needs the cluster's id before it can check its storage, so a proposal gives
/// that, and binds nobody. The plan fixes the point, and is stored only by a node that has passed its checks. All members block.
/// </summary>
/// <remarks>A failing store throws <see cref="IOException"/>, and a refusal <see cref="InvalidDataException"/>.</remarks>
internal sealed class RestoreAgreement(RestoreRequest request, ArchiveObjects source, ArchiveObjects target, TimeProvider clock)
{
    public const string HowToStartOver = "set another empty Archive";

    private const string Proposals = "restore/proposals/";

    // An id holds the generation, which must be later than whatever became of the old cluster after a refused start.
    private static readonly TimeSpan ProposalLife = TimeSpan.FromMinutes(5);

    private readonly ArchiveReader _reader = new(source);

    /// <summary>Null until a node has stored it.</summary>
    public RestorePlan? FindPlan() =>
        target.FindAsync(ArchiveNames.RestorePlan).GetAwaiter().GetResult() is { } stored ? Asked(RestorePlan.Parser.ParseFrom(stored)) : null;

    /// <summary>The proposal of the nodes that are starting with these settings. The first of them checks the source.</summary>
    /// <param name="knownId">The id that the node has taken already, if any.</param>
    public RestorePlan Propose(string? knownId)
    {
        RequireUnused();
        while (true)
        {
            IReadOnlyList<string> names = target.ListAsync(Proposals).GetAwaiter().GetResult();
            RestorePlan[] fitting =
            [
                .. names.Select(name => target.FindWholeAsync(name, RestorePlan.Parser).GetAwaiter().GetResult())
                    .OfType<RestorePlan>()
                    .Where(IsAsked),
            ];
            if ((Array.Find(fitting, each => each.Manifest.Cluster == knownId) ?? Array.FindLast(fitting, IsAlive)) is { } found)
            {
                return found;
            }

            ulong last = names.Max(name => ArchiveNames.NumberIn(name[Proposals.Length..])) ?? 0;
            RestorePlan stored = target.CreateOrReadAsync($"{Proposals}{last + 1:D6}", Choose(), RestorePlan.Parser).GetAwaiter().GetResult();
            if (IsAsked(stored))
            {
                return stored;
            }
        }
    }

    /// <summary>What to restore under the proposal's id, as the source is now. The proposal then lasts, however long the download takes.</summary>
    public RestorePlan TakeUp(RestorePlan proposal)
    {
        RestorePlan current = proposal.SourceEnd == _reader.DescribeEnd() ? proposal : Choose();
        if (current.Manifest.Groups.Any(group => group.ConfigEpoch >= GenerationOf(proposal)))
        {
            throw new InvalidDataException($"The old cluster was recovered after the id {proposal.Manifest.Cluster} was chosen: {HowToStartOver}.");
        }

        current.Manifest.Cluster = proposal.Manifest.Cluster;
        target.TryCreateAsync(MarkerOf(proposal), []).GetAwaiter().GetResult();
        return current;
    }

    /// <summary>Undoes <see cref="TakeUp"/> if the store allows it.</summary>
    public void Drop(RestorePlan proposal) =>
        target.DeleteAsync(MarkerOf(proposal)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing).GetAwaiter().GetResult();

    /// <returns>The plan, which is that of another node if that one was quicker.</returns>
    public RestorePlan Decide(RestorePlan own)
    {
        RequireUnused();
        return Asked(target.CreateOrReadAsync(ArchiveNames.RestorePlan, own, RestorePlan.Parser).GetAwaiter().GetResult());
    }

    private static ulong GenerationOf(RestorePlan plan) => RestoreFolder.GenerationOf(plan.Manifest.Cluster).GetValueOrDefault().Value;

    private static string MarkerOf(RestorePlan proposal) => $"restore/begun/{proposal.Manifest.Cluster}";

    private bool IsAlive(RestorePlan proposal) =>
        (long)GenerationOf(proposal) > (clock.GetUtcNow() - ProposalLife).ToUnixTimeMilliseconds()
        || target.FindAsync(MarkerOf(proposal)).GetAwaiter().GetResult() is not null;

    private bool IsAsked(RestorePlan plan) =>
        plan.Source == source.Location && ArchiveTime.Parse(plan.Time) == ArchiveTime.Parse(request.Time) && plan.Held == request.IsHeld;

    private RestorePlan Asked(RestorePlan plan) => IsAsked(plan) ? plan : throw new InvalidDataException(
        $"The archive '{target.Location}' belongs to a restore of '{plan.Source}' to {plan.Time}, {(plan.Held ? "held" : "not held")}. "
        + $"Give all nodes the same settings. To start over, {HowToStartOver}, and use empty storage.");

    private void RequireUnused()
    {
        // The plan is looked for again, because the nodes that were quicker may serve by now.
        if (target.FindAsync(ArchiveNames.Owner).GetAwaiter().GetResult() is not null && FindPlan() is null)
        {
            throw new InvalidDataException($"The archive '{target.Location}' is in use. A restored cluster needs an empty one.");
        }
    }

    private RestorePlan Choose()
    {
        string end = _reader.DescribeEnd();
        RestoreChoice choice = _reader.Find(ArchiveTime.Parse(request.Time));
        return new RestorePlan
        {
            Source = source.Location,
            SourceEnd = end,
            Time = request.Time,
            Base = choice.Base.ToString(),
            Point = choice.Point,
            Manifest = RestoreFolder.UnderNewId(choice.Manifest, clock.GetUtcNow()).ToMessage(),
            Held = request.IsHeld,
            Warnings = { choice.Warnings },
            IsEncrypted = choice.IsEncrypted,
        };
    }
}
