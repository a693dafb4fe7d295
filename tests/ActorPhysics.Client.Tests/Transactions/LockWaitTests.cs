using System.Buffers;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Client.Tests.Transactions;

/// <summary>When a waiting transaction settles the holder of its key, in a group whose round trips take 300 ms.</summary>
public sealed class LockWaitTests
{
    private const ulong Older = 1, Younger = ulong.MaxValue / 4;

    [Theory]
    [InlineData(Younger, new[] { 1 }, true)]
    [InlineData(Older, new[] { 1, 1, 1, 2, 2, 2 }, false)]
    [InlineData(Older, new[] { 1, 1, 1, 1, 1, 1 }, true)]
    public async Task A_younger_holder_is_settled_at_once_and_an_older_one_only_after_it_held_the_key_for_a_second(ulong start, int[] holders, bool isSettled)
    {
        var group = new SlowGroup(new Queue<TransactionId>(holders.Select(name => new TransactionId(new LogTime(start), (uint)name))));
        var client = new TransactionClient(group);

        TransactionOutcome outcome = await client.ExecuteAsync([TransactionStep.Do(new GroupId(1), new byte[1])]);
        await client.CloseAsync(group.RequestTimeout);

        Assert.True(outcome.IsCommitted);
        Assert.Equal(isSettled, group.WasAskedToSettle);
    }

    /// <summary>Answers that the key is locked, once for each holder, and then commits. Its timestamps advance only with these answers.</summary>
    private sealed class SlowGroup(Queue<TransactionId> holders) : TimeProvider, ITransactionCarrier
    {
        private long _nowMs;

        public bool WasAskedToSettle { get; private set; }
        public TimeProvider Clock => this;
        public TimeSpan RequestTimeout => TimeSpan.FromMinutes(1);
        public TimeSpan AttemptTimeout => RequestTimeout;
        public override long TimestampFrequency => 1000;

        public override long GetTimestamp() => _nowMs;

        public Task<Reply<ReadOnlyMemory<byte>>> OrderAsync(PartAnchor anchor, CommandKind kind, ReadOnlyMemory<byte> payload, TimeSpan timeout, CancellationToken cancellation)
        {
            var answer = new TransactionAnswer(PartState.Committed, default) { Results = [new byte[1]] };
            if (kind != CommandKind.Execute)
            {
                WasAskedToSettle = true;
            }
            else if (holders.TryDequeue(out TransactionId holder))
            {
                _nowMs += 300;
                answer = new TransactionAnswer(PartState.Unknown, default) { Obstacle = TransactionObstacle.Locked, Holder = holder, HolderParts = [anchor] };
            }

            var bytes = new ArrayBufferWriter<byte>();
            answer.WriteTo(bytes);
            return Task.FromResult(new Reply<ReadOnlyMemory<byte>> { Result = bytes.WrittenMemory });
        }

        public Task<Reply<ReadOnlyMemory<byte>>> ReadAsync(PartAnchor anchor, ReadOnlyMemory<byte> query, CancellationToken cancellation) => throw new NotSupportedException();

        public Task<ShardMap> MapOfAsync(string space, bool isFresh, TimeSpan timeout, CancellationToken cancellation) => throw new NotSupportedException();
    }
}
