using ActorPhysics.Akka.Plugins;

namespace ActorPhysics.Akka.Tests.Persistence;

public sealed class KeyedQueueTests
{
    [Fact]
    public void Callers_of_one_key_take_turns_in_order_and_other_keys_do_not_wait()
    {
        var queue = new KeyedQueue();
        Task[] turns = [queue.EnterAsync("a"), queue.EnterAsync("a"), queue.EnterAsync("a")];
        Assert.True(queue.EnterAsync("b").IsCompleted);

        for (int exits = 0; exits < turns.Length; exits++)
        {
            Assert.Equal(turns.Select((_, i) => i <= exits), turns.Select(turn => turn.IsCompleted));
            queue.Exit("a");
        }

        Assert.True(queue.EnterAsync("a").IsCompleted);
        Assert.False(queue.EnterAsync("a").IsCompleted);
    }
}
