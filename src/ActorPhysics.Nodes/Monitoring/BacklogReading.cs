using System.Collections.Immutable;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Upgrade;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Outbox;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Nodes.Monitoring;

/// <summary>The queues of one replica at one moment, for its status, its health and the gauges.</summary>
/// <param name="All">The age of a queue of calls is that of <see cref="IShardCalls.FindDelay"/>.</param>
internal sealed record BacklogReading(ImmutableArray<QueueStatus> All, PausedQueues Paused, LogTime Now)
{
    private const int MaxQueuesNamed = 3;
    private const int MaxEntitiesNamed = 10;

    private const string HowToRelease =
        "Compare 'actorphysics waiting' with the receivers' records, drop what must not be repeated, and then run "
        + "'actorphysics waiting release --all'.";

    private static readonly TimeSpan LateAfter = TimeSpan.FromMinutes(1);
    private static readonly BacklogReading None = new([], PausedQueues.None, default);

    public uint Pending => uint.CreateSaturating(All.Sum(queue => queue.Pending));

    public uint Dead => uint.CreateSaturating(All.Sum(queue => queue.Dead));

    public LogTime? Oldest => All.Min(queue => queue.Oldest);

    private bool HasNoRoomForDead { get; init; }

    /// <summary>The first entities in the queue <see cref="OwedQueues.Erasures"/>.</summary>
    private string[] Unsettled { get; init; } = [];

    /// <summary>Null unless the group keeps its work in a store.</summary>
    private WaitingPage? Waiting { get; init; }

    /// <summary>Whether entities were put back, and are frozen or not released.</summary>
    public bool HasOpenPutBack => Waiting is { Frozen: > 0 } || PutBacks.Any();

    private IEnumerable<OpenRewind> PutBacks =>
        Waiting?.Rewinds.Where(static each => each.Id != ReleaseControl.RestoreId) ?? [];

    /// <summary>Call it on the loop.</summary>
    public static BacklogReading Of(NodeCore node, ReplicaActor replica)
    {
        if (!replica.Engine.State.Queues.CanHaveEffects)
        {
            return None;
        }

        LogTime now = node.Clock.WallTime;
        PausedQueues paused = node.Policies.InForce(replica.Outbox.Paused);
        ImmutableArray<QueueStatus> queues = paused.Describe(OwedWork.ReadQueues(replica, now));
        if (replica.Engine.State.Queues.AreStored && queues.Any(HasCalls) && node.Entities is { } entities)
        {
            queues = replica.ReadState<ImmutableArray<QueueStatus>?>(_ => WithDelays(queues, entities.CallsOf(replica))) ?? queues;
        }

        return new BacklogReading(queues, paused, now)
        {
            HasNoRoomForDead = replica.Outbox.Dead.Count >= OutboxState.MostDead,
            Waiting = OwedWork.HasStore(replica) ? WaitingEffects.Read(node, replica, from: null) : null,
            Unsettled = queues.Any(queue => queue.Name == OwedQueues.Erasures) ? replica.ReadState(ReadUnsettled) ?? [] : [],
        };
    }

    /// <summary>What an operator should know, each with its remedy.</summary>
    /// <param name="destinations">Those that the node can deliver to.</param>
    /// <param name="isFull">Whether the leader refuses what adds to a queue.</param>
    public ImmutableArray<string> Notices(string[] destinations, Func<string, bool>? isFull = null)
    {
        QueueStatus[] late = [.. All.Where(queue => !IsStopped(queue) && queue.AgeAt(Now) >= LateAfter).OrderBy(queue => queue.Oldest)];
        string[] full = [.. All.Select(queue => queue.Name).Where(name => isFull?.Invoke(name) == true)];
        string[] named = [.. Paused.Names.Where(name => name != OwedQueues.Timers || !ImportMarks.OwnTimers(Paused))];
        string?[] notices =
        [
            Import(), Frozen(), Pauses(named), PausedMessages(),
            Releases(destinations), UnreleasedPutBacks(),
            UnknownDestinations(destinations), Fullness(full),
            .. late.Take(MaxQueuesNamed).Select(Lateness), Erasures(), DeadLetters(), Periods(),
        ];
        return [.. notices.OfType<string>()];
    }

    /// <summary>The destinations, of the node or with pending items, that a restore or a forced recovery holds.</summary>
    public string[] FindHeld(string[] destinations) =>
    [
        .. All.Where(queue => queue.Pending > 0).Select(queue => queue.Name)
            .Union(destinations, StringComparer.Ordinal).Where(Paused.AwaitsRelease),
    ];

    private static bool HasCalls(QueueStatus queue) => queue is { Pending: > 0, IsPaused: false } && !OwedQueues.IsOfEntities(queue.Name);

    private static ImmutableArray<QueueStatus> WithDelays(ImmutableArray<QueueStatus> queues, IShardCalls calls) =>
        [.. queues.Select(queue => HasCalls(queue) ? queue with { Oldest = calls.FindDelay(queue) } : queue)];

    private static string[] ReadUnsettled(ReplicatedState state) =>
        [.. (state.Machine as IErasingMachine)?.ReadUnfinishedErasures().Take(MaxEntitiesNamed).Select(each => each.Key) ?? []];

