using System.CommandLine;
using System.Text.Json.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Nodes;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Cli.Commands;

/// <summary>Asks what became of a weak write.</summary>
internal static class FateCommand
{
    public static Command Create()
    {
        var text = new Argument<string>("ticket") { Description = "The ticket that a write with --level weak printed." };
        Option<bool> json = JsonText.Option();
        var access = new ClusterAccess();
        var command = new Command("fate", "Print whether a weak write is queued, applied, dropped or unknown. Example: actorphysics fate g1-n2-5f0c9a3e71b2d846") { text, json };
        access.AddTo(command, withGroup: false);
        command.SetAction(async (parsed, cancellation) =>
        {
            WeakWriteTicket ticket = WeakWriteTicket.Parse(parsed.GetValue(text)!);
            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation).ConfigureAwait(false);
            Print(await client.FateAsync(ticket, cancellation: cancellation).ConfigureAwait(false), parsed.GetValue(json));
            return ExitCodes.Done;
        });
        return command;
    }

    public static void Print(Reply<WeakWriteStatus> reply, bool asJson)
    {
        WeakWriteStatus status = reply.Result;
        string fate = status.Fate.ToString().ToLowerInvariant();
        if (asJson)
        {
            JsonText.Print(ReplyText.AddTo(new JsonObject { ["ticket"] = status.Ticket.ToString(), ["fate"] = fate, ["mayBeLost"] = status.MayBeLost, ["detail"] = status.Detail }, reply));
        }
        else
        {
            Console.WriteLine(status.Fate == WeakWriteFate.Applied ? $"applied at {reply.Coordinate}" : $"{fate}: {status.Detail}");
            Console.WriteLine($"ticket {status.Ticket}");
        }
    }
}
