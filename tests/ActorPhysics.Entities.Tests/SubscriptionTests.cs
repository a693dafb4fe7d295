using System.Collections.ObjectModel;
using System.Text.Json.Serialization;
using static ActorPhysics.Entities.Tests.ConstructorTests;
using static ActorPhysics.Entities.Tests.Stored;

namespace ActorPhysics.Entities.Tests;

/// <summary>What a constructor has subscribed to raises its events in the next call too, and loading counts as no event.</summary>
public sealed class SubscriptionTests
{
    [Fact]
    public void A_member_need_not_be_read_only()
    {
        Watched copy = Read<Watched>(After<Watched>(state => state.Add(2), After<Watched>(state => state.Add(1))));

        Assert.Equal(["public", "private", "bell", "public", "private", "bell"], copy.Log);
        Assert.Equal([1, 2], copy.Items);
    }

    [Fact]
    public void The_constructor_may_have_parameters()
    {
        string json = After<Open<Basket>>(state => state.Value = new Basket("anna", limit: 5) { Items = { 1 } });

        Basket copy = Read<Open<Basket>>(After<Open<Basket>>(state => state.Value.Items.Add(2), json)).Value;

        Assert.Equal((2, 3), (copy.Changes, copy.Sum));
    }

    [Fact]
    public void A_subscriber_does_not_refuse_stored_items()
    {
        Limited copy = Copy<Limited>(state =>
        {
            state.Limit = 2;
            state.Items.Add(1);
            state.Items.Add(2);
        });

        Assert.Equal([1, 2], copy.Items);
        Assert.Throws<InvalidOperationException>(() => copy.Items.Add(3));
    }

    [Fact]
    public void Members_that_began_as_one_object_may_part()
    {
        Aliased copy = Copy<Aliased>(state => state.Current = [1]);

        Assert.Equal([1], copy.Current);
        Assert.Empty(copy.First);
    }

    [Fact]
    public void The_constructor_may_subscribe_to_a_member_of_a_member()
    {
        Outer copy = Read<Outer>(After<Outer>(state => state.Inner.Items.Add(2), After<Outer>(state => state.Inner.Items.Add(1))));

        Assert.Equal(2, copy.Changes);
        Assert.Equal([1, 2], copy.Inner.Items);
    }

    [Fact]
    public void A_callback_that_subscribes_again_gets_each_event_once() =>
        Assert.Equal(2, Read<Rewired>(After<Rewired>(state => state.Items.Add(2), After<Rewired>(state => state.Items.Add(1)))).Changes);

    [Fact]
    public void A_callback_that_subscribes_to_a_read_only_member_replaces_the_constructors_subscription()
    {
        string json = After<RewiredReadOnly>(state => state.Add(2), After<RewiredReadOnly>(state => state.Add(1)));

        RewiredReadOnly copy = Read<RewiredReadOnly>(json);

        Assert.Equal((3, 2, 2), (copy.Total, copy.InnerChanges, copy.OtherChanges));
    }

    [Fact]
    public void A_member_that_is_not_stored_hears_nothing_of_the_loading()
    {
        Pending copy = Copy<Pending>(state =>
        {
            state.Items.Add(1);
            state.Inner.Items.Add(2);
        });

        Assert.Empty(copy.Added);
        copy.Items.Add(3);
        copy.Inner.Items.Add(4);
        Assert.Equal([3, 4], copy.Added);
    }

    [Fact]
    public void A_view_of_a_parameter_follows_it() =>
        Assert.Equal([1, 2], Read<Open<Lines>>(After<Open<Lines>>(
            state => state.Value.Items.Add(2), After<Open<Lines>>(state => state.Value = new Lines([1])))).Value.View);

    public sealed record Lines(List<int> Items)
    {
        public IReadOnlyList<int> View { get; } = Items.AsReadOnly();
    }

    public sealed class Pending
    {
        public Pending()
        {
            Items.CollectionChanged += (_, change) => Added.AddRange(change.NewItems!.Cast<int>());
            Inner.Items.CollectionChanged += (_, change) => Added.AddRange(change.NewItems!.Cast<int>());
        }

        public ObservableCollection<int> Items { get; } = [];
        public Inner Inner { get; set; } = new();

        [JsonIgnore]
        public List<int> Added { get; } = [];
    }

    public sealed class RewiredReadOnly : IJsonOnDeserialized
    {
        public RewiredReadOnly()
        {
            Items.CollectionChanged += (_, change) => Total += change.NewItems!.Cast<int>().Sum();
            Inner.Items.CollectionChanged += (_, _) => InnerChanges++;
            Others.CollectionChanged += (_, _) => OtherChanges++;
        }

        public int Total { get; set; }
        public int InnerChanges { get; set; }
        public int OtherChanges { get; set; }
        public ObservableCollection<int> Items { get; } = [];
        public ObservableCollection<int> Others { get; } = [];
        public Inner Inner { get; } = new();

        public void OnDeserialized()
        {
            Items.CollectionChanged += (_, change) => Total += change.NewItems!.Cast<int>().Sum();
            Inner.Items.CollectionChanged += (_, _) => InnerChanges++;
        }

        public void Add(int item)
        {
            Items.Add(item);
            Others.Add(item);
            Inner.Items.Add(item);
        }
    }

    public sealed class Inner
    {
        public ObservableCollection<int> Items { get; set; } = [];
    }

    public sealed class Outer
    {
        public Outer() => Inner.Items.CollectionChanged += (_, _) => Changes++;

        public int Changes { get; set; }
        public Inner Inner { get; set; } = new();
    }

    public sealed class Rewired : IJsonOnDeserialized
    {
        public Rewired() => OnDeserialized();

        public int Changes { get; set; }
        public ObservableCollection<int> Items { get; set; } = [];

        public void OnDeserialized() => Items.CollectionChanged += (_, _) => Changes++;
    }

    public sealed class Watched
    {
        private ObservableCollection<int> _others = [];

        public Watched()
        {
            Items.CollectionChanged += (_, _) => Log.Add("public");
            _others.CollectionChanged += (_, _) => Log.Add("private");
            Bell.Rung += (_, _) => Log.Add("bell");
        }

        public List<string> Log { get; } = [];
        public ObservableCollection<int> Items { get; set; } = [];
        public Bell Bell { get; private set; } = new();

        public void Add(int item)
        {
            Items.Add(item);
            _others.Add(item);
            Bell.Ring();
        }

        public void Forget() => _others = [];
    }

    public sealed class Basket
    {
        private readonly Lazy<int> _sum;

        public Basket(string owner, int limit)
        {
            Owner = owner;
            Limit = limit;
            Items.CollectionChanged += (_, _) => Changes++;
            _sum = new Lazy<int>(Items.Sum);
        }

        public string Owner { get; }
        public int Limit { get; }
        public ObservableCollection<int> Items { get; } = [];
        public int Changes { get; private set; }
        public int Sum => _sum.Value;
    }

    public sealed class Limited
    {
        public Limited() => Items.CollectionChanged += (_, _) => _ = Items.Count <= Limit ? 0 : throw new InvalidOperationException("Too many.");

        public ObservableCollection<int> Items { get; set; } = [];
        public int Limit { get; set; }
    }

    public sealed class Aliased
    {
        public Aliased() => Current = First;

        public ObservableCollection<int> First { get; set; } = [];
        public ObservableCollection<int> Current { get; set; }
    }
}
