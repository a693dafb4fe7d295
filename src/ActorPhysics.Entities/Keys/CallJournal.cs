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
            ulong id = hash + CollectionsMarshal.GetValueRefOrAddDefault(_equalCalls, hash, out _)++;
            _calls.Add(id);
            return id;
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
