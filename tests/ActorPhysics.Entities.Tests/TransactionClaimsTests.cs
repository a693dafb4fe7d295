using ActorPhysics.Entities.Transactions;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests;

public sealed class TransactionClaimsTests
{
    private const string LockKey = "$unique/user/7";

    [Theory]
    [InlineData(5, 5, true)]
    [InlineData(5, 3, false)]
    [InlineData(5, 0, false)]
    public void Two_searches_under_one_lock_can_commit_only_if_both_began_on_the_same_version(ulong first, ulong second, bool canCommit)
    {
        var copies = new SortedDictionary<string, EntityCopy>(StringComparer.Ordinal);
        var taker = new EntityCopy(ByteString.CopyFromUtf8("user/anna"));
        taker.Begin(new EntityRow(), new StoredState(ByteString.Empty));
        var claims = new TransactionClaims(caller: null!, copies);

        claims.Take(taker, [new UniqueClaim { Lock = ByteString.CopyFromUtf8(LockKey), LockVersion = first }]);
        claims.Take(taker, [new UniqueClaim { Lock = ByteString.CopyFromUtf8(LockKey), LockVersion = second }]);

        ulong expected = copies[LockKey].Commit!.ExpectedVersion;
        Assert.Equal(canCommit, expected == first || expected == second);
    }
}
