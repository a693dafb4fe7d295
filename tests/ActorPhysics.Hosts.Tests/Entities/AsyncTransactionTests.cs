using ActorPhysics.Client;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Hosts.Tests.Entities;

/// <summary>Transactions run in the client, so one node of one host is enough.</summary>
public sealed class AsyncTransactionTests(AsyncTransactionTests.OneNode node) : IClassFixture<AsyncTransactionTests.OneNode>
{
    private static readonly Dictionary<string, Action<EntityRef>> Mistakes = new(StringComparer.Ordinal)
    {
        ["call"] = wallet => _ = wallet.AskAsync(new Add(-1)),
        ["method"] = wallet => _ = DebitAsync(wallet),
        ["WhenAll"] = wallet => _ = Task.WhenAll(DebitAsync(wallet), wallet.AskAsync(new Add(-1))),
        ["async void"] = wallet => Scripted.Stray(() => DebitAsync(wallet)),
    };

    private static readonly Dictionary<string, Func<EntityRef, Task>> Detours = new(StringComparer.Ordinal)
    {
        ["ForEachAsync"] = wallet => Parallel.ForEachAsync([1, 2, 3], async (_, _) => await DebitAsync(wallet)),
        ["ForAsync"] = wallet => Parallel.ForAsync(0, 1, (_, _) => new ValueTask(DebitAsync(wallet))),
        ["Run"] = wallet => Task.Run(() => DebitAsync(wallet)),
        ["Result"] = wallet => Task.Run(() => wallet.AskAsync(new Add(-1)).Result),
        ["Wait in a method"] = async wallet => await Task.Run(() => BlockOnDebit(wallet)),
    };

    private readonly string _id = Guid.NewGuid().ToString();

    public static TheoryData<string> MistakeNames => [.. Mistakes.Keys];

    public static TheoryData<string> DetourNames => [.. Detours.Keys];

    private EntityClient Entities => node.Cluster.EntitiesOf(1);

    [Theory]
    [MemberData(nameof(MistakeNames))]
    public async Task A_refusal_that_nobody_awaited_undoes_the_transaction(string mistake)
    {
        await Assert.ThrowsAsync<RefusedException>(() => Entities.TransactAsync(async transaction =>
        {
            EntityRef empty = transaction.Get<Wallet>("empty");
            await empty.AskAsync(new Add(0));
            Mistakes[mistake](empty);
            await transaction.Get<Wallet>(_id).AskAsync(new Add(1));
        }));

        Assert.Null(await CentsAsync());
    }

    [Theory]
    [MemberData(nameof(MistakeNames))]
    public async Task A_refusal_that_may_still_be_under_way_undoes_the_transaction(string mistake)
    {
        for (int i = 0; i < 25; i++)
        {
            Exception failure = await Assert.ThrowsAnyAsync<Exception>(() => Entities.TransactAsync(transaction =>
            {
                Mistakes[mistake](transaction.Get<Wallet>("empty"));
                return transaction.Get<Wallet>(_id).AskAsync(new Add(1));
            }));
            Assert.True(failure is RefusedException or InvalidOperationException, failure.ToString());
        }

        Assert.Null(await CentsAsync());
    }

    [Theory]
    [MemberData(nameof(DetourNames))]
    public async Task A_refusal_on_another_thread_undoes_the_transaction_unless_the_body_catches_it(string detour)
    {
        Task TransactAsync(Func<Task, Task> wait) => Entities.TransactAsync(async transaction =>
        {
            await transaction.Get<Wallet>(_id).AskAsync(new Add(1));
            await wait(Detours[detour](transaction.Get<Wallet>("empty")));
        });

        for (int i = 0; i < 10; i++)
        {
            // WhenAny does not observe the failure.
            Exception unseen = await Assert.ThrowsAnyAsync<Exception>(() => TransactAsync(work => Task.WhenAny(work)));
            Assert.IsType<RefusedException>(unseen.GetBaseException());
            await AfterCatchAsync(TransactAsync(work => Assert.ThrowsAnyAsync<Exception>(() => work)));
        }

        Assert.Null(await CentsAsync());
    }

    [Fact]
    public async Task A_body_goes_on_only_after_a_refusal_that_is_a_value()
    {
        Task TransactAsync(Func<EntityRef, Task> debit) => Entities.TransactAsync(async transaction =>
        {
            await debit(transaction.Get<Wallet>("empty"));
            Assert.Equal((1, null), await transaction.Get<Wallet>(_id).AskOrRefusalAsync(new Add(1)));
        });

        InvalidOperationException failure = await Assert.ThrowsAsync<InvalidOperationException>(
            () => TransactAsync(wallet => Assert.ThrowsAsync<RefusedException>(() => DebitAsync(wallet))));
        Assert.Contains("AskOrRefusalAsync", failure.Message, StringComparison.Ordinal);
        Assert.Null(await CentsAsync());

        await TransactAsync(async wallet => Assert.NotNull((await wallet.AskOrRefusalAsync(new Add(-1))).Refusal));
        Assert.NotNull(await Entities.Get<Wallet>(_id).AskOrRefusalAsync((object)new Add(-2)));
        Assert.Equal(1, await CentsAsync());
    }

