using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Replicas.Tests.StateMachines.Handoffs;
using ActorPhysics.Replicas.Tests.StateMachines.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Space;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Replicas.Tests.Serialization;

/// <summary>What one build of a machine logs, another applies.</summary>
public sealed class MixedBuildTests
{
    private static readonly byte[] WithNull = [.. """{"key":"x","operation":4,"memo":null,"isLarge":false}"""u8];

    [Fact]
    public void A_parcel_that_is_not_read_whole_stops_the_replica()
    {
        InvariantViolationException stop = Assert.Throws<InvariantViolationException>(() => HandOver<Renamed>(isOfThisRelease: true));

        Assert.Contains("Renamed has no member for '[].cents'", stop.Message, StringComparison.Ordinal);
        Assert.Equal("4", HandOver<Declared>(isOfThisRelease: true).Note("x", 0).Text);
    }

    [Fact]
    public void A_parcel_that_an_earlier_release_logged_is_absorbed_and_reported() =>
        Assert.Contains("'[].cents'", HandOver<Renamed>(isOfThisRelease: false).State.Unread, StringComparison.Ordinal);

    [Fact]
    public void A_new_leader_logs_no_unset_member_whichever_client_wrote_it()
    {
        ReplicatedState leader = Shard<MemoNote, Sum>(1, KeyRange.All, version: 2).State;
        PartOrder order = TransactionReplica.Order(TransactionReplica.Id(1), 0, "x", [], [new TransactionCheck(WithNull, default)], WithNull);

        CommandView plain = leader.Commands.ForLog(new CommandView { Payload = WithNull });
        CommandView logged = leader.Commands.ForLog(new CommandView { Kind = CommandKind.Execute, Payload = TransactionCodec.Encode(order) });
        Assert.True(TransactionCodec.TryDecode(logged.Payload, out PartOrder? part));

        Assert.All(
            [plain.Payload.ToArray(), part.Commands[0].ToArray(), part.Checks[0].Query.ToArray()],
            logged => Assert.Equal(new OldNote("x", 4), JsonSerializer.Deserialize<OldNote>(logged, JsonPayload.Strict)));
        Assert.Equal("4", Shard<OldNote, Sum>(1, KeyRange.All).Apply(plain).Text);
    }

    [Fact]
    public void A_refusal_names_the_member_unless_it_is_replicated()
    {
        const string Refusal = "The payload is no JSON of OldNote.";
        ShardReplica old = Shard<OldNote, Sum>(1, KeyRange.All);
        var answer = new ArrayBufferWriter<byte>();
        var result = new ArrayBufferWriter<byte>();

        old.State.Machine.Query(WithNull, answer);
        old.State.Machine.Apply(default, WithNull, result);

        Assert.Equal($"{Refusal} OldNote has no member 'memo'.", old.State.Commands.Validate(new CommandView { Payload = WithNull }));
        Assert.Equal($"{Refusal} OldNote has no member 'memo'.", Encoding.UTF8.GetString(answer.WrittenSpan));
        Assert.Equal(Refusal, Encoding.UTF8.GetString(result.WrittenSpan));
    }

    private static ShardReplica HandOver<TSum>(bool isOfThisRelease)
        where TSum : ISum, new()
    {
        ShardReplica giver = Shard<OldNote, Sum>(1, KeyRange.All), taker = Shard<OldNote, TSum>(2, null);
        giver.Note("x", 4);
        HandOut order = giver.Order(1, ShardReplica.Range("m", null), taker, version: 2);
        giver.HandOut(order);
        var takeIn = new CommandView { Kind = CommandKind.TakeIn, Payload = HandoffCodec.Encode(giver.Carry(order), giver.Parcel(order)) };
        taker.Apply(isOfThisRelease ? taker.State.Commands.ForLog(takeIn) : takeIn);
        return taker;
    }

    private static ShardReplica Shard<TNote, TSum>(ulong group, KeyRange? range, int version = 1)
        where TNote : OldNote
        where TSum : ISum, new() =>
        new(new StateMachineRegistry().Add("sums", () => new Sums<TNote, TSum>(), version: version).Find("sums", null, out _)!, new GroupId(group), ShardReplica.Keys(range));

    private interface ISum
    {
        long Add(long more);
    }

    private record OldNote(string Key, int Operation);

    private sealed record MemoNote(string Key, int Operation, string? Memo = null) : OldNote(Key, Operation)
    {
        public bool IsLarge => Operation > 100;
    }

    private sealed class Sum : ISum
    {
        public long Cents { get; set; }

        public long Add(long more) => Cents += more;
    }

    private sealed class Renamed : ISum
    {
        public long Amount { get; set; }

        public long Add(long more) => Amount += more;
    }

    private sealed class Declared : ISum
    {
        [FormerName("cents")]
        public long Amount { get; set; }

        public long Add(long more) => Amount += more;
    }

    private sealed class Sums<TNote, TSum> : StateMachine<TNote, long, TNote, long>, IPartitioned<TNote, TNote>, IVersioned<TNote, TNote>
        where TNote : OldNote
        where TSum : ISum, new()
    {
        private ImmutableSortedDictionary<string, TSum> _all = ImmutableSortedDictionary.Create<string, TSum>(StringComparer.Ordinal);

        public override long Apply(in ApplyContext context, TNote command)
        {
            _all = _all.ContainsKey(command.Key) ? _all : _all.Add(command.Key, new());
            return _all[command.Key].Add(command.Operation);
        }

        public override long Query(TNote query) => _all.Count;

        public override IStateCapture Capture() => StateCapture.JsonNow(_all);

        public override void Restore(Stream snapshot) => Absorb(snapshot);

        public int VersionOfCommand(TNote command) => command is MemoNote { Memo: not null } ? 2 : 1;

        public SpaceKey? KeyOfCommand(TNote command) => SpaceKey.OfText(command.Key);

        public SpaceKey? KeyOfQuery(TNote query) => SpaceKey.OfText(query.Key);

        public IStateCapture Partition(KeyRange range, ShardingKind kind) => StateCapture.JsonNow(KeyedState.TakeOut(ref _all, range, kind));

        public void Absorb(Stream part) => _all = KeyedState.Join(_all, StateCapture.ReadJson<ImmutableSortedDictionary<string, TSum>>(part));

        public SpaceKey? MiddleKey(KeyRange range) => KeyedState.MiddleKey(_all, range);
    }
}
