using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.Replicas.Prefetching;
using ActorPhysics.Actors.Runtime;
using ActorPhysics.Actors.Tests.Runtime;
using ActorPhysics.Entities.Flows;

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
