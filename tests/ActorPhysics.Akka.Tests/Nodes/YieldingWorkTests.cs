using ActorPhysics.Akka.Loops;
using ActorPhysics.Machines.Runtime;
using Akka.Actor;
using Akka.Event;
using Akka.TestKit.TestActors;
using Akka.TestKit.Xunit2;

namespace ActorPhysics.Akka.Tests.Nodes;

public sealed class YieldingWorkTests() : TestKit($$"""
    akka.test.single-expect-default = 60 s
    actorphysics.dispatcher { type = Dispatcher, executor = "{{typeof(BlockingExecutorConfigurator).AssemblyQualifiedName}}", throughput = 64, dedicated-thread-pool.thread-count = 1 }
    """)
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Other_actors_of_the_thread_run_before_long_work_continues(int loops)
    {
        var threads = new NodeThreads(Sys, new ActorLoop(ActorRefs.Nobody, Sys.Log), loops);
        string shared = threads.DispatcherOf(threads.Loops?.GroupLoops[0]);
        IActorRef other = Sys.ActorOf(SimpleEchoActor.Props().WithDispatcher(shared));
        await other.Ask("started", RemainingOrDefault);

        Sys.ActorOf(Props.Create(() => new Worker(other, TestActor)).WithDispatcher(shared)).Tell("begin");

        await ExpectMsgAsync("other");
        await ExpectMsgAsync("continued");
        threads.Stop();
    }

    private sealed class Worker(IActorRef other, IActorRef observer) : UntypedActor, ILoopWork
    {
        private readonly ActorLoop _loop = new(Context.Self, Context.GetLogger());

        public void RunOnLoop() => observer.Tell("continued");

        protected override void OnReceive(object message) => _loop.Iterate(Handle, message);

        private void Handle(object message)
        {
            if (!_loop.Take(message))
            {
                other.Tell("other", observer);
                ((IEventLoop)_loop).PostAfterOutput(this);
            }
        }
    }
}
