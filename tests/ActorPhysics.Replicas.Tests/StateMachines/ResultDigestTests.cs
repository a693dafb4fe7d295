using System.Buffers;
using System.Text.Json.Serialization;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Machines;
using ActorPhysics.Nodes.Replicas.StateMachines.Results;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Replicas.Tests.StateMachines;

public sealed class ResultDigestTests
{
    private sealed record Money(long Cents);

    private sealed record Receipt(bool Ok, Money Left);

    private sealed record WithFee(Money Fee, bool Ok, Money Left);

    private sealed record Reordered(Money Left, bool Ok);

    private sealed record Totals(SortedDictionary<string, long> ByName, long[] Last);

    private sealed record TotalsWithCount(SortedDictionary<string, long> ByName, long[] Last, int Count);

    [JsonDerivedType(typeof(Yes), "yes")]
    [JsonDerivedType(typeof(No), "no")]
    private record Answer;

    private sealed record Yes : Answer;

    private sealed record No(string Note) : Answer;

    [JsonDerivedType(typeof(NotedYes), "yes")]
    [JsonDerivedType(typeof(NotedNo), "no")]
    private record NotedAnswer;

    private sealed record NotedYes(string Note) : NotedAnswer;

    private sealed record NotedNo(string Note) : NotedAnswer;

    private sealed record Sparse([property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Error);

    [Fact]
    public void An_added_or_moved_member_is_no_difference()
    {
        AssertCompared(null, Of(new Receipt(true, new(5))), Of(new WithFee(new(1), true, new(5))));
        AssertCompared(null, Of(new Receipt(true, new(5))), Of(new Reordered(new(5), true)));
        AssertCompared(null, Of(new Totals(new() { ["a"] = 1 }, [1, 2])), Of(new TotalsWithCount(new() { ["a"] = 1 }, [1, 2], 2)));
        AssertCompared(null, Of<Answer>(new Yes(), new No("empty")), Of<NotedAnswer>(new NotedYes("fine"), new NotedNo("empty")));
    }

    [Fact]
    public void Another_value_is_a_difference_also_beside_an_added_member()
    {
        AssertCompared("results", Of(new Receipt(true, new(5))), Of(new Receipt(true, new(6))));
        AssertCompared("results", Of(new Receipt(true, new(5))), Of(new WithFee(new(5), true, new(6))));
        AssertCompared("results", Of(new Receipt(true, new(5)), new Receipt(false, new(5))), Of(new WithFee(new(1), false, new(5)), new WithFee(new(1), true, new(5))));
        AssertCompared("results", Of(new Totals(new() { ["a"] = 1 }, [])), Of(new TotalsWithCount(new() { ["b"] = 1 }, [], 0)));
        AssertCompared("results", Of(new Totals([], [1, 2]), new Totals([], [])), Of(new TotalsWithCount([], [1], 0), new TotalsWithCount([], [2], 0)));
        AssertCompared("results", Of<Answer>(new Yes()), Of<NotedAnswer>(new NotedNo("empty")));
        AssertCompared("results", Of(new Sparse(null)), Of(new Sparse("failed")));
        AssertCompared("results", Of<Receipt?>([null]), Of(new WithFee(new(1), true, new(5))));
        AssertCompared("results", Of(5L), Of(new Money(5)));
    }

    [Theory]
    [InlineData("mail", "a", 1, null)]
    [InlineData("mails", "a", 1, "effects")]
    [InlineData("mai", "la", 1, "effects")]
    [InlineData("mail", "a", 2, "effects")]
    public void Effects_count_with_their_destination_key_and_payload(string destination, string key, byte payload, string? expected) =>
        AssertCompared(expected, Emitting(new("mail", "a", new byte[] { 1 })), Emitting(new(destination, key, new[] { payload })));

    /// <summary>Logs keep these bytes, so a later release must compute the same.</summary>
    [Fact]
    public void The_stored_form_of_a_digest_stays() =>
        Assert.Equal(
            "0700000000000000C07672CE00000000543C44FFCD912AAD000000008E0F4ACC0FC59BC648C9232E" + "0700000000000000C07672CE217715590000000000000000",
            Convert.ToHexString([.. Of<NotedAnswer>(new NotedNo("empty")), .. Emitting(new("mail", "a", new byte[] { 1 }))]));

    [Theory]
    [InlineData(1)]
    [InlineData(120)]
    [InlineData(70_000)]
    public void Digests_ride_in_a_batch_without_changing_its_commands(int payloadBytes)
    {
        byte[] payload = [.. Enumerable.Range(0, payloadBytes).Select(i => (byte)i)];
        var message = new ArrayBufferWriter<byte>();
        LoggedDigests.Add(message, Of(5L));
        var writer = new CommandBatchWriter();
        writer.Add(new CommandView { Payload = payload, IsValidated = true });
        writer.Add(new CommandView { Kind = CommandKind.NoteTime });
        Assert.False(LoggedDigests.TryFind(writer.WrittenSpan, out _));

        byte[] batch = writer.Take(message.WrittenSpan);

        Wire.Protos.CommandBatch parsed = Wire.Protos.CommandBatch.Parser.ParseFrom(batch);
        Assert.Equal(payload, parsed.Commands[0].Payload.ToByteArray());
        Assert.Equal(13u, parsed.Commands[1].Kind);
        Assert.Equal(Of(5L), Wire.Protos.LoggedDigests.Parser.ParseFrom(parsed.Commands[0].Digests).Digests.Single().ToByteArray());
        Assert.True(LoggedDigests.TryFind(batch, out LoggedDigests found) && found.Accepted.IsNone && found.TryRead(out ReadOnlySpan<byte> digest) && digest.SequenceEqual(Of(5L)));
    }

    private static void AssertCompared(string? expected, byte[] one, byte[] other)
    {
        Assert.Equal(expected, new EntryDigest(one).DifferenceFrom(new EntryDigest(other)));
        Assert.Equal(expected, new EntryDigest(other).DifferenceFrom(new EntryDigest(one)));
    }

    private static byte[] Of<T>(params T[] results)
    {
        var codec = new JsonCommandCodec<T>(JsonPayload.Lenient);
        var digester = new ResultDigester(JsonMemberNames.Of(codec));
        foreach (T result in results)
        {
            var bytes = new ArrayBufferWriter<byte>();
            codec.Encode(result, bytes);
            digester.AddOutcome(CommandStatus.Applied, isRepeated: false);
            digester.AddResult(bytes.WrittenSpan);
        }

        return digester.Finish(new LogIndex(7))!;
    }

    private static byte[] Emitting(EmittedEffect effect)
    {
        var digester = new ResultDigester(names: null);
        digester.AddOutcome(CommandStatus.Applied, isRepeated: false);
        digester.AddEffects([effect]);
        return digester.Finish(new LogIndex(7))!;
    }
}
