using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using ActorPhysics.Cli.Entities;
using ActorPhysics.Client;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Upgrade;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Cli.Commands;

/// <summary>Shows what groups still owe to the outside world, by queue and by effect.</summary>
internal static class OutboxCommand
{
    public static Command Create()
    {
        var access = new ClusterAccess();
        access.Nodes.Recursive = true;
        access.RequestTimeout.Recursive = true;
        var group = new Option<ulong?>("--group", "-g") { Description = "Only this group. Default: all groups.", Recursive = true };
        var dead = new Option<bool>("--dead") { Description = "Show dead effects, whose delivery was given up, instead of pending ones." };
        var most = new Option<int>("--most") { Description = "How many effects to show per group, up to 1,000.", DefaultValueFactory = _ => 100 };
        var json = new Option<bool>("--json") { Description = "Print JSON.", Recursive = true };
        var command = new Command("outbox", "Show the queues of effects, calls and timers. Example: actorphysics outbox --dead")
        {
            group, dead, most, json,
        };
        access.AddTo(command, withGroup: false);
        var scope = new OutboxScope(access, group, json);
        command.SetAction(async (parsed, cancellation) =>
        {
            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation).ConfigureAwait(false);
            OutboxSurvey survey = await scope.ReadAsync(client, parsed, parsed.GetValue(most), cancellation).ConfigureAwait(false);
            OutboxPage[] pages = [.. survey.Pages.Values];
            var all = new OutboxPage(
                pages.Sum(page => page.PendingCount),
                pages.Sum(page => page.DeadCount),
                [.. pages.SelectMany(page => page.Pending)],
                [.. pages.SelectMany(page => page.Dead).OrderBy(dead => dead.Effect.Destination == OwedQueues.Periods)])
            {
                Queues = QueueStatus.Sum(pages.SelectMany(page => page.Queues)),
                Running = [.. pages.SelectMany(page => page.Running).OrderByDescending(call => call.AgeMs)],
                Paused = pages.Aggregate(PausedQueues.None, (paused, page) => paused.Union(page.Paused)),
                Waiting = pages.Select(page => page.Waiting).FirstOrDefault(HasPutBack),
            };
            string[] pausedTypes = [.. pages.SelectMany(page => MessagePauses.TypesIn(page.Paused)).Distinct()];
            Print(all, pausedTypes, parsed.GetValue(dead), parsed.GetValue(json));
            return survey.ReportGap();
        });
        command.Subcommands.Add(DeadLetterCommands.CreateRequeue(scope));
        command.Subcommands.Add(DeadLetterCommands.CreateDrop(scope));
        command.Subcommands.Add(PauseCommands.CreatePause(scope));
        command.Subcommands.Add(PauseCommands.CreateResume(scope));
        return command;
    }

    private static bool HasPutBack(WaitingPage? page) =>
        page is not null && (page.Frozen > 0 || page.Rewinds.Any(static rewind => rewind.Entities > 0));

    private static void Print(OutboxPage page, string[] pausedTypes, bool isDead, bool isJson)
    {
        LogTime now = OutboxScope.Now;
        if (isJson)
        {
            JsonArray effects = isDead ? JsonText.ArrayOf(page.Dead, ToJson) : JsonText.ArrayOf(page.Pending, ToJson);
            JsonText.Print(new JsonObject
            {
                ["pending"] = page.PendingCount,
                ["dead"] = page.DeadCount,
                ["held"] = page.IsHeld,
                ["awaitsRelease"] = page.Paused.Released is not null || page.Waiting is not null,
                ["pausedMessagesTo"] = JsonText.ArrayOf(pausedTypes, type => JsonValue.Create(type)),
                ["queues"] = JsonText.ArrayOf(page.Queues, queue => ToJson(queue, now)),
                ["effects"] = effects,
                ["running"] = JsonText.ArrayOf(page.Running, RunningCalls.ToJson),
            });
            return;
        }

        Console.WriteLine($"{page.PendingCount} to be delivered, {page.DeadCount} given up");
        if (page.IsHeld)
        {
            Console.WriteLine("held: timers, calls and effects are paused, unless resumed by name, until 'actorphysics outbox resume --all'");
        }

        if (page.Paused.Released is { } released)
        {
            string except = released.IsEmpty ? "" : $", except those to {string.Join(", ", released)},";
            Console.WriteLine(TerminalText.Escape(
                $"held: after a restore or a forced recovery, calls and effects{except} wait for "
                + "a release: see 'actorphysics waiting'"));
        }

        if (page.Waiting is not null)
        {
            Console.WriteLine("held: after a put-back, some work waits for a release: see 'actorphysics waiting'");
        }

        foreach (string type in pausedTypes)
        {
            Console.WriteLine(TerminalText.Escape(
                $"paused: messages to '{type}' wait until 'actorphysics outbox resume --messages-to {type}'"));
        }

        if (ImportMarks.HoldMessages(page.Paused))
        {
            Console.WriteLine(
                "import: one of release 0.6.0 keeps its entities apart until 'actorphysics outbox resume --timers'");
        }

        foreach (QueueStatus queue in page.Queues)
        {
            string age = queue.Oldest is null ? "" : $" (the oldest for {(long)queue.AgeAt(now).TotalSeconds} s)";
            string waiting = queue.Name == OwedQueues.Timers ? "late" : "pending";
            string limited = queue.WaitingForLimit == 0 ? "" : $", {queue.WaitingForLimit} waiting for max-running-per-key";
            string stop = !queue.IsPaused ? "" : page.Paused.IsPausedByOperator(queue.Name) ? ", paused" : ", held";
            Console.WriteLine($"queue {queue.Name}: {queue.Pending} {waiting}{age}{limited}, {queue.Dead} dead{stop}");
        }

        foreach (DeadEffect dead in isDead ? page.Dead : [])
        {
            string from = dead.Effect.Owner is { } owner ? $" from {owner}" : "";
            Console.WriteLine(TerminalText.Escape(
                $"{dead.Effect.Id}  to {OwedQueues.Of(dead.Effect)}{from}, given up {Show(dead.GivenUpAt)} "
                + $"after {dead.Attempts} attempts: {dead.Reason}{(RequestOf(dead) is { } request ? $" Request: {request}" : "")}"));
        }

        foreach (ListedAttempt call in isDead ? [] : page.Running)
        {
            Console.WriteLine(TerminalText.Escape($"running: {RunningCalls.LineOf(call)}"));
        }

        foreach (OwedEffect owed in isDead ? [] : page.Pending)
        {
            Console.WriteLine(TerminalText.Escape(
                $"{owed.Effect.Id}  to {owed.Effect.Destination}{SourceOf(owed.Effect)}, since {Show(owed.Effect.EmittedAt)}"));
        }

        int shown = isDead ? page.Dead.Length : page.Pending.Length;
        if (shown > 0 && (isDead ? page.DeadCount : page.PendingCount) - shown is > 0 and var more)
        {
            Console.WriteLine($"{more} more are not shown; --most takes up to {OutboxPage.MostEffects} for each group");
        }
    }

    private static JsonObject ToJson(QueueStatus queue, LogTime now) => new()
    {
        ["name"] = queue.Name,
        ["pending"] = queue.Pending,
        ["waitingForLimit"] = queue.WaitingForLimit,
        ["dead"] = queue.Dead,
        ["ageSeconds"] = queue.Oldest is null ? null : queue.AgeAt(now).TotalSeconds,
        ["paused"] = queue.IsPaused,
    };

    private static JsonObject ToJson(DeadEffect dead) => new()
    {
        ["id"] = dead.Effect.Id.ToString(),
        ["destination"] = dead.Effect.Destination,
        ["queue"] = OwedQueues.Of(dead.Effect),
        ["owner"] = dead.Effect.Owner?.ToString(),
        ["orderingKey"] = dead.Effect.OrderingKey,
        ["emitted"] = Show(dead.Effect.EmittedAt),
        ["givenUp"] = Show(dead.GivenUpAt),
        ["attempts"] = dead.Attempts,
        ["reason"] = dead.Reason,
        ["request"] = RequestOf(dead),
    };

    /// <summary>Null unless the letter stands for a held call or message, or has outlasted its entity.</summary>
    private static string? RequestOf(DeadEffect dead) => dead.Effect.Payload.IsEmpty ? null : Encoding.UTF8.GetString(dead.Effect.Payload.Span);

    private static JsonObject ToJson(OwedEffect owed) => new()
    {
        ["id"] = owed.Effect.Id.ToString(),
        ["destination"] = owed.Effect.Destination,
        ["queue"] = OwedQueues.Of(owed.Effect),
        ["owner"] = owed.Effect.Owner?.ToString(),
        ["orderingKey"] = owed.Effect.OrderingKey,
        ["emitted"] = Show(owed.Effect.EmittedAt),
    };

    private static string SourceOf(OutboundEffect effect) => effect switch
    {
        { OrderingKey.Length: > 0 } => $" with ordering key {effect.OrderingKey}",
        { Destination: OutboundEffect.EntityDestination } => $", a timer of {effect.Owner}",
        { Owner: { } owner } => $" from {owner}",
        _ => "",
    };

    private static string Show(LogTime time) => DateTimeOffset.FromUnixTimeMilliseconds((long)time.UnixMilliseconds).ToString("u", CultureInfo.InvariantCulture);
}
