using ActorPhysics.Entities.Types;
using ActorPhysics.Hosting.Tests.Loops;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Hosts.Tests.Entities.Processes;

public sealed class SubjectWarningTests
{
    [Theory]
    [InlineData("cards", "Charge", "", 1)]
    [InlineData("cards", "Charge", "invoice 2", 0)]
    [InlineData("cards", "Refund", "", 0)]
    [InlineData("mail", "Charge", "", 0)]
    public void Two_calls_that_differ_only_by_their_order_are_logged_once(string destination, string request, string subject, int lines)
    {
        var types = new EntityTypes();
        types.Add(typeof(Bill), "bill");
        var logger = new RecordingLogger();
        var outcome = new Outcome
        {
            Sends =
            {
                new Send { Destination = "cards", Message = new Message { Name = "Charge" } },
                new Send { Destination = destination, Message = new Message { Name = request }, Subject = subject },
            },
        };

        types.SubjectWarnings.Check(outcome, types.Require("bill"), logger);
        types.SubjectWarnings.Check(outcome, types.Require("bill"), logger);

        Assert.Equal(lines, logger.Count("'bill' makes several calls"));
    }
}