    [Fact]
    public async Task A_refusal_that_has_yet_to_leave_its_task_undoes_the_transaction()
    {
        await Assert.ThrowsAsync<RefusedException>(() => Entities.TransactAsync(async transaction =>
        {
            Task debit = DebitAsync(transaction.Get<Wallet>("empty"));
            _ = CleanUpAsync(debit, transaction);
            await Task.WhenAny(debit);
            await transaction.Get<Wallet>(_id).AskAsync(new Add(1));
        }));

        Assert.Null(await CentsAsync());

        static async Task CleanUpAsync(Task debit, EntityTransaction transaction)
        {
            try
            {
                await debit;
            }
            finally
            {
                await UntilBodyEndsAsync(transaction);
            }
        }
    }

    [Theory]
    [InlineData("awaits its second call late")]
    [InlineData("awaits its only call late")]
    [InlineData("blocks on its call")]
    [InlineData("refuses by itself")]
    public async Task A_method_that_nobody_awaited_undoes_the_transaction_if_it_fails(string way)
    {
        await Assert.ThrowsAsync<RefusedException>(() => Entities.TransactAsync(async transaction =>
        {
            await transaction.Get<Wallet>(_id).AskAsync(new Add(1));
            await Task.WhenAny(FailAsync(transaction.Get<Wallet>("empty")));
        }));

        Assert.Null(await CentsAsync());

        async Task FailAsync(EntityRef wallet)
        {
            switch (way)
            {
                case "awaits its second call late":
                    Task debit = wallet.AskAsync(new Add(-1));
                    await Task.WhenAny(wallet.AskAsync(new Add(0)));
                    await debit;
                    break;
                case "awaits its only call late":
                    Task early = wallet.AskAsync(new Add(-1));
                    while (!early.IsCompleted)
                    {
                        await Task.Yield();
                    }

                    await early;
                    break;
                case "blocks on its call":
                    await Task.Yield();
                    BlockOnDebit(wallet);
                    break;
                default:
                    await wallet.AskAsync(new Add(0));
                    throw new RefusedException("The wallet is empty.");
            }
        }
    }

    [Fact]
    public async Task A_method_that_is_between_two_calls_undoes_the_transaction()
    {
        var debited = new TaskCompletionSource();

        await Assert.ThrowsAsync<InvalidOperationException>(() => Entities.TransactAsync(async transaction =>
        {
            _ = TransferAsync(transaction);
            await debited.Task;
        }));

        Assert.Null(await CentsAsync());

        async Task TransferAsync(EntityTransaction transaction)
        {
            await transaction.Get<Wallet>(_id).AskAsync(new Add(1));
            debited.SetResult();
            await UntilBodyEndsAsync(transaction);
            await Record.ExceptionAsync(() => transaction.Get<Wallet>("empty").AskAsync(new Add(0)));
        }
    }

    /// <summary>The loop is compiled with runtime-async, like all of .NET's own methods.</summary>
    [Fact]
    public async Task A_loop_that_is_between_two_calls_undoes_the_transaction()
    {
        var debited = new TaskCompletionSource();

        await Assert.ThrowsAsync<InvalidOperationException>(() => Entities.TransactAsync(async transaction =>
        {
            _ = Parallel.ForAsync(0, 2, new ParallelOptions { MaxDegreeOfParallelism = 1 }, async (step, stop) =>
            {
                if (step == 1)
                {
                    debited.SetResult();
                    await UntilBodyEndsAsync(transaction);
                }

                await transaction.Get<Wallet>(_id).AskAsync(new Add(1), cancellation: stop);
            });
            await debited.Task;
        }));

        Assert.Null(await CentsAsync());
    }

    [Fact]
    public async Task A_task_that_only_follows_a_call_is_waited_for()
    {
        Task log = Task.CompletedTask;

        await Entities.TransactAsync(async transaction =>
        {
            Task credit = transaction.Get<Wallet>(_id).AskAsync(new Add(7));
            log = LogAsync(credit, transaction);
            await credit;
        });

        Assert.True(log.IsCompletedSuccessfully);
        Assert.Equal(7, await CentsAsync());

        static async Task LogAsync(Task call, EntityTransaction transaction)
        {
            await call;
            await UntilBodyEndsAsync(transaction);
        }
    }

