using System.Buffers;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Replicas.Tests.StateMachines.Handoffs;
using ActorPhysics.Replicas.Tests.StateMachines.Transactions;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Space;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Replicas.Tests.StateMachines;

/// <summary>What a machine or codec throws outside of Apply fails one request, and the replica goes on.</summary>
public sealed class UserCodeTests
{
    private readonly TransactionReplica _replica;

    public UserCodeTests()
    {
        var codecs = new StateMachineCodecs<string, string, string, string>(new Text(), new Text(), new Text(), new Text());
        Assert.True(new StateMachineRegistry().Add("words", () => new Words(), codecs).TryGet("words", out StateMachineDefinition? definition));
        _replica = new TransactionReplica(1, ShardReplica.Keys(KeyRange.All), definition);
    }

    private ReplicatedState State => _replica.Shard.State;

    [Fact]
    public void A_command_whose_result_cannot_be_encoded_takes_effect_once_and_says_so()
    {
        SessionId session = _replica.Shard.Open(nonce: 1);
        var command = new CommandView { Session = session, Sequence = new CommandSequence(1), Payload = "unwritable"u8 };

        Told first = _replica.Shard.Apply(command);
        Told retry = _replica.Shard.Apply(command);

        Assert.Equal((CommandStatus.ResultTooLarge, "The command took effect, but its result cannot be encoded: the codec threw FormatException."), (first.Status, first.Text));
        Assert.Equal((first.Status, first.Text, true), (retry.Status, retry.Text, retry.Repeated));
        Assert.Equal("apple", Add("apple").Text);
        Assert.Equal("apple unwritable", All());
    }

    [Theory]
    [InlineData("unwritable", PartState.Committed, "apple unwritable")]
    [InlineData("unwritable-rejected", PartState.Aborted, "")]
    public void A_result_that_cannot_be_encoded_still_decides_its_transaction(string word, PartState outcome, string words)
    {
        Assert.Equal(outcome, _replica.Execute(TransactionReplica.Id(1), "apple", "apple"u8.ToArray(), Encoding.UTF8.GetBytes(word)).State);
        Assert.Equal(words, All());
    }

    [Theory]
    [InlineData("Capture")]
    [InlineData("null")]
    public void A_capture_that_fails_fails_when_it_is_written(string word)
    {
        Add(word);

        using ReplicatedStateCapture capture = State.Capture(default);

        Assert.Contains(word, Assert.Throws<InvalidOperationException>(() => capture.WriteTo(Stream.Null)).Message, StringComparison.Ordinal);
        Assert.Equal("apple", Add("apple").Text);
    }

    [Fact]
    public void A_quota_that_throws_leaves_the_size_unknown_and_counts_as_growth()
    {
        Assert.Equal(0, State.SizeBytes);
        Add("Quota");

        Assert.Null(State.SizeBytes);
        Assert.True(State.Commands.MayGrow(new CommandView { Payload = "apple"u8 }));
    }

    [Fact]
    public void A_fork_that_throws_fails_snapshot_reads_and_nothing_else()
    {
        Assert.Equal(QueryOutcome.TooStale, ReadAt(0));
        _replica.Shard.Now = 1;
        Add("Fork");
        _replica.Live(5_000);

        Assert.Equal(QueryOutcome.Refused, ReadAt(1_000));
        Assert.Equal(PartState.Committed, _replica.Execute(TransactionReplica.Id(1, _replica.Shard.Now), "a", "a"u8.ToArray(), "b"u8.ToArray()).State);
        Assert.Equal("Fork a b", All());
    }

