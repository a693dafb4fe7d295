using System.Text.Json.Nodes;
using ActorPhysics.Core.Crdts;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Testing;

namespace ActorPhysics.Simulation.Tests.Crdts;

/// <summary>Schedules whose values riak_dt computed.</summary>
public sealed class SharedCrdtVectorTests
{
    [SharedVectorFact("crdt")]
    public void Every_schedule_gives_the_stated_values_by_deltas_and_by_states()
    {
        JsonNode[] schedules = [.. Directory.GetFiles(SharedVectors.Find("crdt")!, "*.jsonl").SelectMany(File.ReadLines).Select(line => JsonNode.Parse(line)!)];

        Assert.Equal(6, schedules.DistinctBy(schedule => (string)schedule["type"]!).Count());
        Assert.All(schedules, schedule => Play(schedule, asState: false));
        Assert.All(schedules, schedule => Play(schedule, asState: true));
    }

    private static void Play(JsonNode schedule, bool asState)
    {
        string type = (string)schedule["type"]!;
        CrdtReplica[] replicas = [.. Enumerable.Range(1, (int)schedule["replicas"]!).Select(origin => new CrdtReplica((ulong)origin))];
        foreach (JsonNode step in schedule["steps"]!.AsArray().OfType<JsonNode>())
        {
            CrdtReplica replica = replicas[(int)(step["at"] ?? step["merge"]!["into"]!) - 1];
            if (step["op"] is { } op)
            {
                Assert.True(CrdtText.TryParse("k", type, (string)op["f"]!, (op["by"] ?? op["element"] ?? op["value"])?.ToString(), out CrdtUpdate? update, out _));
                Assert.Equal(step["error"] is null, replica.Try(update.Encode(), (ulong?)op["ts"] ?? 0) is null);
            }
            else
            {
                replica.Pull(replicas[(int)step["merge"]!["from"]! - 1], asState);
            }

            AssertValue(step["value"], type, replica["k"]);
        }

        Assert.All(replicas, replica => AssertValue(schedule["converged"], type, replicas.Aggregate(replica, (into, peer) => into.Pull(peer, asState))["k"]));
    }

    private static void AssertValue(JsonNode? expected, string type, CrdtValue value) => Assert.Equal(expected?.ToJsonString(), type switch
    {
        "lww" => value.Text,
        "ewflag" => value.Flag ? "true" : "false",
        "gset" or "orswot" => $"[{string.Join(',', value.Elements.OrderBy(element => element.Length))}]",
        _ => $"{value.Number}",
    });
}
