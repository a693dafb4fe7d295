using ActorPhysics.Core.Quorums;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Server.Testing;
using ActorPhysics.Simulation.Spaces;

namespace ActorPhysics.Simulation.Tests.Trips;

/// <summary>Node 0 reads a jar whose shard node 1 leads. The jar begins with one bean.</summary>
public sealed class ReadTripTests
{
    private const string Name = "jar";

    private readonly List<string> _ends = [];
    private string _id = "";

    internal enum Twist
    {
        None,
        Refuses,
        Throws,
        Adds,
        Sends,
        ReadsItem,
        ReadsOther,
        ReadsNow,
        ReadsClock,
        Hangs,
    }

    [Fact]
    public void Each_kind_of_read_takes_one_trip() => Play((world, jar) =>
    {
        EntityStates<JarState> jars = world.Client.States<JarState>();
        world.Await(() => jars.FindAsync(state => state.Beans, 1));

        // The client still knows the leaders from before the world moved them.
        world.Await(() => world.Client.Get<Jar>(world.NewId(Name, shard: 0)).AskAsync(new AddBean()));

        Assert.Equal(1, world.Count(() => jar.AskAsync(new CountBeans())));
        Assert.Equal(1, world.Count(() => jar.AskAsync(new CountBeans(Twist.ReadsItem))));
        Assert.Equal(1, world.Count(() => jar.AskOrRefusalAsync(new CountBeans(Twist.Refuses))));
        Assert.Equal(1, world.Count(() => jars.GetAsync(_id)));
        Assert.Equal(1, world.Count(() => jars.ListAsync()));
        Assert.Equal(1, world.Count(() => jars.Where(state => state.Beans == 1).ReadAsync()));
        Assert.Equal(1, world.Count(() => Task.WhenAll(Enumerable.Range(0, 50).Select(_ => jar.AskAsync(new CountBeans())))));
    });

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 2)]
    public void Flexible_quorums_save_the_round_and_a_primary_does_not(bool isAssigned, double trips) => Play(
        (world, jar) => Assert.Equal(trips, world.Count(() => jar.AskAsync(new CountBeans()))),
        plan => isAssigned ? plan with { MinInSync = 2 } : plan with { Quorums = new FlexibleShape(2, 3) });

    [Fact]
    public void A_read_sees_a_change_of_whose_commit_its_replica_has_not_heard() => Play((world, jar) =>
    {
        Add(world, node: 1);

        Assert.Equal(2, world.Await(() => jar.AskAsync(new CountBeans())));
        Assert.Equal(["FollowerCallServed"], _ends);
    });

    [Fact]
    public void A_handler_that_changes_something_after_all_takes_effect_once_and_then_stays_with_the_leader()
    {
        foreach (Twist twist in (Twist[])[Twist.Adds, Twist.Sends])
        {
            Play((world, jar) =>
            {
                world.Await(() => jar.AskAsync(new CountBeans(twist)));
                world.Settle();

                Assert.Equal(2, world.Await(() => jar.AskAsync(new CountBeans())));
                Assert.Equal(2, world.Await(() => jar.AskAsync(new CountBeans())));
                Assert.Equal(["FollowerCallForwarded"], _ends);
            });
        }
    }

    [Fact]
    public void The_leader_decides_about_a_handler_that_throws() => Play((world, jar) =>
    {
        Assert.Throws<EntityException>(() => world.Await(() => jar.AskAsync(new CountBeans(Twist.Throws))));
        Assert.Equal(["FollowerCallForwarded"], _ends);
    });

    [Fact]
    public void The_leader_runs_a_handler_that_reads_other_entities() => Play((world, jar) =>
    {
        Jar.Others = world.Client.States<JarState>();
        world.Await(() => jar.AskAsync(new CountBeans(Twist.ReadsOther)));
        Jar.Others = null;

        Assert.Contains("FollowerCallForwarded", _ends);
    });

    [Theory]
    [InlineData(nameof(Twist.None), 1)]
    [InlineData(nameof(Twist.ReadsNow), 2)]
    [InlineData(nameof(Twist.ReadsClock), 2)]
    public void A_handler_that_reads_the_time_sees_each_change_that_saw_an_earlier_time(string twist, int beans) => Play((world, jar) =>
    {
        world.Settle();
        _ = world.Begin(() => world.ClientOf(1).Get<Jar>(_id).AskAsync(new AddBean()), node: 1);

        Assert.Equal(beans, world.Await(() => jar.AskAsync(new CountBeans(Enum.Parse<Twist>(twist)))));
    });

    [Fact]
    public void A_read_under_a_key_gets_its_first_reply_again() => Play((world, jar) =>
    {
        world.Await(() => jar.AskAsync(new CountBeans(), "key"));
        Add(world, node: 1);

        Assert.Equal(1, world.Await(() => jar.AskAsync(new CountBeans(), "key")));
    });

    [Fact]
    public void A_read_does_not_overtake_an_open_change_of_its_own_node() => Play((world, jar) =>
        Assert.Equal([2, 2], world.Await(() => Task.WhenAll(jar.AskAsync(new AddBean()), jar.AskAsync(new CountBeans())))));

    [Fact]
    public void A_read_waits_for_a_prepared_transaction() => Play((world, jar) =>
    {
        string other = world.NewId(Name, shard: 2);
        _ = world.Begin(() => world.ClientOf(2).TransactAsync(AddToBothAsync), node: 2);
        world.Stage.Until(() => world.Stage.Run.LeaderOf(world.GroupOf(1))!.Actor!.Transactions is { HasLocks: true });
        Task<JarState?> state = world.Begin(() => world.Client.States<JarState>().GetAsync(_id));

        Assert.Equal(2, world.Await(() => jar.AskAsync(new CountBeans())));
        Assert.Equal(2, world.Stage.Await(state)!.Beans);
        Assert.Equal(["FollowerCallForwarded", "FollowerQueryForwarded"], _ends.Order(StringComparer.Ordinal));

        async Task AddToBothAsync(EntityTransaction transaction)
        {
            await transaction.Get<Jar>(other).AskAsync(new AddBean());
            await transaction.Get<Jar>(_id).AskAsync(new AddBean());
        }
    });

    [Fact]
    public void A_follower_that_is_cut_off_delays_one_read_and_serves_again_when_it_is_back() => Play((world, jar) =>
    {
        world.Stage.Run.Cluster.Network.Cut(0, 1);
        Add(world, node: 1);

        Assert.Equal(2, world.Await(() => jar.AskAsync(new CountBeans())));
        Assert.Equal(2, world.Await(() => jar.AskAsync(new CountBeans())));
        Assert.Equal(["FollowerCallForwarded"], _ends);

        world.Stage.Run.Cluster.Network.Heal();
        for (int i = 0; i < 3; i++)
        {
            world.Await(() => jar.AskAsync(new CountBeans()));
            world.Stage.Pass(TimeSpan.FromSeconds(2));
        }

        Assert.Equal(1, world.Count(() => jar.AskAsync(new CountBeans())));
    });

    [Fact]
    public void A_handler_that_hangs_fails_at_its_limit_and_frees_its_entity() => Play((world, jar) =>
    {
        Task<int> hung = world.Begin(() => world.Client.WithTimeout(TimeSpan.FromMinutes(1)).Get<Jar>(_id).AskAsync(new CountBeans(Twist.Hangs)));
        for (int i = 0; i < 20; i++)
        {
            Assert.Equal(1, world.Await(() => jar.AskAsync(new CountBeans())));
        }

        world.Stage.Pass(TimeSpan.FromSeconds(20));
        Assert.Contains("did not return", Assert.Throws<EntityException>(() => world.Stage.Await(hung)).Message, StringComparison.Ordinal);
        for (int i = 0; i < 20; i++)
        {
            world.Await(() => jar.AskAsync(new CountBeans()));
        }

        Assert.Equal(1, world.Count(() => jar.AskAsync(new CountBeans())));
    });

    [Fact]
    public void An_erasure_drops_the_state_that_a_follower_has_decoded() => Play((world, jar) =>
    {
        world.Await(() => jar.AskAsync(new CountBeans()));
        Assert.NotEqual(0, TestAccess.CachedBytesOf(world.Client));

        world.Count(() => jar.AskAsync(new EraseJar()));
        world.Stage.Pass(TimeSpan.FromSeconds(1));

        Assert.Equal(0, TestAccess.CachedBytesOf(world.Client));
    });

    private void Add(TripWorld world, int node) => world.Await(() => world.ClientOf(node).Get<Jar>(_id).AskAsync(new AddBean()), node);

    private void Play(Action<TripWorld, EntityRef> plot, Func<SpacePlan, SpacePlan>? adjust = null)
    {
        TripWorld.Play(machines => machines.AddEntity<Jar>(Name), Begin, adjust: adjust);

        void Begin(TripWorld world)
        {
            _id = world.NewId(Name, shard: 1);
            Add(world, node: 1);
            EntityRef jar = world.Client.Get<Jar>(_id);
            world.Await(() => jar.AskAsync(new CountBeans()));
            _ends.Clear();
            TestAccess.WatchLocalReads(world.Client, _ends.Add);
            plot(world, jar);
        }
    }

    internal sealed record AddBean : IRequest<int>;

    internal sealed record EraseJar;

    internal sealed record CountBeans(Twist Twist = Twist.None) : IRequest<int>;

    internal sealed class JarState
    {
        [Indexed]
        public int Beans { get; set; }
    }

    internal sealed class Jar(TimeProvider clock) : Entity<JarState>
    {
        public static EntityStates<JarState>? Others { get; set; }

        private DurableList<int> Counts => ListOf<int>("counts");

        public int Handle(AddBean _)
        {
            Counts.Add(++State.Beans);
            return State.Beans;
        }

        public void Handle(EraseJar _) => this.Erase();

        public async Task<int> HandleAsync(CountBeans count)
        {
            if (count.Twist == Twist.Sends)
            {
                Send<Jar>(Id, new AddBean());
            }

            return count.Twist switch
            {
                Twist.Refuses => throw new RefusedException("The jar is closed."),
                Twist.Throws => throw new InvalidOperationException("The jar is broken."),
                Twist.Adds => Handle(new AddBean()),
                Twist.ReadsItem => await Counts.GetAsync(Counts.Count - 1),
                Twist.ReadsOther => (await Others!.GetAsync("other"))?.Beans ?? 0,
                Twist.ReadsNow => Now > DateTimeOffset.UnixEpoch ? State.Beans : 0,
                Twist.ReadsClock => clock.GetUtcNow() > DateTimeOffset.UnixEpoch ? State.Beans : 0,
                Twist.Hangs => await new TaskCompletionSource<int>().Task,
                _ => State.Beans,
            };
        }
    }
}
