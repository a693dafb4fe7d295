using ActorPhysics.Client;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Cli.Entities.Upgrade;

/// <summary>Asks the nodes for the data that erasures without tombstones may have left in the shards. See docs/design/erasure.md.</summary>
internal static class UntracedSearch
{
    private const int MaxEntities = 100;
    private const string Help = "see \"Erasures of 0.4.0\" in docs/operations/upgrading-older.md";

    /// <summary>Returns a sentence for each kind of finding.</summary>
    public static async Task<List<string>> RunAsync(ActorPhysicsClient client, CancellationToken cancellation)
    {
        List<string> findings = [];
        var entities = new SortedSet<string>(StringComparer.Ordinal);
        bool hasResults = false;
        foreach (ScrubbedNode node in (await ScrubSurvey.TakeAsync(client, order: 0, cancellation)).Nodes.Where(node => node.Report is not null))
        {
            try
            {
                for (var request = new ScrubRequest { Search = new() }; request.Search is not null && entities.Count <= MaxEntities;)
                {
                    UntracedPage page = (await ScrubSurvey.AskAsync(client, node.Address, request, cancellation)).Untraced ?? new();
                    entities.UnionWith(page.Entities);
                    hasResults |= page.HasResults;
                    request.Search = page.Next;
                }
            }
            catch (RequestException fault) when (!cancellation.IsCancellationRequested)
            {
                findings.Add($"the shards of {node.Name} could not be searched: {fault.Message}");
            }
        }

        if (entities.Count > 0)
        {
            string names = string.Join(", ", entities.Take(MaxEntities)) + (entities.Count > MaxEntities ? " and more" : "");
            findings.Add($"dead letters or pending work remain of {names}, which may have been erased without a record; {Help}");
        }

        if (hasResults)
        {
            findings.Add($"no erasure reaches the results of the transactions that release 0.4.0 has run, until they expire; {Help}");
        }

        return findings;
    }
}
