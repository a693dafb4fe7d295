using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Collections;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Formats;

/// <summary>Reads a process's parent and children from its <see cref="StepItems"/>.</summary>
internal static class StepLinks
{
    private const int MaxShownChildren = 50;

    /// <summary>Adds the parent and some children. Those for which the step waits come first.</summary>
    public static EntityDetails WithLinks(this EntityDetails details, EntityTables tables, ByteString entity)
    {
        StepWorkRow process = ReadProcess(tables, entity);
        ByteString[] children =
        [
            .. process.FanOuts.Where(static each => each.HasChildType)
            .SelectMany(each => each.Running.Select(item => StepItems.KeyOfChild(each, item)))
                .Union(Read(tables, entity, StepItems.Children, "", MaxShownChildren + 1, Send.Parser).Select(static link => link.Entity)),
        ];
        details.Parent = ByteString.CopyFromUtf8(process.Parent?.Key ?? "");
        details.Children.Add(children.Take(MaxShownChildren));
        details.HasMoreChildren = children.Length > MaxShownChildren;
        return details;
    }

    public static bool HasWonFanOut(EntityTables tables, ByteString entity) =>
        ReadProcess(tables, entity).FanOuts.Any(static each => each.Phase == FanOutPhase.Won);

    private static StepWorkRow ReadProcess(EntityTables tables, ByteString entity) =>
        Read(tables, entity, StepItems.Main, StepItems.ProcessKey, limit: 0, StepWorkRow.Parser).FirstOrDefault() ?? new StepWorkRow();

    private static IEnumerable<T> Read<T>(EntityTables tables, ByteString entity, string map, string from, int limit, MessageParser<T> parser)
        where T : class, IMessage<T> => tables.Rows.ReadHead(entity.Span).Collections
        .Where(each => each.Name == map)
        .Select(each => new ReadItems { Collection = each.Id, From = ByteString.CopyFromUtf8(from), Limit = limit })
        .SelectMany(read => ItemRows.Read(tables, entity.Span, read).Items)
        .Select(item => StepItems.TryDecode(item.Value, parser))
        .OfType<T>();
}