    [Fact]
    public async Task A_method_that_has_made_a_call_and_never_ends_undoes_the_transaction()
    {
        var credited = new TaskCompletionSource();

        Exception? failure = await Record.ExceptionAsync(() => Entities.WithTimeout(TimeSpan.FromSeconds(4)).TransactAsync(async transaction =>
        {
            _ = HangAsync(transaction);
            await credited.Task;
        }));

        // On a busy machine the time may run out first.
        Assert.True(failure is InvalidOperationException or RequestException, failure?.ToString());
        Assert.Null(await CentsAsync());

        async Task HangAsync(EntityTransaction transaction)
        {
            await transaction.Get<Wallet>(_id).AskAsync(new Add(1));
            credited.SetResult();
            await new TaskCompletionSource().Task;
        }
    }

    [Fact]
    public async Task A_task_that_has_no_part_in_the_calls_may_fail_or_go_on()
    {
        await AfterCatchAsync(Entities.TransactAsync(async transaction =>
        {
            _ = WaitForeverAsync();
            await Task.WhenAny(FailAsync());
            await Assert.ThrowsAsync<RefusedException>(() => DebitAsync(transaction.Get<Wallet>(_id)));
            await transaction.Get<Wallet>(_id).AskAsync(new Add(7));
        }));

        Assert.Null(await CentsAsync());

        static async Task WaitForeverAsync()
        {
            await Task.Yield();
            await new TaskCompletionSource().Task;
        }

        static async Task FailAsync()
        {
            await Task.Yield();
            throw new IOException("The log is closed.");
        }
    }

    [Fact]
    public async Task An_unknown_request_that_nobody_awaited_undoes_the_transaction()
    {
        await EntityCluster.FailsAsync(EntityFailure.UnknownRequest, () => Entities.TransactAsync(transaction =>
        {
            _ = transaction.Get<Wallet>(_id).AskAsync("no request");
            return transaction.Get<Wallet>(_id).AskAsync(new Add(1));
        }));

        Assert.Null(await CentsAsync());
    }

    [Fact]
    public async Task Refusals_that_the_body_has_caught_let_it_commit()
    {
        await AfterCatchAsync(Entities.TransactAsync(async transaction =>
        {
            EntityRef wallet = transaction.Get<Wallet>(_id);
            await Assert.ThrowsAsync<RefusedException>(() => wallet.AskAsync(new Add(-1)));
            await Assert.ThrowsAsync<RefusedException>(() => Task.WhenAll(DebitAsync(wallet), DebitAsync(wallet)));
            Assert.Throws<AggregateException>(DebitAsync(wallet).Wait);
            await wallet.AskAsync(new Add(7));
        }));

        Assert.Null(await CentsAsync());
    }

    [Fact]
    public async Task The_timeout_ends_a_body_that_never_returns()
    {
        EntityClient impatient = Entities.WithTimeout(TimeSpan.FromMilliseconds(200));
        await Assert.ThrowsAsync<RequestTimedOutException>(() => impatient.TransactAsync(async transaction =>
        {
            await transaction.Get<Wallet>(_id).AskAsync(new Add(1));
            await new TaskCompletionSource().Task;
        }).WaitAsync(TimeSpan.FromMinutes(1)));

        Assert.Null(await CentsAsync());
    }

    [Fact]
    public async Task A_blocked_handler_holds_one_thread_however_often_its_transaction_is_retried()
    {
        using var gate = new ManualResetEventSlim();
        using var cancellation = new CancellationTokenSource();
        int runs = 0;
        Run block = Wallet.Hook(() =>
        {
            Interlocked.Increment(ref runs);
            gate.Wait(TimeSpan.FromMinutes(1), CancellationToken.None);
        });
        Task BodyAsync(EntityTransaction transaction) => transaction.Get<Wallet>(_id).AskAsync(block, cancellation: CancellationToken.None);
        Task first = Entities.TransactAsync(BodyAsync, cancellation.Token);
        await HostCluster.UntilAsync(() => Task.FromResult(runs == 1));

        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        EntityClient impatient = Entities.WithTimeout(TimeSpan.FromMilliseconds(200));
        await Assert.ThrowsAsync<RequestTimedOutException>(() => impatient.TransactAsync(BodyAsync, CancellationToken.None));

        Assert.Equal(1, runs);
        gate.Set();
        await Entities.TransactAsync(BodyAsync, CancellationToken.None);
        Assert.Single((await Entities.States<WalletState>().GetAsync(_id, CancellationToken.None))!.Notes);
    }

