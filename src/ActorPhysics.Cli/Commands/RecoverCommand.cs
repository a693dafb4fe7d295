using System.Collections.Immutable;
using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Client.Recovery;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Wire.Bft;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Cli.Commands;

/// <summary>Begins a group that lost its quorum anew, from the survivor with the longest log, when the operator accepts the loss.</summary>
internal static class RecoverCommand
{
    public static Command Create()
    {
        var group = new Argument<ulong?>("group") { Description = "The group's number.", Arity = ArgumentArity.ZeroOrOne };
        var all = new Option<bool>("--all") { Description = "Recover every group that has no leader and of which a node that answers holds data." };
        var acceptLoss = new Option<bool>("--accept-loss")
        {
            Description = "Accept that commits missing from the survivor's log are lost permanently, and that unreachable members can never rejoin.",
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "Show the surviving replicas and the entries at risk without changing anything." };
        var json = new Option<bool>("--json") { Description = "Print JSON." };
        var access = new ClusterAccess();
        var command = new Command(
            "recover",
            "Recover a group that lost its quorum from its most up-to-date replica. Example: actorphysics recover 1 --dry-run, then --accept-loss")
        {
            group, all, acceptLoss, dryRun, json,
        };
        access.AddTo(command, withGroup: false);
        command.Validators.Add(result =>
        {
            bool namesGroup = result.GetResult(group) is { Tokens.Count: > 0 };
            if (namesGroup == result.GetValue(all))
            {
                result.AddError("Give either a group's number or --all.");
            }
        });
        command.SetAction(async (parsed, cancellation) =>
        {
            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation).ConfigureAwait(false);
            bool isJson = parsed.GetValue(json);
            var run = new Run(client, IsAccepted: parsed.GetValue(acceptLoss) && !parsed.GetValue(dryRun), isJson, cancellation);
            bool isDone;
            if (parsed.GetValue(group) is { } only)
            {
                JsonObject? result = await RecoverAsync(run, new GroupId(only)).ConfigureAwait(false);
                isDone = result is not null;
                if (isJson && result is not null)
                {
                    JsonText.Print(result);
                }
            }
            else
            {
                isDone = await RecoverAllAsync(run).ConfigureAwait(false);
            }

            if (isDone && !parsed.GetValue(dryRun) && !run.IsAccepted)
            {
                Console.Error.WriteLine("nothing was changed: pass --accept-loss if the group's quorum is permanently lost");
                return ExitCodes.Failed;
            }

            return isDone ? ExitCodes.Done : ExitCodes.Failed;
        });
        return command;
    }

    /// <summary>The config group comes first, because primary-backup groups need it. One refusal does not hold the other groups up.</summary>
    private static async Task<bool> RecoverAllAsync(Run run)
    {
        NodeStatus[] answers = HealthCommand.AnswersIn(await run.Client.StatusAsync(cancellation: run.Cancellation).ConfigureAwait(false));
        FoundingStatus[] foundings = [.. answers.SelectMany(status => status.Foundings)];
        GroupId[] groups =
        [
            .. GroupView.AllOf(answers).Where(view => view.Leader is null && view.Replicas.Any(replica => replica.Status.Appended > LogIndex.Zero))
                .OrderBy(view => (view.Id != view.Newest.Node.ConfigGroup, view.Id)).Select(view => view.Id),
        ];
        if (groups is [])
        {
            Console.Error.WriteLine(FoundingConflict.Describe(foundings) ?? "no node that answers holds data of a group without a leader");
            return false;
        }

        List<JsonNode> results = [];
        foreach (GroupId group in groups)
        {
            try
            {
                if (await RecoverAsync(run, group).ConfigureAwait(false) is { } result)
                {
                    results.Add(result);
                }
            }
            catch (RequestRefusedException refusal) when (refusal.Outcome != ResponseOutcome.NotAuthorized)
            {
                Console.Error.WriteLine($"group {group.Value}: {refusal.Message}");
            }
        }

        if (run.IsJson)
        {
            JsonText.Print(new JsonObject { ["groups"] = new JsonArray([.. results]) });
        }

        return results.Count == groups.Length;
    }

    /// <returns>Null if the group cannot be recovered, which is printed.</returns>
    private static async Task<JsonObject?> RecoverAsync(Run run, GroupId group)
    {
        var recovery = new RecoveryClient(run.Client, group);
        RecoverySurvey survey = await recovery.SurveyAsync(run.Cancellation).ConfigureAwait(false);
        if (!run.IsJson)
        {
            PrintSurvey(survey);
        }

        if ((survey.Conflict ?? ObjectionTo(survey)) is { } objection)
        {
            Console.Error.WriteLine(objection);
            return null;
        }

        Survivor best = survey.Best!;
        RecoveryPlan plan = await recovery.PlanAsync(survey, best, run.Cancellation).ConfigureAwait(false);
        if (!run.IsJson)
        {
            PrintRisk(survey, best, plan);
        }

        if (run.IsAccepted)
        {
            plan = await recovery.RecoverAcceptingLossAsync(survey, best, run.Cancellation).ConfigureAwait(false);
            if (!run.IsJson)
            {
                PrintDone(best, plan);
            }
        }

        return ToJson(survey, best, plan);
    }

    private static string? ObjectionTo(RecoverySurvey survey) =>
        survey.Survivors.Any(survivor => survivor.Group.Configuration?.FailureModel is Byzantine) ? BftRefusals.Recovery
        : survey.Leader is { } leader ? $"group {survey.Group.Value} has a leader, {leader.Replica.Replica} on {leader.NodeName}: it has its quorum, there is nothing to recover"
        : survey.Survivors.IsEmpty ? $"no node that answers holds a replica of group {survey.Group.Value}"
        : survey.Best is null ? $"none of the replicas of group {survey.Group.Value} that answer can be recovered from: they are retired, damaged, stopped, or have no state"
        : null;

    private static void PrintSurvey(RecoverySurvey survey)
    {
        Console.WriteLine($"group {survey.Group.Value}: {survey.Survivors.Length} replicas answer, {survey.Silent.Length} nodes do not");
        foreach (Survivor survivor in survey.Survivors)
        {
            ReplicaStatus replica = survivor.Replica;
            Console.WriteLine($"  {replica.Replica} on {survivor.NodeName}: {replica.Role.ToString().ToLowerInvariant()}, {DescribeLog(survivor)}");
            if (replica.Role == ReplicaRole.Stopped)
            {
                Console.WriteLine($"    {replica.StoppedBecause}");
            }
        }

        foreach (NodeReport silent in survey.Silent)
        {
            Console.WriteLine($"  {silent.Address}: no answer ({silent.Trouble})");
        }
    }

    /// <summary>A replica that could not be recovered reports zeros, whatever its log holds.</summary>
    private static string DescribeLog(Survivor survivor) => survivor.Replica is { Role: ReplicaRole.Stopped, Durable.Value: 0 }
        ? "its log is unknown and may hold entries that the others lack"
        : $"log through {Show(survivor.Tail)}, durable through {survivor.Replica.Durable.Value}, "
            + $"known to be committed through {survivor.Replica.Committed.Value}";

    private static void PrintRisk(RecoverySurvey survey, Survivor best, RecoveryPlan plan)
    {
        Console.WriteLine($"the group would go on from {best.Replica.Replica} on {best.NodeName}, whose log ends at {Show(plan.At)}");
        Console.WriteLine($"AT RISK of being kept although never acknowledged: {ShowRuns(plan.AtRisk)}");
        Console.WriteLine($"AT RISK of being lost although acknowledged: every coordinate above {Show(plan.At)} that only unreachable members have");
        if (survey.HighestCommitted > plan.At.Index)
        {
            Console.WriteLine($"LOST FOR CERTAIN: a member that answers knows of commits through {survey.HighestCommitted.Value}");
        }

        Console.WriteLine("unreachable members retire when they learn of the recovery; anything they commit until then is lost");
    }

    private static void PrintDone(Survivor best, RecoveryPlan plan)
    {
        Console.WriteLine($"done: {plan.Done}");
        string next = best.Group.Ownership is null
            ? $"Add others at once: actorphysics members {best.Group.Group.Value} add NODE"
            : "The config group adds others as soon as it has nodes for them";
        Console.WriteLine($"{best.NodeName} is the only member now, as {plan.Done!.Configuration.Members[0].Replica}. {next}");
        Console.WriteLine("If the group calls other systems, those calls wait. Check them with 'actorphysics waiting', "
            + "then run 'actorphysics waiting release --all'.");
    }

    private static string ShowRuns(ImmutableArray<CoordinateRun> runs) => runs.IsEmpty ? "none" : string.Join(", ", runs);

    private static string Show(LogPosition position) =>
        string.Create(CultureInfo.InvariantCulture, $"(e{position.Epoch.Value}, {position.Index.Value})");

    private static JsonObject ToJson(RecoverySurvey survey, Survivor best, RecoveryPlan plan) => new()
    {
        ["group"] = survey.Group.Value,
        ["survivors"] = new JsonArray([.. survey.Survivors.Select(survivor => new JsonObject
        {
            ["node"] = survivor.NodeName,
            ["replica"] = survivor.Replica.Replica.Value,
            ["role"] = survivor.Replica.Role.ToString(),
            ["tailEpoch"] = survivor.Tail.Epoch.Value,
            ["tailIndex"] = survivor.Tail.Index.Value,
            ["durable"] = survivor.Replica.Durable.Value,
            ["committed"] = survivor.Replica.Committed.Value,
        })]),
        ["silent"] = new JsonArray([.. survey.Silent.Select(silent => (JsonNode)silent.Address.ToString())]),
        ["from"] = best.NodeName,
        ["at"] = new JsonObject { ["leaderEpoch"] = plan.At.Epoch.Value, ["index"] = plan.At.Index.Value },
        ["knownCommitted"] = plan.KnownCommitted.Value,
        ["atRisk"] = new JsonArray([.. plan.AtRisk.Select(run => new JsonObject
        {
            ["configEpoch"] = run.ConfigEpoch.Value,
            ["leaderEpoch"] = run.LeaderEpoch.Value,
            ["first"] = run.First.Value,
            ["last"] = run.Last.Value,
        })]),
        ["done"] = plan.Done is { } done
            ? new JsonObject { ["incarnation"] = done.Configuration.Incarnation.ToString(), ["configEpoch"] = done.Configuration.Epoch.Value, ["replica"] = done.Configuration.Members[0].Replica.Value }
            : null,
    };

    private sealed record Run(ActorPhysicsClient Client, bool IsAccepted, bool IsJson, CancellationToken Cancellation);
}