    [Fact]
    public void A_transaction_is_refused_before_it_is_logged_if_the_state_cannot_be_copied()
    {
        var part = new CommandView
        {
            Kind = CommandKind.Execute,
            Payload = TransactionCodec.Encode(TransactionReplica.Order(TransactionReplica.Id(1), 0, "a", [], [], "a"u8.ToArray(), "b"u8.ToArray())),
        };
        Add("Fork");
        Assert.Null(State.Commands.DryRun(part, out _));

        Add("Capture");
        Assert.Contains("needs a copy of the state", State.Commands.DryRun(part, out _), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("apple", null)]
    [InlineData("Partition", "Partition failed")]
    [InlineData("Absorb", "Absorb failed")]
    public void Keys_that_cannot_be_moved_are_refused_before_the_handoff_is_logged(string word, string? reason)
    {
        Add(word);
        byte[] order = HandoffCodec.Encode(_replica.Shard.Order(1, KeyRange.All, new TransactionReplica(2).Shard, version: 2));

        Assert.Equal(reason, State.Commands.Validate(new CommandView { Kind = CommandKind.HandOut, Payload = order })?.Split(": ")[^1]);
        Assert.Equal(word, All());
    }

    [Fact]
    public void A_query_whose_exception_has_no_message_is_refused()
    {
        using var answer = new PooledBuffer();

        Assert.Equal(QueryOutcome.Refused, State.Query("speechless"u8, scope: null, answer));
        Assert.Equal("apple", Add("apple").Text);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void Json_gives_up_on_an_endless_value()
    {
        string text = new('x', 1 << 20);
        IEnumerable<string> endless = Enumerable.InfiniteSequence(0, 0).Select(_ => text);

        Assert.Contains("too large", Assert.Throws<NotSupportedException>(() => Encode(endless)).Message, StringComparison.Ordinal);
        Assert.Contains("too large", Assert.Throws<NotSupportedException>(() => Encode((1, endless))).Message, StringComparison.Ordinal);

        static void Encode<T>(T value) => new JsonCommandCodec<T>(JsonPayload.Lenient).Encode(value, new ArrayBufferWriter<byte>());
    }

    private Told Add(string word) => _replica.Plain(Encoding.UTF8.GetBytes(word));

    private string All() => Encoding.UTF8.GetString(_replica.Ask("all"u8.ToArray()).Answer);

    private QueryOutcome ReadAt(ulong moment)
    {
        using var answer = new PooledBuffer();
        return State.QueryAt(new LogTime(moment), "all"u8, scope: null, answer);
    }

    /// <summary>Throws on a result that ends with an exclamation mark, after it has written some of it.</summary>
    private sealed class Text : ICommandCodec<string>
    {
        public void Encode(string value, IBufferWriter<byte> output)
        {
            output.Write(Encoding.UTF8.GetBytes(value));
            if (value.EndsWith('!'))
            {
                throw new FormatException("no exclamations");
            }
        }

        public bool TryDecode(ReadOnlySpan<byte> encoded, out string value, [NotNullWhen(false)] out string? refusal)
        {
            (value, refusal) = (Encoding.UTF8.GetString(encoded), null);
            return true;
        }
    }

    private sealed class SpeechlessException : Exception
    {
        public override string Message => throw new FormatException();
    }

    /// <summary>A list of words. A method fails while the list holds its name.</summary>
    private sealed class Words : StateMachine<string, string, string, string>, IPartitioned<string, string>, ITransactional<string, string, string, string>, IQuotaAware<string>
    {
        private ImmutableList<string> _words = [];

        public long? SizeBytes => Sound(_words, "Quota").Count;

        public bool MayGrow(string command) => Sound(_words, "Quota").IsEmpty;

        public override string Apply(in ApplyContext context, string command)
        {
            _words = command.EndsWith("rejected", StringComparison.Ordinal) ? _words : _words.Add(command);
            return command.StartsWith("unwritable", StringComparison.Ordinal) ? command + "!" : command;
        }

        public override string Query(string query) => query == "speechless" ? throw new SpeechlessException() : string.Join(' ', _words.Order(StringComparer.Ordinal));

        public override IStateCapture Capture() => _words.Contains("null") ? null! : StateCapture.Json(Sound(_words, "Capture"));

        public override void Restore(Stream snapshot) => _words = StateCapture.ReadJson<ImmutableList<string>>(snapshot);

        public StateMachine<string, string, string, string> Fork() => new Words { _words = Sound(_words, "Fork") };

        public string? ObjectionIn(string result) => result.Contains("rejected", StringComparison.Ordinal) ? result : null;

        public SpaceKey? KeyOfCommand(string command) => SpaceKey.OfText(command);

        public SpaceKey? KeyOfQuery(string query) => SpaceKey.OfText(query);

        public IStateCapture Partition(KeyRange range, ShardingKind kind)
        {
            (ImmutableList<string> part, _words) = (_words, []);
            return StateCapture.Json(Sound(part, "Partition"));
        }

        public void Absorb(Stream part) => _words = _words.AddRange(Sound(StateCapture.ReadJson<ImmutableList<string>>(part), "Absorb"));

        public SpaceKey? MiddleKey(KeyRange range) => null;

        private static ImmutableList<string> Sound(ImmutableList<string> words, string method) =>
            words.Contains(method) ? throw new InvalidOperationException($"{method} failed") : words;
    }
}
