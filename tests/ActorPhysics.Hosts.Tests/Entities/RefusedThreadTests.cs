using ActorPhysics.Entities.Flows;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Prefetching;
using ActorPhysics.Replicas.Tests.Runtime;

namespace ActorPhysics.Hosts.Tests.Entities;

public sealed class RefusedThreadTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task A_handler_runs_once_the_system_grants_a_thread()
    {
        int attempts = 0;
        var threads = new HandlerThreads((name, work) => ++attempts > 3 && ExtraThread.TryStart(name, work));
        var ranOn = new TaskCompletionSource<string?>(TaskCreationOptions.RunContinuationsAsynchronously);

        threads.Run(() => ranOn.SetResult(Thread.CurrentThread.Name));

        Assert.Equal("entity handlers", await ranOn.Task.WaitAsync(Patience));
    }

    [Fact]
    public async Task After_a_refusal_half_of_the_threads_end_although_work_waits()
    {
        const int Granted = 20;
        int started = 0;
        int ended = 0;
        var refused = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var testEnded = new TaskCompletionSource();
        var threads = new HandlerThreads(TryStart);

        foreach (Task awaited in Enumerable.Repeat(refused.Task, Granted).Concat(Enumerable.Repeat(testEnded.Task, Granted)))
        {
            threads.Run(awaited.Wait);
        }

        await HostCluster.UntilAsync(() => Task.FromResult(Volatile.Read(ref ended) >= Granted / 2));
        Assert.Equal(Granted / 2, ended);
        testEnded.SetResult();

        bool TryStart(string name, ThreadStart work)
        {
            if (++started > Granted)
            {
                refused.TrySetResult();
                return false;
            }

            return ExtraThread.TryStart(name, work + (() => Interlocked.Increment(ref ended)));
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task Every_prefetch_runs_with_the_threads_that_are_granted(int granted)
    {
        int attempts = 0;
        var threads = new PrefetchThreads((name, work) => attempts++ < granted && ExtraThread.TryStart(name, work));
        Job[] jobs = [.. Enumerable.Range(0, 2 * PrefetchThreads.Count).Select(_ => new Job())];

        Array.ForEach(jobs, job => threads.Start(job, new ManualLoop()));

        bool[] wasOnOwnThread = await Task.WhenAll(jobs.Select(job => job.Ran.Task)).WaitAsync(Patience);
        Assert.Equal([granted > 0], wasOnOwnThread.Distinct());
    }

    private sealed class Job : IBackgroundJob
    {
        public TaskCompletionSource<bool> Ran { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Run() => Ran.SetResult(PrefetchThreads.IsCurrent);

        public void Failed(Exception fault) => Ran.TrySetException(fault);

        public void RunOnLoop()
        {
            // The test does not run the loop.
        }
    }
}
