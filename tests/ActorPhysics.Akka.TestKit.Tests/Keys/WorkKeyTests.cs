using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Akka.Testing.Tests.Keys;

/// <summary>The calls of a destination's function and of a consumer, which run again after a failure.</summary>
public sealed class WorkKeyTests
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromHours(1);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Retries_repeat_no_call_or_transaction_also_after_days(bool isOwnDeliverer)
    {
        await using WebService service = await StartAsync(isOwnDeliverer, async (entities, attempt) =>
        {
            await entities.AddAsync("a", 10);
            await entities.AddAsync("a", 10);
            await entities.MoveAsync("a", "b", 5);
            FailBefore(4, attempt);
        });

        await RetryAsync(service, times: 3, TimeSpan.FromDays(3));

        Assert.Equal((15, 5), (await service.Entities.CentsAsync("a"), await service.Entities.CentsAsync("b")));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_retry_may_make_its_steps_in_another_order_and_add_new_ones(bool areTransactions)
    {
        await using WebService service = await StartAsync(false, async (entities, attempt) =>
        {
            foreach (int cents in attempt == 1 ? (int[])[0, 1, 10] : [10, 1, 0, 100])
            {
                await (areTransactions ? entities.TransactAsync(each => each.Get<Purse>("a").AskAsync(new Add(cents)))
                    : entities.AddAsync("a", cents));
            }

            FailBefore(2, attempt);
        });

        Assert.Single(await RetryAsync(service, times: 1, RetryPause));
        Assert.Equal(111, await service.Entities.CentsAsync("a"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_retry_that_sends_something_else_in_the_same_place_is_refused_with_the_line_to_write(
        bool isTransaction)
    {
        await using WebService service = await StartAsync(false, async (entities, attempt) =>
        {
            await (isTransaction ? entities.TransactAsync(each => each.Get<Purse>("a").AskAsync(new Add(attempt)))
                : entities.AddAsync("a", attempt));
            FailBefore(2, attempt);
        });

        List<WorkFailure> failures = await RetryAsync(service, times: 1, RetryPause);

        Assert.Contains("WithoutAutomaticKeys", failures[^1].Exception!.Message, StringComparison.Ordinal);
        Assert.Equal(1, await service.Entities.CentsAsync("a"));
    }

    [Fact]
    public async Task A_call_without_automatic_keys_takes_effect_in_each_retry()
    {
        await using WebService service = await StartAsync(false, async (entities, attempt) =>
        {
            await entities.AddAsync("a", 1);
            await entities.WithoutAutomaticKeys().AddAsync("a", 100);
            FailBefore(2, attempt);
        });

        await RetryAsync(service, times: 1, RetryPause);

        Assert.Equal(201, await service.Entities.CentsAsync("a"));
    }

    [Fact]
    public async Task A_retry_reads_the_present_state_and_cannot_pay_from_a_second_entity()
    {
        List<long> seen = [];
        await using WebService service = await StartAsync(false, async (entities, attempt) =>
        {
            seen.Add(await entities.Get<Purse>("gift").AskAsync(new Peek()));
            if (!await entities.Get<Purse>("gift").AskAsync(new TryTake(10)))
            {
                await entities.Get<Purse>("main").AskAsync(new Put(-10));
            }

            await entities.WithoutAutomaticKeys().AddAsync("gift", 50);
            FailBefore(2, attempt);
        });

        List<WorkFailure> failures = await RetryAsync(service, times: 1, RetryPause);

        Assert.Equal([0, 50], seen);
        Assert.Contains("'purse/main'", failures[^1].Exception!.Message, StringComparison.Ordinal);
        Assert.Equal(50, await service.Entities.CentsAsync("gift"));
    }

    [Fact]
    public async Task A_retry_may_leave_out_a_call_that_has_changed_nothing_and_make_it_later()
    {
        await using WebService service = await StartAsync(false, async (entities, attempt) =>
        {
            if (attempt > 1)
            {
                await entities.AddAsync("a", 100);
            }

            await entities.Get<Purse>("a").AskAsync(new TryTake(10));
            FailBefore(3, attempt);
        });

        Assert.Equal(2, (await RetryAsync(service, times: 2, RetryPause)).Count);
        Assert.Equal(90, await service.Entities.CentsAsync("a"));
    }

    [Fact]
    public async Task A_retry_gets_past_a_refusal_although_a_later_call_has_taken_effect()
    {
        await using WebService service = await StartAsync(false, async (entities, _) =>
        {
            Task both = Task.WhenAll(entities.AddAsync("a", -5), entities.AddAsync("a", 7));
            await both.ContinueWith(ended => ended.IsFaulted
                ? throw new IOException("Later.")
                : 0, TaskScheduler.Default);
        });

        await RetryAsync(service, times: 1, RetryPause);

        Assert.Equal(2, await service.Entities.CentsAsync("a"));
    }

    [Fact]
    public async Task A_retry_that_goes_on_from_a_checkpoint_repeats_nothing_and_loses_nothing()
    {
        await using WebService service = await WebService.StartAsync(
            physics => physics.AddEntity<Purse>("purse"),
            services: services =>
                services.ReplaceDestinations(effects => effects.AddService<Notify>("outside", async (_, attempt) =>
            {
                await attempt.Entities.AddAsync("a", 100);
                for (int done = attempt.ReadCheckpoint<int>(); done < 4; done++)
                {
                    await attempt.Entities.AddAsync("a", 1);
                    FailBefore(done == 2 ? 2 : 0, attempt.Number);
                    await attempt.SaveCheckpointAsync(done + 1);
                }
            })));

        Assert.Single(await RetryAsync(service, times: 1, RetryPause));
        Assert.Equal(104, await service.Entities.CentsAsync("a"));
    }

    [Fact]
    public async Task Each_consumer_applies_each_event_once_although_it_fails_after_its_calls()
    {
        int runs = 0;
        await using WebService service = await WebService.StartAsync(
            physics => physics.AddEntity<Purse>("purse"),
            services: services => services.AddEventConsumer<Announced>("purse", "one", HandleAsync)
                .AddEventConsumer<Announced>("purse", "two", HandleAsync));

        await service.Entities.Get<Purse>("x").AskAsync(new Announce());
        await service.Entities.Get<Purse>("x").AskAsync(new Announce());
        await service.Entities.Get<Purse>("y").AskAsync(new Announce());
        await Eventually.HoldsAsync(() => Task.FromResult(Volatile.Read(ref runs) == 8), () => $"{runs} runs");

        Assert.Equal((54, 6), (await service.Entities.CentsAsync("a"), await service.Entities.CentsAsync("b")));

        async Task HandleAsync(
            EntityEvent<Announced> happened, IServiceProvider services, CancellationToken cancellation)
        {
            EntityClient entities = services.GetRequiredService<EntityClient>();
            await entities.AddAsync("a", 10);
            await entities.MoveAsync("a", "b", 1);
            FailBefore(3, Interlocked.Increment(ref runs));
        }
    }

    [Theory]
    [InlineData("states", 1)]
    [InlineData("call", 1)]
    [InlineData("own key", 1)]
    [InlineData("no money at first", 2)]
    public async Task A_retry_that_refuses_because_of_an_earlier_change_is_in_doubt(string way, long answer)
    {
        await using WebService service = await WebService.StartAsync(
            physics => physics.AddEntity<Purse>("purse"),
            services: services => services.ReplaceDestinations(effects => effects.AddService<Charge, long>(
                "outside",
                async (_, attempt) =>
                {
                    EntityRef purse = attempt.Entities.Get<Purse>("a");
                    long cents = await (way == "call"
                        ? purse.AskAsync(new Peek(), cancellation: attempt.Cancellation)
                        : attempt.Entities.CentsAsync("a"));
                    if (cents >= 10)
                    {
                        await purse.AskAsync(new Add(-10), way == "own key" ? "mine" : null, attempt.Cancellation);
                    }

                    FailBefore(2, attempt.Number);
                    throw new RefusedException("No money.");
                })));
        await service.Entities.AddAsync("a", way == "no money at first" ? 0 : 10);

        await service.Entities.Get<Purse>("caller").AskAsync(new Buy());
        await service.Services.WaitForOwedWorkAsync(allowFailures: true, Eventually.Patience);
        service.Time.Advance(RetryPause);
        await service.Services.WaitForOwedWorkAsync(allowFailures: true, Eventually.Patience);

        Assert.Equal(answer, await service.Entities.CentsAsync("caller"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_retry_that_ends_without_an_earlier_change_succeeds_and_is_reported(bool skips)
    {
        using var warnings = new Warnings();
        int runs = 0;
        await using WebService service = await WebService.StartAsync(
            physics => physics.AddEntity<Purse>("purse"),
            services: services =>
                warnings.AddTo(services).AddEventConsumer<Announced>("purse", "one", HandleAsync));

        await service.Entities.Get<Purse>("x").AskAsync(new Announce());
        await service.Entities.Get<Purse>("y").AskAsync(new Announce());
        await Eventually.HoldsAsync(() => Task.FromResult(Volatile.Read(ref runs) == 3), () => $"{runs} runs");

        Assert.Equal(skips ? 1 : 0, warnings.With("'one' for event 1 of 'purse/x' has changed 'purse/a'").Length);

        async Task HandleAsync(
            EntityEvent<Announced> happened, IServiceProvider services, CancellationToken cancellation)
        {
            EntityClient entities = services.GetRequiredService<EntityClient>();
            if (await entities.CentsAsync("a") == 0 || !skips)
            {
                await entities.AddAsync("a", 10);
            }

            FailBefore(2, Interlocked.Increment(ref runs));
        }
    }

    [Fact]
    public async Task The_pause_of_a_consumer_does_not_grow_with_the_failures_of_different_events()
    {
        using var warnings = new Warnings();
        int runs = 0;
        await using WebService service = await WebService.StartAsync(
            physics => physics.AddEntity<Purse>("purse"),
            services: services => warnings.AddTo(services).AddEventConsumer<Announced>(
                "purse", "one",
                (_, _, _) => Interlocked.Increment(ref runs) % 2 == 1 ? throw new IOException() : Task.CompletedTask));

        for (int count = 0; count < 3; count++)
        {
            await service.Entities.Get<Purse>("x").AskAsync(new Announce());
        }

        await Eventually.HoldsAsync(() => Task.FromResult(Volatile.Read(ref runs) == 6), () => $"{runs} runs");
        Assert.Equal(3, warnings.With("00:00:00.25").Length);
    }

    private static void FailBefore(int last, int attempt)
    {
        if (attempt < last)
        {
            throw new IOException("The line is down.");
        }
    }

    private static Task<WebService> StartAsync(bool isOwnDeliverer, Func<EntityClient, int, Task> function) =>
        WebService.StartAsync(
        physics => physics.AddEntity<Purse>("purse").ConfigureEffects((effects, services) =>
        {
            effects.SetPolicy("outside", new DestinationPolicy { MinBackoff = RetryPause, MaxBackoff = RetryPause });
            _ = isOwnDeliverer
                ? effects.Add("outside", async (delivery, _) =>
                {
                    await function(services.GetRequiredService<EntityClient>(), (int)delivery.Attempt);
                    return DeliveryResult.Delivered;
                })
                : effects.AddService<Notify>("outside", (_, attempt) => function(attempt.Entities, attempt.Number));
        }),
        services: services => services.AllowRealSystems("outside"));

    private static async Task<List<WorkFailure>> RetryAsync(WebService service, int times, TimeSpan pause)
    {
        await service.Entities.Get<Purse>("caller").AskAsync(new Notify());
        List<WorkFailure> failures =
            [.. await service.Services.WaitForOwedWorkAsync(allowFailures: true, Eventually.Patience)];
        for (int i = 0; i < times; i++)
        {
            service.Time.Advance(pause + TimeSpan.FromMinutes(1));
            failures.AddRange(await service.Services.WaitForOwedWorkAsync(allowFailures: true, Eventually.Patience));
        }

        return failures;
    }
}
