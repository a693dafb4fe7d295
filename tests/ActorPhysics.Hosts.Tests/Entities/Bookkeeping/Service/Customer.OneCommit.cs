namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

public sealed partial class Customer
{
    private void EraseInOneCommit(List<string> coins) => EraseAndSend(coins);
}
