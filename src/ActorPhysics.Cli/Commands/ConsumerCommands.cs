using System.CommandLine;
using System.Text.Json.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Events;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Entities.Types;
using ActorPhysics.Nodes;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Cli.Commands;

/// <summary>Shows the consumers and projections of entities' events, and skips an event. See docs/operations/consumers.md.</summary>
internal static class ConsumerCommands
{
    private const string Unreported = "unreported";

    public static Command List(ClusterAccess access)
    {
        var json = new Option<bool>("--json") { Description = "Print one JSON object per line." };
        const string Description = "List the consumers and projections of events. Example: actorphysics entities consumers";
        var command = new Command("consumers", Description) { json };
        command.SetAction(async (parsed, cancellation) =>
        {
            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation);
            List<ConsumerActivity> reports = await SurveyAsync(client, cancellation);
            Func<ConsumerActivity, string, string> format = parsed.GetValue(json) ? JsonOf : TextOf;
            foreach (ConsumerActivity report in ConsumerReports.Worst(reports))
            {
                Console.WriteLine(format(report, StateOf(report)));
            }

            var entities = EntityClient.Remote(client);
            ConsumerId[] roster = await new ConsumerRoster(entities.Caller).ListAsync(cancellation);
            foreach (ConsumerId id in roster.Union(await NamedConsumer.ListAsync(entities, cancellation)).Except(reports.Select(ConsumerId.Of)))
            {
                Console.WriteLine(format(await ReadStoredAsync(entities, id, cancellation), Unreported));
            }

            if (reports is [])
            {
                Console.Error.WriteLine("no process reports a consumer or a projection");
            }

            return ExitCodes.Done;
        });
        return command;
    }

    public static Command Skip(ClusterAccess access)
    {
        var type = new Argument<string>("type") { Description = "The entity's registered name." };
        var name = new Argument<string>("name") { Description = "The name of the consumer or projection." };
        var id = new DataArgument("id") { Description = "The id of the entity that has recorded the event." };
        var number = new Argument<long>("number") { Description = "The event's number." };
        var kind = new Option<string>("--kind") { Description = "Needed if a consumer and a projection of one name stand at the event." };
        var force = new Option<bool>("--force") { Description = "With --kind: skip the event although no process reports that it stands there." };
        kind.AcceptOnlyFromAmong("consumer", "projection");
        const string Description = "Let a consumer or projection go on without the event at which it is stuck. "
            + "Example: actorphysics entities skip-event order revenue 17 3";
        var command = new Command("skip-event", Description) { type, name, id, number, kind, force };
        command.SetAction(async (parsed, cancellation) =>
        {
            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation);
            if (parsed.GetValue(force))
            {
                string chosen = parsed.GetValue(kind) ?? throw new ArgumentException("--force needs --kind");
                return await SkipAsync(new ConsumerId(parsed.GetRequiredValue(type), parsed.GetRequiredValue(name), chosen == "projection"));
            }

            List<ConsumerActivity> named = (await SurveyAsync(client, cancellation)).FindAll(IsNamed);
            return ConsumerReports.Worst(named.Where(IsAtEvent)).ToArray() switch
            {
                [var only] => await SkipAsync(ConsumerId.Of(only)),
                [] => Refuse(ExplainMiss(named)),
                _ => Refuse("two have that name, so give --kind"),
            };

            Task<int> SkipAsync(ConsumerId consumer) =>
                MarkAsync(new EntityCaller(client), consumer, parsed.GetRequiredValue(id), parsed.GetValue(number), cancellation);

            bool IsNamed(ConsumerActivity report) => report.Type == parsed.GetValue(type) && report.Name == parsed.GetValue(name)
                && (parsed.GetValue(kind) is not { } wanted || wanted == ConsumerId.Of(report).Kind);

            bool IsAtEvent(ConsumerActivity report) =>
                report.Event is { } open && open.Id == parsed.GetValue(id) && open.Number == parsed.GetValue(number);
        });
        return command;
    }

    public static Command Retire(ClusterAccess access)
    {
        var type = new Argument<string>("type") { Description = "The entity's registered name." };
        var name = new Argument<string>("name") { Description = "The name of the consumer or projection." };
        const string Description = "Tell the health that a consumer or projection is no longer meant to run. Its position stays. "
            + "Example: actorphysics entities retire-consumer order revenue";
        var command = new Command("retire-consumer", Description) { type, name };
        command.SetAction(async (parsed, cancellation) =>
        {
            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation);
            var roster = new ConsumerRoster(new EntityCaller(client));
            ConsumerId[] named =
                Array.FindAll(await roster.ListAsync(cancellation), id => id.Type == parsed.GetValue(type) && id.Name == parsed.GetValue(name));
            ConsumerId[] stopped = [.. named.Except((await SurveyAsync(client, cancellation)).Select(ConsumerId.Of))];
            if (stopped is [])
            {
                string reason = named is [] ? "none of that type and name is expected to run" : "a process still reports it";
                Console.Error.WriteLine($"nothing was retired: {reason}");
                return ExitCodes.Failed;
            }

            foreach (ConsumerId id in stopped)
            {
                await roster.RemoveAsync(id, cancellation);
                Console.WriteLine($"the {id} is retired until it runs again");
            }

            return ExitCodes.Done;
        });
        return command;
    }

    private static async Task<int> MarkAsync(EntityCaller caller, ConsumerId consumer, string id, long number, CancellationToken cancellation)
    {
        TimeSpan timeout = caller.Client.Options.RequestTimeout;
        var key = ByteString.CopyFromUtf8($"{Names.Require(consumer.Type, "type")}/{Names.Require(id, "id")}");
        var query = new EntityRequest { Key = key, History = new ReadHistory { After = Math.Max(1, number) - 1 } };
        Reply<ReadOnlyMemory<byte>> page = await caller.AskShardAsync(query, timeout, cancellation);
        if (HistoryPage.Parser.ParseFrom(page.Result.Span).Events is not [var row, ..] || row.Number != number)
        {
            return Refuse($"the {consumer.Type} '{id}' has no event {number}");
        }

        await new SkipMarks(caller, consumer, timeout).AddAsync(row, cancellation);
        Console.WriteLine($"the {consumer} skips the event when it fails once more, or if it still hangs");
        return ExitCodes.Done;
    }

    private static int Refuse(string reason)
    {
        Console.Error.WriteLine($"nothing was skipped: {reason}");
        return ExitCodes.Failed;
    }

    private static string ExplainMiss(List<ConsumerActivity> named) => ConsumerReports.Worst(named).FirstOrDefault() is { } report
        ? $"it is not at that event. The {TextOf(report, StateOf(report))}"
        : "no process reports a consumer or a projection of that type and name. If its process has ended, give --force and --kind";

    private static async Task<ConsumerActivity> ReadStoredAsync(EntityClient entities, ConsumerId id, CancellationToken cancellation)
    {
        var progress = new ConsumerProgress(id, TimeProvider.System);
        try
        {
            if (!id.IsProjection
                && await new NamedConsumer(entities, entities.Types.Require(id.Type), id.Name).FindNextAsync(cancellation) is { } next)
            {
                progress.Begin(next.After, next);
                progress.BeginStep(next);
            }
        }
        catch (EntityException removedType)
        {
            progress.Fail(removedType);
        }

        return progress.Read();
    }

    private static async Task<List<ConsumerActivity>> SurveyAsync(ActorPhysicsClient client, CancellationToken cancellation)
    {
        List<ConsumerActivity> reports = [];
        foreach (NodeReport node in await client.SurveyAsync(operation: default, only: default, patience: null, cancellation))
        {
            if (node.Status is null)
            {
                Console.Error.WriteLine($"what {node.Address} knows is missing: {node.Trouble}");
                continue;
            }

            ReadOnlyMemory<byte> answer =
                await client.OrderAsync(node.Address, RequestKind.EntityActivity, default, [], client.Options.RequestTimeout, cancellation);
            reports.AddRange(NodeActivity.Parser.ParseFrom(answer.Span).Consumers);
        }

        return reports;
    }

    private static string TextOf(ConsumerActivity report, string state) => TerminalText.Escape(KnowsLag(report, state)
        ? $"{ConsumerId.Of(report)} is {state}, {report.LagMs / 1000} s behind{ConsumerReports.DescribeTrouble(report)}"
        : $"{ConsumerId.Of(report)} is {state}");

    /// <summary>Only its own database has a projection's position.</summary>
    private static bool KnowsLag(ConsumerActivity report, string state) => !report.IsProjection || state != Unreported;

    private static string StateOf(ConsumerActivity report) => report switch
    {
        { IsStalled: true } => "stalled",
        { HasFailed: true } => "failing",
        _ => "running",
    };

    private static string JsonOf(ConsumerActivity report, string state) => new JsonObject
    {
        ["type"] = report.Type,
        ["name"] = report.Name,
        ["kind"] = ConsumerId.Of(report).Kind,
        ["state"] = state,
        ["lagSeconds"] = KnowsLag(report, state) ? report.LagMs / 1000.0 : null,
        ["event"] = report.Event is { } open ? new JsonObject { ["id"] = open.Id, ["number"] = open.Number, ["name"] = open.Name } : null,
        ["error"] = report.ErrorType is "" ? null : $"{report.ErrorType}: {report.Error}",
    }.ToJsonString();
}
