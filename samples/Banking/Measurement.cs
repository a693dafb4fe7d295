namespace ActorPhysics.Samples.Banking;

/// <summary>The speed of a run without faults, under the names that <c>actorphysics bench --json</c> uses.</summary>
/// <param name="Operations">Transfers that moved money.</param>
/// <param name="Declined">Transfers whose payer had too little.</param>
internal sealed record Measurement(string Workload, int Clients, double Seconds, int Operations, double PerSecond, int Declined, int Errors, Latencies Latency)
{
    public static Measurement Of(DemonstrationPlan plan, Receipt[] receipts)
    {
        TimeSpan[] done = [.. receipts.Where(receipt => receipt.Ending.Fate == Fate.Acknowledged).Select(receipt => receipt.Latency).Order()];
        int declined = receipts.Count(receipt => receipt.Ending.Fate == Fate.Refused);
        double seconds = plan.Duration.TotalSeconds;
        var latency = new Latencies(At(0.5), At(0.99), At(0.999), At(1));
        return new Measurement("bank", plan.Tellers, seconds, done.Length, done.Length / seconds, declined, receipts.Length - done.Length - declined, latency);

        double At(double part) => Report.Percentile(done, part).TotalMilliseconds;
    }
}

internal sealed record Latencies(double P50Ms, double P99Ms, double P999Ms, double MaxMs);
