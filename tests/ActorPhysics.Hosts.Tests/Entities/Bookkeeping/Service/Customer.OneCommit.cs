using ActorPhysics.Entities;

namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

// This is the test's only use of an API that release 0.5.0 lacks. To run the test on that release, call EraseAndSend(coins) here.
public sealed partial class Customer
{
    private void EraseInOneCommit(List<string> coins) => this.EraseAndKeep(new CustomerState { Coins = coins });
}
