using ActorPhysics.Entities.Crashes;
using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Server.Crashes;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Testing;

namespace ActorPhysics.Entities.Tests.Crashes;

/// <summary>A guard on real files. The tests take the watcher's looks themselves, and read the file as the next process would.</summary>
public sealed class CrashGuardTests : IDisposable
{
    private static readonly Work First = EvidenceTests.WorkOf("first");
    private static readonly Work Second = EvidenceTests.WorkOf("second");

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-crashes-");
    private readonly FlowHost _flows = new(logger: null);
    private readonly CrashGuard _guard = new();
    private readonly CrashFiles _files;
    private readonly WorkWatcher _watcher;

    public CrashGuardTests()
    {
        _files = new CrashFiles(_guard, Stem);
        _watcher = new WorkWatcher(_guard, _files);
        Assert.Null(_files.TryOpen());
    }

    private string Stem => Path.Combine(_folder.FullName, "node");

    public void Dispose()
    {
        _files.Close();
        _folder.Delete(recursive: true);
    }

    [Fact]
    public void The_file_names_the_innermost_work_and_keeps_nothing_afterwards()
    {
        Incident[] seen = _guard.Run(First, () => _guard.Run(Second, Left).Concat(Left()).ToArray());

        Assert.Equal([Second, First], seen.Select(each => each.Work));
        Assert.False(ReadFile().AsSpan(SlotFormat.HeaderBytes).ContainsAnyExcept((byte)0));
    }

    [Fact]
    public async Task Work_is_named_after_an_await_but_not_during_it()
    {
        var awaited = new TaskCompletionSource();
        Incident[] after = [];
        Task run = _guard.RunAsync(First, _flows, async () =>
        {
            await awaited.Task;
            after = Left();
        });
        Assert.Empty(Left());

        awaited.SetResult();
        await run;
        Assert.Contains(after, each => each.Work == First);
    }

    [Fact]
    public void A_loop_never_writes_the_file()
    {
        int? named = null;
        var loop = new Thread(() =>
        {
            Round.UseOnThisThread();
            named = _guard.Run(First, Left).Length;
        });
        loop.Start();
        loop.Join();

        Assert.Equal(0, named);
    }

    [Fact]
    public async Task A_suspect_waits_until_the_one_before_has_left_its_thread()
    {
        Charge(First, points: 0);
        Charge(Second, points: 0);
        GuardedRun? first = await _guard.BeginAsync(First, _flows);
        Task<GuardedRun?> second = _guard.BeginAsync(Second, _flows).AsTask();
        using (GuardedRun.OnThisThread(first))
        {
            _watcher.Look(elapsedMs: 1);
            _watcher.Look(elapsedMs: 1);
        }

        Assert.Same(first, _guard.Trial);

        _watcher.Look(elapsedMs: 1);
        _watcher.Look(elapsedMs: 1);
        Assert.True((await second)!.Conduct.IsTrial);
    }

    [Fact]
    public async Task A_kill_counts_little_against_a_trial_that_blocks_and_its_end_clears_it()
    {
        Charge(First, points: 0);
        var release = new TaskCompletionSource<bool>();
        var handler = new Thread(() => _guard.Run(First, () => release.Task.Result)) { IsBackground = true };
        handler.Start();
        await Eventually.HoldsAsync(() => Task.FromResult(_watcher.Look(elapsedMs: 0) && Left() is [{ Points: 1 }]));

        release.SetResult(true);
        handler.Join();
        Assert.Null(_guard.Evidence.Against(First));
    }

    [Theory]
    [InlineData(0.9f, 1)]
    [InlineData(0.1f, 0)]
    public async Task A_lack_of_memory_counts_against_the_work_that_has_taken_it(float heap, int setAside)
    {
        for (int attempt = 0; attempt < 2; attempt++)
        {
            GuardedRun run = (await _guard.BeginAsync(First, _flows))!;
            run.Conduct = run.Conduct.After(busyMs: 1, heapBefore: 0, heap);
            run.Finish(new InsufficientMemoryException());
        }

        Assert.Equal(setAside, _guard.Evidence.Proven.Length);
    }

