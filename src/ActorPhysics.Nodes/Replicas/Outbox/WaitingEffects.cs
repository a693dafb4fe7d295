using System.Buffers.Binary;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Nodes.Replicas.Outbox;

/// <summary>
/// Lists what a group holds after a rewind, in its outbox or in the store of an <see cref="IOwingMachine"/>.
/// </summary>
internal static class WaitingEffects
{
    private const int PageItems = 1000;
    private const int PageBytes = 256 * 1024;

    /// <summary>Null if the store cannot be read.</summary>
    /// <param name="from">Empty for the first page; null for no items.</param>
    public static WaitingPage? Read(NodeCore node, ReplicaActor replica, ByteString? from)
    {
        var rules = new HoldRules(replica.Outbox.Paused, node.Policies.SentAfterRewind);
        WaitingPage? page = replica is { KeepsState: true, Engine.State.Queues.AreStored: true }
            ? replica.ReadState(state => ((IOwingMachine)state.Machine).ReadWaiting(rules, from))
            : ReadOutbox(replica.Outbox, rules, from);
        if (page is null)
        {
            return null;
        }

        page.IsMoving = replica.Ownership is { Outgoing: not null } or { Incoming: not null };
        OpenRewind? restore = page.Rewinds.FirstOrDefault(static each => each.Id == ReleaseControl.RestoreId);
        if (restore is not null)
        {
            page.Rewinds.Remove(restore);
        }

        if (rules.Paused.Released is { } released)
        {
            page.Rewinds.Insert(0, new OpenRewind
            {
                LostFrom = rules.Paused.LostFrom.UnixMilliseconds,
                LostTo = restore?.LostTo ?? 0,
                Released = { released },
            });
        }

        return page;
    }

    private static WaitingPage ReadOutbox(OutboxState outbox, HoldRules rules, ByteString? from)
    {
        var page = new WaitingPage();
        if (from is null || rules.Paused.Released is null)
        {
            return page;
        }

        ulong first = from.Length == sizeof(ulong) ? BinaryPrimitives.ReadUInt64BigEndian(from.Span) : 0;
        int bytes = 0;
        foreach (OwedEffect owed in outbox.Pending.Values.Where(each => each.Number >= first))
        {
            if (page.Items.Count == PageItems || bytes >= PageBytes)
            {
                byte[] next = new byte[sizeof(ulong)];
                BinaryPrimitives.WriteUInt64BigEndian(next, owed.Number);
                page.Next = ByteString.CopyFrom(next);
                break;
            }

            if (rules.IsHeldByRestore(owed.Effect.Destination))
            {
                page.Items.Add(Describe(owed));
                bytes += page.Items[^1].CalculateSize();
            }
        }

        return page;
    }

    private static WaitingItem Describe(OwedEffect owed) => new()
    {
        Queue = owed.Effect.Destination,
        Owner = owed.Effect.Owner is { } owner ? ByteString.CopyFrom(owner.Bytes) : ByteString.Empty,
        Key = owed.Effect.Id.ToString(),
        Request = UnsafeByteOperations.UnsafeWrap(owed.Effect.Payload),
        Since = owed.Effect.EmittedAt.UnixMilliseconds,
        EffectNumber = owed.Number,
    };
}
