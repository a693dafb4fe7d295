using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Limits;

/// <summary>What lanes and gates tell each other. It is queued as a message between entities is, but the machine handles it.</summary>
internal static class GateMessages
{
    public static bool IsOne(OwedItem item) => item.Queue == OwedQueues.Messages && item.Call.Key.Span.StartsWith("$limit/"u8);

    /// <summary>The hash is a strong one, so that no tenant can choose a name that shares another's gate.</summary>
    public static ulong GateOf(string destination, string key) =>
        BinaryPrimitives.ReadUInt64BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes($"{destination}\0{key}")));

    /// <summary>A gate is placed and moved as an entity with this key would be.</summary>
    public static ByteString GateKeyOf(Ticket ticket) => ByteString.CopyFromUtf8($"$limit/{ticket.Gate:x16}");

    public static ByteString CallerOf(Ticket ticket) => ByteString.CopyFrom(EntityKeys.EntityOf(ticket.Lane.Span));

    public static EntityRequest CommandOf(OwedItem item) => CommandOf(GateMessage.Parser.ParseFrom(item.Call.Message.Json));

    public static EntityRequest CommandOf(GateMessage message) => new() { Key = ReceiverOf(message), GateMessage = message };

    public static void Send(EntityTables tables, in ApplyContext context, GateMessageKind kind, Ticket ticket)
    {
        ByteString sender = kind == GateMessageKind.Grant ? GateKeyOf(ticket) : CallerOf(ticket);
        var message = new Message { Name = "$place", Json = new GateMessage { Kind = kind, Ticket = ticket }.ToByteString() };
        tables.GateMessagesSent++;
        tables.Lanes.Add(context, sender.Span, new OwedItem
        {
            Id = EffectIds.OfClock(tables.Clock, sender.ToStringUtf8()),
            Queue = OwedQueues.Messages,
            Call = new EntityCall { Key = GateKeyOf(ticket), Message = message },
            Since = context.Time.UnixMilliseconds,
            IsUnordered = true,
        });
    }

    /// <returns><see cref="Verdict.Unspecified"/> if the message is not for this key.</returns>
    public static Verdict Apply(EntityTables tables, in ApplyContext context, ByteString key, GateMessage message)
    {
        if (key != ReceiverOf(message))
        {
            return Verdict.Unspecified;
        }

        tables.NoteEpoch(context);
        if (message.Kind == GateMessageKind.Grant)
        {
            Places.Admit(tables, context, message.Ticket);
        }
        else
        {
            GatesFeature.Apply(tables, context, message);
        }

        tables.Save();
        return Verdict.Done;
    }

    /// <param name="key">Of the ticket's gate, or of its caller.</param>
    public static TicketStatus StatusOf(EntityTables tables, ByteString key, Ticket ticket) =>
        key == GateKeyOf(ticket) ? GatesFeature.StatusOf(tables, ticket) : Places.StatusOf(tables, ticket);

    private static ByteString ReceiverOf(GateMessage message) =>
        message.Kind == GateMessageKind.Grant ? CallerOf(message.Ticket) : GateKeyOf(message.Ticket);
}
