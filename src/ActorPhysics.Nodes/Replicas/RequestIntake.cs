using System.Runtime.InteropServices;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Results;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Reads;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Actors.Replicas;

/// <summary>The bounds of what may wait at a replica's door.</summary>
/// <param name="MaximumCommands">Commands and reads taken in between two turns of the replica.</param>
/// <param name="MaximumBatchBytes">Of one entry; a command larger than this travels alone.</param>
/// <param name="MaximumBatchCommands">Of one entry.</param>
public readonly record struct IntakeBounds(int MaximumCommands, int MaximumBatchBytes, int MaximumBatchCommands)
{
    public static IntakeBounds Default => new(8192, 512 * 1024, 4096);
}

/// <summary>
/// The replica's door for clients: commands are copied straight into the batch that becomes the next entry, so that no object is made per
/// command; reads of one level wait together for one certificate. What does not fit is refused at once.
/// </summary>
internal sealed class RequestIntake(IntakeBounds bounds)
{
    // Marks the tokens of reads, whose slot is the request number; clients' own tokens never carry it.
    private const ulong ReadSource = ulong.MaxValue;

    private readonly List<Batch> _batches = [];

    // Emptied batches, to be filled again; their memory went back to the pool.
    private readonly Stack<Batch> _spare = new();
    private int _lastBatchBytes;
    private readonly List<RequestToken> _strong = [];
    private readonly List<RequestToken> _lease = [];
    private readonly List<RequestToken> _follower = [];
    private readonly List<Slot> _slots = [];
    private readonly Stack<int> _free = new();
    private int _waiting;
    private bool _isSealed;

    // Commands that are held back must not keep reads out: a backup's pause ends with a read.
    private bool _holdsCommands;

    private sealed class Batch
    {
        public CommandBatchWriter Writer { get; } = new();
        public List<RequestToken> Requests { get; } = [];
    }

    /// <summary>A read under way: whom to answer, and what was asked.</summary>
    /// <param name="Query">Valid until the slot is taken again: while the read is answered.</param>
    /// <param name="Scope">What the asker of a query without a key believes the group to own; null when it did not say.</param>
    /// <param name="Moment">For a snapshot read; null for all others.</param>
    public readonly record struct PendingRead(RequestToken Request, ReadOnlyMemory<byte> Query, ConsistencyLevel Level, KeyRange? Scope, LogTime? Moment);

    // A slot's array serves one read after the other, unless the query was a long one.
    private struct Slot
    {
        public PendingRead Read;
        public byte[] Query;
    }

    private const int KeptQueryBytes = 256;

    public bool IsEmpty => _waiting == 0;

    public bool IsHalfFull => _waiting >= bounds.MaximumCommands / 2;

    public bool IsFull => _waiting >= bounds.MaximumCommands;

    /// <summary>Commands that wait.</summary>
    public int Commands { get; private set; }

    /// <summary>Their bytes.</summary>
    public long CommandBytes { get; private set; }

    /// <param name="encodedCommand">Copied.</param>
    public bool TryOfferCommand(RequestToken request, ReadOnlySpan<byte> encodedCommand)
    {
        if (IsFull)
        {
            return false;
        }

        Admit(request, encodedCommand.Length).Add(encodedCommand);
        return true;
    }

    /// <summary>The caller checked <see cref="IsFull"/> when the command arrived.</summary>
    public void Add(RequestToken request, in CommandView command) => Admit(request, command.EncodedBytes).Add(command);

    /// <summary>The next command begins a new entry.</summary>
    public void SealBatch() => _isSealed = true;

    /// <summary>Counts a command in; the caller adds it to the writer.</summary>
    private CommandBatchWriter Admit(RequestToken request, int encodedBytes)
    {
        int bytes = CommandBatchWriter.CostBytes(encodedBytes);
        Batch batch = OpenBatch(bytes);
        batch.Requests.Add(request);
        _waiting++;
        Commands++;
        CommandBytes += bytes;
        return batch.Writer;
    }