    /// <summary>The limit is no setting, so this takes 30 seconds without using the CPU.</summary>
    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_handler_fails_at_its_limit_on_a_node_and_in_a_transaction_and_a_retry_takes_no_thread()
    {
        using var gate = new ManualResetEventSlim();
        EntityClient patient = Entities.WithTimeout(TimeSpan.FromMinutes(3));
        EntityRef wallet = patient.Get<Wallet>(_id);
        int runs = 0;
        Run block = Wallet.Hook(() =>
        {
            Interlocked.Increment(ref runs);
            gate.Wait(TimeSpan.FromMinutes(2));
        });

        Task[] calls = [wallet.AskAsync(block), patient.TransactAsync(transaction => transaction.Get<Wallet>($"{_id}/2").AskAsync(block))];
        await Task.WhenAll(calls.Select(call => EntityCluster.FailsAsync(EntityFailure.HandlerFailed, () => call)));
        string retry = await EntityCluster.FailsAsync(EntityFailure.HandlerFailed, () => wallet.AskAsync(block));
        await wallet.AskAsync(new Run("another request"));

        Assert.Contains("still blocks", retry, StringComparison.Ordinal);
        Assert.Equal(2, runs);
        gate.Set();
        await HostCluster.UntilAsync(async () => await Record.ExceptionAsync(() => wallet.AskAsync(block)) is null);
        Assert.Equal(["another request", block.Hook], (await Entities.States<WalletState>().GetAsync(_id))!.Notes);
    }

    [Theory]
    [InlineData("cancelled in a handler", false)]
    [InlineData("cancelled in the body", false)]
    [InlineData("refused", false)]
    [InlineData("not awaited", true)]
    public async Task Code_that_outlives_its_transaction_is_blamed_only_for_a_forgotten_await(string end, bool isBlamed)
    {
        var logged = new TaskCompletionSource<string>();
        await using ServiceProvider services =
            new ServiceCollection().AddSingleton<ILoggerFactory>(_ => new AsyncHandlerTests.Log(logged)).BuildServiceProvider();
        EntityClient entities = EntityCluster.OfOtherBuild(
            await node.Cluster.ConnectAsync(), machines => machines.AddEntity<Scripted>("wallet"), services);
        using var cancellation = new CancellationTokenSource();
        var gate = new TaskCompletionSource();
        var waiting = new TaskCompletionSource<Task>(TaskCreationOptions.RunContinuationsAsynchronously);

        Task transaction = entities.WithTimeout(TimeSpan.FromMinutes(3)).TransactAsync(BodyAsync, cancellation.Token);
        Task late = await waiting.Task;
        if (end.StartsWith("cancelled", StringComparison.Ordinal))
        {
            await cancellation.CancelAsync();
        }

        Assert.Equal(isBlamed, await Record.ExceptionAsync(() => transaction) is null);
        gate.SetResult();

        string refusal = (await Assert.ThrowsAsync<InvalidOperationException>(() => late)).Message;
        Assert.Equal(isBlamed, refusal.Contains("await every", StringComparison.OrdinalIgnoreCase));
        Assert.Equal(isBlamed, logged.Task.IsCompleted);

        Task BodyAsync(EntityTransaction attempt)
        {
            Task AskAsync(Play play) => attempt.Get<Scripted>(_id).AskAsync(play, cancellation: CancellationToken.None);
            Task work = end == "cancelled in a handler"
                ? AskAsync(Scripted.Async(self => AfterGateAsync(() => Task.FromResult(self.Data.Cents++))))
                : AfterGateAsync(() => AskAsync(Scripted.Sync(self => self.Data.Cents++)));
            return end switch
            {
                "refused" => throw new RefusedException("no"),
                "not awaited" => Task.CompletedTask,
                _ => work,
            };
        }

        Task AfterGateAsync(Func<Task> step)
        {
            Task work = gate.Task.ContinueWith(_ => step(), TaskScheduler.Default).Unwrap();
            waiting.SetResult(work);
            return work;
        }
    }

    /// <summary>A transaction whose body has caught a failure fails, and names the remedy.</summary>
    private static async Task AfterCatchAsync(Task transaction)
    {
        InvalidOperationException abort = await Assert.ThrowsAsync<InvalidOperationException>(() => transaction);
        Assert.Contains(nameof(EntityRef.AskOrRefusalAsync), abort.Message, StringComparison.Ordinal);
    }

    private static void BlockOnDebit(EntityRef wallet) => DebitAsync(wallet).Wait();

    private static Task UntilBodyEndsAsync(EntityTransaction transaction) => HostCluster.UntilAsync(() => Task.FromResult(transaction.Body.HasEnded));

    private static async Task DebitAsync(EntityRef wallet) => await wallet.AskAsync(new Add(-1));

    private async Task<long?> CentsAsync() => (await Entities.States<WalletState>().GetAsync(_id))?.Cents;

    public sealed class OneNode : IAsyncLifetime
    {
        internal HostCluster Cluster { get; } = EntityCluster.New(Host.Standalone, nodes: 1);

        public Task InitializeAsync() => Cluster.StartAsync();

        public Task DisposeAsync() => Cluster.DisposeAsync().AsTask();
    }
}
