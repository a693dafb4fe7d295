using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using ActorPhysics.Client;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Keys;

/// <summary>
/// Notes the calls of one run of a transaction's body with their replies, or answers them from the notes of a run that
/// has committed. So a repeat shows whether it is the same transaction, and computes its result itself. Thread-safe.
/// </summary>
/// <param name="earlier">Null if the calls are really made.</param>
internal sealed class CallJournal(TransactionJournal? earlier)
{
    private readonly Dictionary<ulong, CallReply>? _earlier =
        earlier?.Entries.ToDictionary(each => each.Call, each => each.Reply);
    private readonly SortedSet<ulong> _calls = [];
    private readonly Dictionary<ulong, ulong> _equalCalls = [];
    private readonly TransactionJournal _notes = new();

    /// <summary>Whether the body has read a state that the notes of the earlier run lack.</summary>
    public bool HasNewReads { get; private set; }

    /// <summary>A hash of all calls so far, whatever their order.</summary>
    public ByteString Content
    {
        get
        {
            lock (_calls)
            {
                return ByteString.CopyFrom(SHA256.HashData(MemoryMarshal.AsBytes<ulong>([.. _calls])), 0, 16);
            }
        }
    }

    public TransactionJournal CopyNotes()
    {
        lock (_calls)
        {
            return _notes.Clone();
        }
    }

    /// <summary>
    /// Notes a state that the body reads. A read is no part of <see cref="Content"/>, because a repeat may find the
    /// state in a cache of its own, or miss it there.
    /// </summary>
    public async Task<ByteString> ReadAsync(ByteString key, Func<Task<ByteString>> read, Func<Task> requireAccess)
    {
        ulong id = Number(BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(key.Span)));
        if (_earlier?.GetValueOrDefault(id) is { } noted)
        {
            await requireAccess().ConfigureAwait(false);
            return noted.Json;
        }

        HasNewReads = true;
        ByteString state = await read().ConfigureAwait(false);
        Note(id, new CallReply { Json = state });
        return state;
    }

    /// <param name="request">The hash of the request.</param>
    public async ValueTask<CallReply> CallAsync(
        ByteString key, ByteString request, bool hasReply, Func<ValueTask<CallReply>> call)
    {
        ulong id = Add(BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData([.. request.Span, .. key.Span])));
        if (_earlier is not null)
        {
            return _earlier.GetValueOrDefault(id) ?? (hasReply ? throw NotMadeBefore() : new CallReply());
        }

        try
        {
            CallReply reply = await call().ConfigureAwait(false);
            if (hasReply)
            {
                Note(id, reply);
            }

            return reply;
        }
        catch (RequestException fault) when (fault is RefusedException or EntityException)
        {
            Note(id, Outcomes.ReplyOf(fault));
            throw;
        }
    }

    private static OperationCanceledException NotMadeBefore() =>
        new("The transaction is no repeat, and begins again.");

    private ulong Add(ulong hash)
    {
        lock (_calls)
        {
            ulong id = Number(hash);
            _calls.Add(id);
            return id;
        }
    }

    private ulong Number(ulong hash)
    {
        lock (_calls)
        {
            return hash + CollectionsMarshal.GetValueRefOrAddDefault(_equalCalls, hash, out _)++;
        }
    }

    private void Note(ulong id, CallReply reply)
    {
        lock (_calls)
        {
            _notes.Entries.Add(new JournalEntry { Call = id, Reply = reply });
        }
    }
}
