using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Machines;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Replicas.Tests.Serialization;

/// <summary>One build writes a snapshot, and a build with another type of state reads it.</summary>
public sealed class WholeSnapshotTests
{
    private static readonly Account Rich = new(500);

    [Fact]
    public void A_renamed_member_is_refused_with_its_path_and_the_remedies() => Assert.Equal(
        "State machine 'bank' would lose data of its snapshot. Renamed has no member for 'content[].cents'. If you renamed it, put [FormerName(\"cents\")] "
            + "on the member (stored names are camelCase). To drop the value, put [RemovedMember(\"cents\")] on Renamed, or add "
            + "\"bank:content[].cents\" to the setting snapshots.drop-members.",
        Refusal<Holder<Renamed[]>>(Snapshot(new Holder<Account[]>([Rich]))));

    [Fact]
    public void It_is_found_and_can_be_declared_wherever_the_type_occurs()
    {
        Check<Account, Renamed, Declared>("cents", Rich, each => each);
        Check<List<Account>, List<Renamed>, List<Declared>>("[].cents", [new(0), Rich], each => each[1]);
        Check<Account[,], Renamed[,], Declared[,]>("[].cents", new[,] { { Rich } }, each => each[0, 0]);
        Check<(int, Account), (int, Renamed), (int, Declared)>("item2.cents", (1, Rich), each => each.Item2);
        Check<Hidden<Account>, Hidden<Renamed>, Hidden<Declared>>("_value.cents", Hidden<Account>.Of(Rich), each => each.Read());
        Check<SortedList<string, Account>, SortedList<string, Renamed>, SortedList<string, Declared>>("[].cents", new(StringComparer.Ordinal) { ["a"] = Rich }, each => each["a"]);
        Check<SortedList<(int, int), Account>, SortedList<(int, int), Renamed>, SortedList<(int, int), Declared>>("[].cents", new() { [(1, 2)] = Rich }, each => each[(1, 2)]);
        Check<SortedList<string, Account>[], SortedList<string, Renamed>[], SortedList<string, Declared>[]>(
            "[][].cents", [new(StringComparer.Ordinal), new(StringComparer.OrdinalIgnoreCase) { ["a"] = Rich }], each => each[1]["A"]);
        Check<Old.Item, Renaming.Item, Declaring.Item>("cents", new Old.Coin(500), each => new(((Declaring.Coin)each).Amount));
        Check<OldField, RenamedField, DeclaredField>("_cents", OldField.Of(500), each => new(each.Read()));

        static void Check<TOld, TRenamed, TDeclared>(string path, TOld state, Func<TDeclared, Declared> find)
        {
            byte[] snapshot = Snapshot(state);
            Assert.Contains($"has no member for '{path}'", Refusal<TRenamed>(snapshot), StringComparison.Ordinal);
            Assert.Equal(500, find(Open<TDeclared>(snapshot)).Amount);
            Assert.Equal(snapshot, Snapshot(Open<TDeclared>(snapshot)));
        }
    }

    [Fact]
    public void A_state_with_a_declared_rename_passes_its_verification()
    {
        var shared = new Keeper<Declared>(new(500));
        StateMachineRegistry machines = new StateMachineRegistry().Add("own", () => new Keeper<Declared>(new(500))).Add("shared", () => shared);

        Assert.All(["own", "shared"], name => Assert.Null(machines.Find(name, null, out _)!.Verifier.InitialFault));
    }

    [Fact]
    public void A_member_that_is_ignored_or_lost_its_setter_is_refused()
    {
        Assert.Contains("Ignoring does not read 'cents'", Refusal<Ignoring>(Snapshot(Rich)), StringComparison.Ordinal);
        Assert.Contains("Computing does not read 'cents'", Refusal<Computing>(Snapshot(Rich)), StringComparison.Ordinal);
        Assert.Contains("GetOnly does not read 'cents'", Refusal<GetOnly>(Snapshot(new Named(500, "\ud800"))), StringComparison.Ordinal);
        Assert.Contains("no member for 'cents'", Refusal<WrongCase>(Snapshot(Rich)), StringComparison.Ordinal);
    }

    [Fact]
    public void A_renamed_subtype_or_enum_member_is_refused()
    {
        Assert.Contains("[JsonDerivedType(typeof(...), \"coin\")]", Refusal<Forgiving>(Snapshot<Old.Item>(new Old.Coin(500))), StringComparison.Ordinal);
        Assert.Contains("[JsonDerivedType(typeof(...), \"coin\")]", Refusal<Unforgiving>(Snapshot<Old.Item>(new Old.Coin(500))), StringComparison.Ordinal);
        Assert.Contains("JsonStringEnumMemberName", Refusal<SortedList<DateTimeKind, int>>(Snapshot(new SortedList<DayOfWeek, int> { [DayOfWeek.Friday] = 1 })), StringComparison.Ordinal);
    }

