using System.Diagnostics;
using ActorPhysics.Akka.Testing;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Jobs;

namespace ActorPhysics.Benchmarks;

/// <summary>Runs a bulk job without a limit on its rate over a tenth of the entities, and then over all. Clients call during its start.</summary>
internal static class JobCost
{
    private const int Clients = 32;

    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(10);

    public static async Task MeasureAsync(int count)
    {
        await using TestCluster cluster = await EntityCosts.StartAsync(
            machines => machines.AddEntity<Account>("account").AddEntity<CreditRun>("run"), shards: 4);
        EntityClient entities = EntityCosts.EntitiesOf(cluster);
        int stored = 0;
        foreach (int size in (int[])[count / 10, count])
        {
            await Parallel.ForAsync(stored, size, new ParallelOptions { MaxDegreeOfParallelism = 1024 }, async (number, cancellation) =>
                await entities.Get<Account>($"{number}").AskAsync(new Credit(), cancellation: cancellation));
            stored = size;
            await MeasureAsync(entities, size);
        }
    }

    private static async Task MeasureAsync(EntityClient entities, int size)
    {
        double before = await RateAsync(entities, size);
        Console.WriteLine(
            $"before the job: {GC.GetTotalMemory(forceFullCollection: true) >> 20} MiB live, {Environment.WorkingSet >> 20} MiB resident");
        await entities.Get<CreditRun>($"{size}").AskAsync(new StartJob<Credit>(new(), PerSecond: int.MaxValue));
        double beside = await RateAsync(entities, size);
        long sentBeside = (await ProgressAsync()).Sent;
        long heap = 0;
        long resident = 0;
        JobState job;
        do
        {
            heap = Math.Max(heap, GC.GetTotalMemory(forceFullCollection: true));
            resident = Math.Max(resident, Environment.WorkingSet);
            await Task.Delay(Turn);
        }
        while ((job = await ProgressAsync()).EndedAt is null);

        double after = await RateAsync(entities, size);
        Console.WriteLine(
            $"{job.Sent} sent in {(job.EndedAt.Value - job.StartedAt).TotalSeconds:F0} s, {sentBeside / Turn.TotalSeconds:F0}/s beside clients; "
            + $"clients {before:F0}/s before, {beside:F0}/s beside, {after:F0}/s after; {heap >> 20} MiB live, {resident >> 20} MiB resident");

        async Task<JobState> ProgressAsync() => (await entities.States<JobState>().GetAsync($"{size}"))!;
    }

    private static async Task<double> RateAsync(EntityClient entities, int size)
    {
        var elapsed = Stopwatch.StartNew();
        long calls = 0;
        await Task.WhenAll(Enumerable.Range(0, Clients).Select(async _ =>
        {
            for (; elapsed.Elapsed < Turn; Interlocked.Increment(ref calls))
            {
                await entities.Get<Account>($"{Random.Shared.Next(size)}").AskAsync(new Credit());
            }
        }));
        return calls / elapsed.Elapsed.TotalSeconds;
    }

    private sealed record Credit;

    private sealed class AccountState
    {
        public long Cents { get; set; }
    }

    private sealed class Account : Entity<AccountState>
    {
        public void Handle(Credit _) => State.Cents++;
    }

    private sealed class CreditRun : BulkJob<AccountState, Credit>
    {
        protected override EntityQuery<AccountState> Receivers(EntityClient entities, Credit message) =>
            entities.States<AccountState>().Scan(_ => true, statesPerSecond: int.MaxValue);
    }
}
