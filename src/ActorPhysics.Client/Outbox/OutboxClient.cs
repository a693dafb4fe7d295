using System.Collections.Immutable;
using ActorPhysics.Client.Connections;
using ActorPhysics.Client.Membership;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Client.Outbox;

/// <summary>Lists a group's pending effects, pauses its queues, and requeues or drops its dead letters.</summary>
/// <remarks>While a group has no leader, a call waits for one until <see cref="ClientOptions.RequestTimeout"/>.</remarks>
public sealed class OutboxClient(ActorPhysicsClient client, GroupId group)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);

    public GroupId Group { get; } = group;

    /// <summary>The key of the entity whose running calls are listed; empty for all.</summary>
    internal string Owner { get; init; } = "";

    /// <summary>Null unless a read lists what waits for a release. It is empty for the first page.</summary>
    internal ByteString? WaitingFrom { get; init; }

    /// <summary>Reads the outbox of every group. Groups that only unreachable nodes host are missing.</summary>
    /// <param name="most">The most pending effects, and dead letters, to list per group. The counts cover all.</param>
    /// <exception cref="RequestRefusedException">No node answers, or of some group no leader is known, or it does not answer.</exception>
    public static async Task<ImmutableSortedDictionary<GroupId, OutboxPage>> ReadAllAsync(ActorPhysicsClient client, int most = 100, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ImmutableSortedDictionary<GroupId, OutboxPage>.Builder pages = ImmutableSortedDictionary.CreateBuilder<GroupId, OutboxPage>();
        foreach ((GroupId group, Func<Task<OutboxPage?>> read) in await FindAllAsync(client, most, cancellation).ConfigureAwait(false))
        {
            if (await read().ConfigureAwait(false) is { } page)
            {
                pages[group] = page;
            }
        }

        return pages.ToImmutable();
    }

    /// <summary>Reads the outbox from the group's leader.</summary>
    /// <param name="most">The most pending effects, and dead letters, to list. The counts cover all.</param>
    /// <exception cref="RequestRefusedException">No leader is known, or it does not answer.</exception>
    public Task<OutboxPage> ReadAsync(int most = 100, CancellationToken cancellation = default) => ReadAsync(known: null, most, cancellation);

    /// <summary>Retries dead letters with their original idempotency keys.</summary>
    /// <returns>How many of them were there.</returns>
    public Task<int> RequeueAsync(ImmutableArray<EffectId> effects, CancellationToken cancellation = default) => OrderAsync(OutboxOrder.Requeue(effects), cancellation);

    /// <summary>Deletes dead letters. Their receiver may or may not have processed them.</summary>
    /// <returns>How many of them were there.</returns>
    public Task<int> DropAsync(ImmutableArray<EffectId> effects, CancellationToken cancellation = default) => OrderAsync(OutboxOrder.Drop(effects), cancellation);

    /// <summary>Retries the dead letters that the filter chooses, with their original idempotency keys. Many take several commands.</summary>
    /// <param name="force">Also requeues messages to entities that may have taken effect already, so they may take effect twice.</param>
    public Task<RequeueResult> RequeueMatchingAsync(DeadLetterFilter filter, bool force = false, CancellationToken cancellation = default) =>
        Orders(cancellation).RequeueAsync(filter, force);

    /// <summary>Deletes the dead letters that the filter chooses, and returns their number. Their receiver may have processed them.</summary>
    public Task<long> DropMatchingAsync(DeadLetterFilter filter, CancellationToken cancellation = default) => Orders(cancellation).DropAsync(filter);

    /// <summary>Begins no more attempts in a queue of this group, until it is resumed. Attempts that are under way go on.</summary>
    /// <param name="queue">A destination or <c>$timers</c>; null for all of them.</param>
    /// <exception cref="ArgumentException">The name is empty or too long, or is <c>$entity</c>.</exception>
    public Task PauseAsync(string? queue, CancellationToken cancellation = default) => Orders(cancellation).SetPausedAsync(queue, isPaused: true);

    /// <summary>Ends a pause.</summary>
    /// <inheritdoc cref="PauseAsync"/>
    public Task ResumeAsync(string? queue, CancellationToken cancellation = default) => Orders(cancellation).SetPausedAsync(queue, isPaused: false);

    /// <inheritdoc cref="ReleaseControl"/>
    internal Task ReleaseAsync(string? queue, ulong? rewind, CancellationToken cancellation) =>
        Orders(cancellation).ReleaseAsync(queue, rewind);

    /// <returns>How many of the items were there.</returns>
    internal Task<int> DecideAsync(DecideWaiting order, CancellationToken cancellation) =>
        OrderAsync(CommandKind.ControlOutbox, OutboxControlCodec.Encode(order), cancellation);

    /// <summary>Applies the controls in their order.</summary>
    internal async Task ApplyAsync(IEnumerable<SetPaused> controls, CancellationToken cancellation)
    {
        foreach (SetPaused control in controls)
        {
            await Orders(cancellation).SetPausedAsync(control.Queue, control.IsPaused).ConfigureAwait(false);
        }
    }

    /// <summary>The groups that have an outbox, each with the way to read it.</summary>
    /// <returns>Readers, each of which returns null if its group has ended meanwhile, as in a merge.</returns>
    internal static async Task<List<(GroupId Group, Func<Task<OutboxPage?>> Read)>> FindAllAsync(
        ActorPhysicsClient client, int most, CancellationToken cancellation)
    {
        ImmutableArray<NodeReport> reports = await client.StatusAsync(cancellation: cancellation).ConfigureAwait(false);
        return [.. GroupsIn(reports).Select(group => (group, ReaderOf(group)))];

        Func<Task<OutboxPage?>> ReaderOf(GroupId group) =>
            () => new OutboxClient(client, group)
                .ReadUnlessEndedAsync(MembershipView.Of(group, reports), most, cancellation);
    }

    /// <summary>The groups with an outbox that the nodes host.</summary>
    /// <exception cref="RequestRefusedException">No node answers.</exception>
    internal static IEnumerable<GroupId> GroupsIn(IEnumerable<NodeReport> reports)
    {
        if (reports.All(report => report.Status is null))
        {
            string troubles = string.Join(' ', reports.Select(report => report.Trouble));
            throw new RequestRefusedException(ResponseOutcome.Unavailable, $"No node answers. {troubles}");
        }

        // Nodes remember groups that have ended, and replicas that have left.
        return reports
            .SelectMany(report => report.Status?.Groups ?? [])
            .Where(group => group.Replicas.Any(replica => replica is { IsLocal: true, Role: not ReplicaRole.Retired }))
            .Where(group => group.Configuration?.FailureModel is not Byzantine)
            .Select(group => group.Group)
            .Distinct();
    }

    private async Task<OutboxPage?> ReadUnlessEndedAsync(MembershipView? known, int most, CancellationToken cancellation)
    {
        try
        {
            return await ReadAsync(known, most, cancellation).ConfigureAwait(false);
        }
        catch (RequestRefusedException refusal) when (refusal.Outcome == ResponseOutcome.NoSuchGroup)
        {
            // A group whose replicas are all still recovering gives the same refusal.
            bool isHosted = (await FindAllAsync(client, most, cancellation).ConfigureAwait(false)).Exists(each => each.Group == Group);
            return isHosted ? throw new RequestRefusedException(ResponseOutcome.Unavailable, refusal.Message) : null;
        }
    }

    private async Task<OutboxPage> ReadAsync(MembershipView? known, int most, CancellationToken cancellation)
    {
        byte[] query = OutboxCodec.EncodeQuery(most, Owner, WaitingFrom);
        ReadOnlyMemory<byte> answer = await AskLeaderAsync(
            known,
            leader => client.OrderAsync(leader, RequestKind.ReadOutbox, Group, query, client.Options.RequestTimeout, cancellation),
            cancellation).ConfigureAwait(false);
        return OutboxPage.TryDecode(answer.Span, out OutboxPage? page) ? page : throw new ReplyUnreadableException("expected an outbox page.", default);
    }

    private Task<int> OrderAsync(OutboxOrder order, CancellationToken cancellation) =>
        OrderAsync(CommandKind.Outbox, OutboxCodec.Encode(order), cancellation);

    private async Task<int> OrderAsync(CommandKind kind, byte[] order, CancellationToken cancellation)
    {
        ReadOnlyMemory<byte> answer = await SendAsync(kind, order, cancellation).ConfigureAwait(false);
        return OutboxCodec.TryDecodeAnswer(answer.Span, out int changed) ? changed : throw new ReplyUnreadableException("expected an outbox response.", default);
    }

    private OutboxOrders Orders(CancellationToken cancellation) => new((kind, payload) => SendAsync(kind, payload, cancellation));

    private Task<ReadOnlyMemory<byte>> SendAsync(CommandKind kind, byte[] payload, CancellationToken cancellation) =>
        AskLeaderAsync(known: null, leader => client.OrderAsync(leader, Group, kind, payload, cancellation), cancellation);

    /// <param name="known">A recent view of the group, which saves the first survey of the nodes.</param>
    private async Task<ReadOnlyMemory<byte>> AskLeaderAsync(
        MembershipView? known, Func<NodeAddress, Task<ReadOnlyMemory<byte>>> ask, CancellationToken cancellation)
    {
        var deadline = new TimeLimit(client.Options.Clock, client.Options.RequestTimeout);
        for (MembershipView? view = known; ; view = null)
        {
            // A silent node can make one survey last until the deadline, and its answers are outdated by then.
            bool isLastAttempt = deadline.IsPast;
            view ??= await new MembershipClient(client, Group).DescribeAsync(cancellation).ConfigureAwait(false);
            string trouble = $"No leader of {Group} is known.";
            try
            {
                if (LeaderIn(view) is { } leader)
                {
                    return await ask(leader).ConfigureAwait(false);
                }
            }
            catch (Exception fault) when (HasLostLeader(fault))
            {
                trouble = $"The leader of {Group} does not serve. {fault.Message}";
            }

            if (isLastAttempt)
            {
                throw new RequestRefusedException(ResponseOutcome.Unavailable, trouble);
            }

            await Task.Delay(RetryPause, client.Options.Clock, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Whether the node has handed over, died or given up its replica since the survey. The request then had no effect.</summary>
    private static bool HasLostLeader(Exception fault) => fault is DialException
        or RequestRefusedException { Outcome: ResponseOutcome.NotLeader or ResponseOutcome.Unavailable or ResponseOutcome.NoSuchGroup };

    private static NodeAddress? LeaderIn(MembershipView view) =>
        NodeAddress.TryParse(view.Nodes.FirstOrDefault(node => node.Node == view.Leader).Address, out NodeAddress? address) ? address : null;
}
