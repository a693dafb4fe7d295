using System.Buffers;
using System.Collections.Concurrent;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Client.Tests.Transactions;

public sealed class RefusedPartsTests
{
    [Theory]
    [InlineData(ResponseOutcome.NotAuthorized)]
    [InlineData(ResponseOutcome.NoSuchGroup)]
    public async Task A_home_that_refuses_too_is_asked_once_and_the_prepared_part_is_released(ResponseOutcome outcome)
    {
        var groups = new Groups(outcome);
        var client = new TransactionClient(groups);

        var refusal = await Assert.ThrowsAsync<RequestRefusedException>(() =>
            client.ExecuteAsync([.. Enumerable.Range(1, 3).Select(group => TransactionStep.Do(new GroupId((ulong)group), new byte[1]))]));
        await client.CloseAsync(groups.RequestTimeout);

        Assert.Equal(outcome, refusal.Outcome);
        Assert.Equal([1UL, 3UL], groups.Asked.Where(each => each.Kind == CommandKind.Finish).Select(each => each.Group));
    }

    [Fact]
    public async Task A_denied_probe_is_not_repeated_and_decides_nothing()
    {
        var groups = new Groups(ResponseOutcome.NotAuthorized);
        var client = new TransactionClient(groups);

        var outcome = await client.AskAsync(new TransactionHandle(new TransactionId(new LogTime(1), 1), [new PartAnchor("", new GroupId(1), default)]));
        await client.CloseAsync(groups.RequestTimeout);

        Assert.Equal(TransactionFate.Unknown, outcome.Fate);
        Assert.Single(groups.Asked);
    }

    /// <summary>Only group 3 serves the client, and without batches. Group 1 does not answer its Prepare before that is cancelled.</summary>
    private sealed class Groups(ResponseOutcome refusal) : ITransactionCarrier
    {
        public ConcurrentQueue<(ulong Group, CommandKind Kind)> Asked { get; } = new();
        public TimeProvider Clock => TimeProvider.System;
        public TimeSpan RequestTimeout => TimeSpan.FromSeconds(30);
        public TimeSpan AttemptTimeout => RequestTimeout;

        public async Task<Reply<ReadOnlyMemory<byte>>> OrderAsync(PartAnchor anchor, CommandKind kind, ReadOnlyMemory<byte> payload, TimeSpan timeout, CancellationToken cancellation)
        {
            Asked.Enqueue((anchor.Group.Value, kind));
            if (anchor.Group.Value == 1 && kind == CommandKind.Prepare)
            {
                await Task.Delay(Timeout.Infinite, cancellation);
            }

            if (anchor.Group.Value != 3 || kind == CommandKind.Conclude)
            {
                throw new RequestRefusedException(refusal, "refused");
            }

            var bytes = new ArrayBufferWriter<byte>();
            new TransactionAnswer(kind == CommandKind.Prepare ? PartState.Prepared : PartState.Aborted, default).WriteTo(bytes);
            return new Reply<ReadOnlyMemory<byte>> { Result = bytes.WrittenMemory };
        }

        public Task<Reply<ReadOnlyMemory<byte>>> ReadAsync(PartAnchor anchor, ReadOnlyMemory<byte> query, CancellationToken cancellation) => throw new NotSupportedException();

        public Task<ShardMap> MapOfAsync(string space, bool isFresh, TimeSpan timeout, CancellationToken cancellation) => throw new NotSupportedException();
    }
}