    [Fact]
    public void A_removal_is_declared_on_the_type_or_in_the_settings()
    {
        byte[] snapshot = Snapshot(new Named(500, "ann"));

        ReplicatedState dropping = Restore(Define(() => new Keeper<Account>(default!)).Dropping(["name"]), snapshot);

        Assert.Contains("no member for 'name'", Refusal<Account>(snapshot), StringComparison.Ordinal);
        Assert.Equal(500, Open<Nameless>(snapshot).Cents);
        Assert.Equal("was read without 'name', as snapshots.drop-members says", dropping.RestoreWarning);
        Assert.Null(dropping.Unread);
    }

    [Fact]
    public void A_build_that_added_members_is_rolled_back_while_they_hold_nothing()
    {
        Assert.Equal(Rich, Open<Account>(Snapshot(new Grown(500, null, 0, false, [], default))));
        Assert.Contains("'flag'", Refusal<Account>(Snapshot(new Grown(500, null, 0, true, [], default))), StringComparison.Ordinal);
    }

    [Fact]
    public void An_empty_member_is_lost_if_it_may_have_been_renamed_to_one_with_another_default()
    {
        Assert.Equal(0, Open<Renamed>(Snapshot(new Account(0))).Amount);
        Assert.Contains("'cents'", Refusal<StartsAtTen>(Snapshot(new Account(0))), StringComparison.Ordinal);
        Assert.Contains("'name'", Refusal<Titled>(Snapshot(new Named(1, ""))), StringComparison.Ordinal);
    }

    [Fact]
    public void What_the_writer_computed_is_no_loss()
    {
        byte[] snapshot = Snapshot(new Doubling(500));

        Assert.Equal(500, Open<Doubling>(snapshot).Cents);
        Assert.Equal(500, Open<Tripling>(snapshot).Cents);
        Assert.Equal(Rich, Open<Account>(snapshot));
        Assert.Equal(500, Open<Extensible>(Snapshot(new Named(500, "ann"))).Cents);
    }

    [Fact]
    public void A_restore_may_read_less_than_capture_derives_and_may_read_twice()
    {
        StateMachineDefinition deriving = Define(() => new Keeper<Account>(Rich) { Write = state => StateCapture.Json(new { state.Cents, Euros = state.Cents / 100 }) });
        StateMachineDefinition probing = Define(() => new Keeper<Named>(default!)
        {
            Read = bytes => StateCapture.ReadJson<Titled>(new MemoryStream(bytes)).Title is null ? StateCapture.ReadJson<Named>(new MemoryStream(bytes)) with { Name = "" } : default!,
        });

        Assert.Null(Restore(deriving, Snapshot(deriving, isStrict: true)).RestoreWarning);
        Assert.Null(Restore(probing, Snapshot(new Named(500, "ann"))).RestoreWarning);
    }

    [Fact]
    public void A_snapshot_of_an_earlier_release_opens_with_a_warning()
    {
        byte[] snapshot = Snapshot(Define(() => new Keeper<Account>(Rich)), isStrict: false);

        ReplicatedState state = Restore(Define(() => new Keeper<Renamed>(default!)), snapshot);

        Assert.Contains("no member for 'cents'", state.RestoreWarning, StringComparison.Ordinal);
        Assert.Contains("no member for 'cents'", state.Unread, StringComparison.Ordinal);
    }

    [Fact]
    public void The_mark_changes_neither_the_hash_nor_the_configuration()
    {
        StateMachineDefinition definition = Define(() => new Keeper<Doubling>(new(500)));
        var state = new ReplicatedState(definition, new GroupId(1), SessionLimits.Default);
        using ReplicatedStateCapture capture = state.CaptureSnapshot(new byte[] { 1, 2, 3 });
        using var bytes = new MemoryStream();

        Assert.Equal(state.ComputeHash(), capture.WriteTo(bytes));
        ReplicatedState.Restore(definition, new MemoryStream(bytes.ToArray()), out ReadOnlyMemory<byte> configuration);
        Assert.Equal([1, 2, 3], configuration.ToArray());
    }

