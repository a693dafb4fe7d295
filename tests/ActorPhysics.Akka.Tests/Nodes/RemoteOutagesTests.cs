using ActorPhysics.Akka.Nodes;
using Akka.Actor;
using Akka.Event;

namespace ActorPhysics.Akka.Tests.Nodes;

/// <summary>The texts are those of Akka.Remote 1.5.75.</summary>
public sealed class RemoteOutagesTests
{
    private const string Peer = "akka.tcp://bank@127.0.0.1:4052";
    private const string Gated = $"Tried to associate with unreachable remote address [{Peer}]. Address is now gated for 100 ms. Reason: [Refused]";

    private readonly RemoteOutages _outages = new();

    [Theory]
    [InlineData(Gated)]
    [InlineData($"AssociationError [akka.tcp://bank@127.0.0.1:4051] -> {Peer}: Error [Connection refused tcp://bank@127.0.0.1:4052] []")]
    [InlineData($"Association with remote system {Peer} has failed; address is now gated for 100 ms. Reason is: [Disassociated]")]
    public void A_failed_attempt_is_logged_once_in_each_outage_and_by_every_logger(string text)
    {
        Warning first = WarningOf(text);

        Assert.False(_outages.IsRepeat(first));
        Assert.True(_outages.IsRepeat(WarningOf(text)));
        Assert.False(_outages.IsRepeat(first));

        Assert.Equal(first.Timestamp, _outages.End(Address.Parse(Peer), DateTime.MinValue));
        Assert.Null(_outages.End(Address.Parse(Peer), DateTime.MinValue));
        Assert.False(_outages.IsRepeat(WarningOf(text)));
    }

    [Fact]
    public void Another_reason_another_address_and_other_warnings_pass()
    {
        string[] others = [Gated.Replace("Refused", "TLS", StringComparison.Ordinal), Gated.Replace("4052", "4053", StringComparison.Ordinal)];

        Assert.All([Gated, .. others, "The disk is slow", "The disk is slow"], (string text) => Assert.False(_outages.IsRepeat(WarningOf(text))));
    }

    [Fact]
    public void A_warning_that_is_logged_after_the_end_of_its_outage_begins_no_other()
    {
        Warning late = WarningOf(Gated);
        _outages.IsRepeat(WarningOf(Gated));
        _outages.End(Address.Parse(Peer), DateTime.MaxValue);

        Assert.True(_outages.IsRepeat(late));
        Assert.Null(_outages.End(Address.Parse(Peer), DateTime.MaxValue));
    }

    private static Warning WarningOf(string text) => new("remoting", typeof(RemoteOutagesTests), text);
}
