using System.Collections.Immutable;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Replicas.Tests.StateMachines.Handoffs;
using ActorPhysics.Replicas.Tests.StateMachines.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Space;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Replicas.Tests.Serialization;

public sealed class ShardedJsonTests
{
    private static readonly StateMachineDefinition Definition = new StateMachineRegistry().Add("kennel", () => new Kennel()).Find("kennel", null, out _)!;

    private readonly ShardReplica _giver = new(Definition, new GroupId(1), ShardReplica.Keys(KeyRange.All));
    private readonly ShardReplica _taker = new(Definition, new GroupId(2), ShardReplica.Keys(null));

    [Fact]
    public void A_tuple_moves_to_another_shard()
    {
        _giver.Note("x", 4);
        Assert.Null(Objection());
        _giver.Give(1, ShardReplica.Range("m", null), _taker, version: 2);
        Assert.Equal("5", _taker.Note("x", 1).Text);
    }

    [Fact]
    public void Keys_are_not_handed_out_of_a_state_that_json_would_lose()
    {
        _giver.Note("x", -1);
        Assert.Contains("holds a Dog", Objection(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, "7")]
    [InlineData(true, "4")]
    public void A_transaction_that_the_first_release_logged_is_judged_by_plain_answers(bool isValidated, string sum)
    {
        _giver.Note("x", 4);
        TransactionCheck sawNothing = new("\"x\""u8.ToArray(), AnswerDigest.Of("{}"u8.ToArray()));
        PartOrder order = TransactionReplica.Order(TransactionReplica.Id(1), 0, "x", [], [sawNothing], Encoding.UTF8.GetBytes(Trips.Encode(new Note("x", 3))));
        _giver.Apply(new CommandView { Kind = CommandKind.Execute, Payload = TransactionCodec.Encode(order), IsValidated = isValidated });
        Assert.Equal(sum, _giver.Note("x", 0).Text);
    }

    private string? Objection() => _giver.State.Commands.Validate(
        new CommandView { Kind = CommandKind.HandOut, Payload = HandoffCodec.Encode(_giver.Order(1, ShardReplica.Range("m", null), _taker, version: 2)) });

    /// <summary>Sums by key. A negative operation stores an undeclared subclass.</summary>
    private sealed class Kennel : StateMachine<Note, int, string, (int, int)>, IPartitioned<Note, string>
    {
        private ImmutableSortedDictionary<string, (int Sum, Animal Pet)> _all = ImmutableSortedDictionary.Create<string, (int, Animal)>(StringComparer.Ordinal);

        public override int Apply(in ApplyContext context, Note command)
        {
            int sum = _all.GetValueOrDefault(command.Key).Sum + command.Operation;
            _all = _all.SetItem(command.Key, (sum, command.Operation < 0 ? new Dog("rex", 1) : new Animal("tom")));
            return sum;
        }

        public override (int, int) Query(string query) => (_all[query].Sum, _all.Count);

        public override IStateCapture Capture() => StateCapture.Json(_all);

        public override void Restore(Stream snapshot) => Absorb(snapshot);

        public SpaceKey? KeyOfCommand(Note command) => SpaceKey.OfText(command.Key);

        public SpaceKey? KeyOfQuery(string query) => SpaceKey.OfText(query);

        public IStateCapture Partition(KeyRange range, ShardingKind kind) => StateCapture.Json(KeyedState.TakeOut(ref _all, range, kind));

        public void Absorb(Stream part) => _all = KeyedState.Join(_all, StateCapture.ReadJson<ImmutableSortedDictionary<string, (int, Animal)>>(part));

        public SpaceKey? MiddleKey(KeyRange range) => KeyedState.MiddleKey(_all, range);
    }
}
