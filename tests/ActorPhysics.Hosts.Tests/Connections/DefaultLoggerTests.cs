using ActorPhysics.Akka;
using Akka.Actor;
using Akka.Event;

namespace ActorPhysics.Hosts.Tests.Connections;

public sealed class DefaultLoggerTests
{
    [Fact]
    public void A_failed_attempt_is_printed_once_and_with_its_level()
    {
        const string Attempt = "Tried to associate with unreachable remote address [akka.ssl.tcp://shop@127.0.0.1:4053].";
        var filter = new LogFilterEvaluator(BootstrapSetup.Create().WithActorPhysics(_ => { }).Get<LogFilterSetup>().Value.Filters);

        Assert.True(filter.ShouldTryKeepMessage(new Warning("remoting", GetType(), Attempt), out string line));
        Assert.False(filter.ShouldTryKeepMessage(new Warning("remoting", GetType(), Attempt), out _));
        Assert.StartsWith("[WARNING]", line, StringComparison.Ordinal);
    }
}
