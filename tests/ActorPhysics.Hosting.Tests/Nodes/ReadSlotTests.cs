using ActorPhysics.Nodes.Requests;

namespace ActorPhysics.Hosting.Tests.Nodes;

public sealed class ReadSlotTests
{
    private readonly RequesterFlow _flow = new(requester: null!, windowBytes: 1, control: null!, loop: null!);

    [Theory]
    [InlineData(0, 512)]
    [InlineData(1024, 512)]
    [InlineData(4 * 1024, 128)]
    [InlineData(16 * 1024, 32)]
    [InlineData(60 * 1024, 16)]
    [InlineData(1024 * 1024, 16)]
    public void The_larger_the_answers_the_fewer_reads_run_at_once(int answerBytes, int slots)
    {
        Answer(count: 1000, answerBytes);

        Assert.Equal(slots, CountFreeSlots());
    }

    [Fact]
    public void A_few_pages_lower_the_limit_and_small_answers_restore_it()
    {
        Answer(count: 1000, answerBytes: 100);

        Answer(count: 4, answerBytes: 16 * 1024);
        Assert.Equal(32, CountFreeSlots());

        Answer(count: 1000, answerBytes: 100);
        Assert.Equal(512, CountFreeSlots());
    }

    private void Answer(int count, int answerBytes)
    {
        for (int i = 0; i < count; i++)
        {
            _flow.TakeReadSlot();
            _flow.ReturnReadSlot(answerBytes);
        }
    }

    private int CountFreeSlots()
    {
        int slots = 0;
        while (_flow.HasReadSlot)
        {
            _flow.TakeReadSlot();
            slots++;
        }

        _flow.ResetReadSlots();
        return slots;
    }
}
