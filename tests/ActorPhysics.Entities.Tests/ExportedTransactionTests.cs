using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Tests.Scheduling;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Transactions;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests;

/// <summary>A backup meets a transaction that changes an entity in one shard, and creates one in another.</summary>
public sealed class ExportedTransactionTests
{
    private const string Before = """{"cents":1}""";
    private const string After = """{"cents":2}""";

    private static readonly string[] Keys = ["t/a", "t/b"];
    private static readonly TransactionId Id = new(new LogTime(TestShard.Start), 1);

    private readonly TestShard[] _shards = [new(EntityMachine.Definition.Version, group: 1), new(EntityMachine.Definition.Version, group: 2)];

    [Theory]
    [InlineData("prepared", "prepared", true)]
    [InlineData("committed", "prepared", true)]
    [InlineData("prepared", "committed", true)]
    [InlineData("prepared", "unknown", false)]
    [InlineData("unknown", "prepared", false)]
    [InlineData("aborted", "prepared", false)]
    public void An_export_has_all_of_it_or_nothing(string home, string other, bool hasCommitted)
    {
        _shards[0].Apply(Storing(0, Before));
        Advance(0, home);
        Advance(1, other);

        List<string> lines = [];
        IReadOnlyCollection<ByteString> named = BackupStates.Read(
            LaterErasureTests.BackupOf(_shards),
            ByteString.CopyFromUtf8("t/"),
            entity =>
                lines.Add(
                    $"{entity.Row.Key.ToStringUtf8()} {entity.Row.State.ToStringUtf8()} "
                    + $"{entity.Contents.Timers!.Length}"));

        Assert.Equal(hasCommitted ? [$"t/a {After} 1", $"t/b {After} 1"] : [$"t/a {Before} 0"], lines.Order(StringComparer.Ordinal));
        Assert.Empty(named);
    }

    private void Advance(int place, string stage)
    {
        var part = new TransactionPartId(Id, new PartNumber((ushort)place));
        SpaceKey key = SpaceKey.OfText(Keys[place]);
        PartAnchor[] parts = [.. Keys.Select((each, index) => new PartAnchor("", new GroupId((ulong)index + 1), SpaceKey.OfText(each)))];
        if (stage != "unknown")
        {
            EntityRequest commit = Storing(place, After, TestShard.Timer("later", TestShard.Start + 60_000));
            _shards[place].Apply(CommandKind.Prepare, TransactionCodec.Encode(new PartOrder(part, key, [], [commit.ToByteArray()], [.. parts])));
        }

        if (stage is "committed" or "aborted")
        {
            bool commits = stage == "committed";
            var finish = new FinishOrder(part, key, commits, new LogTime(TestShard.Start), commits ? default : AbortReason.Wounded, "");
            _shards[place].Apply(CommandKind.Finish, TransactionCodec.Encode(finish));
        }
    }

    private EntityRequest Storing(int place, string state, params TimerRow[] timers)
    {
        EntityRequest request = _shards[place].RequestOf(Keys[place], TestShard.Setting(timers));
        request.Commit.Outcomes[0].State = ByteString.CopyFromUtf8(state);
        return request;
    }
}
