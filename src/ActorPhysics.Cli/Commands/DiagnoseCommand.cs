using System.CommandLine;
using System.Diagnostics;
using System.Text.Json.Nodes;
using ActorPhysics.Checking.Models;
using ActorPhysics.Cli.Diagnose;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Diagnostics;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Cli.Commands;

/// <summary>Says what is wrong with a running cluster or a recorded history, what shows it, and what to do.</summary>
internal static class DiagnoseCommand
{
    private const int MaxPrintedPerTitle = 10;
    private static readonly TimeSpan SurveyPause = TimeSpan.FromMilliseconds(500);

    public static Command Create()
    {
        var history = new Option<string?>("--history") { Description = "A client's history, in a format of 'check'. With a file, the cluster is asked only if --nodes is given." };
        var model = new Option<string?>("--model") { Description = "The history's data model. Default: inferred from its operations." };
        model.AcceptOnlyFromAmong([.. CheckModels.Names]);
        var level = new Option<string?>("--level") { Description = "The level that the history must have. Default: the model's strongest." };
        var receiver = new Option<string?>("--receiver") { Description = "A receiver's history of effects: JSON Lines with key, and optionally token, body and executed." };
        var days = new DurationOption("--certificate-days")
        {
            Description = "Report certificates that expire within this time. A bare number is days.",
            DefaultValueFactory = _ => $"{ClusterDiagnosis.Empty.CertificateWarning.Days}d",
            BareUnit = TimeSpan.FromDays(1),
            Minimum = TimeSpan.Zero,
        };
        var json = new Option<bool>("--json") { Description = "Print JSON." };
        var access = new ClusterAccess();
        var command = new Command("diagnose", "Say what is wrong and what to do; exit with 1 if anything is found. Example: actorphysics diagnose --nodes 127.0.0.1:7101")
        {
            history, model, level, receiver, days, json,
        };
        access.AddTo(command, withGroup: false);
        command.SetAction(async (parsed, cancellation) =>
        {
            List<(IEnumerable<Finding> Findings, IEnumerable<string> Checked)> parts = [];
            List<string> skipped = [];
            if (parsed.GetValue(history) is { } ofClient)
            {
                parts.Add(HistoryFiles.OfClient(ofClient, parsed.GetValue(model), parsed.GetValue(level)));
            }
            else
            {
                skipped.Add((parsed.GetValue(model) ?? parsed.GetValue(level)) is null ? "read anomalies (--history FILE)" : throw new ArgumentException("--model and --level need --history"));
            }

            if (parsed.GetValue(receiver) is { } ofReceiver)
            {
                parts.Add(HistoryFiles.OfReceiver(ofReceiver));
            }
            else
            {
                skipped.Add("zombie side effects (--receiver FILE)");
            }

            if (parts.Count == 0 || parsed.GetResult(access.Nodes) is { Implicit: false })
            {
                parts.Insert(0, await WatchAsync(access.OptionsOf(parsed), days.Of(parsed), cancellation));
            }
            else
            {
                skipped.Add("the running cluster (--nodes)");
            }

            Finding[] findings = [.. parts.SelectMany(part => part.Findings)];
            Action<Finding[], IEnumerable<string>, List<string>> print = parsed.GetValue(json) ? PrintJson : PrintText;
            print(findings, parts.SelectMany(part => part.Checked), skipped);
            return findings.Length == 0 ? ExitCodes.Done : ExitCodes.Failed;
        });
        return command;
    }

    private static async Task<(IEnumerable<Finding>, IEnumerable<string>)> WatchAsync(ClientOptions options, TimeSpan certificateWarning, CancellationToken cancellation)
    {
        await using ActorPhysicsClient client = await ClusterAccess.ConnectAsync(options, cancellation);
        ClusterDiagnosis diagnosis = ClusterDiagnosis.Empty with { CertificateWarning = certificateWarning };
        var clock = Stopwatch.StartNew();
        List<GroupId>? expected = null;
        var seen = new Dictionary<(string Title, GroupId Group), Finding[]>();
        while (true)
        {
            TimeSpan started = clock.Elapsed;
            List<NodeReport> reports = await client.SurveyAsync(new StatusOperation { WithEvidence = true }, only: default, patience: null, cancellation);
            NodeStatus[] answers = HealthCommand.AnswersIn(reports);
            try
            {
                expected ??= answers.Length < reports.Count ? await HealthCommand.ExpectedGroupsAsync(client, answers, cancellation) : null;
            }
            catch (RequestException)
            {
                // The surveys show what is wrong with the config group.
                expected = [];
            }

            diagnosis = diagnosis.With(new Survey(started, clock.Elapsed, answers) { ExpectedGroups = expected ?? [] });
            ILookup<(string, GroupId), Finding> current = diagnosis.Findings.ToLookup(finding => (finding.Title, finding.Group));
            foreach (IGrouping<(string, GroupId), Finding> alike in current)
            {
                seen.TryAdd(alike.Key, [.. alike]);
            }

            if (diagnosis.IsConclusive)
            {
                // A node in a crash loop is up now and then, and a log may be trimmed with its evidence.
                IEnumerable<Finding> passed = seen.Where(each => !current.Contains(each.Key)).SelectMany(each => each.Value)
                    .Select(finding => finding with { Advice = $"This no longer showed at the end of the diagnosis. If it returns: {finding.Advice}" });
                return (diagnosis.Findings.Concat(passed), diagnosis.Checked.Concat(reports.Where(report => report.Status is null).Select(report => $"{report.Address} gave no status: {report.Trouble}")));
            }

            await Task.Delay(SurveyPause, cancellation);
        }
    }

    private static void PrintText(Finding[] findings, IEnumerable<string> covered, List<string> skipped)
    {
        foreach (Finding[] alike in findings.GroupBy(finding => finding.Title).Select(same => same.ToArray()))
        {
            foreach (Finding finding in alike.Take(MaxPrintedPerTitle))
            {
                string where = finding.Group == default ? "" : $" in group {finding.Group.Value}{(finding.GroupName is { } name ? $" '{name}'" : "")}";
                Console.WriteLine($"{finding.Title}{where}{(finding.Class is { } named ? $" (failure class {named})" : "")}");
                Console.WriteLine($"  Evidence: {finding.Evidence.ReplaceLineEndings("\n    ")}\n  What to do: {finding.Advice}\n");
            }

            if (alike.Length > MaxPrintedPerTitle)
            {
                Console.WriteLine($"{alike[0].Title}: {alike.Length - MaxPrintedPerTitle} more; --json lists all.\n");
            }
        }

        Console.WriteLine(string.Join("\n  ", covered.Prepend(findings.Length == 0 ? "Nothing found. Checked:" : "Checked:")));
        if (skipped.Count > 0)
        {
            Console.WriteLine($"Not checked: {string.Join(", ", skipped)}.");
        }
    }

    private static void PrintJson(Finding[] findings, IEnumerable<string> covered, List<string> skipped) => JsonText.Print(new JsonObject
    {
        ["findings"] = JsonText.ArrayOf(findings, finding => new JsonObject
        {
            ["title"] = finding.Title,
            ["class"] = finding.Class?.ToString(),
            ["group"] = finding.Group == default ? null : finding.Group.Value,
            ["groupName"] = finding.GroupName,
            ["evidence"] = finding.Evidence,
            ["advice"] = finding.Advice,
        }),
        ["checked"] = JsonText.ArrayOf(covered, line => line),
        ["notChecked"] = JsonText.ArrayOf(skipped, line => line),
    });
}
