using System.Text.Json;
using NodaTime;
using NodaTime.Serialization.SystemTextJson;
using Vogen;
using static ActorPhysics.Entities.Tests.Stored;

namespace ActorPhysics.Entities.Tests;

[ValueObject<int>]
public readonly partial struct CustomerId;

[ValueObject<string>]
public sealed partial class Email;

public sealed class LibraryTypeTests
{
    private static readonly Instant Noon = Instant.FromUtc(2030, 5, 6, 12, 0).PlusNanoseconds(1);

    [Fact]
    public void Value_objects_of_Vogen_come_back()
    {
        ComesBack(CustomerId.From(17));
        ComesBack<CustomerId?>(CustomerId.From(0));
        ComesBack(Email.From("anna@example.com"));
        ComesBack(new Dictionary<CustomerId, Email> { [CustomerId.From(1)] = Email.From("a") });
    }

    [Fact]
    public void A_value_object_that_was_never_set_stays_unset() =>
        Assert.False(Copy<Closed<CustomerId>>(state => state.Changes++).Value.IsInitialized());

    [Fact]
    public void A_JsonElement_comes_back_set_or_unset()
    {
        var tea = JsonElement.Parse("""{"query":"tea"}""");
        string unset = After<Closed<JsonElement>>(state => state.Changes++);
        string set = After<Closed<JsonElement>>(state => state.Set(tea), unset);
        string cleared = After<Closed<JsonElement>>(state => state.Set(default), set);

        Assert.Equal(JsonValueKind.Undefined, Read<Closed<JsonElement>>(unset).Value.ValueKind);
        Assert.Equal(tea.GetRawText(), Read<Closed<JsonElement>>(set).Value.GetRawText());
        Assert.Equal(tea.GetRawText(), Copy<Open<JsonElement>>(state => state.Value = tea).Value.GetRawText());
        Assert.Equal(JsonValueKind.Undefined, Read<Closed<JsonElement>>(cleared).Value.ValueKind);
    }

    [Fact]
    public void An_unset_JsonElement_that_would_come_back_otherwise_is_refused_by_name()
    {
        Assert.Matches("Value.*default JsonElement", Refusal(() => After<Open<JsonElement[]>>(state => state.Value = [default])));
        Assert.Contains("Arguments", Refusal(() => After<Tool>(state => state.Arguments = default)));
    }

    [Fact]
    public void A_Ulid_comes_back()
    {
        var id = new Ulid(new Guid("01890a5d-ac96-774b-bcce-b302099a8057"));

        ComesBack(id);
        ComesBack(new HashSet<Ulid> { id });
        ComesBack(new Dictionary<Ulid, int> { [id] = 1 });
    }

    [Fact]
    public void Times_of_NodaTime_come_back_without_a_converter()
    {
        ComesBack(Noon);
        ComesBack(new LocalDate(5790, 2, 3, CalendarSystem.HebrewCivil));
        ComesBack(new LocalDateTime(2030, 1, 2, 3, 4));
        ComesBack(Noon.WithOffset(Offset.FromHours(2)));
        ComesBack(Duration.FromMinutes(-90));
        ComesBack(Period.FromMonths(3) + Period.FromHours(1));
        ComesBack(new Interval(Noon, end: null));
    }

    [Fact]
    public void A_time_zone_needs_its_converter()
    {
        ZonedDateTime berlin = Noon.InZone(DateTimeZoneProviders.Tzdb["Europe/Berlin"]);

        Assert.Contains("Value.zone", Refusal(() => After<Closed<ZonedDateTime>>(state => state.Set(berlin))));
        Assert.Equal(berlin, Copy<Meeting>(state => state.MoveTo(berlin)).Start);
    }

    private static void ComesBack<T>(T value)
    {
        string open = After<Open<T>>(state => state.Value = value);

        Assert.Equal(value, Read<Open<T>>(open).Value);
        Assert.Equal(value, Read<Closed<T>>(open).Value);
        Assert.Equal(value, Copy<Closed<T>>(state => state.Set(value)).Value);
    }

    public sealed class Tool
    {
        public JsonElement Arguments { get; set; } = JsonElement.Parse("{}");
    }

    public sealed class Meeting
    {
        [NodaTimeDefaultJsonConverter]
        public ZonedDateTime? Start { get; private set; }

        public void MoveTo(ZonedDateTime start) => Start = start;
    }
}
