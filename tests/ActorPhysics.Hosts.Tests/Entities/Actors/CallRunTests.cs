using ActorPhysics.Client;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Types;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosts.Tests.Entities.Actors;

/// <summary>A client's calls that travel in one request, of which the network may deliver several copies.</summary>
[Collection(nameof(SharedClusters))]
public sealed class CallRunTests(SharedClusters clusters)
{
    private string _id = $"run-{Guid.NewGuid():n}";

    [Theory]
    [BothHosts]
    public async Task A_repeat_gets_the_first_replies_also_for_a_refusal_and_a_read_before_a_write(Host host)
    {
        EntityClient entities = await EntitiesAsync(host);
        EntityCall run = new();
        string[] first = [];

        // A batch ends early if its handlers are slow, as on a busy machine.
        await Eventually.HoldsAsync(async () =>
        {
            _id = $"run-{Guid.NewGuid():n}";
            run = RunOf(entities, new Add(-1), new Add(0), new Add(5));
            first = await SendAsync(entities, run);
            return first.Length == 3;
        });
        string[] repeat = await SendAsync(entities, run);

        Assert.Equal(["not enough money", "0", "5"], first);
        Assert.NotEmpty(repeat);
        Assert.Equal(first[..repeat.Length], repeat);
        Assert.Equal(5, (await entities.States<WalletState>().GetAsync(_id))!.Cents);
    }

    [Theory]
    [BothHosts]
    public async Task Two_copies_that_wait_together_take_effect_once(Host host)
    {
        EntityClient entities = await EntitiesAsync(host);
        using var release = new ManualResetEventSlim();
        var isBusy = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task busy = entities.Get<Wallet>(_id).AskAsync(Wallet.Hook(() =>
        {
            isBusy.TrySetResult();
            release.Wait();
        }));
        await isBusy.Task.WaitAsync(Eventually.Patience);
        EntityCall run = RunOf(entities, new Add(2), new Add(3));

        Task<string[]>[] copies = [SendAsync(entities, run), SendAsync(entities, run)];

        // The shard answers this at once, and has both copies by then.
        var probe = new EntityCall { Key = run.Key, Release = new Hold { Transaction = 1 } };
        await entities.Caller.SendAsync(probe, Eventually.Patience, CancellationToken.None);
        release.Set();

        await busy;
        Assert.All(await Task.WhenAll(copies), replies => Assert.Equal("2", replies[0]));
        Assert.InRange((await entities.States<WalletState>().GetAsync(_id))!.Cents, 2, 5);
    }

    [Theory]
    [BothHosts]
    public async Task Calls_go_on_one_at_a_time_if_their_replies_are_too_large_for_one_response(Host host)
    {
        EntityClient entities = await EntitiesAsync(host);
        (object, string?, CallContext?) large = (new Repeat("r", 200_000), null, null);
        (object, string?, CallContext?) deposit = (new Add(1), null, null);

        Task<object?>[] outcomes =
            await OrderedCalls.AskInOrderAsync<Wallet>(entities, _id, [large, deposit, large, deposit]);

        Assert.Equal([200_000, 1, 200_000, 2],
            (await Task.WhenAll(outcomes)).Select(reply => reply is string text ? text.Length : (long)reply!));
    }

    [Fact]
    public async Task A_repair_cannot_travel_behind_a_call()
    {
        EntityClient entities = await EntitiesAsync(Host.Akka);
        EntityCall run = RunOf(entities, new Add(1), new Add(1));
        run.Followers.Rows[0].Repair = new Repair();

        RequestRefusedException refusal =
            await Assert.ThrowsAsync<RequestRefusedException>(() => SendAsync(entities, run));

        Assert.Equal(ResponseOutcome.BadRequest, refusal.Outcome);
    }

    private static async Task<string[]> SendAsync(EntityClient entities, EntityCall run)
    {
        Reply<ReadOnlyMemory<byte>> response =
            await entities.Caller.SendAsync(run, Eventually.Patience, CancellationToken.None);
        return [.. RunReplies.Parser.ParseFrom(response.Result.Span).Rows.Select(
            reply => reply.Reason + reply.Json.ToStringUtf8())];
    }

    private async Task<EntityClient> EntitiesAsync(Host host) =>
        (await clusters.EntitiesAsync(host)).WithTimeout(Eventually.Patience);

    private EntityCall RunOf(EntityClient entities, params object[] requests)
    {
        EntityType type = entities.Types.Require(typeof(Wallet));
        EntityCall[] calls = Array.ConvertAll(requests, request => new EntityCall
        {
            Key = type.KeyOf(_id),
            Origin = new Origin(),
            Message = type.HandlerOf(request).Encode(request),
        });
        Array.ForEach(calls, call => entities.Caller.Open(call));
        return new EntityCall(calls[0]) { Followers = new Followers { Rows = { calls[1..] } } };
    }
}