    /// <param name="query">Copied.</param>
    public bool TryOfferRead(RequestToken request, ReadOnlySpan<byte> query, LineReadLevel level,
        ConsistencyLevel asked, KeyRange? scope, LogTime? moment)
    {
        // Reads under way count too: they are forgotten only when they are answered.
        if ((IsFull && !_holdsCommands) || _slots.Count - _free.Count >= bounds.MaximumCommands)
        {
            return false;
        }

        if (!_free.TryPop(out int slot))
        {
            slot = _slots.Count;
            _slots.Add(new Slot { Query = [] });
        }

        ref Slot place = ref CollectionsMarshal.AsSpan(_slots)[slot];
        if (place.Query.Length < query.Length)
        {
            place.Query = new byte[Math.Max(query.Length, KeptQueryBytes / 4)];
        }

        query.CopyTo(place.Query);
        place.Read = new PendingRead(request, place.Query.AsMemory(0, query.Length), asked, scope, moment);
        ListOf(level).Add(new RequestToken(ReadSource, (ulong)slot));
        _waiting++;
        return true;
    }

    /// <summary>Whether the token is of a read; it is then forgotten, and its slot free: answer it before another request is taken in.</summary>
    public bool TryTakeRead(RequestToken token, out PendingRead read)
    {
        if (token.Source != ReadSource)
        {
            read = default;
            return false;
        }

        int slot = (int)token.Request;
        ref Slot place = ref CollectionsMarshal.AsSpan(_slots)[slot];
        read = place.Read;
        place.Read = default;
        if (place.Query.Length > KeptQueryBytes)
        {
            place.Query = [];
        }

        _free.Push(slot);
        return true;
    }

    /// <summary>Takes out what the stepper never saw: whom to tell so.</summary>
    public List<RequestToken> TakeUntouched()
    {
        List<RequestToken> untouched = [.. _batches.SelectMany(batch => batch.Requests)];
        foreach (RequestToken token in _strong.Concat(_lease).Concat(_follower))
        {
            if (TryTakeRead(token, out PendingRead read))
            {
                untouched.Add(read.Request);
            }
        }

        _batches.Clear();
        _strong.Clear();
        _lease.Clear();
        _follower.Clear();
        _waiting = Commands = 0;
        CommandBytes = 0;
        return untouched;
    }

    /// <summary>What waits at the door, as the stepper's inputs.</summary>
    /// <param name="withCommands">Or they wait on.</param>
    /// <param name="withLeaderReads">Or all reads but those that any replica may answer wait on.</param>
    /// <param name="results">Its digests go into the first entry; null if the replica logs none.</param>
    public void Drain(MonotonicTime now, LogTime wallTime, bool withCommands, bool withLeaderReads,
        List<LineInput> inputs, ReplicaResults? results = null)
    {
        _holdsCommands = !withCommands;
        if (withCommands)
        {
            DrainCommands(now, wallTime, inputs, results);
        }

        if (withLeaderReads)
        {
            Drain(now, LineReadLevel.Strong, _strong, inputs);
            Drain(now, LineReadLevel.Lease, _lease, inputs);
        }

        Drain(now, LineReadLevel.Follower, _follower, inputs);
    }

    private void DrainCommands(MonotonicTime now, LogTime wallTime, List<LineInput> inputs, ReplicaResults? results)
    {
        foreach (Batch batch in _batches)
        {
            _lastBatchBytes = batch.Writer.ByteCount;
            byte[] commands = results is null ? batch.Writer.Take() : batch.Writer.Take(batch == _batches[0] ? results.Offer() : []);
            inputs.Add(new WriteRequested(now, wallTime, commands, batch.Requests.ToArray()));
            batch.Requests.Clear();
            _spare.Push(batch);
        }

        _batches.Clear();
        _waiting -= Commands;
        Commands = 0;
        CommandBytes = 0;
    }

    private void Drain(MonotonicTime now, LineReadLevel level, List<RequestToken> requests, List<LineInput> inputs)
    {
        if (requests.Count > 0)
        {
            inputs.Add(new ReadRequested(now, level, requests.ToArray()));
            _waiting -= requests.Count;
            requests.Clear();
        }
    }

    private Batch OpenBatch(int bytes)
    {
        if (!_isSealed && _batches is [.., var open] && open.Writer.Count < bounds.MaximumBatchCommands && open.Writer.ByteCount + bytes <= bounds.MaximumBatchBytes)
        {
            return open;
        }

        if (!_spare.TryPop(out Batch? batch))
        {
            batch = new Batch();
        }

        // Batches under load resemble each other.
        batch.Writer.Expect(Math.Max(bytes, _lastBatchBytes));
        _batches.Add(batch);
        _isSealed = false;
        return batch;
    }

    private List<RequestToken> ListOf(LineReadLevel level) => level switch
    {
        LineReadLevel.Strong => _strong,
        LineReadLevel.Lease => _lease,
        _ => _follower,
    };
}
