using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.OwedWork;

/// <summary>
/// Takes the data out of the dead letters of erased entities, and removes those that a put-back has undone. Letters are
/// ordered by their ids, so all of that shares one pass.
/// </summary>
internal static class DeadLetterErasures
{
    // These decide replicated state, so they cannot change.
    private const int RowsPerStep = 256;
    private const int BytesPerStep = 1024 * 1024;

    public static void RequirePass(EntityTables tables, int machineVersion)
    {
        if (tables.Catalog.DeadLetterPass is not null)
        {
            tables.ChangeCatalog().DeadLetterPass.Repeats = true;
        }
        else if (tables.Queues.Rows.Any(queue => queue.Dead > 0))
        {
            BeginPass(tables);
            Step(tables, machineVersion);
        }
    }

    /// <summary>Also takes the place of a pass that is under way.</summary>
    public static void BeginPass(EntityTables tables, ulong served = 0) => tables.ChangeCatalog().DeadLetterPass =
        new FeedPass { From = ByteString.CopyFrom((byte)EntityTable.DeadLetters), Through = tables.Clock, Served = served };

    public static void Step(EntityTables tables, int machineVersion)
    {
        if (tables.Catalog.DeadLetterPass is not { } pass)
        {
            return;
        }

        List<(byte[] Key, DeadRow Dead)> page = [];
        StoreCursor row = tables.Store.Scan(pass.From.Span, [(byte)EntityTable.DeadLetters + 1]);
        bool hasMore;
        for (int bytes = 0; (hasMore = row.MoveNext()) && page.Count < RowsPerStep && bytes < BytesPerStep; bytes += row.Value.Length)
        {
            page.Add((row.Key.ToArray(), DeadRow.Parser.ParseFrom(row.Value)));
        }

        tables.ChangeCatalog().DeadLetterPass = hasMore ? new FeedPass(pass) { From = ByteString.CopyFrom(row.Key) } : null;
        if (!hasMore && pass.Repeats)
        {
            BeginPass(tables, served: pass.Through);
        }

        ILookup<bool, (byte[] Key, DeadRow Dead)> isUndone =
            page.ToLookup(each => ReplacementJobs.IsUndone(tables, EntityKeys.EntityOf(each.Key), each.Dead.Item));
        foreach ((byte[] key, _) in isUndone[true])
        {
            DeadLetters.Remove(tables, key);
        }

        foreach ((byte[] key, DeadRow dead) in isUndone[false]
            .Where(each => each.Dead.Item.AfterErasure == 0 && IsOfErased(tables, each.Key, each.Dead)))
        {
            if (dead.Item.Queue is OwedQueues.Timers or OwedQueues.Periods)
            {
                DeadLetters.Remove(tables, key);
            }
            else
            {
                if (!dead.IsAnswered)
                {
                    KeptLetters.KeepByDefault(dead.Item, machineVersion);
                }

                DeadRow erased = Erase(dead);
                tables.Put(key, erased);
                if (KeptLetters.IsOne(erased.Item))
                {
                    tables.Queues.Change(erased.Item.Queue).OfErased++;
                }
            }
        }
    }

    public static bool IsOfErased(EntityTables tables, ReadOnlySpan<byte> key, DeadRow dead) =>
        !HeldCalls.IsLetter(dead) && ErasedWork.MarkOf(tables, EntityKeys.EntityOf(key), dead.Item) != 0;

    /// <summary>What remains of a letter whose entity is erased. One of the <see cref="KeptLetters"/> only gets its mark.</summary>
    public static DeadRow Erase(DeadRow dead) => dead.Item.OutlastsErasure
        ? new DeadRow(dead) { Item = { AfterErasure = Math.Max(dead.Item.AfterErasure, ErasedAnswers.Answered) } }
        : WithoutData(dead);

    /// <summary>The letter itself stays, since it may stand for a refund that somebody must now make by hand.</summary>
    private static DeadRow WithoutData(DeadRow dead)
    {
        var item = new OwedItem(dead.Item)
        {
            LimitKey = "",
            OwnKey = "",
            Call = new EntityCall { Key = dead.Item.Call.Key, Message = new Message { Name = dead.Item.Call.Message.Name } },
            Name = "",
            AfterErasure = ErasedAnswers.Unanswered,
        };
        return new DeadRow(dead) { Item = item, Reason = DeadLetters.Describe(item, "It failed, and its data is erased. It can only be dropped.") };
    }
}
