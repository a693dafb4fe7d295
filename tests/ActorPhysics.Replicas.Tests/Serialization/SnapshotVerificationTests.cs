using System.Buffers;
using System.Collections.Immutable;
using System.Text.Json;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Replicas.Tests.Serialization;

public sealed class SnapshotVerificationTests
{
    private static readonly Comparer<int> Descending = Comparer<int>.Create((left, right) => right.CompareTo(left));
    private static readonly ImmutableSortedDictionary<string, int> NoAccounts = ImmutableSortedDictionary.Create<string, int>(StringComparer.Ordinal);

    [Fact]
    public void A_restore_that_loses_anything_fails_the_snapshot()
    {
        Fails("Link.Value", new Link { Value = 1 }, () => new(new Link()) { AfterRead = _ => new Link() });
        Fails("Restore must bring back", NoAccounts.Add("a", 1), () => new(NoAccounts) { AfterRead = read => read.WithComparers(null) });
        Fails("other bytes", 5, () => new(0) { IsPlain = true, AfterRead = _ => 0 });
        Fails("not today", 0, () => new(0) { AfterRead = _ => throw new InvalidOperationException("not today") });
        Fails<Animal>("JsonDerivedType", new Dog("rex", 1), () => new(new Animal("")));
        Fails<Dictionary<int, int>>("Use a sorted collection", [], () => new([]));
    }

    [Fact]
    public void A_restore_may_make_up_for_what_json_loses()
    {
        Assert.Equal(2, Restart(new Stack<int>([1, 2]), () => new([]) { AfterRead = read => new Stack<int>(read) }).Peek());
        SortedSet<int>[] sets = Restart<SortedSet<int>[]>(
            [new([1], Descending)], () => new([]) { AfterRead = read => [.. read.Select(set => new SortedSet<int>(set, Descending))] });
        Assert.Same(Descending, sets[0].Comparer);
    }

    [Fact]
    public void The_initial_state_supplies_a_custom_comparer_and_overrules_no_stored_one()
    {
        Assert.Same(Descending, Restart(new SortedSet<int>([1, 2], Descending), () => new(new(Descending))).Comparer);
        Assert.Same(Comparer<string>.Default, Restart(NoAccounts.WithComparers(null), () => new(NoAccounts)).KeyComparer);
    }

    [Fact]
    public void A_machine_that_opts_out_is_created_once()
    {
        int created = 0;
        StateMachineDefinition definition = new StateMachineRegistry().Add("m", () => new Keeper<int>(created++)).WithoutSnapshotVerification("m").Find("m", null, out _)!;
        using ReplicatedStateCapture capture = new ReplicatedState(definition, new GroupId(1), SessionLimits.Default).Capture(default);
        capture.PrepareVerification().Invoke();
        Assert.Equal(1, created);
    }

    [Fact]
    public void A_plain_snapshot_opens_with_a_warning_and_all_that_it_holds()
    {
        Assert.Same(StringComparer.Ordinal, OpenPlain(NoAccounts.Add("a", 1), NoAccounts, "comparers").KeyComparer);
        Assert.Same(StringComparer.OrdinalIgnoreCase, OpenPlain<SortedSet<string>[]>([new(["a", "B"], StringComparer.OrdinalIgnoreCase)], [], "comparers")[0].Comparer);
        Assert.Equal(5, OpenPlain(WithPrivateSetter.Of(5), new(), "recovered").Count);
        Assert.Equal(5, OpenPlain(FromFactory.Of(5), FromFactory.Of(0), "recovered").Value);
        Assert.Equal([1, 2, 3], OpenPlain(new WithInitialContents { Items = { 3 } }, new(), "recovered").Items);
        Assert.Equal((0, 0), OpenPlain(new Dot((4, 7)), new Dot((0, 0)), "Dot.At.Item1").At);
    }

    [Fact]
    public void A_type_that_cannot_round_trip_is_refused_unless_the_group_has_data()
    {
        StateMachineDefinition definition = Define(() => new Keeper<List<Holder<IComparable>>>([]));
        Assert.Contains(".Content", Assert.Throws<NotSupportedException>(() => definition.CheckAtStart(hasData: false)).Message, StringComparison.Ordinal);
        Assert.Contains("JsonDerivedType", definition.CheckAtStart(hasData: true), StringComparison.Ordinal);
        Assert.Throws<InvalidOperationException>(definition.RequireRestorable);
        Assert.Null(Define(() => new Keeper<WithCaches>(new([1]))).CheckAtStart(hasData: false));
    }

    [Fact]
    public void A_result_that_cannot_round_trip_is_refused_by_the_client_and_halts_no_replica()
    {
        var result = new ArrayBufferWriter<byte>();
        Assert.Equal(MachineOutcome.Done, Define(() => new Keeper<int>(0)).Create().Apply(default, "1"u8, result));
        Assert.False(Trips.Codecs<Animal>().Result.TryDecode(result.WrittenSpan, out _, out string? refusal));
        Assert.Contains("holds a Dog", refusal, StringComparison.Ordinal);
    }

    private static StateMachineDefinition Define<T>(Func<Keeper<T>> create) =>
        new StateMachineRegistry().Add("m", create).WithSnapshotVerification("m").Find("m", null, out _)!;

    private static void Fails<T>(string message, T state, Func<Keeper<T>> create) =>
        Assert.Contains(message, Assert.Throws<UnrestorableStateException>(() => Restart(state, create)).Message, StringComparison.Ordinal);

    private static T Restart<T>(T state, Func<Keeper<T>> create) => Open(Snapshot(state, create, isVerified: true), create, out _);

    private static T OpenPlain<T>(T state, T initial, string warning)
    {
        T opened = Open<T>(Snapshot(state, () => new(initial) { IsPlain = true }, isVerified: false), () => new(initial), out string? given);
        Assert.Contains(warning, given, StringComparison.Ordinal);
        return opened;
    }

    private static byte[] Snapshot<T>(T state, Func<Keeper<T>> create, bool isVerified)
    {
        Keeper<T>? newest = null;
        var live = new ReplicatedState(Define(() => newest = create()), new GroupId(1), SessionLimits.Default);
        newest!.State = state;
        using ReplicatedStateCapture capture = live.Capture(default);
        if (isVerified)
        {
            capture.PrepareVerification().Invoke();
        }

        using var bytes = new MemoryStream();
        capture.WriteTo(bytes);
        return bytes.ToArray();
    }

    private static T Open<T>(byte[] snapshot, Func<Keeper<T>> create, out string? warning)
    {
        Keeper<T>? newest = null;
        warning = ReplicatedState.Restore(Define(() => newest = create()), new MemoryStream(snapshot), out _).RestoreWarning;
        return newest!.State;
    }

    private sealed class Keeper<T>(T initial) : StateMachine<int, Animal>
    {
        public T State { get; set; } = initial;
        public Func<T, T> AfterRead { get; init; } = read => read;

        /// <summary>Captures as release 0.1.0 did.</summary>
        public bool IsPlain { get; init; }

        public override Animal Apply(in ApplyContext context, int command) => new Dog("rex", command);

        public override IStateCapture Capture() =>
            IsPlain ? StateCapture.OfBytes(JsonSerializer.SerializeToUtf8Bytes(State, JsonPayload.Lenient)) : StateCapture.JsonNow(State);

        public override void Restore(Stream snapshot) => State = AfterRead(StateCapture.ReadJson<T>(snapshot));
    }
}
