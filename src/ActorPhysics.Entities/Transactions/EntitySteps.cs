using ActorPhysics.Client.Transactions;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Transactions;

/// <summary>The requests of the <c>entities</c> machine as steps of a transaction.</summary>
internal static class EntitySteps
{
    public static TransactionStep Commit(ByteString key, Commit commit) => TransactionStep.Do(
        EntityEnvelope.Name,
        EntityEnvelope.PlaceOf(key),
        EntityRequests.Encode(new EntityRequest { Key = key, Commit = commit }));

    public static EntityRequest CheckOf(ByteString key, ulong version) =>
        new() { Key = key, Check = new Commit { ExpectedVersion = version } };

    public static TransactionStep Expect(EntityRequest check) => Expect(check, [(byte)Verdict.Done]);

    public static TransactionStep Expect(EntityRequest query, ReadOnlySpan<byte> answer) => TransactionStep.Expect(
        EntityEnvelope.Name, EntityEnvelope.PlaceOf(query.Key), EntityRequests.Encode(query), answer);
}
