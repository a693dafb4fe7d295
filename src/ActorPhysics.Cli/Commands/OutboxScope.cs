using System.CommandLine;
using ActorPhysics.Client;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Cli.Commands;

/// <summary>The outboxes that could be read.</summary>
/// <param name="Gap">Why they are not all; null if they are.</param>
internal sealed record OutboxSurvey(IReadOnlyDictionary<GroupId, OutboxPage> Pages, string? Gap)
{
    /// <summary>Prints the gap, and returns the exit code of a command that has done the rest.</summary>
    public int ReportGap()
    {
        if (Gap is not null)
        {
            Console.Error.WriteLine(Gap);
        }

        return Gap is null ? ExitCodes.Done : ExitCodes.Failed;
    }
}

/// <summary>The options that <c>outbox</c> shares with its subcommands.</summary>
internal sealed record OutboxScope(ClusterAccess Access, Option<ulong?> Group, Option<bool> Json)
{
    private const int MaxReadsAtOnce = 16;

    public static LogTime Now => new((ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());

    /// <summary>Reads the outbox of the chosen group, or of all. A group that does not answer keeps no other from being read.</summary>
    public async Task<OutboxSurvey> ReadAsync(ActorPhysicsClient client, ParseResult parsed, int most, CancellationToken cancellation)
    {
        SortedDictionary<GroupId, OutboxPage> pages = [];
        if (parsed.GetValue(Group) is { } chosen)
        {
            var outbox = new OutboxClient(client, new GroupId(chosen));
            pages[outbox.Group] = await outbox.ReadAsync(most, cancellation).ConfigureAwait(false);
            return new OutboxSurvey(pages, Gap: null);
        }

        List<string> troubles = [];
        var options = new ParallelOptions { MaxDegreeOfParallelism = MaxReadsAtOnce, CancellationToken = cancellation };
        await Parallel.ForEachAsync(await OutboxClient.FindAllAsync(client, most, cancellation).ConfigureAwait(false), options, async (each, _) =>
        {
            try
            {
                if (await each.Read().ConfigureAwait(false) is not { } page)
                {
                    return;
                }

                lock (pages)
                {
                    pages[each.Group] = page;
                }
            }
            catch (RequestRefusedException refusal) when (refusal.Outcome == ResponseOutcome.Unavailable)
            {
                lock (troubles)
                {
                    troubles.Add(refusal.Message);
                }
            }
        }).ConfigureAwait(false);

        int missing = Math.Max(troubles.Count, await CountMissingAsync(client, pages, cancellation).ConfigureAwait(false));
        string gap = $"{missing} group(s) do not serve, and were left out. Run the command again once the cluster is healthy.";
        return new OutboxSurvey(pages, missing == 0 ? null : string.Join(' ', troubles.Order(StringComparer.Ordinal).Take(1).Append(gap)));
    }

    /// <summary>A restored cluster answers before it has imported its shards.</summary>
    private static async Task<int> CountMissingAsync(
        ActorPhysicsClient client, SortedDictionary<GroupId, OutboxPage> pages, CancellationToken cancellation)
    {
        NodeStatus[] answers = HealthCommand.AnswersIn(await client.StatusAsync(cancellation: cancellation).ConfigureAwait(false));
        IEnumerable<GroupId> byzantine = answers.SelectMany(answer => answer.Groups)
            .Where(group => group.Configuration?.FailureModel is Byzantine)
            .Select(group => group.Group);
        List<GroupId> expected = await HealthCommand.ExpectedGroupsAsync(client, answers, cancellation).ConfigureAwait(false);
        return expected.Except(byzantine).Except(pages.Keys).Count();
    }
}
