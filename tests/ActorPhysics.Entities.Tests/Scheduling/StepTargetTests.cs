using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests.Scheduling;

public sealed class StepTargetTests
{
    private const string Child = "payout/a";

    [Fact]
    public void The_pages_list_each_receiver_of_a_child_once()
    {
        var shard = new TestShard(EntityVersions.Release06);

        shard.Commit(Child, StartThatSends(600));
        shard.Commit(Child, StartThatSends(600));

        Assert.Equal((600, 600), (Read(shard).Count, Read(shard).Distinct().Count()));
    }

    [Fact]
    public void An_entity_that_is_no_child_records_no_receiver()
    {
        var shard = new TestShard(EntityVersions.Release06);

        shard.Commit(Child, new Outcome(StartThatSends(3)) { KeepsReceipt = false });

        Assert.Empty(Read(shard));
    }

    [Theory]
    [InlineData(false, 3)]
    [InlineData(true, 0)]
    public void Only_an_erasure_removes_them(bool erases, int left)
    {
        var shard = new TestShard(EntityVersions.Release06);
        shard.Commit(Child, StartThatSends(2));

        shard.Commit(Child, new Outcome(StartThatSends(3)) { Deleted = true, Erases = erases });
        shard.Wait(1);

        Assert.Equal(left, Read(shard).Count);
    }

    private static Outcome StartThatSends(int receivers) => new()
    {
        State = ByteString.CopyFromUtf8("{}"),
        KeepsReceipt = true,
        Sends =
        {
            Enumerable.Range(0, receivers)
                .Select(number => new Send { Entity = ByteString.CopyFromUtf8($"till/{number}"), Message = new Message { Name = "Book" } }),
        },
    };

    private static List<ulong> Read(TestShard shard)
    {
        List<ulong> receivers = [];
        var page = new StepTargetPage();
        do
        {
            page = StepTargets.ReadPage(shard.Machine.Tables, ByteString.CopyFromUtf8(Child).Span, page.Next.Span);
            receivers.AddRange(page.Targets.Select(each => each.Receiver));
        }
        while (!page.Next.IsEmpty);

        return receivers;
    }
}