    private static string Quoted(IEnumerable<string> names) => string.Join(", ", names.Select(name => $"'{name}'"));

    private static string Few(IReadOnlyCollection<string> names) =>
        Quoted(names.Take(MaxQueuesNamed)) + (names.Count > MaxQueuesNamed ? $" and {names.Count - MaxQueuesNamed} more" : "");

    private static string? Fullness(string[] full) => full is [] ? null
        : $"The backlog of {Few(full)} has reached its limit. Whatever would add to it waits: mend or resume the destination.";

    private string? Import() => ImportMarks.OwnTimers(Paused)
        ? "An import of release 0.6.0 has paused the timers, and the messages and transactions of its entities. Export "
            + "its backup again and import that, or give it up. Then run 'actorphysics outbox resume --timers'."
        : null;

    private string? Frozen() => Waiting is { Frozen: > 0 and var frozen }
        ? $"An import has frozen {frozen} of its entities, which take no calls. If it no longer runs, run it again, "
            + "or give it up with 'actorphysics entities thaw'."
        : null;

    private string? UnreleasedPutBacks() => PutBacks.Sum(static each => each.Entities) is > 0 and var entities
        ? $"{entities} of its entities were put back, and what they send to others waits. {HowToRelease}"
        : null;

    private bool IsStopped(QueueStatus queue) => queue.IsPaused
        || (HasOpenPutBack && (queue.Name != OwedQueues.Timers || Waiting is { Frozen: > 0 }))
        || (queue.Name == OwedQueues.Messages && ImportMarks.HoldMessages(Paused));

    private string? Pauses(string[] names) => Paused.ByDefault switch
    {
        false when names is [] => null,
        false => $"Delivery to {Few(names)} is paused. 'actorphysics outbox resume NAME' lets it go on.",
        true => $"It is held: its timers, calls and effects are paused{(names is [] ? "" : $", except {Few(names)}")}. "
            + "'actorphysics outbox resume --all' ends the pause.",
    };

    private string? PausedMessages() => MessagePauses.TypesIn(Paused).ToArray() is [_, ..] types
        ? $"Messages to {Few(types)} are paused. 'actorphysics outbox resume --messages-to TYPE' lets them go on."
        : null;

    private string? Releases(string[] destinations) => FindHeld(destinations) is [_, ..] held
        ? $"Delivery to {Few(held)} is held after a restore or a forced recovery, because the lost history may have "
            + $"made these calls. {HowToRelease}"
        : null;

    private string? UnknownDestinations(string[] known)
    {
        string[] unknown =
        [
            .. All.Where(queue => queue.Pending + queue.Dead > 0 && OwedQueues.IsDestination(queue.Name))
                .Select(queue => queue.Name).Except(known, StringComparer.Ordinal),
        ];
        return unknown is [] ? null
            : $"Effects for {Few(unknown)} cannot be delivered, because this node has no such destination; "
                + $"it has {(known is [] ? "none" : Quoted(known))}. "
                + "They are kept: register a deliverer under that name, and requeue those that 'actorphysics outbox --dead' lists.";
    }

    private string Lateness(QueueStatus queue)
    {
        long seconds = (long)queue.AgeAt(Now).TotalSeconds;
        string facts = queue.Name switch
        {
            OwedQueues.Timers => $"{queue.Pending} timer(s) are due, and the oldest is {seconds} s late.",
            OwedQueues.Messages => $"{queue.Pending} message(s) to entities wait, the oldest for {seconds} s.",
            _ => $"{queue.Pending} item(s) wait for '{queue.Name}', the oldest for {seconds} s.",
        };
        string held = queue.Dead > 0 ? " 'actorphysics outbox --dead' lists any that are held." : "";
        return $"{facts}{held} The node's log names the cause if attempts fail; otherwise the queue's policy may be too tight.";
    }

    private string? Erasures() => Unsettled is [] ? null
        : $"A restore could not finish what erasures had caused, as in {Quoted(Unsettled.Distinct(StringComparer.Ordinal))}. "
            + $"Settle the entities that the dead letters in '{OwedQueues.Erasures}' name, and then drop those.";

    private string? DeadLetters()
    {
        QueueStatus[] queues = [.. All.Where(queue => queue.Dead > 0 && queue.Name != OwedQueues.Periods)];
        return queues is [] ? null
            : $"It has {queues.Sum(queue => queue.Dead)} dead letter(s), in {Few([.. queues.Select(queue => queue.Name)])}. "
                + "'actorphysics outbox --dead' lists them: requeue or drop them."
                + (HasNoRoomForDead ? " There is no room for more, so what should be given up is attempted again and again." : "");
    }

    private string? Periods() => All.FirstOrDefault(queue => queue.Name == OwedQueues.Periods) is { Dead: > 0 } records
        ? $"It has {records.Dead} record(s) of periods in which a timer or schedule has not run. 'actorphysics outbox --dead' "
            + $"lists them, and \"actorphysics outbox drop --destination '{OwedQueues.Periods}'\" drops them. "
            + "Put [MaySkipPeriods] on the message of a timer that needs no such record."
        : null;
}
