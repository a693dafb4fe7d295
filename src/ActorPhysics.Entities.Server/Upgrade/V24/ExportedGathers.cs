using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Machines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>Carries the wait for the answers to several questions through an export, with the answers that have come.</summary>
internal static class ExportedGathers
{
    /// <param name="answers">Is queued once it has all answers.</param>
    public static void PutBack(in EntityWrite write, OwedItem answers, IList<AwaitedWork> parts)
    {
        ulong number = write.Tables.Tick(write.Context.Time);
        byte[] key = Questions.GatherKeyOf(write.Entity, number);
        KeyDoubt doubt = HeadStart.DoubtOf(answers.HeadStartMs);
        var gather = new GatherRow
        {
            Item = answers,
            Missing = (uint)parts.Count(static part => part.Send.WantsAnswer),
            ReplyBytes = parts.Sum(static part => (long)(part.Send.Message.Answer?.Body.Length ?? 0)),
            Doubts = doubt == KeyDoubt.None ? 0 : HeadStart.InDoubt(doubt, HeadStart.LengthOf(answers.HeadStartMs)),
        };
        write.Tables.Put(key, gather);
        for (int place = 0; place < parts.Count; place++)
        {
            if (!parts[place].Send.WantsAnswer)
            {
                write.Tables.Put([.. key, .. SortableNumber.Bytes(place)], parts[place].Send.Message);
                continue;
            }

            OwedItem question = ExportedRequests.ItemOf(write, parts[place]);
            question.Gather = number;
            question.GatherPlace = (uint)place;
            UndoneMessages.Supersede(write.Tables, write.Entity, question);
            write.Tables.Lanes.Add(write.Context, write.Entity, question);
        }
    }
}
