using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Diagnostics;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Replicas.Tests.StateMachines.Transactions;

namespace ActorPhysics.Replicas.Tests.StateMachines.Inspection;

/// <summary>Fields that a snapshot loses or a query changes, and the harmless ones that look alike.</summary>
public sealed class FieldCheckTests
{
    [Theory]
    [InlineData(typeof(ForgetsWhatAQueryReads), "_last")]
    [InlineData(typeof(ForgetsItsNextId), "_next")]
    [InlineData(typeof(ForgetsWhatItHasSeen), "_seen")]
    [InlineData(typeof(ForgetsItsAnswers), "_answers")]
    [InlineData(typeof(ForgetsWhoCameFirst), "_first")]
    [InlineData(typeof(ForgetsItsBids), "_bids")]
    [InlineData(typeof(RestoresWhatItDoesNotCapture), "_fees")]
    [InlineData(typeof(ForgetsAFlag), "IsFrozen")]
    [InlineData(typeof(ForgetsWhatAnEffectCarries), "_invoice")]
    [InlineData(typeof(ForgetsWhatDecidesLaterState), "_bonus")]
    public void A_snapshot_that_would_lose_a_field_is_refused(Type machine, string field)
    {
        Assert.All([true, false], isVerified =>
        {
            Subject subject = Subject.Of(machine, isVerified);
            Assert.Null(subject.SnapshotRefusal());
            Assert.Contains($"{machine.Name}.{field} ", Used(subject).SnapshotRefusal(), StringComparison.Ordinal);
        });
    }

    [Theory]
    [InlineData(typeof(CapturesWhatItDoesNotRestore), "Pair.Fees")]
    [InlineData(typeof(ForgetsAMemberOfItsAccounts), "Account.Payments")]
    public void A_second_instance_shows_what_does_not_come_back(Type machine, string field) =>
        Assert.Contains(field, Used(Subject.Of(machine)).SnapshotRefusal(), StringComparison.Ordinal);

