using System.Buffers;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Machines.Snapshots;
using ActorPhysics.Nodes.Replicas.StateMachines.Parts;

namespace ActorPhysics.Replicas.Tests.StateMachines.Parts;

public sealed class StatePartsTests
{
    [Fact]
    public void Only_parts_that_are_not_empty_are_written_and_come_back_where_they_belong()
    {
        var parts = new StateParts(new Words(StatePartTag.Transactions), new Words(StatePartTag.Outbox) { Text = "due" });
        var first = new Words(StatePartTag.Transactions);
        var second = new Words(StatePartTag.Outbox);

        new StateParts(first, second).Restore(Read(Written(parts.Capture())));

        Assert.Equal(("", "due"), (first.Text, second.Text));
        Assert.True(new StateParts(first).Capture().IsEmpty);
    }

    [Fact]
    public void What_is_handed_out_leaves_one_state_and_joins_the_other()
    {
        var giver = new Words(StatePartTag.Outbox) { Text = "due" };
        var taker = new Words(StatePartTag.Outbox) { Text = "own " };
        byte[] parcel = Written(new StateParts(giver).Partition(KeyRange.All, ShardingKind.Hash));

        new StateParts(taker).Absorb(Read(parcel));

        Assert.Equal(("", "own due"), (giver.Text, taker.Text));
        Assert.True(new StateParts(giver).Partition(KeyRange.All, ShardingKind.Hash).IsEmpty);
    }

    [Fact]
    [Trait("Pitfall", "68")]
    public void A_part_that_this_build_does_not_know_is_refused_and_not_skipped()
    {
        byte[] written = Written(new StateParts(new Words(StatePartTag.Outbox) { Text = "due" }).Capture());
        var older = new StateParts(new Words(StatePartTag.Transactions));
        Assert.Contains("unknown to this build", Assert.Throws<InvalidDataException>(() => older.Restore(Read(written))).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_part_that_is_not_read_to_its_end_is_refused()
    {
        byte[] written = Written(new StateParts(new Words(StatePartTag.Outbox) { Text = "due" }).Capture());
        var lazy = new StateParts(new Words(StatePartTag.Outbox) { IsLazy = true });
        Assert.Throws<InvalidDataException>(() => lazy.Restore(Read(written)));
    }

    [Fact]
    public void Only_what_changed_goes_into_the_digest()
    {
        var part = new Words(StatePartTag.Outbox);
        var parts = new StateParts(part);
        Assert.Equal(default, parts.Take(default));
        part.Text = "due";
        Assert.NotEqual(default, parts.Take(default));
    }

    private static byte[] Written(CapturedParts parts)
    {
        using var bytes = new MemoryStream();
        using (parts)
        {
            parts.WriteTo(new HashingWriter(bytes));
        }

        return bytes.ToArray();
    }

    private static HashingReader Read(byte[] bytes) => new(new MemoryStream(bytes, writable: false));

    /// <summary>The simplest part there is: one text.</summary>
    private sealed class Words(StatePartTag tag) : IStatePart
    {
        public string Text { get; set; } = "";
        public bool IsLazy { get; init; }
        public StatePartTag Tag => tag;
        public bool IsEmpty => Text.Length == 0;

        public IStateCapture Capture() => StateCapture.OfBytes(Encoding.UTF8.GetBytes(Text));

        public void Restore(Stream part) => Text = IsLazy ? "" : new StreamReader(part).ReadToEnd();

        public IStateCapture? Partition(KeyRange range, ShardingKind kind)
        {
            IStateCapture all = Capture();
            Text = "";
            return all;
        }

        public void Absorb(Stream part) => Text += new StreamReader(part).ReadToEnd();

        public void TakeChanges(IBufferWriter<byte> changes) => changes.Write(Encoding.UTF8.GetBytes(Text));
    }
}
