using System.Collections.ObjectModel;
using static ActorPhysics.Entities.Tests.Stored;

namespace ActorPhysics.Entities.Tests;

/// <summary>What a constructor has set up holds in the next call too.</summary>
public sealed class ConstructorTests
{
    [Fact]
    public void Subscribers_and_views_of_read_only_members_go_on_working()
    {
        string? json = null;
        foreach (int item in (int[])[1, -2, 3])
        {
            json = After<Wired>(state => state.Add(item), json);
        }

        Wired copy = Read<Wired>(json!);

        Assert.Equal((6, 3), (copy.Events, copy.Bell.Rings));
        Assert.Equal([1, -2, 3], copy.Items);
        Assert.Equal([1, 3], copy.Positive);
    }

    [Fact]
    public void A_copy_to_which_the_constructor_has_subscribed_is_kept()
    {
        string json = After<Open<Counted>>(state => state.Value.Items.Add(2), After<Open<Counted>>(state => state.Value = new Counted([1])));

        Assert.Equal(1, Read<Open<Counted>>(json).Value.Changes);
    }

    [Fact]
    public void Loading_changes_no_static_object()
    {
        Assert.Equal([9], Read<Wired>("""{"limits":[9]}""").Limits);
        Assert.Equal([7], new Wired().Limits);
    }

    [Fact]
    public void A_new_member_gets_its_initial_value_although_no_constructor_fits()
    {
        Parsed read = Read<Open<Parsed>>("""{"value":{"number":5}}""").Value;

        Assert.Equal((5, 100, 0), (read.Number, read.Limit, read.Length));
        Assert.Empty(read.Notes);
    }

    [Fact]
    public void A_new_member_of_a_struct_gets_its_initial_value() =>
        Assert.Equal(new Quota(5), Read<Open<Quota>>("""{"value":{"used":5}}""").Value);

    [Fact]
    public void A_collection_with_rules_of_its_own_does_not_pass_for_a_list() =>
        Assert.Contains("Declare it as Unique", Refusal(() => After<Open<IList<int>>>(state => state.Value = new Unique())));

    public readonly record struct Quota(int Used)
    {
        public int Limit { get; init; } = 100;
    }

    public sealed class Counted
    {
        public Counted(ObservableCollection<int> items)
        {
            Items = [.. items];
            Items.CollectionChanged += (_, _) => Changes++;
        }

        public ObservableCollection<int> Items { get; }
        public int Changes { get; set; }
    }

    public sealed class Bell
    {
        public event EventHandler? Rung;

        public int Rings { get; private set; }

        public void Ring()
        {
            Rings++;
            Rung?.Invoke(this, EventArgs.Empty);
        }
    }

    public sealed class Wired
    {
        private static readonly List<int> UsualLimits = [7];

        public Wired()
        {
            Items.CollectionChanged += (_, _) => Events++;
            Bell.Rung += (_, _) => Events++;
            Positive = Items.Where(each => each > 0);
        }

        public int Events { get; set; }
        public IEnumerable<int> Positive { get; }
        public ObservableCollection<int> Items { get; } = [];
        public Bell Bell { get; } = new();
        public List<int> Limits { get; } = UsualLimits;

        public void Add(int item)
        {
            Items.Add(item);
            Bell.Ring();
        }
    }

    public sealed class Parsed
    {
        public Parsed(string text)
        {
            Length = text.Length;
            Number = int.Parse(text, System.Globalization.CultureInfo.InvariantCulture);
        }

        public int Number { get; }
        public int Length { get; }
        public int Limit { get; } = 100;
        public List<string> Notes { get; } = [];
    }

    public sealed class Unique : Collection<int>
    {
        protected override void InsertItem(int index, int item)
        {
            if (!Contains(item))
            {
                base.InsertItem(index, item);
            }
        }
    }
}
