using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.PutBacks;

/// <summary>Carries the wait for the answers to several questions through an export, with the answers that have come.</summary>
internal static class ExportedGathers
{
    /// <summary>Null if one of the questions is neither answered nor awaited.</summary>
    /// <param name="questions">The awaited ones of one gather.</param>
    public static AwaitedWork? Read(EntityTables tables, ByteString entity, ExportedHeadStarts headStarts, OwedItem[] questions)
    {
        byte[] key = Questions.GatherKeyOf(entity.Span, questions[0].Gather);
        GatherRow gather = tables.Find(key, GatherRow.Parser)!;
        if (gather.Missing != questions.Length)
        {
            return null;
        }

        AwaitedWork whole = ExportedRequests.ToExported(entity, gather.Item);
        whole.Send.HeadStartMs = HeadStart.Combine(headStarts.Of(tables, questions[0]), gather.Doubts);
        Dictionary<uint, OwedItem> open = questions.ToDictionary(static question => question.GatherPlace);
        for (uint place = 0; ; place++)
        {
            if (open.TryGetValue(place, out OwedItem? question))
            {
                whole.Parts.Add(ExportedRequests.ToExported(entity, question));
                whole.Parts[^1].Send.HeadStartMs = headStarts.Of(tables, question);
            }
            else if (tables.Find([.. key, .. SortableNumber.Bytes(place)], Message.Parser) is { } answer)
            {
                whole.Parts.Add(new AwaitedWork { Id = whole.Id, Send = new Send { Entity = entity, Message = answer } });
            }
            else
            {
                return whole;
            }
        }
    }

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
