using System.Collections.Immutable;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Replicas.Tests.StateMachines.Transactions;
using ActorPhysics.Wire.Buffers;

namespace ActorPhysics.Replicas.Tests.StateMachines.Inspection;

public sealed class ForkCheckTests
{
    public static TheoryData<Type, string?> Forks => new()
    {
        { typeof(ReturnsItself), "returns the machine itself" },
        { typeof(SharesTheDictionary), "shares a SortedDictionary<String, Account> of Bank.Accounts" },
        { typeof(CopiesShallowly), "shares a Account of Bank.Accounts" },
        { typeof(CopiesNothing), "does not copy Bank.Accounts" },
        { typeof(SharesAnArrayInARecord), "shares a Int64[]" },
        { typeof(SharesItsCache), "shares a Dictionary<String, Int64> of SharesItsCache._cache" },
        { typeof(CopiesDeeply), null },
        { typeof(CopiesOnWrite), null },
    };

    [Theory]
    [MemberData(nameof(Forks))]
    public void An_aborted_transaction_changes_nothing_and_a_committed_one_counts_once(Type machine, string? problem)
    {
        Subject bank = Subject.Of(machine).Pay("a", 100);

        Assert.Equal(PartState.Aborted, Execute(bank, 1, new("a", 500), new("a", -1000)));
        Assert.Equal("100", bank.Ask("a"));
        Assert.Equal(PartState.Committed, Execute(bank, 2, new("a", -60), new("a", 1)));
        Assert.Equal("41", bank.Ask("a"));
        Assert.StartsWith(problem ?? "none", bank.State.Definition.Forks.Problem ?? "none", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(typeof(ReturnsItself))]
    [InlineData(typeof(CopiesShallowly))]
    public void A_snapshot_read_sees_the_past(Type machine)
    {
        Subject bank = Subject.Of(machine);
        bank.Replica.Shard.Now = 1;
        bank.Pay("a", 100);
        using var answer = new PooledBuffer();
        bank.State.QueryAt(default, Subject.Bytes(new Ask("a")), scope: null, answer);
        bank.Replica.Shard.Now = 3000;
        bank.Pay("a", 1);
        answer.Truncate(0);

        Assert.Equal(QueryOutcome.Answered, bank.State.QueryAt(new LogTime(1000), Subject.Bytes(new Ask("a")), scope: null, answer));
        Assert.Equal("100", Encoding.UTF8.GetString(answer.WrittenSpan));
    }

    [Fact]
    public void A_mutable_value_that_is_captured_as_immutable_is_written_as_it_was()
    {
        Subject bank = Subject.Of(typeof(CapturesLazily)).Pay("a", 100);
        using ReplicatedStateCapture capture = bank.State.Capture(default);
        bank.Pay("a", 677);
        using var bytes = new MemoryStream();

        capture.WriteTo(bytes);

        Assert.Contains("""{"a":{"cents":100}}""", Encoding.UTF8.GetString(bytes.ToArray()), StringComparison.Ordinal);
    }

    private static PartState Execute(Subject bank, ulong id, params Pay[] commands) => bank.Replica.Execute(TransactionReplica.Id(id), "", [.. commands.Select(Subject.Bytes)]).State;

    private sealed class Account
    {
        public long Cents { get; set; }
    }

    private abstract class Bank : Machine, ITransactional<Pay, long, Ask, long>
    {
        public SortedDictionary<string, Account> Accounts { get; set; } = new(StringComparer.Ordinal);

        public override long Apply(in ApplyContext context, Pay command)
        {
            if (!Accounts.TryGetValue(command.Key, out Account? account))
            {
                Accounts[command.Key] = account = new Account();
            }

            return account.Cents + command.Cents < 0 ? -1 : account.Cents += command.Cents;
        }

        public override long Query(Ask query) => Accounts.GetValueOrDefault(query.Key)?.Cents ?? 0;

        public override IStateCapture Capture() => StateCapture.JsonNow(Accounts);

        public override void Restore(Stream snapshot) => Accounts = StateCapture.ReadJson<SortedDictionary<string, Account>>(snapshot);

        public virtual StateMachine<Pay, long, Ask, long> Fork() => this;
    }

    private sealed class ReturnsItself : Bank;

    private sealed class SharesTheDictionary : Bank
    {
        public override StateMachine<Pay, long, Ask, long> Fork() => (Bank)MemberwiseClone();
    }

    private sealed class CopiesShallowly : Bank
    {
        public override StateMachine<Pay, long, Ask, long> Fork() => new CopiesShallowly { Accounts = new(Accounts, StringComparer.Ordinal) };
    }

    private sealed class CopiesNothing : Bank
    {
        public override StateMachine<Pay, long, Ask, long> Fork() => new CopiesNothing();
    }

    private class CopiesDeeply : Bank
    {
        public override StateMachine<Pay, long, Ask, long> Fork() =>
            new CopiesDeeply { Accounts = new(Accounts.ToDictionary(each => each.Key, each => new Account { Cents = each.Value.Cents }, StringComparer.Ordinal), StringComparer.Ordinal) };
    }

    private sealed class SharesItsCache : CopiesDeeply
    {
        private Dictionary<string, long> _cache = [];

        public override long Apply(in ApplyContext context, Pay command) => base.Apply(context, command) is >= 0 and var cents ? _cache[command.Key] = cents : -1;

        public override long Query(Ask query) => _cache.TryGetValue(query.Key, out long cents) ? cents : base.Query(query);

        public override StateMachine<Pay, long, Ask, long> Fork() => new SharesItsCache { Accounts = ((Bank)base.Fork()).Accounts, _cache = _cache };
    }

    private sealed class CapturesLazily : Bank
    {
        public override IStateCapture Capture() => StateCapture.Json(Accounts);
    }

    private sealed class CopiesOnWrite : Machine, ITransactional<Pay, long, Ask, long>
    {
        private ImmutableList<Account> _history = [new()];

        public override long Apply(in ApplyContext context, Pay command)
        {
            var next = new Account { Cents = _history[^1].Cents };
            next.Cents += command.Cents;
            _history = next.Cents < 0 ? _history : _history.Add(next);
            return next.Cents;
        }

        public override long Query(Ask query) => _history[^1].Cents;

        public override IStateCapture Capture() => StateCapture.Json(_history);

        public override void Restore(Stream snapshot) => _history = StateCapture.ReadJson<ImmutableList<Account>>(snapshot);

        public StateMachine<Pay, long, Ask, long> Fork() => new CopiesOnWrite { _history = _history };
    }

    private sealed record Book(long[] Cents);

    private sealed class SharesAnArrayInARecord : Machine, ITransactional<Pay, long, Ask, long>
    {
        private ImmutableList<Book> _books = [new(new long[1])];

        public override long Apply(in ApplyContext context, Pay command)
        {
            bool isCovered = _books[0].Cents[0] + command.Cents >= 0;
            _books.ForEach(book => book.Cents[0] += isCovered ? command.Cents : 0);
            return isCovered ? 0 : -1;
        }

        public override long Query(Ask query) => _books[0].Cents[0];

        public override IStateCapture Capture() => StateCapture.JsonNow(_books);

        public override void Restore(Stream snapshot) => _books = StateCapture.ReadJson<ImmutableList<Book>>(snapshot);

        public StateMachine<Pay, long, Ask, long> Fork() => new SharesAnArrayInARecord { _books = _books };
    }
}
