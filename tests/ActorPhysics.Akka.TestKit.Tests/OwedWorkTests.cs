using ActorPhysics.Entities;
using ActorPhysics.Entities.Events;
using ActorPhysics.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Akka.Testing.Tests;

public sealed class OwedWorkTests
{
    [Fact]
    public async Task The_wait_follows_messages_timers_calls_and_answers()
    {
        await using DiaryApp app = await DiaryApp.StartAsync();

        await app["anna"].AskAsync(new Relay(Hops: 20));

        Assert.Empty(await app.WaitAsync());
        Assert.Equal("real receipt", await app.TextAsync("relay-0"));
    }

    [Fact]
    public async Task The_wait_follows_a_consumer_and_what_that_starts_and_shows_its_failure()
    {
        await using DiaryApp app =
            await DiaryApp.StartAsync(services => services.AddEventConsumer<Written>("diary", "copy", (happened, scope, stop) =>
            happened.Value!.Text == "poison" ? throw new IOException("no disk")
            : happened.Id == "anna" ? scope.GetRequiredService<EntityClient>().Get<Diary>("ben").AskAsync(new Relay(Hops: 1), cancellation: stop)
            : Task.CompletedTask));

        await app["anna"].AskAsync(new Note("hello"));
        await app.WaitAsync();
        Assert.Equal("real receipt", await app.TextAsync("relay-0"));

        await app["anna"].AskAsync(new Note("poison"));
        Assert.Contains("no disk", (await Assert.ThrowsAsync<InvalidOperationException>(() => app.WaitAsync())).Message);
    }

    [Fact]
    public async Task The_wait_follows_the_messages_of_a_transaction()
    {
        await using DiaryApp app = await DiaryApp.StartAsync();
        string[] senders = ["anna", "ben", "carl", "dora", "emil", "fay"];

        await app.Entities.TransactAsync(async transaction =>
        {
            foreach (string sender in senders)
            {
                await transaction.Get<Diary>(sender).AskAsync(new SendRisky("gus"));
            }
        });
        await app.WaitAsync();

        Assert.Equal(senders.Length, (await app.EntriesAsync("gus")).Count);
    }

    [Fact]
    public async Task Messages_that_give_way_to_a_slow_handler_need_no_time_to_pass()
    {
        const int Senders = 400;
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using DiaryApp app = await DiaryApp.StartAsync();
        app.Risk.Run = () => release.Task;
        await Task.WhenAll(Enumerable.Range(0, Senders).Select(sender => app[$"sender-{sender}"].AskAsync(new SendRisky("gus"))));
        await Assert.ThrowsAsync<TimeoutException>(() => app.Services.WaitForOwedWorkAsync(timeout: TimeSpan.FromSeconds(1)));

        release.SetResult();
        await app.WaitAsync();

        Assert.Equal(Senders, (await app.EntriesAsync("gus")).Count);
    }

    [Fact]
    public async Task A_stand_in_replaces_a_destination_and_its_refusal_is_no_failure()
    {
        await using DiaryApp app = await DiaryApp.StartAsync(_ => Task.FromException<string>(new RefusedException("declined")));

        await app["anna"].AskAsync(new Pay());

        Assert.Empty(await app.WaitAsync());
        Assert.Equal("failed", await app.TextAsync("anna"));
    }

    [Fact]
    public async Task The_wait_throws_once_what_a_handler_has_thrown()
    {
        var bug = new InvalidOperationException("a bug");
        await using DiaryApp app = await DiaryApp.StartAsync();
        app.Risk.Run = () => throw bug;
        await app["anna"].AskAsync(new SendRisky("ben"));

        OwedWorkException failed = await Assert.ThrowsAsync<OwedWorkException>(() => app.WaitAsync());

        Assert.Same(bug, failed.InnerException);
        Assert.Matches("diary/ben.*Risky.*a bug", failed.Message);
        Assert.False(Assert.Single(failed.Failures).IsDeadLetter);
        Assert.Empty(await app.WaitAsync());
    }

    [Fact]
    public async Task The_wait_shows_a_dead_letter()
    {
        await using DiaryApp app = await DiaryApp.StartAsync();
        app.Risk.Run = () => throw new RefusedException("closed");
        await app["anna"].AskAsync(new SendRisky("ben"));

        IReadOnlyList<WorkFailure> failures = await app.WaitAsync(allowFailures: true);

        Assert.Matches("dead letter.*diary/ben.*Risky.*closed", Assert.Single(failures, failure => failure.IsDeadLetter).ToString());
    }

    [Fact]
    public async Task A_wait_that_cannot_finish_says_what_is_owed()
    {
        var reply = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using DiaryApp app = await DiaryApp.StartAsync(_ => reply.Task);
        await app["anna"].AskAsync(new Pay());

        // On a busy machine, the node may not answer within so short a time.
        await Eventually.HoldsAsync(async () =>
            (await Assert.ThrowsAsync<TimeoutException>(() => app.Services.WaitForOwedWorkAsync(timeout: TimeSpan.FromMilliseconds(100))))
                .Message.Contains("The call from diary/anna to 'cards' has not ended (Answer<Charge>)", StringComparison.Ordinal));

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => app.Services.WaitForOwedWorkAsync(cancellation: new(canceled: true)));
        reply.SetResult("receipt");
        await app.WaitAsync();
        Assert.Equal("receipt", await app.TextAsync("anna"));
    }

    [Fact]
    public async Task The_wait_asks_services_until_nobody_has_anything_to_do()
    {
        var worker = new Worker();
        await using DiaryApp app = await DiaryApp.StartAsync(services => services.AddSingleton<IOwesWork>(worker));
        worker.CatchUp = async () =>
        {
            bool hasWork = (await app.EntriesAsync("ben")).Count < 3;
            await (hasWork ? app["anna"].AskAsync(new SendRisky("ben")) : Task.CompletedTask);
            return hasWork;
        };

        await app.WaitAsync();

        Assert.Equal("risky, risky, risky", await app.TextAsync("ben"));
    }

    [Fact]
    public async Task A_service_that_does_not_catch_up_is_named()
    {
        var worker = new Worker { CatchUp = () => new TaskCompletionSource<bool>().Task };
        await using DiaryApp app = await DiaryApp.StartAsync(services => services.AddSingleton<IOwesWork>(worker));

        await Eventually.HoldsAsync(async () =>
            (await Assert.ThrowsAsync<TimeoutException>(() => app.Services.WaitForOwedWorkAsync(timeout: TimeSpan.FromMilliseconds(100))))
                .Message.Contains("Worker has not caught up", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_missing_call_is_named()
    {
        await using ServiceProvider empty = new ServiceCollection().BuildServiceProvider();

        Exception early = Assert.Throws<InvalidOperationException>(() => new ServiceCollection().UseActorPhysicsInMemory());
        Exception onDisk = await Assert.ThrowsAsync<InvalidOperationException>(() => empty.WaitForOwedWorkAsync());

        Assert.Contains("after AddAkka", early.Message, StringComparison.Ordinal);
        Assert.Contains("UseActorPhysicsInMemory", onDisk.Message, StringComparison.Ordinal);
    }

    private sealed class Worker : IOwesWork
    {
        public Func<Task<bool>> CatchUp { get; set; } = () => Task.FromResult(false);

        public Task<bool> CatchUpAsync(CancellationToken cancellation) => CatchUp();
    }
}
