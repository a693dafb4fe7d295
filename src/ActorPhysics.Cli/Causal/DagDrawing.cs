using System.Text;
using System.Text.Json.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Client.Causal;
using ActorPhysics.Nodes.Storage;
using ActorPhysics.Wire.Causal;
using ActorPhysics.Wire.Protos.Causal;

namespace ActorPhysics.Cli.Causal;

/// <summary>The newest events of a causal space on its reachable members, oldest first, with one lane for each origin.</summary>
internal sealed class DagDrawing
{
    private const int EventsPerReplica = 100;

    private readonly string _space;
    private readonly EventSummary[] _events;

    private DagDrawing(string space, IEnumerable<EventSummary> events) =>
        (_space, _events) = (space, [.. events.OrderBy(each => (each.Time, each.Id.Origin, !each.IsStable)).DistinctBy(each => each.Id)]);

    /// <summary>The first digits of the origin, and the sequence number.</summary>
    public static string NameOf(EventId id) => $"{NameOf(id.Origin)}:{id.Sequence}";

    public static string NameOf(ulong origin) => $"{origin >> 32:x8}";

    public static async Task<DagDrawing> ReadAsync(ActorPhysicsClient client, string space, CancellationToken cancellation)
    {
        var survey = new CausalSurvey(client, space, EventsPerReplica);
        CausalAnswer[] answers = await survey.CollectAsync(cancellation).ConfigureAwait(false);
        survey.Answers.FindAll(answer => answer.Failure is not null).ForEach(silent => Console.Error.WriteLine($"{silent.Address} is left out: {silent.Failure!.Message}"));
        return new DagDrawing(space, answers.SelectMany(answer => answer.Report?.Newest ?? []));
    }

    /// <summary>From the journals of stopped nodes, which do not say what is stable.</summary>
    /// <param name="space">Null for all.</param>
    public static DagDrawing[] Read(string[] folders, string? space) =>
    [
        .. from replica in folders.SelectMany(NodeStorage.InspectCausal)
           where space is null || replica.Space == space
           group replica.Journal.Records.SelectMany(record => CausalCodec.DecodeEvents(record.Payload.Span)).TakeLast(EventsPerReplica) by replica.Space into journals
           select new DagDrawing(journals.Key, journals.SelectMany(events => events).Select(each => CausalCodec.Summarize(each, isStable: false))),
    ];

    public JsonObject ToJson() => new()
    {
        ["space"] = _space,
        ["drawing"] = ToString(),
        ["events"] = JsonText.ArrayOf(_events, each => new JsonObject
        {
            ["id"] = NameOf(each.Id),
            ["node"] = each.Node,
            ["parents"] = JsonText.ArrayOf(ParentsOf(each), parent => NameOf(parent)),
            ["update"] = each.Text,
            ["stable"] = each.IsStable,
        }),
    };

    public override string ToString()
    {
        List<ulong> lanes = [.. _events.Select(each => each.Id.Origin).Distinct()];
        (int First, int Last)[] spans = [.. lanes.Select(origin => (
            Array.FindIndex(_events, each => each.Id.Origin == origin),
            Array.FindLastIndex(_events, each => each.Id.Origin == origin || each.Parents.Any(parent => parent.Origin == origin))))];
        var text = new StringBuilder($"causal space '{_space}' (● stable, ○ not yet known to be on every member)\n");
        foreach ((int row, EventSummary each) in _events.Index())
        {
            int own = lanes.IndexOf(each.Id.Origin);
            int[] joined = [own, .. each.Parents.Select(parent => lanes.IndexOf(parent.Origin)).Where(lane => lane >= 0 && spans[lane].First < row)];
            (int left, int right) = (joined.Min(), joined.Max());
            for (int lane = 0; lane < lanes.Count; lane++)
            {
                bool continues = spans[lane].First < row && row < spans[lane].Last;
                char gap = left <= lane && lane < right ? '─' : ' ';
                text.Append(lane == own ? (each.IsStable ? '●' : '○')
                    : joined.Contains(lane) ? (continues ? "├┼┤" : "╰┴╯")[lane == left ? 0 : lane == right ? 2 : 1]
                    : continues ? '│'
                    : gap).Append(gap);
            }

            string update = string.Concat(each.Text.Select(character => char.IsControl(character) ? '?' : character));
            string after = each.Parents.Count == 0 ? "" : $"  (after {string.Join(", ", each.Parents.Select(NameOf))})";
            text.AppendJoin("  ", $" n{each.Node}", NameOf(each.Id), update + after).Append('\n');
        }

        EventId[] ids = [.. _events.Select(each => each.Id)];
        EventId[] parents = [.. _events.SelectMany(ParentsOf)];
        return text + (ids is [] ? "no events are retained" : $"heads: {string.Join(", ", ids.Except(parents).Select(NameOf))}")
            + (parents.Except(ids).Any() ? "; earlier events are not shown" : "");
    }

    private static IEnumerable<EventId> ParentsOf(EventSummary each) =>
        each.Id.Sequence > 1 ? each.Parents.Prepend(new EventId { Origin = each.Id.Origin, Sequence = each.Id.Sequence - 1 }) : each.Parents;
}