    private static StateMachineDefinition Define<T>(Func<Keeper<T>> create) =>
        new StateMachineRegistry().Add("bank", create).WithoutSnapshotVerification("bank").Find("bank", null, out _)!;

    private static byte[] Snapshot<T>(T state) => Snapshot(Define(() => new Keeper<T>(state)), isStrict: true);

    private static byte[] Snapshot(StateMachineDefinition definition, bool isStrict)
    {
        var state = new ReplicatedState(definition, new GroupId(1), SessionLimits.Default);
        using ReplicatedStateCapture capture = isStrict ? state.CaptureSnapshot(default) : state.Capture(default);
        using var bytes = new MemoryStream();
        capture.WriteTo(bytes);
        return bytes.ToArray();
    }

    private static ReplicatedState Restore(StateMachineDefinition definition, byte[] snapshot) => ReplicatedState.Restore(definition, new MemoryStream(snapshot), out _);

    private static T Open<T>(byte[] snapshot)
    {
        ReplicatedState state = Restore(Define(() => new Keeper<T>(default!)), snapshot);
        Assert.Null(state.Unread);
        return ((Keeper<T>)((IMachineWrapper)state.Machine).Instance).State;
    }

    private static string Refusal<T>(byte[] snapshot) => Assert.Throws<InvalidDataException>(() => Open<T>(snapshot)).Message;

    private sealed class Keeper<T>(T initial) : StateMachine<int, int>
    {
        public T State { get; private set; } = initial;
        public Func<T, IStateCapture> Write { get; init; } = StateCapture.JsonNow;
        public Func<byte[], T> Read { get; init; } = bytes => StateCapture.ReadJson<T>(new MemoryStream(bytes));

        public override int Apply(in ApplyContext context, int command) => command;

        public override IStateCapture Capture() => Write(State);

        public override void Restore(Stream snapshot)
        {
            using var bytes = new MemoryStream();
            snapshot.CopyTo(bytes);
            State = Read(bytes.ToArray());
        }
    }

    private sealed record Account(long Cents);

    private sealed record Renamed(long Amount);

    private sealed record Declared([FormerName("Cents")] long Amount);

    private sealed record WrongCase([property: JsonPropertyName("Cents")] long Amount);

    private sealed record StartsAtTen(long Amount = 10);

    private sealed record Named(long Cents, string Name);

    private sealed record Titled(long Cents, string Title);

    [RemovedMember("name")]
    private sealed record Nameless(long Cents);

    private sealed record Grown(long Cents, string? Note, int Count, bool Flag, ImmutableList<int> Items, Guid Key);

    private sealed record Ignoring
    {
        [JsonIgnore]
        public long Cents { get; init; }
    }

    private sealed record Computing(long Euros)
    {
        public long Cents => Euros * 100;
    }

    private sealed record GetOnly(string Name)
    {
        public long Cents { get; }
    }

    private sealed record Doubling(long Cents)
    {
        public long Worth => Cents * 2;
    }

    private sealed record Tripling(long Cents)
    {
        public long Worth => Cents * 3;
    }

    private sealed record Extensible(long Cents)
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Rest { get; set; }
    }

    [JsonPolymorphic(IgnoreUnrecognizedTypeDiscriminators = true)]
    [JsonDerivedType(typeof(Forgiving), "money")]
    private record Forgiving(long Cents) : Unforgiving;

    [JsonDerivedType(typeof(Forgiving), "money")]
    private record Unforgiving;

    private sealed class Hidden<T>
    {
        private T _value = default!;

        public static Hidden<T> Of(T value) => new() { _value = value };

        public T Read() => _value;
    }

    private sealed class OldField
    {
        private long _cents;

        public static OldField Of(long cents) => new() { _cents = cents };

        public long Read() => _cents;
    }

    private sealed class RenamedField
    {
        private readonly long _amount = 1;

        public long Read() => _amount;
    }

    private sealed class DeclaredField
    {
        [FormerName("_cents")]
        private readonly long _amount = 1;

        public long Read() => _amount;
    }

    private static class Old
    {
        [JsonDerivedType(typeof(Coin), "coin")]
        internal abstract record Item;

        internal sealed record Coin(long Cents) : Item;
    }

    private static class Renaming
    {
        [JsonDerivedType(typeof(Coin), "coin")]
        internal abstract record Item;

        internal sealed record Coin(long Amount) : Item;
    }

    private static class Declaring
    {
        [JsonDerivedType(typeof(Coin), "coin")]
        internal abstract record Item([FormerName("cents")] long Amount);

        internal sealed record Coin(long Amount) : Item(Amount);
    }
}
