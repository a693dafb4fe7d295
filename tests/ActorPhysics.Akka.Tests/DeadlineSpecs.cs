using ActorPhysics.Akka.Messages;
using ActorPhysics.Core.Space;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Akka.Tests;

/// <summary>Every operation is answered, and is tried for as long as its caller waits.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class DeadlineSpecs
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task A_write_outlives_the_session_opening_of_a_less_patient_one()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(2);
        var counter = await PhysicsCluster.CounterAsync(cluster[1]);
        await cluster.KillAsync(2);

        var hasty = counter.ApplyAsync(new Add(100), TimeSpan.FromMilliseconds(200));
        var patient = counter.ApplyAsync(new Add(1), Timeout.InfiniteTimeSpan).WaitAsync(Patience);
        await Assert.ThrowsAsync<Groups.OperationException>(() => hasty);
        await cluster.StartNodeAsync(2);

        Assert.Equal(new Total(1, 1), (await patient).Result);
    }

    [Fact]
    public async Task An_operation_on_an_unknown_space_is_answered_without_effect()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(
            1, "actorphysics { config.group = 1, groups = [ { id = 1, name = config, machine = config, members = [1] } ] }");
        IActorRef space = await ActorPhysics.Get(cluster[1]).SpaceAsync("nowhere");
        var write = new SpaceOperation("nowhere", SpaceKey.OfText("key"), new StrongWrite(KvCommands.Put("key", "value"u8), TimeSpan.FromMilliseconds(200)));

        // Until the config group has a leader, the reply cannot know why.
        using var deadline = new CancellationTokenSource(Patience);
        OperationReply reply;
        do
        {
            reply = await space.Ask<OperationReply>(write, deadline.Token);
            Assert.Equal((ResponseOutcome.TimedOut, false), (reply.Outcome, reply.MayHaveTakenEffect));
        }
        while (!reply.Detail.EndsWith("there is no such space", StringComparison.Ordinal));
    }

    [Fact]
    public async Task What_does_not_fit_into_a_frame_is_refused_by_size()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(
            2, "actorphysics.groups = [ { id = 1, name = main, members = [1] } ], akka.remote.dot-netty.tcp.maximum-frame-size = 64000b");
        async Task<OperationReply> AskAsync(int node, GroupOperation operation) =>
            await (await ActorPhysics.Get(cluster[node]).GroupAsync("main")).Ask<OperationReply>(operation, Patience * 2);

        OperationReply command = await AskAsync(2, new StrongWrite(KvCommands.Put("large", new byte[70_000]), Patience));
        foreach (string key in (string[])["a", "b", "c"])
        {
            Assert.True((await AskAsync(2, new StrongWrite(KvCommands.Put(key, new byte[25_000]), Patience))).IsDone);
        }

        OperationReply answer = await AskAsync(2, new GroupRead(KvQueries.Range(), Patience));

        Assert.Equal((ResponseOutcome.TooLarge, false), (command.Outcome, command.MayHaveTakenEffect));
        Assert.Equal((ResponseOutcome.ResultTooLarge, false), (answer.Outcome, answer.MayHaveTakenEffect));
        Assert.Contains("maximum-frame-size", answer.Detail, StringComparison.Ordinal);
        Assert.True((await AskAsync(1, new GroupRead(KvQueries.Range(), Patience))).Result.Length > 75_000);
    }
}
