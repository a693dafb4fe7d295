using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Stored;
using static ActorPhysics.Entities.Tests.Stored;

namespace ActorPhysics.Entities.Tests;

/// <summary>Properties whose getters do more than return a field.</summary>
public sealed class AccessorTests
{
    [Fact]
    public void An_edit_of_a_getter_changes_no_stored_field()
    {
        string json = After<Open<Taxed>>(state => state.Value = new Taxed { Gross = 110 });

        Assert.Equal(120, Read<Open<TaxedHigher>>(json).Value.Gross);
    }

    [Fact]
    public void An_edit_of_a_getter_changes_no_field_beside_an_unknown_member()
    {
        string json = After<Taxed>(state => state.Gross = 110, """{"gross":0,"_net":0,"later":1}""" + FieldsTrailer);

        Assert.Equal(120, Read<TaxedHigher>(json).Gross);
        Assert.Equal(120, Read<TaxedHigher>(After<Taxed>(state => state.Gross = 110)).Gross);
    }

    [Fact]
    public void A_disagreement_that_an_earlier_release_left_unexplained_is_refused()
    {
        string json = """{"gross":110,"_net":100}""" + FieldsTrailer;

        Assert.Equal(110, Read<Taxed>(json).Gross);
        Assert.Contains("'gross' disagrees with '_net'", Refusal(() => Read<TaxedHigher>(json)));
    }

    [Fact]
    public void A_backing_field_that_neither_accessor_restores_is_refused_with_a_remedy() =>
        Assert.Matches("Rescaled.Price.*private field", Refusal(() => After<Rescaled>(state => state.Price = 1.234m)));

    [Fact]
    public void A_getter_that_reads_the_clock_does_not_move_a_deadline()
    {
        string ofLastRelease = """{"left":"1.00:00:00","_until":"2020-01-02T00:00:00Z"}""" + FieldsTrailer;
        var deadline = new DateTime(2020, 1, 2, 0, 0, 0, DateTimeKind.Utc);

        Assert.Equal(deadline, Read<Lease>(ofLastRelease).Until);
        Assert.Equal(deadline.AddDays(1), Read<Lease>(After<Lease>(state => state.Extend(), ofLastRelease)).Until);
    }

    [Fact]
    public void The_backing_field_is_kept_where_the_getter_hides_it()
    {
        Profile copy = Copy<Profile>(state =>
        {
            state.Name = "Anna";
            state.Price = 1.234m;
        });
        copy.Name = "Ben";

        Assert.Equal(("Ben", 1.23m), (copy.Nickname, copy.Price));
    }

    [Fact]
    public void A_change_of_the_backing_field_counts_although_the_getter_shows_none()
    {
        Profile copy = Read<Profile>(After<Profile>(state => state.Nickname = "Anna", After<Profile>(state => state.Name = "Anna")));
        copy.Name = "Ben";

        Assert.Equal("Anna", copy.Nickname);
    }

    [Fact]
    public void A_change_by_a_build_without_the_getter_counts()
    {
        string json = After<PlainProfile>(state => state.Nickname = "Annie", After<Profile>(state => state.Name = "Anna"));

        Assert.Equal("Annie", Read<Profile>(json).Nickname);
    }

    [Fact]
    public void A_backing_field_that_its_setter_restores_is_not_written() =>
        Assert.Equal("""{"percent":500}""", After<Scaled>(state => state.Percent = 500));

    [Fact]
    public void A_message_keeps_its_backing_fields_too()
    {
        ValueCodec codec = ValueCodec.Of(typeof(Profile), JsonRole.Request);

        var copy = (Profile)codec.Decode(codec.Encode(new Profile { Name = "Anna" }).Span)!;
        copy.Name = "Ben";

        Assert.Equal("Ben", copy.Nickname);
    }

    [Fact]
    public void A_getter_may_throw_while_its_value_is_not_set()
    {
        string json = After<Shipment>(state => state.Count++);
        Shipment unset = Read<Shipment>(json);
        Shipment set = Read<Shipment>(After<Shipment>(state => state.Address = state.Carrier = "a", json));

        Assert.Throws<InvalidOperationException>(() => unset.Address);
        Assert.Throws<InvalidOperationException>(() => unset.Carrier);
        Assert.Equal((1, "a", "a"), (set.Count, set.Address, set.Carrier));
    }

    public sealed class Taxed
    {
        private decimal _net;

        public decimal Gross { get => _net * 1.1m; set => _net = value / 1.1m; }
    }

    public sealed class TaxedHigher
    {
        private decimal _net;

        public decimal Gross { get => _net * 1.2m; set => _net = value / 1.2m; }
    }

    public sealed class Lease
    {
        private DateTime _until;

        public TimeSpan Left { get => _until - DateTime.UtcNow; set => _until = DateTime.UtcNow + value; }
        public DateTime Until => _until;

        public void Extend() => _until = _until.AddDays(1);
    }

    public sealed class Profile
    {
        public string Name { get; set; } = "";
        public string Nickname { get => field ?? Name; set => field = value.Trim(); }
        public decimal Price { get => Math.Round(field, 2); set; }
    }

    public sealed class PlainProfile
    {
        public string Name { get; set; } = "";
        public string Nickname { get; set; } = "";
        public decimal Price { get; set; }
    }

    public sealed class Scaled
    {
        public int Percent { get => field * 100; set => field = value / 100; }
    }

    public sealed class Rescaled
    {
        public decimal Price { get => Math.Round(field, 2); set => field = Math.Abs(value); }
    }

    public sealed class Shipment
    {
        private string? _address;

        public int Count { get; set; }
        public string Address { get => _address ?? throw new InvalidOperationException("No address."); set => _address = value; }
        public string Carrier { get => field ?? throw new InvalidOperationException("No carrier."); set; }
    }
}
