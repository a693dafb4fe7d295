using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Replicas.Levels;

/// <summary>
/// The weak writes that a node holds, and the fates of recent ones, in memory. A write is first staged under a new ticket, and forwarded only when
/// the client confirms that ticket. A client that retries may stage many copies, and confirms one.
/// </summary>
internal sealed class WeakWrites(LevelHost host)
{
    private const int MaxWrites = 8192;
    private const int MaxWritesPerGroup = 1024;
    private const long MaxBytes = 32 * 1024 * 1024;
    private const int MaxFates = 16 * 1024;
    private const int MaxDetailLength = 256;

    // The session and sequence numbers that the forwarder adds.
    private const int HeaderBytes = 48;
    private const string MayBeLost = "the write is held in one node's memory and may be lost";
    private static readonly TimeSpan ConfirmWithin = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RelayTimeout = TimeSpan.FromSeconds(2);

    private readonly Dictionary<WeakWriteTicket, HeldWrite> _writes = [];
    private readonly Dictionary<GroupId, WeakWriteForwarder> _forwarders = [];
    private readonly Queue<WeakWriteTicket> _finished = new();
    private long _bytes;

    public void Stage(ReplicaActor replica, ReadOnlySpan<byte> command, RequestToken request)
    {
        if (RefusalOf(replica, command) is var (outcome, reason))
        {
            host.Refuse(request, outcome, reason);
            return;
        }

        using var redirect = new PooledBuffer(maxBytes: Array.MaxLength);
        if (replica.Engine.State.Commands.IsForAnotherShard(command, redirect))
        {
            host.Respond(request, new ClientResponse { Outcome = ResponseOutcome.WrongShard, Result = redirect.WrittenSpan }, default);
            return;
        }

        if (!_forwarders.TryGetValue(replica.Group, out WeakWriteForwarder? forwarder))
        {
            _forwarders.Add(replica.Group, forwarder = new WeakWriteForwarder(host, replica.Configurations.Newest, Finish));
        }

        var ticket = new WeakWriteTicket(replica.Group, host.Node, host.Random.NextBits());
        LogPosition tail = replica.Engine.Log.Tail;
        var write = new HeldWrite(new WeakWriteStatus(ticket, WeakWriteFate.Queued, MayBeLost), command.ToArray(), host.Loop.Now)
        {
            Frontier = new Coordinate(replica.Group, replica.Configurations.EpochOfEntryAt(tail.Index), tail.Epoch, tail.Index),
        };
        _writes.Add(ticket, write);
        _bytes += command.Length;
        forwarder.Held++;
        host.After(ConfirmWithin, () =>
        {
            if (write.IsStaged)
            {
                Finish(write, WeakWriteFate.Dropped, "the client did not confirm it");
            }
        });
        Respond(request, write);
    }

    public void Query(ReadOnlySpan<byte> operation, RequestToken request)
    {
        if (WeakWriteQuery.Decode(operation) is not var (ticket, confirm))
        {
            host.Refuse(request, ResponseOutcome.BadRequest, "the ticket is malformed");
        }
        else if (ticket.Node != host.Node)
        {
            host.Requests.Ask(ticket.Node, ticket.Group, RequestKind.WeakWriteQuery, operation, RelayTimeout, answer => Respond(
                request,
                (answer.IsDone ? WeakWriteStatus.Decode(answer.Result.Span) : null) ?? new WeakWriteStatus(ticket, WeakWriteFate.Unknown, answer.Detail),
                answer.Coordinate, answer.Frontier, answer.Proof));
        }
        else if (_writes.TryGetValue(ticket, out HeldWrite? write))
        {
            if (confirm && write.IsStaged)
            {
                write.IsStaged = false;
                _forwarders[ticket.Group].Add(write);
            }

            Respond(request, write);
        }
        else
        {
            Respond(request, new WeakWriteStatus(ticket, WeakWriteFate.Unknown, $"{host.Node} does not know the ticket: it may have restarted, or forgotten it"));
        }
    }

    private (ResponseOutcome, string)? RefusalOf(ReplicaActor replica, ReadOnlySpan<byte> command) =>
        LocalReads.Unfitness(replica) is { } trouble ? (ResponseOutcome.Unavailable, trouble)
        : replica.Engine.State.Machine is ConfigMachine ? (ResponseOutcome.BadRequest, "the config group takes no weak writes")
        : command.Length > host.MaxCommandBytes - HeaderBytes ? (ResponseOutcome.TooLarge, $"a weak write may have {host.MaxCommandBytes - HeaderBytes} bytes")
        : _writes.Count - _finished.Count >= MaxWrites || _bytes >= MaxBytes || _forwarders.GetValueOrDefault(replica.Group)?.Held >= MaxWritesPerGroup
            ? (ResponseOutcome.Overloaded, "the queue of weak writes is full")
        : replica.Engine.State.Commands.Validate(new CommandView { Payload = command }) is { } invalid ? (ResponseOutcome.BadRequest, invalid)
        : null;

    private void Finish(HeldWrite write, WeakWriteFate fate, string detail)
    {
        _bytes -= write.Command.Length;
        _forwarders[write.Status.Ticket.Group].Held--;
        (write.Status, write.Command, write.IsStaged) = (write.Status with { Fate = fate, Detail = detail[..Math.Min(detail.Length, MaxDetailLength)] }, [], false);
        _finished.Enqueue(write.Status.Ticket);
        if (_finished.Count > MaxFates)
        {
            _writes.Remove(_finished.Dequeue());
        }
    }

    private void Respond(RequestToken request, HeldWrite write) => Respond(request, write.Status, write.AppliedAt, write.Frontier, write.Proof);

    private void Respond(RequestToken request, WeakWriteStatus status, Coordinate appliedAt = default, Coordinate frontier = default, ReadOnlyMemory<byte> proof = default) =>
        host.Respond(request, new ClientResponse { Result = status.Encode(), Level = ConsistencyLevel.WeakWrite, Coordinate = appliedAt, Frontier = frontier }, proof);
}

/// <summary>A weak write, from staging until its fate is forgotten.</summary>
internal sealed class HeldWrite(WeakWriteStatus status, byte[] command, MonotonicTime accepted)
{
    public WeakWriteStatus Status { get; set; } = status;

    /// <summary>Empty once the fate is final.</summary>
    public byte[] Command { get; set; } = command;
    public MonotonicTime Accepted => accepted;
    public bool IsStaged { get; set; } = true;

    /// <summary>The end of the accepting replica's log, and later the commit frontier that covers the write.</summary>
    public Coordinate Frontier { get; set; }
    public Coordinate AppliedAt { get; set; }
    public ReadOnlyMemory<byte> Proof { get; set; }
}
