using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Simulation.Tests.Trips;

/// <summary>The answers of a fan-out share commits, and each still counts by itself.</summary>
public sealed class FanOutTripTests
{
    private const string Provider = "provider";
    private const int Items = 48;

    // The tests of one class run one after the other.
    private static int? _failingItem;

    private readonly List<(int Item, string Key)> _calls = [];

    private static int[] AllItems => [.. Enumerable.Range(0, Items)];

    [Fact]
    public void Many_answers_share_a_commit_and_each_has_work_of_its_own() => Play((world, id) =>
    {
        double trips = world.Count(() => StartAsync(world, id, new Harvest()), until: () => _calls.Count == Items);

        Assert.InRange(trips, 1, Items * 1.5);
        Assert.Equal(AllItems, AwaitEnd(world, id).Kept);
        Assert.Equal(AllItems, _calls.Select(call => call.Item).Order());
        Assert.Distinct(_calls.Select(call => call.Key));
    });

    [Fact]
    public void An_answer_that_fails_keeps_those_before_it() => Play((world, id) =>
    {
        _failingItem = 5;
        world.Count(() => StartAsync(world, id, new Harvest()));
        world.Stage.Pass(TimeSpan.FromSeconds(1));

        Assert.Equal([0, 1, 2, 3, 4], StateOf(world, id).Kept);
        Assert.Single(world.Await(() => world.Client.ReadFailuresAsync(Farm.Name)).Items);

        _failingItem = null;
        Assert.Equal(AllItems, AwaitEnd(world, id).Kept);
        Assert.Equal(AllItems, _calls.Select(call => call.Item).Order());
    });

    [Fact]
    public void An_answer_that_calls_another_entity_counts_once() => Play((world, id) =>
    {
        string purse = world.NewId(Purse.Name, shard: 2);
        world.Count(() => StartAsync(world, id, new Harvest(purse)));

        Assert.Equal(AllItems, AwaitEnd(world, id).Kept);
        Assert.Equal(Items / 3, world.Await(() => world.Client.States<PurseState>().GetAsync(purse))!.Coins);
    });

    [Fact]
    public void A_paused_process_hands_on_no_answer() => Play((world, id) =>
    {
        world.Count(() => StartAsync(world, id, new Harvest(Naps: true)));
        world.Settle();
        Steer(world, id, Steering.Pause);
        world.Stage.Pass(TimeSpan.FromSeconds(3));

        Assert.Empty(StateOf(world, id).Kept);

        Steer(world, id, Steering.Resume);
        Assert.Equal(AllItems, AwaitEnd(world, id).Kept);
    });

    private static Task StartAsync(TripWorld world, string id, Harvest harvest) =>
        world.Client.Get<Farm>(id).AskAsync(harvest);

    private static FarmState StateOf(TripWorld world, string id) =>
        world.Await(() => world.Client.States<FarmState>().GetAsync(id))!;

    private static FarmState AwaitEnd(TripWorld world, string id)
    {
        FarmState end = world.Await(() => world.Client.States<FarmState>().WaitForEndAsync(id));
        world.Stage.Pass(TimeSpan.FromSeconds(1));
        return end;
    }

    private static void Steer(TripWorld world, string id, Steering steering)
    {
        var call = new EntityCall
        {
            Key = ByteString.CopyFromUtf8($"{Farm.Name}/{id}"),
            Origin = new Origin(),
            Message = new Message { Name = Names.RepairMessage },
            Repair = new Repair { Steering = steering },
        };
        world.Await(() => world.Client.Caller.CallAsync(call, TimeSpan.FromSeconds(5), default).AsTask());
    }

    private void Play(Action<TripWorld, string> plot) => TripWorld.Play(
        machines => machines.AddEntity<Farm>(Farm.Name).AddEntity<Field>("field").AddEntity<Purse>(Purse.Name),
        world =>
        {
            _failingItem = null;
            world.FindLeaders();
            plot(world, world.NewId(Farm.Name, shard: 0));
        },
        new EffectDeliverers().AddService<Store, int>(Provider, (store, key, _) =>
        {
            _calls.Add((store.Item, key));
            return Task.FromResult(0);
        }));

    internal sealed record Harvest(string? Purse = null, bool Naps = false);

    internal sealed record Reap(int Item, bool Naps) : IRequest<int>;

    internal sealed record Store(int Item) : IRequest<int>;

    internal sealed class FarmState : ProcessState
    {
        public Harvest Order { get; set; } = new();

        public List<int> Kept { get; set; } = [];
    }

    internal sealed class Farm : Process<FarmState>
    {
        public const string Name = "farm";

        public void Handle(Harvest harvest)
        {
            State.Order = harvest;
            MoveTo(HandOut);
        }

        public void Handle(Answer<Store, int> _)
        {
        }

        private Step HandOut() =>
            RunAll<Field>(AllItems.Select(item => new Reap(item, State.Order.Naps)), Finish, each: KeepAsync);

        private async Task KeepAsync(Answer<Reap, int> answer)
        {
            State.Kept.Add(answer.Reply);
            Call(Provider, new Store(answer.Reply), new CallOptions { IsUnordered = true });
            if (State.Order.Purse is { } purse && answer.Reply % 3 == 2)
            {
                await this.Get<Purse>(purse).AskAsync(new AddCoins(1));
            }

            if (answer.Reply == _failingItem)
            {
                throw new InvalidOperationException("The barn is locked.");
            }
        }

        private Step Finish() => End();
    }

    internal sealed class FieldState : ProcessState
    {
        public int Item { get; set; }
    }

    internal sealed class Field : Process<FieldState>
    {
        private Step Start(Reap reap)
        {
            State.Item = reap.Item;
            return reap.Naps ? After(TimeSpan.FromSeconds(1 + (reap.Item % 16 * 0.1)), Deliver) : GoTo(Deliver);
        }

        private Step Deliver() => EndWith(State.Item);
    }
}
