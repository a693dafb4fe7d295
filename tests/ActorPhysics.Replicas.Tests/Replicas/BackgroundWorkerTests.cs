using System.Threading.Channels;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas;

namespace ActorPhysics.Replicas.Tests.Replicas;

/// <summary>A job that would rest for an hour: only what must end its rest lets it end.</summary>
public sealed class BackgroundWorkerTests
{
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(30);

    private readonly DoneLoop _home = new();
    private readonly TaskCompletionSource _rests = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Fact]
    public async Task A_job_rests_until_one_comes_that_cannot_wait()
    {
        using BackgroundWorker worker = Worker();
        bool isUrgent = false;
        bool hasWaited = false;
        var resting = new Job(
            () =>
            {
                worker.Rest();
                hasWaited = Volatile.Read(ref isUrgent);
            },
            canWait: true);
        var patient = new Job(() => { }, canWait: true);
        var urgent = new Job(() => { }, canWait: false);
        worker.Start(resting, _home);
        await _rests.Task.WaitAsync(Deadline);

        worker.Start(patient, _home);
        Volatile.Write(ref isUrgent, true);
        worker.Start(urgent, _home);

        Assert.Same(resting, await _home.NextAsync());
        Assert.True(hasWaited);
        Assert.Same(patient, await _home.NextAsync());
        Assert.Same(urgent, await _home.NextAsync());
    }

    [Fact]
    public async Task Closing_ends_the_rest_and_finishes_the_job()
    {
        BackgroundWorker worker = Worker();
        var resting = new Job(
            () =>
            {
                worker.Rest();
                worker.Rest();
            },
            canWait: true);
        worker.Start(resting, _home);
        await _rests.Task.WaitAsync(Deadline);

        await Task.Run(worker.Dispose).WaitAsync(Deadline);

        Assert.Same(resting, await _home.NextAsync());
    }

    private BackgroundWorker Worker() => new("test", _ =>
    {
        _rests.TrySetResult();
        return TimeSpan.FromHours(1);
    });

    private sealed class Job(Action run, bool canWait) : IBackgroundJob
    {
        public bool CanWait => canWait;

        public void Run() => run();

        public void Failed(Exception fault) => throw new InvalidOperationException("the job failed", fault);

        public void RunOnLoop()
        {
        }
    }

    /// <summary>Hears of jobs that are done.</summary>
    private sealed class DoneLoop : IEventLoop
    {
        private readonly Channel<ILoopWork> _done = Channel.CreateUnbounded<ILoopWork>();

        public MonotonicTime Now => default;
        public bool IsCurrent => false;

        public Task<ILoopWork> NextAsync() => _done.Reader.ReadAsync().AsTask().WaitAsync(Deadline);

        public void Post(ILoopWork work) => Assert.True(_done.Writer.TryWrite(work));
        public void Schedule(IRunnable runnable) => throw new NotSupportedException();
        public TimerHandle SetTimer(MonotonicTime due, ITimerTarget target, ulong tag) => throw new NotSupportedException();
        public bool CancelTimer(TimerHandle timer) => throw new NotSupportedException();
    }
}
