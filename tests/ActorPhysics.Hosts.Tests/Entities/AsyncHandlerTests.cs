using ActorPhysics.Entities;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Hosts.Tests.Entities;

public sealed class AsyncHandlerTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly TaskCompletionSource<string> _logged = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly EntityTester<Scripted, WalletState> _tester;

    public AsyncHandlerTests() =>
        _tester = new("anna", new ServiceCollection().AddSingleton<ILoggerFactory>(new Log(_logged)).BuildServiceProvider());

    [Fact]
    public async Task An_async_void_method_that_uses_the_entity_too_late_fails_the_handler()
    {
        var gate = new TaskCompletionSource();
        Task call = AskAsync(Scripted.Sync(self => Scripted.Stray(async () =>
        {
            self.Data.Cents++;
            await gate.Task;
            self.Data.Cents++;
        })));

        gate.SetResult();

        Assert.Contains("ForEach(async", (await Assert.ThrowsAsync<InvalidOperationException>(() => call)).Message, StringComparison.Ordinal);
        Assert.Null(_tester.State);
    }

    [Theory]
    [InlineData("await")]
    [InlineData("ConfigureAwait")]
    [InlineData("Task.Run")]
    public async Task The_exception_of_an_async_void_method_fails_the_handler_wherever_it_began(string way)
    {
        await Assert.ThrowsAsync<IOException>(() => AskAsync(Scripted.Async(self => ContinueAsync(way, () => Scripted.Stray(async () =>
        {
            self.Data.Cents++;
            await Task.Yield();
            throw new IOException("no prices");
        })))));

        Assert.Null(_tester.State);
    }

    [Fact]
    public async Task A_harmless_async_void_method_fails_nothing()
    {
        await AskAsync(Scripted.Sync(self => Scripted.Stray(async () =>
        {
            self.Data.Cents = 5;
            await Task.Yield();
        })));

        Assert.Equal(5, _tester.State!.Cents);
    }

    [Fact]
    public async Task A_task_that_uses_the_entity_after_its_call_is_logged()
    {
        var gate = new TaskCompletionSource();
        await AskAsync(Scripted.Sync(self => _ = gate.Task.ContinueWith(_ => self.Data.Cents++, TaskScheduler.Default)));

        gate.SetResult();

        Assert.Contains("a handler of anna left running", await _logged.Task.WaitAsync(Patience), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_thread_that_uses_the_entity_after_its_call_does_not_end_the_process()
    {
        Thread? late = null;
        await AskAsync(Scripted.Sync(self => late = new Thread(() => self.Data.Cents++)));

        late!.Start();
        late.Join();

        Assert.True(_logged.Task.IsCompleted);
    }

    [Theory]
    [InlineData("await")]
    [InlineData("ConfigureAwait")]
    [InlineData("Task.Run")]
    public async Task Continuations_use_the_entity_one_at_a_time(string way)
    {
        await AskAsync(Scripted.Async(self => Task.WhenAll(Enumerable.Range(0, 300).Select(i => ContinueAsync(way, () =>
        {
            long before = self.Data.Cents;
            self.Tell($"m{i}");
            Thread.Yield();
            self.Data.Cents = before + 1;
        })))));

        Assert.Equal(300, _tester.State!.Cents);
        Assert.Equal(300, _tester.Messages.Distinct().Count());
    }

    [Theory]
    [InlineData("await")]
    [InlineData("ConfigureAwait")]
    [InlineData("Task.Run")]
    public async Task A_handler_may_block_on_its_own_tasks(string way)
    {
        var two = new ParallelOptions { MaxDegreeOfParallelism = 2 };
        Play play = Scripted.Sync(self => Parallel.For(0, 200, two, _ => Block(ContinueAsync(way, () => self.Data.Cents++))));

        await Task.Run(() => AskAsync(play), CancellationToken.None).WaitAsync(Patience, CancellationToken.None);

        Assert.Equal(200, _tester.State!.Cents);
    }

    private static void Block(Task task) => task.GetAwaiter().GetResult();

    private static async Task ContinueAsync(string way, Action action)
    {
        if (way == "Task.Run")
        {
            await Task.Run(action);
            return;
        }

        ConfigureAwaitOptions context = way == "await" ? ConfigureAwaitOptions.ContinueOnCapturedContext : ConfigureAwaitOptions.None;
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding | context);
        action();
    }

    private Task AskAsync(Play play) => _tester.AskAsync(play).WaitAsync(Patience);

    internal sealed class Log(TaskCompletionSource<string> first) : ILoggerFactory, ILogger
    {
        public ILogger CreateLogger(string categoryName) => this;

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public bool IsEnabled(LogLevel logLevel) => true;

        IDisposable? ILogger.BeginScope<TState>(TState state) => null;

        void ILogger.Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            first.TrySetResult(formatter(state, exception));

        public void Dispose() => first.TrySetCanceled();
    }
}