    [Fact]
    public void A_machine_of_bytes_may_forget_a_counter_but_not_what_it_answers()
    {
        var replica = new TransactionReplica(1, machine: new StateMachineDefinition("bytes", 1, () => new OfBytes()));
        replica.Plain([1]);
        replica.Shard.State.Capture(default).PrepareVerification().Invoke();

        replica.Plain([1, 2]);

        Assert.Contains("OfBytes._long", Assert.Throws<UnrestorableStateException>(replica.Shard.State.Capture(default).PrepareVerification()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_field_beside_a_store_is_missed() =>
        Assert.Contains("KeepsAFieldBesideItsStore._count", Used(Subject.OnStore(store => new KeepsAFieldBesideItsStore(store))).SnapshotRefusal(), StringComparison.Ordinal);

    [Theory]
    [InlineData(typeof(Counts), false)]
    [InlineData(typeof(SumsOnDemand), false)]
    [InlineData(typeof(RefreshesByVersion), false)]
    [InlineData(typeof(UsesAService), false)]
    [InlineData(typeof(MarksAField), false)]
    [InlineData(typeof(RebuildsAnIndex), false)]
    [InlineData(typeof(FillsAPrivateMemberOnDemand), false)]
    [InlineData(typeof(RemembersFees), true)]
    [InlineData(typeof(ReusesABuffer), true)]
    public void Caches_counters_and_services_do_not_stop_snapshots(Type machine, bool isDoubtful)
    {
        Subject subject = Used(Subject.Of(machine));

        Assert.Null(subject.SnapshotRefusal());
        Assert.Null(Used(Subject.Of(machine, isVerified: false)).SnapshotRefusal());
        Assert.Null(subject.State.Queries.Mistake);
        Assert.Equal(isDoubtful, subject.State.ReasonToReplay() is not null);
    }

    [Theory]
    [InlineData(typeof(OpensAccountsWhenAsked), "Sum.Accounts", 20_000)]
    [InlineData(typeof(ChargesForAsking), "ChargesForAsking._accounts", 2000)]
    public void A_query_that_changes_the_state_is_noticed_after_many_that_do_not(Type machine, string field, int harmless)
    {
        Subject subject = Subject.Of(machine).Pay("a", 5);
        Assert.All(Enumerable.Range(0, harmless), _ => Assert.Equal("5", subject.Ask("a")));
        Assert.Null(subject.State.Queries.Mistake);

        subject.Ask("unknown");

        Assert.Contains(field, subject.State.Queries.Mistake, StringComparison.Ordinal);
        Assert.NotNull(subject.State.ReasonToReplay());
    }

    [Fact]
    public void A_query_that_writes_to_a_store_is_noticed()
    {
        Subject subject = Subject.OnStore(store => new KeepsAFieldBesideItsStore(store));

        subject.Ask("write");

        Assert.Contains("KeepsAFieldBesideItsStore.store", subject.State.Queries.Mistake, StringComparison.Ordinal);
    }

    private static Subject Used(Subject subject)
    {
        subject.Pay("a", 5).Ask("a");
        subject.Pay("b", 7).Ask("b");
        return subject.Pay("a", 0);
    }

    private sealed class OfBytes : IReplicatedStateMachine
    {
        private int _commands;
        private int _long;
        private byte _last;

        public MachineOutcome Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> result)
        {
            Trace.WriteLine($"{command.Length} bytes in command {++_commands}");
            (_last, _long) = (command[0], _long + command.Length - 1);
            return MachineOutcome.Done;
        }

        public MachineOutcome Query(ReadOnlySpan<byte> query, IBufferWriter<byte> answer)
        {
            Span<byte> room = answer.GetSpan(sizeof(int));
            BinaryPrimitives.WriteInt32LittleEndian(room, _long + _last);
            answer.Advance(sizeof(int));
            return MachineOutcome.Done;
        }

        public IStateCapture Capture() => StateCapture.OfBytes(new[] { _last });

        public void Restore(Stream snapshot) => _last = (byte)snapshot.ReadByte();
    }

    private abstract class Sum : Machine
    {
        protected ImmutableSortedDictionary<string, long> Accounts { get; set; } = ImmutableSortedDictionary.Create<string, long>(StringComparer.Ordinal);

        public override long Apply(in ApplyContext context, Pay command) => Add(command);

        public override long Query(Ask query) => Accounts.GetValueOrDefault(query.Key);

        public override IStateCapture Capture() => StateCapture.Json(Accounts);

        public override void Restore(Stream snapshot) => Accounts = StateCapture.ReadJson<ImmutableSortedDictionary<string, long>>(snapshot);

        protected long Add(Pay command) => (Accounts = Accounts.SetItem(command.Key, Accounts.GetValueOrDefault(command.Key) + command.Cents))[command.Key];
    }

    private sealed class ForgetsWhatAQueryReads : Sum
    {
        private string? _last;

        public override long Apply(in ApplyContext context, Pay command) => Add(command with { Key = _last = command.Key });

        public override long Query(Ask query) => query.Key == _last ? 1 : 0;
    }

    private sealed class ForgetsItsNextId : Sum
    {
        private long _next = 1;

        public override long Apply(in ApplyContext context, Pay command)
        {
            Add(command);
            return _next++;
        }
    }

    private sealed class ForgetsWhatItHasSeen : Sum
    {
        private readonly HashSet<string> _seen = [];

        public override long Apply(in ApplyContext context, Pay command) => _seen.Add(command.Key) ? Add(command) : 0;
    }

    private sealed class ForgetsItsAnswers : Sum
    {
        private readonly Dictionary<string, long> _answers = [];

        public override long Apply(in ApplyContext context, Pay command)
        {
            if (_answers.TryGetValue(command.Key, out long answer))
            {
                return answer;
            }

            return _answers[command.Key] = Add(command);
        }
    }

    private sealed class ForgetsWhoCameFirst : Sum
    {
        private string? _first;

        public override long Apply(in ApplyContext context, Pay command) => (_first ??= command.Key) == command.Key ? 1 : 0;
    }

    private sealed class ForgetsItsBids : Sum
    {
        private readonly Dictionary<string, long> _bids = [];

        public override long Apply(in ApplyContext context, Pay command)
        {
            if (_bids.TryGetValue(command.Key, out long bid))
            {
                return bid;
            }

            return _bids[command.Key] = command.Cents;
        }
    }

    private sealed class ForgetsAFlag : Sum
    {
        private bool IsFrozen { get; set; }

        public override long Apply(in ApplyContext context, Pay command)
        {
            switch (command.Cents)
            {
                case 0:
                    IsFrozen = true;
                    break;
                case > 0 when !IsFrozen:
                    Add(command);
                    break;
            }

            return 0;
        }
    }

    private sealed class ForgetsWhatAnEffectCarries : Sum
    {
        private int _invoice;

        public override long Apply(in ApplyContext context, Pay command)
        {
            context.Emit("mail", "", Encoding.UTF8.GetBytes($"invoice {++_invoice}"));
            return Add(command);
        }
    }

    private sealed class ForgetsWhatDecidesLaterState : Sum
    {
        private long _bonus;

        public override long Apply(in ApplyContext context, Pay command)
        {
            Add(new Pay(command.Key, command.Cents + _bonus));
            _bonus++;
            return 0;
        }
    }

    private sealed record Pair(long Total, long Fees = 0);

    private sealed class RestoresWhatItDoesNotCapture : Machine
    {
        private long _total;
        private long _fees;

        public override long Apply(in ApplyContext context, Pay command) => (_total += command.Cents) - ++_fees;

        public override long Query(Ask query) => _total;

        public override IStateCapture Capture() => StateCapture.Json(new Pair(_total));

        public override void Restore(Stream snapshot) => (_total, _fees) = StateCapture.ReadJson<Pair>(snapshot);
    }

    private sealed class CapturesWhatItDoesNotRestore : Machine
    {
        private long _total;
        private long _fees;

        public override long Apply(in ApplyContext context, Pay command) => (_total += command.Cents) - ++_fees;

        public override long Query(Ask query) => _total;

        public override IStateCapture Capture() => StateCapture.Json(new Pair(_total, _fees));

        public override void Restore(Stream snapshot) => _total = StateCapture.ReadJson<Pair>(snapshot).Total;
    }

    private sealed class Account
    {
        private string? _text;

        public long Cents { get; set; }
        public int Payments { get; set; }

        public long Digits() => (_text ??= $"{Cents}").Length;

        public long Pay(long cents)
        {
            (_text, Payments) = (null, Payments + 1);
            return Cents += cents;
        }
    }

    private sealed class ForgetsAMemberOfItsAccounts : Machine
    {
        private List<Account> _accounts = [new()];

        public override long Apply(in ApplyContext context, Pay command) => _accounts[0].Pay(command.Cents);

        public override long Query(Ask query) => _accounts[0].Payments;

        public override IStateCapture Capture() => StateCapture.Json(_accounts.Select(account => account.Cents).ToArray());

        public override void Restore(Stream snapshot) => _accounts = [.. StateCapture.ReadJson<long[]>(snapshot).Select(cents => new Account { Cents = cents })];
    }

    private sealed class FillsAPrivateMemberOnDemand : Machine
    {
        private List<Account> Accounts { get; set; } = [new()];

        public override long Apply(in ApplyContext context, Pay command) => Accounts[0].Pay(command.Cents);

        public override long Query(Ask query) => Accounts[0].Digits();

        public override IStateCapture Capture() => StateCapture.JsonNow(Accounts);

        public override void Restore(Stream snapshot) => Accounts = StateCapture.ReadJson<List<Account>>(snapshot);
    }

    private sealed class ChargesForAsking : Machine
    {
        private List<Account> _accounts = [new()];

        public override long Apply(in ApplyContext context, Pay command) => _accounts[0].Pay(command.Cents);

        public override long Query(Ask query)
        {
            _accounts.ForEach(account => account.Cents -= query.Key == "a" ? 0 : 1);
            return _accounts[0].Cents;
        }

        public override IStateCapture Capture() => StateCapture.JsonNow(_accounts);

        public override void Restore(Stream snapshot) => _accounts = StateCapture.ReadJson<List<Account>>(snapshot);
    }

    private sealed class OpensAccountsWhenAsked : Sum
    {
        public override long Query(Ask query) => Accounts.TryGetValue(query.Key, out long cents) ? cents : Add(new Pay(query.Key, 10));
    }

    private sealed class KeepsAFieldBesideItsStore(StateStore store) : Machine
    {
        private long _count;

        public override long Apply(in ApplyContext context, Pay command)
        {
            store.Put(Encoding.UTF8.GetBytes(command.Key), BitConverter.GetBytes(command.Cents));
            return ++_count;
        }

        public override long Query(Ask query)
        {
            if (query.Key == "write")
            {
                store.Put("asked"u8, []);
            }

            return store.Count;
        }

        public override IStateCapture Capture() => store.Capture();

        public override void Restore(Stream snapshot) => store.Restore(snapshot);
    }

    private sealed class Counts : Sum
    {
        private readonly Dictionary<string, int> _byKey = [];
        private readonly List<string> _trace = [];
        private long _queries;
        private long _largest;
        private int _shared;

        public int Commands { get; private set; }

        public override long Apply(in ApplyContext context, Pay command)
        {
            _byKey[command.Key] = _byKey.GetValueOrDefault(command.Key) + 1;
            _trace.Add($"{Commands}: {command}");
            Interlocked.Increment(ref _shared);
            if (command.Cents > _largest)
            {
                _largest = command.Cents;
            }

            if (++Commands % 1000 == 0)
            {
                Trace.WriteLine($"{Commands} commands and {_queries} queries, at most {_largest}");
            }

            return Add(command);
        }

        public override long Query(Ask query)
        {
            _queries++;
            return base.Query(query);
        }
    }

    private sealed class SumsOnDemand : Sum
    {
        private long? _total;

        public override long Apply(in ApplyContext context, Pay command)
        {
            _total += command.Cents;
            return Add(command);
        }

        public override long Query(Ask query) => _total ??= Accounts.Values.Sum();
    }

    private sealed class RefreshesByVersion : Sum
    {
        private int _version;
        private int _summedVersion = -1;
        private long _total;

        public override long Apply(in ApplyContext context, Pay command)
        {
            _version++;
            return Add(command);
        }

        public override long Query(Ask query)
        {
            if (_summedVersion != _version)
            {
                _total = Accounts.Values.Sum();
                _summedVersion = _version;
            }

            return _total;
        }
    }

    private sealed class Tariff
    {
        private int _calls;

        public long FeeOf(long cents) => ++_calls > 0 ? cents / 100 : 0;
    }

    private sealed class UsesAService(Tariff tariff) : Sum
    {
        public UsesAService()
            : this(new Tariff())
        {
        }

        public override long Apply(in ApplyContext context, Pay command) => Add(command) - tariff.FeeOf(command.Cents);
    }

    private sealed class MarksAField : Sum
    {
        [NotState]
        private long AppliedHere { get; set; }

        public override long Apply(in ApplyContext context, Pay command) => Add(command) + (AppliedHere++ * 0);

        public override long Query(Ask query) => AppliedHere;
    }

    private sealed class RebuildsAnIndex : Sum
    {
        private readonly List<string> _keys = [];

        public override long Apply(in ApplyContext context, Pay command)
        {
            _keys.Remove(command.Key);
            _keys.Add(command.Key);
            return Add(command);
        }

        public override long Query(Ask query) => _keys.Count;

        public override void Restore(Stream snapshot)
        {
            base.Restore(snapshot);
            _keys.AddRange(Accounts.Keys);
        }
    }

    private sealed class RemembersFees : Sum
    {
        private readonly Dictionary<string, long> _fees = [];

        public override long Apply(in ApplyContext context, Pay command)
        {
            if (!_fees.TryGetValue(command.Key, out long fee))
            {
                _fees[command.Key] = fee = command.Key.Length;
            }

            return Add(command) - fee;
        }
    }

    private sealed class ReusesABuffer : Sum
    {
        private readonly StringBuilder _text = new();

        public override long Apply(in ApplyContext context, Pay command) => Add(command with { Key = _text.Clear().Append(command.Key).ToString() });
    }
}
