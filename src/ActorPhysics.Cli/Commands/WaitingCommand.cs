using System.CommandLine;
using ActorPhysics.Client;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Monitoring;

namespace ActorPhysics.Cli.Commands;

/// <summary>Lists what waits after a restore or a put-back. See docs/operations/rewinds.md.</summary>
internal static class WaitingCommand
{
    public static Command Create()
    {
        var access = new ClusterAccess();
        access.Nodes.Recursive = true;
        access.RequestTimeout.Recursive = true;
        var choice = new WaitingChoice();
        Option<bool> json = JsonText.Option("Print one JSON object per line, and the summary on the error stream.");
        const string Description =
            "Show, release or drop what waits after a restore or a put-back. Example: actorphysics waiting";
        var command = new Command("waiting", Description)
        {
            json, WaitingDecisions.CreateRelease(access), WaitingDecisions.CreateDrop(access),
        };
        choice.AddFiltersTo(command);
        access.AddTo(command, withGroup: false);
        command.SetAction(async (parsed, cancellation) =>
        {
            Func<WaitingCall, bool> isChosen = choice.FilterOf(parsed);
            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation);
            WaitingList list = await new RewindClient(client).ReadAsync(cancellation);
            Print(list, [.. list.Calls.Where(isChosen)], parsed.GetValue(json));
            return ExitCodes.Done;
        });
        return command;
    }

    private static void Print(WaitingList list, WaitingCall[] calls, bool isJson)
    {
        TextWriter summary = isJson ? Console.Error : Console.Out;
        foreach (string line in Summarize(list))
        {
            summary.WriteLine(TerminalText.Escape(line));
        }

        foreach (IGrouping<string, WaitingCall> destination in calls.GroupBy(static call => call.Destination))
        {
            summary.WriteLine(TerminalText.Escape($"{destination.Key}: {destination.Count()} waiting"));
            foreach (WaitingCall call in destination)
            {
                string mark = call.IsReleased ? " (released, and behind an earlier one)" : "";
                string line = isJson ? WaitingReport.JsonOf(call) : $"  {WaitingText.LineOf(call.Item)}{mark}";
                Console.WriteLine(TerminalText.Escape(line));
            }
        }

        if (calls is [] && list.Lost.Count > 0)
        {
            summary.WriteLine(list.Calls.Count == 0
                ? "Nothing waits now, but new work will until 'actorphysics waiting release --all'."
                : $"None of the {list.Calls.Count} that wait is chosen.");
        }
    }

    private static IEnumerable<string> Summarize(WaitingList list)
    {
        foreach (LostPeriod lost in list.Lost)
        {
            yield return WaitingReport.LineOf(lost);
        }

        if (list.Frozen > 0)
        {
            yield return $"{list.Frozen} entities are frozen. If their import no longer runs, run it again, "
                + "or give it up with 'actorphysics entities thaw'.";
        }

        if (list is { Lost.Count: 0, Calls.Count: 0, Frozen: 0 })
        {
            yield return "nothing waits for a release";
        }
    }
}
