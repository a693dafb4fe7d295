using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using ActorPhysics.Wire.Machines;
using static ActorPhysics.Replicas.Tests.Serialization.Trips;

namespace ActorPhysics.Replicas.Tests.Serialization;

public sealed class CommandEvolutionTests
{
    [Fact]
    public void A_release_that_lacks_an_optional_member_reads_a_command_that_does_not_set_it()
    {
        ReadsAsDeposit(new Optional(5));
        ReadsAsDeposit(new Initialized(5));
        ReadsAsDeposit(new Settable { Cents = 5 });
        ReadsAsDeposit(new Renamed(5));

        static void ReadsAsDeposit<T>(T command) => Assert.Equal(new Deposit(5), ReadAsReleased<Deposit>(Encode(command)));
    }

    [Fact]
    public void Nested_and_polymorphic_commands_and_queries_leave_it_out_too()
    {
        Optional[] items = [new(1), new(2)];
        var batch = new Batch<Optional>([.. items], new() { ["a"] = new(3) });

        Batch<Deposit> read = ReadAsReleased<Batch<Deposit>>(Encode<Command>(new Wrapped(batch)).Replace("\"$type\":\"wrapped\",\"batch\":", "", StringComparison.Ordinal)[1..^1]);

        Assert.Equal([1, 2, 3], read.Items.Concat(read.ByName.Values).Select(each => each.Cents));
        Assert.Equal(items, ((Wrapped)AsCommand<Command>(new Wrapped(batch))).Batch.Items);
        Assert.Equal(new Deposit(5), ReadAsReleased<Deposit>(Encode(new Optional(5), StateMachineCodecs<int, int, Optional, int>.Json.Query)));
    }

    [Fact]
    public void A_command_with_fields_leaves_it_out_too()
    {
        string json = Encode((new Optional(5), 7));

        Assert.DoesNotContain("note", json, StringComparison.Ordinal);
        Assert.Equal((new Deposit(5), 7), Decode<(Deposit, int)>(json));
        Assert.Equal((new Optional(5), 7), Decode<(Optional, int)>(json));
    }

    [Fact]
    public void Zero_and_null_are_written_where_the_default_is_another_value()
    {
        Optional[] optional = [new(5, Retries: 0), new(5, Currency: null), new(5, Day: null)];
        Initialized[] initialized = [new(5) { Channel = null }, new(5) { Retries = 0 }];

        Assert.All(optional, each => Assert.Equal(each, ReadAsReleased<Optional>(Encode(each))));
        Assert.All(initialized, each => Assert.Equal(each, ReadAsReleased<Initialized>(Encode(each))));
        Assert.Equal(new Limited(5) { Most = 0 }, ReadAsReleased<Limited>(Encode(new Limited(5) { Most = 0 })));
    }

    [Fact]
    public void A_default_that_changes_later_does_not_change_a_logged_command()
    {
        string logged = Encode<Optional[]>([new(1), new(2, Retries: 4), new(3)]);

        Assert.Equal([new(1, null, 3), new(2, null, 4), new(3, null, 3)], Decode<OtherDefaults[]>(logged));
        Assert.Equal(new OtherDefaults(1, "none", 5), Decode<OtherDefaults>(Encode(new Deposit(1))));
    }

    [Fact]
    public void A_command_whose_members_are_all_left_out_comes_back() =>
        Assert.Equal(new OtherDefaults(0, null, 5), Decode<OtherDefaults>(Encode(new Settable())));

    [Fact]
    public void Results_keep_every_member_and_an_old_client_reads_them()
    {
        string json = Encode(new OtherDefaults(5), Codecs<OtherDefaults>().Result);

        Assert.Equal("""{"cents":5,"note":"none","retries":5}""", json);
        Assert.Equal(json, Encode(new OtherDefaults(5), new JsonCommandCodec<OtherDefaults>(JsonPayload.Strict)));
        Assert.Equal(new Deposit(5), Decode(json, Codecs<Deposit>().Result));
        Assert.Equal("""{"cents":5}""", Encode(new Renamed(5), Codecs<Renamed>().Result));
    }

    [Theory]
    [InlineData("""{"cents":5}""")]
    [InlineData("""{"amount":5}""")]
    [InlineData("""{"note":"a","cents":5}""")]
    [InlineData("""{ "note" : {"a":[1]} , "fax" : 1 , "cents" : 5 , "Note" : 2 }""")]
    public void A_logged_command_is_read_after_a_declared_rename_or_removal(string logged) => Assert.Equal(new Renamed(5), Decode<Renamed>(logged));

    [Theory]
    [InlineData("""{"$type":"pay","cents":5,"note":"a"}""", "Pay has no member 'note'.")]
    [InlineData("""{"$type":"pay","amount":5}""", "Pay has no member 'amount', and needs 'cents'.")]
    [InlineData("""{"$type":"pay"}""", "Pay needs the member 'cents'.")]
    [InlineData("""{"$type":"pay","cents":"five"}""", "The member 'cents' of Pay has a wrong value.")]
    [InlineData("""{"$type":"freeze"}""", "Command has no subtype \"freeze\".")]
    [InlineData("""{"$type":"wrapped","batch":{"items":[{"cents":1,"tax":1}],"byName":{}}}""", "Optional has no member 'batch.items[].tax'.")]
    public void A_refusal_names_the_command_and_the_member(string json, string detail)
    {
        Assert.False(Codecs<Command>().Command.TryDecode(Encoding.UTF8.GetBytes(json), out _, out string? refusal));
        Assert.Equal($"The payload is no JSON of Command. {detail}", refusal);
    }

    [Fact]
    public void A_member_under_both_of_its_names_is_refused() =>
        Assert.False(Codecs<Renamed>().Command.TryDecode("""{"cents":5,"amount":6}"""u8, out _, out _));

    /// <summary>Releases 0.1.0 and 0.2.0 read a plain command with exactly this call.</summary>
    private static T ReadAsReleased<T>(string json) => JsonSerializer.Deserialize<T>(json, JsonPayload.Strict)!;

    private sealed record Deposit(long Cents);

    private readonly record struct Money(long Amount, string? Unit);

    private sealed record Optional(
        long Cents,
        string? Note = null,
        int Priority = 0,
        bool Express = false,
        int Retries = 3,
        string? Currency = "EUR",
        decimal Rate = 1.5m,
        Guid Key = default,
        Money Fee = default,
        DayOfWeek? Day = DayOfWeek.Friday,
        [property: JsonConverter(typeof(JsonStringEnumConverter<DayOfWeek>))] DayOfWeek Named = DayOfWeek.Monday);

    private sealed record OtherDefaults(long Cents, string? Note = "none", int Retries = 5);

    private sealed record Initialized(long Cents)
    {
        public string? Note { get; init; }
        public string? Channel { get; init; } = "web";
        public int Retries { get; init; } = 3;
        public ImmutableList<string> Tags { get; init; } = [];
    }

    private sealed record Limited(long Cents)
    {
        public long Most { get; init; } = Cents * 2;
    }

    private sealed class Settable
    {
        public long Cents { get; set; }
        public string? Note { get; set; }
    }

    [RemovedMember("note")]
    [RemovedMember("Fax")]
    private sealed record Renamed([FormerName("Cents")] long Amount);

    private sealed record Batch<T>(List<T> Items, SortedDictionary<string, T> ByName);

    [JsonDerivedType(typeof(Pay), "pay")]
    [JsonDerivedType(typeof(Wrapped), "wrapped")]
    private abstract record Command;

    private sealed record Pay(long Cents) : Command;

    private sealed record Wrapped(Batch<Optional> Batch) : Command;
}
