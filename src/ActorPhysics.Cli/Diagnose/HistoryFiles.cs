using System.Text.Json;
using ActorPhysics.Checking;
using ActorPhysics.Checking.Histories;
using ActorPhysics.Checking.Models;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Diagnostics;

namespace ActorPhysics.Cli.Diagnose;

/// <summary>Diagnoses the histories that clients and receivers recorded. A file that cannot be judged is an error, never a clean result.</summary>
internal static class HistoryFiles
{
    private static readonly TimeSpan SearchLimit = TimeSpan.FromMinutes(5);

    public static (IEnumerable<Finding> Findings, IEnumerable<string> Checked) OfClient(string path, string? modelName, string? level)
    {
        try
        {
            var memory = new CheckMemory(null);
            if (HistoryFile.Read(path, memory, out IReadOnlyList<Operation> operations) is { } fault)
            {
                throw new FormatException($"{path}: {fault}");
            }

            CheckModel model = CheckModels.Find(modelName ?? ModelOf(operations))!;
            level ??= model.Levels[0];
            if (!model.Levels.Contains(level))
            {
                throw new ArgumentException($"the model {model.Name} knows the levels {string.Join(", ", model.Levels)}, but not '{level}'");
            }

            var options = new CheckOptions { Level = level, FailedCompareAndSet = FailedCompareAndSet.NoOperation };
            CheckReport report = new HistoryCheck(model, options, independent: false).Check(operations, memory, SearchLimit);
            return report.Verdict == Verdict.Undecided
                ? throw new FormatException($"{path} cannot be judged by the model {model.Name}: {report.Fault?.ToString() ?? report.Undecided}")
                : (HistoryRules.OfClient(report) is { } finding ? [finding] : [], [$"{operations.Count} operation(s) in {path}: the level {level} of the model {model.Name}."]);
        }
        catch (OutOfMemoryException)
        {
            throw new FormatException($"{path} is too large to judge here; use 'actorphysics check --memory'");
        }
    }

    public static (IEnumerable<Finding> Findings, IEnumerable<string> Checked) OfReceiver(string path)
    {
        try
        {
            SeenReceipt[] receipts =
                [.. File.ReadLines(path).Index().Where(line => !string.IsNullOrWhiteSpace(line.Item))
                    .Select(line => Parse(line.Item, line.Index + 1))];
            return receipts.Length == 0
                ? throw new FormatException("the history has no effects")
                : ([.. HistoryRules.OfReceiver(receipts)], [$"{receipts.Length} request(s) in {path}: that no effect was executed twice or under an old token, or came with two bodies."]);
        }
        catch (Exception wrong) when (wrong is IOException or UnauthorizedAccessException or FormatException)
        {
            throw new FormatException($"{path}: {wrong.Message}", wrong);
        }
    }

    private static string ModelOf(IReadOnlyList<Operation> operations) =>
        operations.Any(operation => operation.Function == "txn") ? (operations.Any(Appends) ? "list-append" : "rw-register")
        : operations.Any(operation => operation.Function == "add") ? "set"
        : operations.Any(operation => operation.Function == "transfer") ? "bank"
        : "kv";

    private static bool Appends(Operation transaction) => transaction.Argument.Kind == ValueKind.List
        && transaction.Argument.AsList.Any(step => step.Kind == ValueKind.List && step.AsList.FirstOrDefault() == Value.Of("append"));

    private static SeenReceipt Parse(string text, int line)
    {
        try
        {
            using var document = JsonDocument.Parse(text);
            JsonElement? Field(string name) => document.RootElement.TryGetProperty(name, out JsonElement value) && value.ValueKind != JsonValueKind.Null ? value : null;

            FencingToken? token = Field("token")?.GetString() is not { } given ? null
                : FencingToken.TryParse(given, out FencingToken parsed) ? parsed
                : throw new JsonException("\"token\" must be a Fencing-Token such as 1.0.7");
            return new SeenReceipt(line, Field("key")?.GetString() ?? throw new JsonException("\"key\" is missing"),
                token, Field("body")?.ToString(), Field("executed")?.GetBoolean() ?? true);
        }
        catch (Exception wrong) when (wrong is JsonException or InvalidOperationException)
        {
            throw new FormatException($"line {line}: {wrong.Message}", wrong);
        }
    }
}
