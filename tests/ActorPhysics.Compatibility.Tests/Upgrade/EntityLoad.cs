using System.Diagnostics;
using System.Text.Json;
using ActorPhysics.Compatibility.Tests.Service;

namespace ActorPhysics.Compatibility.Tests.Upgrade;

/// <summary>Calls entities through the processes of a rolling upgrade, and knows the one right answer to each call.</summary>
/// <param name="isOn">False for processes without entities.</param>
/// <param name="hasCustomers">Whether each process is a <see cref="TemplateNode"/>.</param>
internal sealed class EntityLoad(bool isOn, bool hasCustomers)
{
    public const string Settings = """
        actorphysics {
          config { group = 3, report-interval = 200 ms }
          spaces = [ { name = entities, machine = entities, shards = 2 } ]
          effects { timeout = 5 s, max-backoff = 1 s, max-attempts = 1000000 }
        }
        """;

    // Leaves the processors to a node that starts.
    private static readonly TimeSpan RoundInterval = TimeSpan.FromMilliseconds(400);

    // A transaction runs the handler in the caller, so both builds write its counter, whoever leads.
    private static readonly (string Call, string Id)[] Counters = [("count", "a"), ("count", "b"), ("transact", "c")];

    private int _rounds;
    private int _visits;

    private string ExpectedCustomers =>
        $"{Purchase.ListOf(_rounds)} last {_rounds - 1},{_rounds}, events {Purchase.ListOf(_rounds)}, {_rounds} answers";

    /// <summary>Has the nodes take turns until the task has ended.</summary>
    public async Task RunDuringAsync(Task task, Process[] nodes)
    {
        while (isOn && !task.IsCompleted)
        {
            await RoundAsync(nodes[_rounds % nodes.Length]);
            await Task.WhenAny(task, Task.Delay(RoundInterval));
        }

        await task;
    }

    /// <summary>Has each node call, and read states of every form.</summary>
    public async Task UseEachAsync(Process[] nodes)
    {
        foreach (Process node in isOn ? nodes : [])
        {
            await ExpectOfCustomersAsync(node, ("join anna", "joined"));
            await ExpectOfCustomersAsync(node, ("list", "anna"));
            await ExpectOfCustomersAsync(node, ("join rival", "taken"));
            await RoundAsync(node);
            _visits++;
            await ExpectAsync(node, ExpectedSpecimens.ByKind.Select(each => ($"visit {each.Key}", $"{_visits}: {each.Value}")));
            await ExpectAsync(node, ExpectedSpecimens.ByKind.Select(each => ($"read {each.Key}", each.Value)));
        }
    }

    /// <summary>Every timer, message and answer has taken effect once, and the first receipts still hold.</summary>
    public async Task CheckAsync(Process node)
    {
        if (!isOn)
        {
            return;
        }

        await ExpectAsync(node, Counts(round: 1));
        string all = string.Join(',', Enumerable.Range(1, _rounds));
        await ExpectAsync(node, Counters.Select(each => ($"settle {each.Id}", $"{_rounds} counted, {_rounds} rings, echoes {all}, billed {all}")));
        await ExpectOfCustomersAsync(node, ("buy 1", "1"), ("buy 2", "3"), ($"settle {_rounds}", $"{ExpectedCustomers}, report {all}"));
    }

    public Task WaitForArchiveAsync(Process node) => ExpectOfCustomersAsync(node, ("archive", "archived"));

    /// <summary>The archive that the old build began and the new one continued holds every round.</summary>
    public async Task CheckArchiveAsync(string folder)
    {
        if (!hasCustomers)
        {
            return;
        }

        await using TemplateService restored = await TemplateService.RestoreAsync(folder, configure: TemplateNode.With(CurrentNode.AddSecondTally));
        Assert.Equal(ExpectedCustomers, await TemplateNode.DescribeAsync(restored.Entities, _rounds).WaitAsync(NodeProcesses.Patience));
    }

    private static async Task ExpectAsync(Process node, IEnumerable<(string Call, string Result)> expected)
    {
        string[] calls = [.. expected.Select(each => each.Call)];
        string results = await NodeProcesses.AskAsync(node, $"entities;{string.Join(';', calls)}");
        Assert.Equal(expected, calls.Zip(JsonSerializer.Deserialize<string[]>(results)!));
    }

    private static IEnumerable<(string, string)> Counts(int round) => Counters.Select(each => ($"{each.Call} {each.Id} key-{round}", $"{round}"));

    /// <summary>It also repeats the round before, which as a rule another node has made.</summary>
    private async Task RoundAsync(Process node)
    {
        await ExpectAsync(node, Counts(++_rounds));
        await ExpectAsync(node, [.. Counts(Math.Max(1, _rounds - 1)), ($"find {_rounds}", "a b c"), ($"find {_rounds - 1}", "")]);
        await ExpectOfCustomersAsync(node, Buys(_rounds));
        await ExpectOfCustomersAsync(node, Buys(Math.Max(1, _rounds - 1)), ($"find {Purchase.TotalOf(_rounds)}", "anna"));

        static (string, string) Buys(int round) => ($"buy {round}", $"{Purchase.TotalOf(round)}");
    }

    private Task ExpectOfCustomersAsync(Process node, params (string Call, string Result)[] expected) =>
        hasCustomers ? ExpectAsync(node, expected.Select(each => ($"customers {each.Call}", each.Result))) : Task.CompletedTask;
}
