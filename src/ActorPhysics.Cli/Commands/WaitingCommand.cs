using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Nodes;
using ActorPhysics.Wire.Backup;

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
        const string Description = "Show, release or drop what waits after a restore or a put-back. Example: actorphysics waiting";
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
                Console.WriteLine(TerminalText.Escape(isJson ? JsonOf(call) : $"  {WaitingText.LineOf(call.Item)}{mark}"));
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
            string what = lost.Rewind.Entities > 0 && lost.Name != "upgrade"
                ? $"put-back {lost.Name} of {lost.Rewind.Entities} entities"
                : lost.Name;
            string released = lost.Rewind.Released.Count == 0 ? "" : $"; released: {string.Join(", ", lost.Rewind.Released)}";
            yield return $"{what}: the history from {TextOf(lost.From)} to {TextOf(lost.To)} is lost{released}";
        }

        if (list.Frozen > 0)
        {
            yield return $"{list.Frozen} entities are frozen. If their import no longer runs, run it again, or give it up with "
                + "'actorphysics entities thaw'.";
        }

        if (list is { Lost.Count: 0, Calls.Count: 0, Frozen: 0 })
        {
            yield return "nothing waits for a release";
        }
    }

    private static string TextOf(DateTimeOffset? time) =>
        time is { } known ? ArchiveTime.Text(new LogTime((ulong)known.ToUnixTimeMilliseconds())) : "an unknown time";

    private static string JsonOf(WaitingCall call) => new JsonObject
    {
        ["destination"] = call.Destination,
        ["key"] = call.Key,
        ["entity"] = call.Entity,
        ["receiver"] = call.Receiver,
        ["requestType"] = call.RequestType,
        ["request"] = RequestOf(call),
        ["since"] = TextOf(call.Since),
        ["rewind"] = LostPeriod.NameOf(call.Item.Rewind),
        ["released"] = call.IsReleased,
    }.ToJsonString();

    /// <summary>A state machine's effect may hold any bytes, which then appear as text.</summary>
    private static JsonNode? RequestOf(WaitingCall call)
    {
        try
        {
            return call.Request is "" ? null : JsonNode.Parse(call.Request);
        }
        catch (JsonException)
        {
            return call.Request;
        }
    }
}
