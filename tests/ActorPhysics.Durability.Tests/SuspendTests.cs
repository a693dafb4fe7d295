namespace ActorPhysics.Durability.Tests;

public sealed class SuspendTests
{
    [FaultTheory]
    [InlineData("standalone")]
    public async Task The_lease_clock_counts_the_time_that_the_machine_was_suspended(string host)
    {
        const int Day = 86_400;
        await using var process = new FaultyProcess(host);
        int before = await process.AskNumberAsync("clock");

        await process.AskAsync("suspend", Day);

        Assert.Equal(1, (await process.AskNumberAsync("clock") - before) / Day);
    }
}
