using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Testing;

namespace ActorPhysics.Protocol.Tests.Transactions;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class KeptResultsTests
{
    private const ulong Most = TransactionLimits.MaxKeptResultBytes / TransactionLimits.MaxResultBytes;

    private static readonly ReadOnlyMemory<byte> Large = new byte[TransactionLimits.MaxResultBytes];

    [Fact]
    public void Results_beyond_the_budget_are_not_kept_and_a_table_from_a_snapshot_keeps_the_same()
    {
        var table = new TransactionTable();
        for (ulong number = 1; number <= Most + 1; number++)
        {
            End(table, number);
        }

        var restored = new TransactionTable();
        foreach (FinishedPart finished in table.Capture().Finished)
        {
            restored.Record(finished);
        }

        foreach (TransactionTable each in (TransactionTable[])[table, restored])
        {
            Assert.Equal((1, 0), (Kept(each, Most), Kept(each, Most + 1)));
            End(each, Most + 2);
            Assert.Equal(0, Kept(each, Most + 2));

            each.AdvanceTo(new LogTime((2 * TransactionLimits.HorizonMs) - 1), new LogTime(2 * TransactionLimits.HorizonMs));
            End(each, Most + 3);
            Assert.Equal(1, Kept(each, Most + 3));
        }
    }

    private static TransactionPartId Part(ulong number) => new(new TransactionId(default, number), default);

    private static void End(TransactionTable table, ulong number) => table.Record(FinishedPart.Committed(Part(number), default, default, [Large]));

    private static int Kept(TransactionTable table, ulong number)
    {
        Assert.Equal(PartState.Committed, table.StateOf(Part(number), default, out _, out FinishedPart? finished));
        return finished!.Results.Length;
    }
}