    [Theory]
    [InlineData(20, 1)]
    [InlineData(2, 0)]
    public async Task A_lack_of_memory_counts_against_work_that_has_taken_it_between_awaits(int megabytes, int setAside)
    {
        _guard.HeapLimitBytes = 40_000_000;
        for (int attempt = 0; attempt < 2; attempt++)
        {
            await Assert.ThrowsAsync<InsufficientMemoryException>(() => _guard.RunAsync(First, _flows, async () =>
            {
                for (List<byte[]> pages = []; pages.Count < megabytes; await Task.Yield())
                {
                    pages.Add(new byte[1_000_000]);
                }

                throw new InsufficientMemoryException();
            }));
        }

        Assert.Equal(setAside, _guard.Evidence.Proven.Length);
    }

    [LinuxFact]
    public void Work_is_set_aside_while_it_fills_the_stack_and_not_if_it_survives()
    {
        List<Work> setAside = [];
        var handler = new Thread(() =>
        {
            foreach (Work work in (Work[])[First, Second])
            {
                _guard.Run(work, () =>
                {
                    Descend(_guard.Slots!.Own!.Stack);
                    _watcher.Look(elapsedMs: 1);
                    setAside.AddRange(_guard.Evidence.Proven.Select(charge => charge.Work));
                    return true;
                });
            }
        }, maxStackSize: 700_000);
        handler.Start();
        handler.Join();

        Assert.Equal([First], setAside);
        Assert.Null(_guard.Evidence.Against(First));

        static int Descend(StackEnd end)
        {
            Span<byte> frame = stackalloc byte[512];
            frame.Fill(1);
            return end == default || end.IsReached ? 0 : Descend(end) + frame[^1];
        }
    }

    [Fact]
    public async Task A_warning_that_comes_after_the_end_of_its_run_sets_nothing_aside()
    {
        GuardedRun run = (await _guard.BeginAsync(First, _flows))!;
        run.Finish(fault: null);

        _guard.WarnOf(run);

        Assert.Null(_guard.Evidence.Against(First));
    }

    [Fact]
    public void The_next_process_refuses_what_is_set_aside()
    {
        Charge(First, CrashRecord.Proof);
        _files.Close();

        var next = new CrashGuard();
        new CrashFiles(next, Stem).Recover();

        Assert.Equal(EntityFailure.SetAside, Assert.Throws<EntityException>(() => next.Run(First, () => true)).Failure);
        Assert.True(next.Run(Second, () => true));
    }

    [Fact]
    public void Work_that_outlasts_an_orderly_stop_is_not_suspect() => Assert.Empty(_guard.Run(First, () =>
    {
        _files.Close();
        return Left();
    }));

    [Theory]
    [InlineData(0)]
    [InlineData(30)]
    [InlineData(SlotFormat.FileBytes + 1)]
    public void Damaged_files_accuse_nobody_and_are_replaced(int length)
    {
        _files.Close();
        byte[] noise = new byte[length];
        new Random(1).NextBytes(noise);
        SlotFormat.HeaderOf(end: 1, build: 0).AsSpan().TryCopyTo(noise);
        File.WriteAllBytes(Stem + ".running", noise);
        File.WriteAllBytes(Stem + ".crashes", noise);

        _files.Recover();

        Assert.Empty(_guard.Evidence.Incidents);
        Assert.Null(_files.TryOpen());
        Assert.Single(_guard.Run(First, Left));
    }

    [Fact]
    public void Work_runs_where_the_file_cannot_be_made()
    {
        var guard = new CrashGuard();
        var files = new CrashFiles(guard, Path.Combine(Stem + ".running", "node"));

        Assert.Empty(files.Recover());
        Assert.NotNull(files.TryOpen());
        Assert.True(guard.Run(First, () => true));
    }

    private void Charge(Work work, int points) => _guard.Learn([new Incident(End: 1, Build: 0, work, points, CrashGuard.NowMs)]);

    private Incident[] Left() => SlotFormat.Read(ReadFile(), nowMs: 0);

    private byte[] ReadFile() => TraceFile.Read(Stem + ".running", SlotFormat.FileBytes);
}
