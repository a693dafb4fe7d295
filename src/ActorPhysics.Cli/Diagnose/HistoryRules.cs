using ActorPhysics.Checking;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Checking.Models;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Diagnostics;

namespace ActorPhysics.Cli.Diagnose;

/// <summary>A request that a receiver of effects answered.</summary>
/// <param name="Line">Its place in the receiver's history, from 1.</param>
/// <param name="Body">The payload or a hash of it; null if it was not recorded.</param>
/// <param name="WasExecuted">False for a duplicate or a refusal.</param>
internal sealed record SeenReceipt(int Line, string Key, FencingToken? Token, string? Body, bool WasExecuted);

/// <summary>Names the failure classes that only a client or a receiver can see.</summary>
internal static class HistoryRules
{
    public static Finding? OfClient(CheckReport report) =>
        report.Verdict == Verdict.Violated && Diagnosis.Of([.. report.Anomalies.Select(EvidenceOf)]) is { Root: var root } ? Finding.Of(root.Symptom, default, root.Detail) : null;

    /// <summary>The first fault of each group. A repeated or late delivery is no fault unless it was executed.</summary>
    public static IEnumerable<Finding> OfReceiver(IEnumerable<SeenReceipt> receipts)
    {
        var executed = new Dictionary<string, SeenReceipt>(StringComparer.Ordinal);
        var newest = new Dictionary<GroupId, FencingToken>();
        var reported = new HashSet<GroupId>();
        foreach (SeenReceipt receipt in receipts)
        {
            string? fault = !executed.TryGetValue(receipt.Key, out SeenReceipt? first) ? null
                : receipt.WasExecuted ? $"was executed twice, in lines {first.Line} and {receipt.Line}"
                : first.Body is not null && receipt.Body is not null && first.Body != receipt.Body ? $"came with different bodies in lines {first.Line} and {receipt.Line}"
                : null;
            if (receipt.WasExecuted && executed.TryAdd(receipt.Key, receipt) && receipt.Token is { } token)
            {
                bool isFenced = newest.TryGetValue(token.Group, out FencingToken later) && token.IsOlderThan(later);
                fault = isFenced ? $"was executed under the token {token} after one under {later}, in line {receipt.Line}" : null;
                newest[token.Group] = isFenced ? later : token;
            }

            GroupId group = receipt.Token?.Group ?? (EffectId.TryParse(receipt.Key, out EffectId id) ? id.Origin.Group : default);
            if (fault is not null && reported.Add(group))
            {
                yield return Finding.Of(Symptom.UnfencedEffect, group, $"effect {receipt.Key} {fault} of the receiver's history");
            }
        }
    }

    private static Evidence EvidenceOf(Anomaly anomaly)
    {
        Symptom symptom = anomaly.Name switch
        {
            "duplicate-elements" or "duplicate element" => Symptom.ExecutedTwice,
            "G1a" or "dirty-update" or "phantom element" => Symptom.FalseRefusal,
            "incompatible-order" or "incomparable reads" => Symptom.TrunkRewritten,
            "lost element" => Symptom.CommittedNotDurable,
            "divergence" => Symptom.StatesDiverged,
            _ => Symptom.NoLegalOrder,
        };
        return new Evidence(symptom, "", $"the client's history has the anomaly '{anomaly.Name}':\n{anomaly.Drawing.TrimEnd()}", default);
    }
}
