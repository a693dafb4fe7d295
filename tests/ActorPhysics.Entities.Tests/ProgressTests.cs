using System.Text.Json.Serialization;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Progress;
using ActorPhysics.Entities.Server.Machine.Progress;
using ActorPhysics.Entities.Server.Progress;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests;

/// <summary>One reader and the leaders of one entity, in simulated time.</summary>
public sealed class ProgressTests
{
    private readonly PieceBuffers _buffers = new();
    private readonly HashSet<ulong> _settled = [];
    private readonly CallEnds _ends = new();
    private readonly FollowProgress _reader = new();
    private EntityProgress _leader;
    private int _seconds;
    private ulong _erasedAt;

    public ProgressTests() => _leader = new EntityProgress(_buffers, View);

    private CallsView View => new(
        default(MonotonicTime) + TimeSpan.FromSeconds(_seconds),
        1_800_000_000_000 + (1000 * (ulong)_seconds),
        _erasedAt,
        new Lazy<CallEnds>(_ends),
        call => _settled.Contains(call.Number) ? null : 0,
        id => !_settled.Any(number => ReportedCall.IdOf(number) == id));

    [Fact]
    public void A_new_reader_gets_the_running_calls_or_else_the_last_one()
    {
        Finish(1, "a");
        Finish(2, "b");
        Assert.Equal("Reset b End", Read());

        Report(3, "c");
        Report(4, "d");
        _reader.Cursor = null;
        Assert.Equal("Reset c Reset d", Read());
    }

    [Fact]
    public void A_new_leader_repeats_nothing_and_waits_for_its_refill_in_any_order()
    {
        Finish(1, "a");
        Assert.Equal("Reset a End", Read());
        Report(2, "b");
        Assert.Equal("Reset b", Read());
        Finish(2, "bc");
        Finish(3, "d");
        Finish(4, "e");

        ChangeLeader();
        Report(5, "f");
        Finish(1, "a");
        Finish(4, "e");
        Assert.Equal("", Read());
        Finish(2, "bc");
        Assert.Equal("c End", Read());
        Finish(3, "d");
        Assert.Equal("Reset d End Reset e End Reset f", Read());
    }

    [Fact]
    public void A_reader_that_has_waited_for_long_hears_of_no_gap_from_a_new_leader()
    {
        for (int poll = 0; poll < 100; poll++)
        {
            Pass(seconds: 5);
            Assert.Equal("", Read());
        }

        ChangeLeader();
        Report(1, "a");
        Assert.Equal("Reset a", Read());
    }

    [Fact]
    public void A_reader_that_comes_before_the_refill_gets_no_earlier_call_after_the_running_one()
    {
        Finish(1, "a");
        Pass(seconds: 1);
        ChangeLeader();
        Assert.Equal("", Read());

        Report(2, "b");
        Assert.Equal("Reset b", Read());
        Finish(1, "a");
        Assert.Equal("", Read());
    }

    [Fact]
    public void A_superseded_attempt_is_dismissed()
    {
        Report(1, "a");
        Assert.Equal("Reset a", Read());

        Report(1, "x", run: 2);

        Assert.True(Report(1, "ab").IsDismissed);
        Assert.Equal("Reset x", Read());
    }

