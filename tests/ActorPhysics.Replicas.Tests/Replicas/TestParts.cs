using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Replicas.Tests.Replicas;

/// <summary>Payloads for the home part of a transaction on the key <c>k</c>. A lower number is an older transaction.</summary>
internal static class TestParts
{
    private static readonly SpaceKey Key = SpaceKey.OfText("k");
    private static readonly LogTime Now = new(1_000);

    public static TransactionPartId Id(ulong number) => new(new TransactionId(Now, number), PartNumber.Home);

    public static byte[] Prepare(ulong number, byte[] command) =>
        TransactionCodec.Encode(new PartOrder(Id(number), Key, [], [command], [new PartAnchor("", new GroupId(1), Key), new PartAnchor("", new GroupId(2), Key)]));

    public static byte[] Commit(ulong number) => TransactionCodec.Encode(new FinishOrder(Id(number), Key, IsCommitted: true, Now, AbortReason.None, ""));

    public static byte[] Probe(ulong number) => TransactionCodec.Encode(new NamedPart(Id(number), Key));

    public static TransactionAnswer Answer(byte[] result)
    {
        Assert.True(TransactionAnswer.TryDecode(result, out TransactionAnswer? answer));
        return answer;
    }
}
