using System.CommandLine;
using System.Diagnostics;
using ActorPhysics.Cli.Entities;
using ActorPhysics.Cli.Entities.Upgrade;
using ActorPhysics.Client;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Nodes;

namespace ActorPhysics.Cli.Commands;

/// <summary>Has every node remove erased data from its files, and reports what is clean. See docs/operations/scrub.md.</summary>
internal static class ScrubCommand
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan PendingPatience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(10);

    public static Command Create(ClusterAccess access)
    {
        var status = new Option<bool>("--status") { Description = "Only report, and begin nothing." };
        var wait = new DurationOption("--wait")
        {
            Description = "How long to wait for the nodes. They go on afterwards.",
            DefaultValueFactory = _ => "1h",
        };
        Option<bool> json = JsonText.Option();
        const string Description = "Remove erased data from the files of all nodes now. Example: actorphysics entities scrub";
        var command = new Command("scrub", Description) { status, wait, json };
        command.SetAction(async (parsed, cancellation) =>
        {
            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation);
            string? trouble = await FindShardTroubleAsync(client, cancellation);

            // What leaves the state after the order may stay in the files.
            List<string> untraced = await UntracedSearch.RunAsync(client, cancellation);
            ScrubSurvey survey = parsed.GetValue(status)
                ? await ScrubSurvey.TakeAsync(client, order: 0, cancellation)
                : await ScrubAsync(client, wait.Of(parsed), cancellation);
            survey = survey with { ShardTrouble = trouble, Untraced = untraced };
            survey = survey with { Archive = await ArchiveVerdict.FindAsync(client, survey, wait.Of(parsed), cancellation) };
            if (parsed.GetValue(json))
            {
                JsonText.Print(survey.ToJson());
            }
            else
            {
                Console.WriteLine(string.Join(Environment.NewLine, survey.ToLines().Select(line => TerminalText.Escape(line))));
            }

            return survey.IsClean ? ExitCodes.Done : ExitCodes.Failed;
        });
        return command;
    }

    private static async Task<string?> FindShardTroubleAsync(ActorPhysicsClient client, CancellationToken cancellation)
    {
        try
        {
            await EntityCounts.ReadAsync(new EntityCaller(client), [], client.Options.RequestTimeout, cancellation);
            return null;
        }
        catch (RequestException fault) when (!cancellation.IsCancellationRequested)
        {
            return fault.Message;
        }
    }

    private static async Task<ScrubSurvey> ScrubAsync(ActorPhysicsClient client, TimeSpan wait, CancellationToken cancellation)
    {
        // What is delivered after the order may stay in the files, so the last steps of a recent erasure come first.
        var clock = Stopwatch.StartNew();
        long pending;
        while ((pending = (await ScrubSurvey.TakeAsync(client, order: 0, cancellation)).Pending) > 0
            && clock.Elapsed < PendingPatience && clock.Elapsed < wait / 2)
        {
            await Task.Delay(Pause, cancellation);
        }

        ulong order = client.Options.Runtime.NextId() | 1;
        for (TimeSpan reportAt = ReportInterval; ; await Task.Delay(Pause, cancellation))
        {
            ScrubSurvey survey = await ScrubSurvey.TakeAsync(client, order, cancellation);
            if (survey.Nodes.FirstOrDefault(node => node.Report is { IsDone: false }) is not { } busy || clock.Elapsed >= wait)
            {
                return survey with { Pending = Math.Max(pending, survey.Pending) };
            }

            if (clock.Elapsed >= reportAt && busy.Report!.Obstacle != "")
            {
                reportAt = clock.Elapsed + ReportInterval;
                await Console.Error.WriteLineAsync(
                    TerminalText.Escape($"waiting for {busy.Name}: {busy.Report.Obstacle}"),
                    CancellationToken.None);
            }
        }
    }
}
