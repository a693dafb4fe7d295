using System.CommandLine;
using System.Text.Json.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Upgrade;
using ActorPhysics.Entities;
using ActorPhysics.Nodes;
using ActorPhysics.Wire.Outbox;

namespace ActorPhysics.Cli.Commands;

/// <summary><c>outbox pause</c> and <c>outbox resume</c>.</summary>
internal static class PauseCommands
{
    // A split may add a group while the command runs, so it reads again until every group agrees.
    private const int MaxRounds = 5;
    private const string NoChoice = "give exactly one of a destination, --timers, --messages-to and --all";

    public static Command CreatePause(OutboxScope scope) =>
        Create(
            scope,
            "pause",
            "Pause a destination, the timers or messages. Example: actorphysics outbox pause cards",
            isPause: true);

    public static Command CreateResume(OutboxScope scope) =>
        Create(scope, "resume", "End a pause. Example: actorphysics outbox resume --all", isPause: false);

    private static Command Create(OutboxScope scope, string name, string description, bool isPause)
    {
        var destination = new Argument<string?>("destination") { Description = "Only this destination.", Arity = ArgumentArity.ZeroOrOne };
        var timers = new Option<bool>("--timers") { Description = "Only the timers of entities." };
        var all = new Option<bool>("--all") { Description = "All destinations and timers." };
        var messagesTo = new Option<string[]>("--messages-to")
        {
            Description = "Only the messages and answers to the entities of these types.",
            AllowMultipleArgumentsPerToken = true,
        };
        var command = new Command(name, description) { destination, timers, messagesTo, all };
        command.SetAction(async (parsed, cancellation) =>
        {
            string[] types = [.. (parsed.GetValue(messagesTo) ?? []).Where(type => type.Length > 0)];
            bool[] choices =
            [
                parsed.GetValue(destination) is not null,
                parsed.GetValue(timers),
                types is not [],
                parsed.GetValue(all),
            ];
            SetPaused[] controls = types is []
                ? [new SetPaused(parsed.GetValue(timers) ? OwedQueues.Timers : parsed.GetValue(destination), isPause)]
                : Array.ConvertAll(types, type => new SetPaused(MessagePauses.MarkOf(type), isPause));

            // A shell turns an unquoted $timers into nothing, which must not mean everything.
            string? mistake = choices.Count(isGiven => isGiven) != 1
                ? NoChoice
                : controls.Select(control => control.Mistake).FirstOrDefault(each => each is not null);
            if (mistake is not null)
            {
                throw new ArgumentException(mistake);
            }

            await using ActorPhysicsClient client = await scope.Access.ConnectAsync(parsed, cancellation).ConfigureAwait(false);
            foreach (string paused in isPause ? types : [])
            {
                // With a misspelt type, the operator would take a storm for stopped.
                EntityClient entities = EntityClient.Remote(client);
                await entities.RequireKnownAsync(entities.Types.Require(paused), cancellation).ConfigureAwait(false);
            }

            int code = ExitCodes.Done;
            foreach (SetPaused control in controls)
            {
                int own = await RunAsync(scope, client, parsed, control, cancellation).ConfigureAwait(false);
                code = Math.Max(code, own);
            }

            return code;
        });
        return command;
    }

    private static async Task<int> RunAsync(
        OutboxScope scope, ActorPhysicsClient client, ParseResult parsed, SetPaused control, CancellationToken cancellation)
    {
        HashSet<GroupId> changed = [];
        for (int round = 0; round < MaxRounds; round++)
        {
            OutboxSurvey survey = await scope.ReadAsync(client, parsed, most: 0, cancellation).ConfigureAwait(false);
            KeyValuePair<GroupId, OutboxPage>[] pages = [.. survey.Pages.Where(page => !page.Value.HasNoEffects)];
            if (pages is [])
            {
                const string NoGroup = "No running group can have effects. If the cluster is starting, run the command again once it is healthy.";
                return (survey with { Gap = survey.Gap ?? NoGroup }).ReportGap();
            }

            KeyValuePair<GroupId, OutboxPage>[] left = [.. pages.Where(page => StepsOf(control, page.Value.Paused) is not [])];
            if (left is [])
            {
                Print(control, changed.Count, [.. pages.Select(page => page.Value)], parsed.GetValue(scope.Json));
                return survey.ReportGap();
            }

            foreach ((GroupId group, OutboxPage page) in left)
            {
                await new OutboxClient(client, group).ApplyAsync(StepsOf(control, page.Paused), cancellation).ConfigureAwait(false);
                changed.Add(group);
            }
        }

        await Console.Error.WriteLineAsync(
            "The groups or their pauses keep changing. Run the command again.",
            CancellationToken.None).ConfigureAwait(false);
        return ExitCodes.Failed;
    }

    /// <summary>
    /// An operator who pauses the timers takes them over from an import of release 0.6.0. To resume them also ends its
    /// hold on messages.
    /// </summary>
    private static List<SetPaused> StepsOf(SetPaused control, PausedQueues paused)
    {
        if (control.Queue is { } queue && MessagePauses.IsMark(queue))
        {
            return control.IsInForce(paused) ? [] : [ImportMarks.Set(queue, isPresent: control.IsPaused, paused)];
        }

        List<SetPaused> steps = control.IsInForce(paused) ? [] : [control];
        if (control is { Queue: null, IsPaused: true } && steps is not [])
        {
            // A pause of all queues clears the marks, and must not let any messages go on.
            steps.AddRange(paused.Exceptions.Where(MessagePauses.IsMark)
                .Select(mark => ImportMarks.Set(mark, isPresent: true, PausedQueues.All)));
        }

        if (control.Queue == OwedQueues.Timers)
        {
            IEnumerable<string> marks = control.IsPaused ? ImportMarks.OwnersIn(paused) : paused.Exceptions.Where(ImportMarks.IsOne);
            steps.AddRange(marks.Select(mark => ImportMarks.Set(mark, isPresent: false, paused)));
        }

        return steps;
    }

    private static void Print(SetPaused control, int changed, OutboxPage[] pages, bool isJson)
    {
        if (isJson)
        {
            Console.WriteLine(new JsonObject { ["changed"] = changed, ["groups"] = pages.Length }.ToJsonString());
            return;
        }

        string what = control.Queue is null ? "all queues"
            : MessagePauses.IsMark(control.Queue) ? $"the messages to '{control.Queue.Split('/', 2)[1]}'"
            : $"'{control.Queue}'";
        string others = changed < pages.Length ? "; the others were so already" : "";
        Console.WriteLine($"{(control.IsPaused ? "paused" : "resumed")} {what} in {changed} of {pages.Length} groups{others}");

        if (!control.IsPaused && Array.Exists(pages, page => page.Waiting is { Rewinds.Count: > 0 }))
        {
            Console.WriteLine(
                "Work still waits for the release of a restore or a put-back. See 'actorphysics waiting'.");
        }

        // Groups learn the names of destinations only from their effects, so a misspelt one cannot be refused.
        bool isOwedAnything = pages.SelectMany(page => page.Queues).Any(queue => queue.Name == control.Queue && queue.Pending + queue.Dead > 0);
        if (control is { IsPaused: true, Queue: not (null or OwedQueues.Timers) } && !isOwedAnything
            && !MessagePauses.IsMark(control.Queue))
        {
            Console.WriteLine($"Nothing is owed to {what} now. Check the name if you expected otherwise.");
        }
    }
}
