using System.CommandLine;
using ActorPhysics.Client;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Nodes;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Cli.Commands;

/// <summary>Ends the doubt of timers that have skipped periods. See docs/guide/entities-calls.md.</summary>
internal static class ConfirmCommand
{
    private const int MaxUnderWay = 64;

    public static Command Create(ClusterAccess access)
    {
        var type = new Argument<string>("type") { Description = "The registered name." };
        var id = new DataArgument("id") { Description = "The entity's id. Without it, all entities of the type.", Arity = ArgumentArity.ZeroOrOne };
        var prefix = new Option<string>("--prefix") { Description = "Only ids that begin with this." };
        const string Description = "Say that states are right although their timers have skipped periods, so that further calls are not held. "
            + "Example: actorphysics entities confirm wallet";
        var command = new Command("confirm", Description) { type, id, prefix };
        command.Validators.Add(parsed =>
        {
            if (parsed.GetResult(id) is { Tokens.Count: > 0 } && parsed.GetResult(prefix) is not null)
            {
                parsed.AddError("Give an id or --prefix, not both.");
            }
        });
        command.SetAction(async (parsed, cancellation) =>
        {
            string name = parsed.GetRequiredValue(type);
            ByteString? key = parsed.GetValue(id) is { } one ? EntityLine.KeyOf(name, one) : null;
            ByteString start = key ?? EntityLine.PrefixOf(name, parsed.GetValue(prefix));
            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation);
            var caller = new EntityCaller(client);
            if (!EntitiesCommand.IsKnown(name, await EntitiesCommand.CountAsync(caller, cancellation)))
            {
                return ExitCodes.Failed;
            }

            long count = await ConfirmAsync(caller, start, isWholeKey: key is not null, cancellation);
            if (count == 0)
            {
                string missing = key is null ? $"no entity begins with '{start.ToStringUtf8()}'" : $"there is no {name} '{parsed.GetValue(id)}'";
                await Console.Error.WriteLineAsync(TerminalText.Escape(missing), CancellationToken.None);
                return ExitCodes.Failed;
            }

            Console.WriteLine($"{count} entities confirmed; any calls that are held already still wait: see 'actorphysics outbox --dead'");
            return ExitCodes.Done;
        });
        return command;
    }

    /// <returns>How many entities it has confirmed.</returns>
    private static async Task<long> ConfirmAsync(EntityCaller caller, ByteString start, bool isWholeKey, CancellationToken cancellation)
    {
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = MaxUnderWay, CancellationToken = cancellation };
        long count = 0;
        ByteString? next = ByteString.Empty;
        do
        {
            // A key comes before all others that begin with it.
            var scan = new Scan { Prefix = start, After = next, Limit = isWholeKey ? 1 : EntityRequests.MaxPageRows, PassesLocks = true };
            var shards = new EntityScan(caller, caller.Client.Options.RequestTimeout);
            (List<EntityRow> rows, next) = await shards.ReadAsync(scan, ReadLevel.Strong, cancellation);
            ByteString[] keys = [.. rows.Select(row => row.Key).Where(key => !isWholeKey || key == start)];
            await Parallel.ForEachAsync(keys, parallel, async (key, token) => await ProcessCommands.SendAsync(caller, key, Steering.Confirm, token));
            count += keys.Length;
            next = isWholeKey && rows.Count > 0 ? null : next;
        }
        while (next is not null);
        return count;
    }
}
