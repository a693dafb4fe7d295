using System.Collections.Concurrent;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Microsoft.Extensions.Time.Testing;

namespace ActorPhysics.Akka.Testing.Tests;

public sealed class CallLimitTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly ConcurrentQueue<string> _begun = new();

    [Fact]
    public async Task Each_tenant_gets_its_places_while_the_clock_passes_calls_that_hang()
    {
        await using DiaryApp app = await StartAsync(limit: 2, cancellation => Task.Delay(Timeout.Infinite, cancellation));
        foreach (char tenant in "aaaaab")
        {
            using IDisposable scope = RequestValues.Set("tenant", $"{tenant}");
            await app.Entities.Get<Studio>($"{Guid.NewGuid()}").AskAsync(new Shoot(1));
        }

        foreach (string begun in (string[])["aab", "aaaab", "aaaaab"])
        {
            await Eventually.HoldsAsync(() => Task.FromResult(_begun.Count >= begun.Length));
            await app.Services.AdvanceTimeAsync(TimeSpan.FromMinutes(9), _time.Advance, allowFailures: true);
            Assert.Equal(begun, string.Concat(_begun.Order(StringComparer.Ordinal)));
            await app.Services.AdvanceTimeAsync(TimeSpan.FromMinutes(1), _time.Advance, allowFailures: true);
        }

        await app.WaitAsync();
    }

    [Fact]
    public async Task One_entity_can_use_a_limit_above_the_default_slots()
    {
        var provider = new TaskCompletionSource();
        await using DiaryApp app = await StartAsync(limit: 70, _ => provider.Task);

        await app.Entities.TransactAsync(transaction => transaction.Get<Studio>("s").AskAsync(new Shoot(100, "key")));
        await Eventually.HoldsAsync(() => Task.FromResult(_begun.Count >= 70));
        Assert.Equal(70, _begun.Count);

        provider.SetResult();
        await app.WaitAsync();
        Assert.Equal(100, _begun.Count);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(513)]
    public async Task A_key_that_is_empty_or_too_long_is_refused(int length)
    {
        var studio = new EntityTester<Studio, StudioState>();
        await studio.AskAsync(new Shoot(1, "key"));

        EntityException refusal = await Assert.ThrowsAsync<EntityException>(() => studio.AskAsync(new Shoot(1, new string('k', length))));

        Assert.Contains("limit key", refusal.Message, StringComparison.Ordinal);
        Assert.Equal("key", Assert.Single(studio.CallOptions).LimitKey);
    }

    [Theory]
    [InlineData("renderer", 0)]
    [InlineData("renderer", 10_001)]
    [InlineData("$timers", 1)]
    public void A_limit_that_cannot_hold_is_refused(string destination, int limit) =>
        Assert.Throws<ArgumentException>(() => new EffectDeliverers().SetPolicy(destination, new() { MaxRunningPerKey = limit }));

    private Task<DiaryApp> StartAsync(int limit, Func<CancellationToken, Task> render) => DiaryApp.StartWithAsync(
        services => services.UseActorPhysicsInMemory(_time).AssumeCallsHangAfter(TimeSpan.FromMilliseconds(100)),
        $"actorphysics.effects.policies = [{{ name = renderer, timeout = 10 m, max-attempts = 1, max-running-per-key = {limit} }}]",
        physics => physics.AddEntity<Studio>("studio").ConfigureEffects((effects, _) => effects.AddService<Frame>("renderer", (_, _, token) =>
        {
            _begun.Enqueue(RequestValues.Get("tenant") ?? "");
            return render(token);
        })));

    public sealed record Shoot(int Frames, string? Key = null);

    public sealed record Frame;

    public sealed class StudioState;

    public sealed class Studio : Entity<StudioState>
    {
        public void Handle(Shoot shoot)
        {
            for (int i = 0; i < shoot.Frames; i++)
            {
                Call("renderer", new Frame(), new CallOptions { LimitKey = shoot.Key, IsUnordered = true });
            }
        }
    }
}
