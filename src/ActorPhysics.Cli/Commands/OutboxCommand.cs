using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Outbox;

namespace ActorPhysics.Cli.Commands;

/// <summary>Shows what groups still owe to the outside world, and decides about effects that were given up.</summary>
internal static class OutboxCommand
{
    public static Command Create()
    {
        var access = new ClusterAccess();
        access.Nodes.Recursive = true;
        access.RequestTimeout.Recursive = true;
        var group = new Option<ulong?>("--group", "-g") { Description = "Only this group. Default: all groups.", Recursive = true };
        var dead = new Option<bool>("--dead") { Description = "Show dead effects, whose delivery was given up, instead of pending ones." };
        var most = new Option<int>("--most") { Description = "The maximum number of effects to show per group.", DefaultValueFactory = _ => 100 };
        var json = new Option<bool>("--json") { Description = "Print JSON.", Recursive = true };
        var command = new Command("outbox", "Show pending external effects. Example: actorphysics outbox --dead") { group, dead, most, json };
        access.AddTo(command, withGroup: false);
        command.SetAction(async (parsed, cancellation) =>
        {
            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation).ConfigureAwait(false);
            OutboxPage[] pages = [.. (await ReadAsync(client, parsed.GetValue(group), parsed.GetValue(most), cancellation).ConfigureAwait(false)).Values];
            var all = new OutboxPage(
                pages.Sum(page => page.PendingCount), pages.Sum(page => page.DeadCount), [.. pages.SelectMany(page => page.Pending)], [.. pages.SelectMany(page => page.Dead)]);
            Print(all, parsed.GetValue(dead), parsed.GetValue(json));
            return ExitCodes.Done;
        });
        command.Subcommands.Add(Decide(access, group, json, "requeue", "Retry the delivery of dead effects. Example: actorphysics outbox requeue 1-00000000000000ab-1-5-1234-0-0",
            (outbox, effects, cancellation) => outbox.RequeueAsync([.. effects], cancellation)));
        command.Subcommands.Add(Decide(access, group, json, "drop", "Delete dead effects. They may already have reached the receiver. Example: actorphysics outbox drop 1-00000000000000ab-1-5-1234-0-0",
            (outbox, effects, cancellation) => outbox.DropAsync([.. effects], cancellation)));
        return command;
    }

    private static Command Decide(
        ClusterAccess access, Option<ulong?> group, Option<bool> json, string name, string description, Func<OutboxClient, IEnumerable<EffectId>, CancellationToken, Task<int>> decide)
    {
        var ids = new Argument<string[]>("effects") { Description = "The effect ids, as outbox --dead shows them.", Arity = ArgumentArity.OneOrMore };
        ids.Validators.Add(result =>
        {
            foreach (string text in result.Tokens.Select(token => token.Value).Where(text => !EffectId.TryParse(text, out _)))
            {
                result.AddError($"'{text}' is not an effect id");
            }
        });
        var command = new Command(name, description) { ids };
        command.SetAction(async (parsed, cancellation) =>
        {
            EffectId[] effects = [.. parsed.GetValue(ids)!.Select(text => EffectId.TryParse(text, out EffectId id) ? id : default)];
            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation).ConfigureAwait(false);
            int changed = 0;
            foreach ((GroupId owner, OutboxPage page) in await ReadAsync(client, parsed.GetValue(group), most: 0, cancellation).ConfigureAwait(false))
            {
                changed += page.DeadCount == 0 ? 0 : await decide(new OutboxClient(client, owner), effects, cancellation).ConfigureAwait(false);
            }

            Console.WriteLine(parsed.GetValue(json) ? new JsonObject { ["changed"] = changed }.ToJsonString() : $"{changed} of {effects.Length} dead effects were {(name == "drop" ? "dropped" : "requeued")}");
            return changed == effects.Length ? ExitCodes.Done : ExitCodes.Failed;
        });
        return command;
    }

    private static async Task<IReadOnlyDictionary<GroupId, OutboxPage>> ReadAsync(ActorPhysicsClient client, ulong? group, int most, CancellationToken cancellation) =>
        group is { } one
            ? new Dictionary<GroupId, OutboxPage> { [new GroupId(one)] = await new OutboxClient(client, new GroupId(one)).ReadAsync(most, cancellation).ConfigureAwait(false) }
            : await OutboxClient.ReadAllAsync(client, most, cancellation).ConfigureAwait(false);

    private static void Print(OutboxPage page, bool isDead, bool isJson)
    {
        if (isJson)
        {
            JsonArray effects = isDead ? JsonText.ArrayOf(page.Dead, ToJson) : JsonText.ArrayOf(page.Pending, ToJson);
            JsonText.Print(new JsonObject { ["pending"] = page.PendingCount, ["dead"] = page.DeadCount, ["effects"] = effects });
            return;
        }

        Console.WriteLine($"{page.PendingCount} to be delivered, {page.DeadCount} given up");
        foreach (DeadEffect dead in isDead ? page.Dead : [])
        {
            Console.WriteLine($"{dead.Effect.Id}  to {dead.Effect.Destination}, given up {Show(dead.GivenUpAt)} after {dead.Attempts} attempts: {dead.Reason}");
        }

        foreach (OwedEffect owed in isDead ? [] : page.Pending)
        {
            Console.WriteLine($"{owed.Effect.Id}  to {owed.Effect.Destination}{(owed.Effect.OrderingKey is { Length: > 0 } key ? $" with ordering key {key}" : TimerOf(owed.Effect))}, since {Show(owed.Effect.EmittedAt)}");
        }
    }

    private static JsonObject ToJson(DeadEffect dead) => new()
    {
        ["id"] = dead.Effect.Id.ToString(),
        ["destination"] = dead.Effect.Destination,
        ["orderingKey"] = dead.Effect.OrderingKey,
        ["emitted"] = Show(dead.Effect.EmittedAt),
        ["givenUp"] = Show(dead.GivenUpAt),
        ["attempts"] = dead.Attempts,
        ["reason"] = dead.Reason,
    };

    private static JsonObject ToJson(OwedEffect owed) => new()
    {
        ["id"] = owed.Effect.Id.ToString(),
        ["destination"] = owed.Effect.Destination,
        ["orderingKey"] = owed.Effect.OrderingKey,
        ["emitted"] = Show(owed.Effect.EmittedAt),
    };

    private static string TimerOf(OutboundEffect effect) => effect.Destination == OutboundEffect.EntityDestination ? $", a timer of {effect.Owner}" : "";

    private static string Show(LogTime time) => DateTimeOffset.FromUnixTimeMilliseconds((long)time.UnixMilliseconds).ToString("u", CultureInfo.InvariantCulture);
}