    [Fact]
    public void The_last_pieces_of_a_call_come_before_the_next_call()
    {
        Report(1, "a");
        Assert.Equal("Reset a", Read());
        Settle(1);

        Report(2, "c");
        Assert.Equal("", Read());
        Finish(1, "ab");
        Assert.Equal("b End Reset c", Read());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_call_whose_node_is_lost_ends_with_a_gap(bool losesLeaderToo)
    {
        Report(1, "a");
        Assert.Equal("Reset a", Read());
        if (losesLeaderToo)
        {
            ChangeLeader();
        }

        Pass(seconds: 12);
        Assert.Equal("", Read());
        Settle(1);
        Pass(seconds: 12);
        Assert.Equal("Gap End", Read());
    }

    [Theory]
    [InlineData(false, 40)]
    [InlineData(true, 100)]
    public void A_reader_that_has_missed_a_whole_call_is_told(bool changesLeader, int seconds)
    {
        Assert.Equal("", Read());
        Finish(1, "a");
        Pass(seconds);
        Assert.Equal(0, _buffers.Bytes);
        if (changesLeader)
        {
            ChangeLeader();
        }

        Assert.Equal("Gap", Read());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_reader_is_told_of_a_call_whose_pieces_the_leader_has_never_got(bool changesLeader)
    {
        Assert.Equal("", Read());
        Settle(1);
        if (changesLeader)
        {
            ChangeLeader();
        }

        Finish(2, "b");
        Pass(seconds: 12);

        Assert.Equal("Gap Reset b End", Read());
    }

    [Fact]
    public void A_call_that_ends_before_the_refill_hides_no_earlier_one()
    {
        Assert.Equal("", Read());
        Finish(1, "a");
        Pass(seconds: 1);
        ChangeLeader();

        Finish(2, "b");
        string early = Read();
        Finish(1, "a");

        Assert.Equal(("", "Reset a End Reset b End"), (early, Read()));
    }

    [Fact]
    public void The_pieces_of_an_earlier_attempt_do_not_pass_for_those_of_the_last()
    {
        Report(1, "a", isLast: true);
        Assert.Equal("Reset a", Read());

        Settle(1, run: 2);
        Pass(seconds: 12);

        Assert.Equal("Gap End", Read());
    }

    [Fact]
    public void A_reader_is_told_of_ends_that_are_no_longer_listed()
    {
        Assert.Equal("", Read());
        Finish(1, "a");
        Finish(2, "b");

        _ends.Forgotten = _ends.Rows[0].Stamp;
        _ends.Rows.RemoveAt(0);

        Assert.Equal("Gap Reset b End", Read());
    }

    [Fact]
    public void An_erasure_removes_the_pieces_and_dismisses_their_attempts()
    {
        Report(1, "a");
        Assert.Equal("Reset a", Read());
        Report(1, "ab");
        Finish(2, "c");

        _erasedAt = 4;
        _ends.Rows.Clear();

        Assert.Equal("Reset End", Read());
        Assert.True(Report(1, "abd").IsDismissed);
        Assert.True(Report(3, "e").IsDismissed);
        Assert.Equal(0, _buffers.Bytes);
        Report(5, "f");
        _reader.Cursor = null;
        Assert.Equal("Reset f", Read());
    }

    [Fact]
    public void A_reader_gets_all_of_more_calls_than_it_follows_at_once()
    {
        List<ulong> calls = [.. Enumerable.Range(1, 200).Select(call => (ulong)call)];
        calls.ForEach(call => Report(call, "a"));
        string first = Read();
        Assert.Equal(ProgressReader.MaxOpenCalls, _reader.Cursor.Open.Count);

        calls.Reverse();
        calls.ForEach(call => Finish(call, "a"));

        Assert.Equal([200, 200, 200], $"{first} {Read()}".Split(' ').CountBy(word => word, StringComparer.Ordinal).Select(each => each.Value));
    }

    [Fact]
    public void Large_buffers_make_room_and_small_ones_keep_their_pieces()
    {
        const int Limit = 3 * PieceBuffers.MaxBytesEach;
        var buffers = new PieceBuffers(Limit);
        byte[] line = PieceJson.ToLine(new string('x', 10_000));
        PieceBuffers.Buffer small = buffers.Open();
        small.Append(line);

        foreach (PieceBuffers.Buffer large in Enumerable.Range(0, 8).Select(_ => buffers.Open()))
        {
            for (int piece = 0; piece < 200; piece++)
            {
                large.Append(line);
                Assert.InRange(large.Length, 0, PieceBuffers.MaxBytesEach);
                Assert.InRange(buffers.Bytes, 0, Limit);
            }

            Assert.Equal(line, large.Read(from: 0, bytes: 1).Lines.ToByteArray());
        }

        Assert.Equal(line, small.Read(from: 0, bytes: 1).Lines.ToByteArray());
    }

    [Fact]
    public void Every_character_and_a_derived_type_arrive_exactly()
    {
        for (int code = 0; code <= char.MaxValue; code++)
        {
            var piece = new Word($" \\n{(char)code}");
            Assert.Equal(piece, Assert.Single(PieceJson.Read<Update>(PieceJson.ToLine(piece))));
        }

        Assert.Equal(1, PieceJson.Read<Dictionary<string, int>>(PieceJson.ToLine(new Dictionary<string, int> { ["a\n"] = 1 }))[0]["a\n"]);
    }

    [Theory]
    [InlineData("я😀<", 7)]
    [InlineData("😀\n\"\\", 10)]
    [InlineData("\u00a0\u3000", 5)]
    public void A_piece_counts_its_text_as_utf8(string text, int bytes)
    {
        byte[] line = PieceJson.ToLine(text);

        Assert.Equal((bytes, text), (line.Length - PieceJson.ToLine("").Length, Assert.Single(PieceJson.Read<string>(line))));
    }

    [Fact]
    public void A_piece_that_is_too_large_or_of_another_type_is_refused()
    {
        Assert.Equal(EntityFailure.TooLarge, Assert.Throws<EntityException>(() => new CallAttempt().Report(new string('x', 70_000))).Failure);
        Assert.Throws<EntityException>(() => PieceJson.Read<string>(PieceJson.ToLine(1)));
    }

    /// <summary>Reports all of a run's pieces so far, one for each letter.</summary>
    private ProgressAck Report(ulong call, string letters, uint run = 1, bool isLast = false) => _leader.Take(
        new ReportProgress
        {
            Source = new ProgressSource { Number = call, Run = run, Attempt = 1, AppliedIndex = run },
            Pieces = ByteString.CopyFrom(letters.SelectMany(PieceJson.ToLine).ToArray()),
            IsLast = isLast,
        },
        View);

    private void Finish(ulong call, string letters)
    {
        Settle(call);
        Report(call, letters, isLast: true);
    }

    private void Settle(ulong call, uint run = 1)
    {
        if (_settled.Add(call))
        {
            ulong stamp = CallEndsFeature.StampBefore(View.TimeMs, spanMs: 0) + (ulong)_settled.Count;
            _ends.Rows.Add(new CallEnd { Stamp = stamp, Number = call, Run = run });
        }
    }

    private void ChangeLeader() => _leader = new EntityProgress(_buffers, View);

    private void Pass(int seconds)
    {
        for (int left = seconds; left > 0; left--)
        {
            _seconds++;
            _leader.Sweep(View);
        }
    }

    /// <summary>Goes on from the token of each part, as a browser does that loses its connection every time.</summary>
    private string Read()
    {
        List<string> words = [];
        ProgressPage page;
        while ((page = _leader.Read(_reader, View)).Parts is [var part, ..])
        {
            _reader.Cursor = part.Cursor;
            words.Add(part.Pieces.IsEmpty ? $"{(ProgressKind)part.Kind}" : string.Concat(PieceJson.Read<string>(part.Pieces.Span)));
        }

        _reader.Cursor = page.Cursor;
        return string.Join(' ', words);
    }

    [JsonDerivedType(typeof(Word), "word")]
    public abstract record Update;

    public sealed record Word(string Text) : Update;
}
