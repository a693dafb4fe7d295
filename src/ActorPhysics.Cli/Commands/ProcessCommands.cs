using System.CommandLine;
using System.Text.Json.Nodes;
using ActorPhysics.Cli.Entities;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Entities.Types;
using ActorPhysics.Nodes;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Cli.Commands;

/// <summary>Shows where processes stand and what fails, and steers one entity. See docs/operations/processes.md.</summary>
internal static class ProcessCommands
{
    public static Command Status(ClusterAccess access)
    {
        var type = new Argument<string>("type") { Description = "The registered name." };
        var step = new Option<string>("--step") { Description = "List the processes in this step, and not the overdue ones." };
        Option<bool> json = JsonText.Option();
        const string Description = "Show a type's steps, and what is overdue, failing or paused. Example: actorphysics entities status invoice";
        var command = new Command("status", Description) { type, step, json };
        command.SetAction(async (parsed, cancellation) =>
        {
            var query = new ReadReport
            {
                Prefix = EntityLine.PrefixOf(parsed.GetValue(type), ""),
                Now = (ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
                Step = parsed.GetValue(step) ?? "",
            };
            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation);
            var caller = new EntityCaller(client);
            TypeReport report = await ClusterReport.ReadAsync(caller, query, client.Options.RequestTimeout, cancellation);
            if (report.Failures.Count == 0
                && !EntitiesCommand.IsKnown(parsed.GetRequiredValue(type), await EntitiesCommand.CountAsync(caller, cancellation)))
            {
                return ExitCodes.Failed;
            }

            return parsed.GetValue(json) ? Print(ProgressJson.Of(report)) : Print(ProgressText.Of(report, query.Step));
        });
        return command;
    }

    public static Command Show(ClusterAccess access)
    {
        Option<bool> json = JsonText.Option();
        Command command = ForEntity(access, "show", "Show an entity's timers, owed work, failures and latest events", ShowAsync);
        command.Add(json);
        return command;

        async Task<int> ShowAsync(ParseResult parsed, Subject entity, CancellationToken cancellation)
        {
            bool mayHaveCalls = entity.Details.HasMorePending || entity.Details.Pending.Any(work => work.Receiver.IsEmpty);
            IReadOnlyList<ListedAttempt>? running =
                mayHaveCalls ? await RunningCalls.ReadAsync(entity.Caller.Client, entity.Shard, entity.Key.ToStringUtf8(), cancellation) : [];
            return parsed.GetValue(json)
                ? Print(ProgressJson.Of(entity.Details, entity.Report, running))
                : Print(ProgressText.Of(entity.Details, entity.Report, running));
        }
    }

    public static Command Steer(ClusterAccess access, string name, Steering steering, string description) =>
        ForEntity(access, name, description, async (_, entity, cancellation) =>
        {
            if (steering == Steering.Retry)
            {
                return await RetryAsync(entity, cancellation);
            }

            await SendAsync(entity.Caller, entity.Key, steering, cancellation);
            return Print([$"{entity.Key.ToStringUtf8()} is {(steering == Steering.Pause ? "paused" : "running")}"]);
        });

    private static Command ForEntity(
        ClusterAccess access, string name, string description, Func<ParseResult, Subject, CancellationToken, Task<int>> act)
    {
        var type = new Argument<string>("type") { Description = "The registered name." };
        var id = new DataArgument("id") { Description = "The entity's id." };
        var command = new Command(name, $"{description}. Example: actorphysics entities {name} invoice 2027-17") { type, id };
        command.SetAction(async (parsed, cancellation) =>
        {
            var query = new ReadReport
            {
                Prefix = EntityLine.PrefixOf(parsed.GetValue(type), ""),
                Id = ByteString.CopyFromUtf8(Names.Require(parsed.GetValue(id), "id")),
            };
            ByteString key = ByteString.CopyFrom([.. query.Prefix.Span, .. query.Id.Span]);
            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation);
            var caller = new EntityCaller(client);
            TimeSpan timeout = client.Options.RequestTimeout;
            Reply<ReadOnlyMemory<byte>> stored = await caller.AskShardAsync(new() { Key = key, DetailsBefore = 0 }, timeout, cancellation);
            EntityDetails details = EntityDetails.Parser.ParseFrom(stored.Result.Span);
            TypeReport report = await ClusterReport.ReadAsync(caller, query, timeout, cancellation);
            bool isAbsent = details is { Row.Version: 0, Pending.Count: 0, Events.Count: 0, IsPaused: false } && report.Failures.Count == 0;
            if (isAbsent && !await caller.HasWorkSetAsideAsync(key, timeout, cancellation))
            {
                await Console.Error.WriteLineAsync(
                    $"there is no {parsed.GetValue(type)} '{parsed.GetValue(id)}'",
                    CancellationToken.None);
                return ExitCodes.Failed;
            }

            return await act(parsed, new Subject(caller, key, stored.Frontier.Group, details, report), cancellation);
        });
        return command;
    }

    private static async Task<int> RetryAsync(Subject entity, CancellationToken cancellation)
    {
        if (entity.Details.IsPaused)
        {
            await Console.Error.WriteLineAsync(
                "the entity is paused, so nothing is attempted: run 'actorphysics entities resume'",
                CancellationToken.None);
            return ExitCodes.Failed;
        }

        // A message that the entity fails to handle waits with its sender. The entity comes first, so that it no longer sets that aside.
        foreach (ByteString owner in entity.Report.Failures.Select(row => row.Owner).Prepend(entity.Key).Distinct())
        {
            await SendAsync(entity.Caller, owner, Steering.Retry, cancellation);
        }

        if (entity.Report.Failures.Select(row => row.DeadLetter).Where(id => id != "").ToArray() is [_, ..] dead)
        {
            await Console.Error.WriteLineAsync(
                $"some work was given up: run 'actorphysics outbox requeue {string.Join(' ', dead)}'",
                CancellationToken.None);
            return ExitCodes.Failed;
        }

        return Print([$"whatever fails for {entity.Key.ToStringUtf8()} is attempted now"]);
    }

    public static async Task SendAsync(EntityCaller caller, ByteString key, Steering steering, CancellationToken cancellation)
    {
        var message = new Message { Name = Names.RepairMessage };
        var call = new EntityCall { Key = key, Origin = new Origin(), Message = message, Repair = new Repair { Steering = steering } };
        (await caller.CallAsync(call, caller.Client.Options.RequestTimeout, cancellation)).Unwrap(codec: null);
    }

    private static int Print(JsonObject json)
    {
        JsonText.Print(json);
        return ExitCodes.Done;
    }

    private static int Print(IEnumerable<string> lines)
    {
        Console.WriteLine(string.Join(Environment.NewLine, lines.Select(line => TerminalText.Escape(line))));
        return ExitCodes.Done;
    }

    private sealed record Subject(EntityCaller Caller, ByteString Key, GroupId Shard, EntityDetails Details, TypeReport Report);
}
