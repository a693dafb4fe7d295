using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Testing;
using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Akka.Testing.Tests;

public sealed class HungCallTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Attempts_that_hang_time_out_on_the_clock_of_the_test_and_name_the_entity_and_the_setting(bool isLogged)
    {
        await using DiaryApp app = await StartAsync(Policy(isLogged) with { MaxAttempts = 2 }, HangAsync);
        DateTimeOffset start = app.Time.GetUtcNow();
        await app["anna"].AskAsync(new Pay());
        await app["anna"].AskAsync(new Remind(Minute, "reminded"));

        IReadOnlyList<WorkFailure> failures = await AdvanceAsync(app, 60 * Minute);

        Assert.Equal(2, failures.Count);
        Assert.All(failures, failure => Assert.Matches("diary/anna.*00:10:00.*DestinationPolicy.Timeout of 'cards'", failure.ToString()));
        Assert.Equal("reminded, in doubt", await app.TextAsync("anna"));
        Assert.Equal([1, 20], (await app.EntriesAsync("anna")).Select(entry => (int)(entry.At - start).TotalMinutes));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_clock_reaches_the_deadline_of_calls_that_hang_or_lack_a_slot(bool isLogged)
    {
        string[] ids = ["a", "b", "c", "d", "e", "f"];
        await using DiaryApp app = await StartAsync(Policy(isLogged) with { MaxInFlight = 1 }, HangAsync);
        DateTimeOffset deadline = app.Time.GetUtcNow() + (5 * Minute);
        await Task.WhenAll(ids.Select(id => app[id].AskAsync(new Pay(deadline))));

        Assert.Empty(await AdvanceAsync(app, 60 * Minute));

        await Assert.AllAsync(ids, async id => Assert.Equal(deadline, Assert.Single(await app.EntriesAsync(id)).At));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_call_with_time_left_still_runs_after_the_advance_and_is_no_sign_of_ill_health(bool isLogged)
    {
        var reply = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using DiaryApp app = await StartAsync(Policy(isLogged), reply.Task.WaitAsync);
        await app["anna"].AskAsync(new Pay());

        Assert.Empty(await AdvanceAsync(app, 9 * Minute));
        Assert.Equal("healthy", Health.OfNode(await app.Services.GetRequiredService<ActorSystem>().GetActorPhysics().GetStatusAsync()).ToString());
        reply.SetResult("receipt");

        Assert.Empty(await app.WaitAsync());
        Assert.Equal("receipt", await app.TextAsync("anna"));
    }

    [Fact]
    public async Task The_clock_stands_still_while_a_function_holds_a_thread()
    {
        var called = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var release = new ManualResetEventSlim();
        await using DiaryApp app = await StartAsync(Policy(isLogged: true), cancellation =>
        {
            called.SetResult();
            release.Wait(cancellation);
            return Task.FromResult("receipt");
        });
        DateTimeOffset start = app.Time.GetUtcNow();
        await app["anna"].AskAsync(new Pay());
        await called.Task.WaitAsync(Eventually.Patience);

        await Assert.ThrowsAsync<TimeoutException>(() => app.Services.AdvanceTimeAsync(Minute, app.Time.Advance, timeout: TimeSpan.FromSeconds(1)));
        release.Set();

        await app.WaitAsync();
        Assert.Equal([new Entry("receipt", start)], await app.EntriesAsync("anna"));
    }

    [Fact]
    public async Task The_time_limit_of_an_HTTP_client_is_named_with_the_entity()
    {
        using var http = new HttpClient(new SilentHandler()) { Timeout = TimeSpan.FromMilliseconds(1) };
        await using DiaryApp app = await DiaryApp.StartAsync(cancellation => http.GetStringAsync(new Uri("http://localhost/"), cancellation));
        await app["anna"].AskAsync(new Pay());

        Assert.Matches("diary/anna.*raise HttpClient.Timeout", Assert.Single(await app.WaitAsync(allowFailures: true)).ToString());
    }

    private static DestinationPolicy Policy(bool isLogged) => new() { Timeout = 10 * Minute, LogsAttempts = isLogged };

    private static Task<string> HangAsync(CancellationToken cancellation) => new TaskCompletionSource<string>().Task.WaitAsync(cancellation);

    private static Task<IReadOnlyList<WorkFailure>> AdvanceAsync(DiaryApp app, TimeSpan time) =>
        app.Services.AdvanceTimeAsync(time, app.Time.Advance, allowFailures: true, Eventually.Patience);

    private static Task<DiaryApp> StartAsync(DestinationPolicy policy, Func<CancellationToken, Task<string>> cards) =>
        DiaryApp.StartAsync(services => services.AssumeCallsHangAfter(TimeSpan.FromMilliseconds(100)).ReplaceDestinations(effects => effects
            .AddService<Charge, string>("cards", (_, _, cancellation) => cards(cancellation))
            .SetPolicy("cards", policy)));

    private sealed class SilentHandler : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            new TaskCompletionSource<HttpResponseMessage>().Task.WaitAsync(cancellationToken);
    }
}
