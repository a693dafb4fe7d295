using System.Buffers;
using ActorPhysics.Core.Specifications;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Spaces.Backups;
using ActorPhysics.Simulation.Spaces.Streams;
using ActorPhysics.Simulation.Spaces.Transactions;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Tests.Spaces;

/// <summary>The backup runs from 100 to 200. A restored state is written as <c>key=value key=value</c>.</summary>
public sealed class CutJudgeTests
{
    private static readonly OperationRecord[] Writes =
    [
        Write("k0", "old", 10, 20), Write("k0", "a", 30, 40), Write("k0", "b", 110, 120), Write("k0", "late", 210, 220),
        Write("k1", "c", 130, 140), Write("k1", null, 150, 160),
        Write("k2", "doubtful", 50, 60, RecordedOutcome.Unknown), Write("k2", "refused", 70, 80, RecordedOutcome.Fail),
    ];

    [Theory]
    [InlineData("k0=a", null)]
    [InlineData("k0=b", null)]
    [InlineData("k0=b k1=c k2=doubtful", null)]
    [InlineData("", "'k0' is absent")]
    [InlineData("k0=old", "'k0' is 'old'")]
    [InlineData("k0=late", "'k0' is 'late'")]
    [InlineData("k0=a k2=refused", "at no time")]
    [InlineData("k0=a k1=c", "no instant fits")]
    public void Values_are_those_of_one_instant_during_the_backup(string restored, string? fault) => Expect(fault, JudgeOf(restored).Judge(Writes, [], []));

    [Theory]
    [InlineData("k1-list=,1 list-a=,2", RecordedOutcome.Ok, 50, null)]
    [InlineData("", RecordedOutcome.Ok, 150, null)]
    [InlineData("", RecordedOutcome.Unknown, 50, null)]
    [InlineData("k1-list=,1 list-a=,2", RecordedOutcome.Fail, 150, null)]
    [InlineData("k2-account=5 account-a=-5", RecordedOutcome.Fail, 50, null)]
    [InlineData("", RecordedOutcome.Ok, 50, "is missing")]
    [InlineData("k1-list=,1 list-a=,2", RecordedOutcome.Ok, 250, "is present")]
    [InlineData("k1-list=,1 list-a=,2", RecordedOutcome.Fail, 50, "is present")]
    [InlineData("k1-list=,1", RecordedOutcome.Unknown, 150, "in 1 of its 2 lists")]
    [InlineData("k1-list=,1,1 list-a=,2", RecordedOutcome.Ok, 50, "which nobody wrote")]
    [InlineData("k2-account=5", RecordedOutcome.Fail, 50, "the accounts hold 5")]
    public void A_transaction_is_there_wholly_or_not_at_all(string restored, RecordedOutcome outcome, long begun, string? fault)
    {
        var transaction = new TransactionRecord(0, new WorldTime(begun)) { Outcome = outcome, Ended = new WorldTime(begun + 10) };
        transaction.Reads.AddRange([("k1-list", ""), ("list-a", "")]);
        transaction.Appends.AddRange([("k1-list", 1), ("list-a", 2)]);

        Expect(fault, JudgeOf(restored).Judge([], [transaction], []));
    }

    [Theory]
    [InlineData("s=1", null)]
    [InlineData("s=3", null)]
    [InlineData("s=0", "ends at 0")]
    [InlineData("s=2", "ends at 2")]
    [InlineData("s=4", "ends at 4")]
    public void A_stream_ends_where_an_append_ended_during_the_backup(string restored, string? fault) =>
        Expect(fault, JudgeOf(restored).Judge([], [], [Append([1], 50), Append([2, 3], 150), Append([4], 250)]));

    private static void Expect(string? fault, IReadOnlyList<(string Invariant, string Detail)> found)
    {
        if (fault is null)
        {
            Assert.Empty(found);
        }
        else
        {
            Assert.Contains(fault, Assert.Single(found).Detail, StringComparison.Ordinal);
        }
    }

    private static CutJudge JudgeOf(string restored) => new(
        new TakenBackup(new WorldTime(100), new WorldTime(200), []),
        restored.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(pair => pair.Split('=')).ToDictionary(pair => pair[0], pair => pair[1], StringComparer.Ordinal));

    private static AppendAttempt Append(long[] sequences, long began) =>
        new(0, "s", Epoch: null, sequences, Tag: null) { Began = new WorldTime(began), AcknowledgedAt = new WorldTime(began + 10) };

    /// <param name="value">Null for a delete.</param>
    private static OperationRecord Write(string key, string? value, long invoked, long completed, RecordedOutcome outcome = RecordedOutcome.Ok)
    {
        var result = new ArrayBufferWriter<byte>();
        KvResults.Write(result, value is null ? KvOutcome.Deleted : KvOutcome.Stored, default);
        var drawn = new DrawnOperation(value is null ? new KeyValueSpecification.Delete(key) : new KeyValueSpecification.Put(key, value), [], IsQuery: false);
        return new OperationRecord(0, 0, 0, drawn, ConsistencyLevel.StrongWrite, new WorldTime(invoked))
        {
            Outcome = outcome,
            Completed = new WorldTime(completed),
            Status = CommandStatus.Applied,
            Result = result.WrittenSpan.ToArray(),
        };
    }
}
