using ActorPhysics.Entities.Formats;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;

namespace ActorPhysics.Http.Dashboard.Application;

/// <summary>Reads one page of a process's children, each with its step.</summary>
internal sealed class ChildReader(EntityShards shards)
{
    private const int PageRows = 50;

    /// <param name="from">
    /// Where a page of all children begins, in the order of their starts. It is empty for the first page. Null asks
    /// for the children in the details, of which those that the step waits for come first.
    /// </param>
    /// <exception cref="ViewRefusedException">The parent's shard does not answer.</exception>
    public async Task<ChildrenView> ReadAsync(ByteString parent, EntityDetails details, string? from)
    {
        CollectionRow? map = details.Row.Collections.FirstOrDefault(each => each.Name == StepItems.Children);
        if (from is null || map is null)
        {
            ChildRow[] first = await DescribeAsync(details.Children).ConfigureAwait(false);
            return new ChildrenView(first, details.HasMoreChildren, Next: null);
        }

        var read = new ReadItems { Collection = map.Id, From = ByteString.CopyFromUtf8(from), Limit = PageRows + 1 };
        if (read.From.Length > EntityRequests.MaxNameBytes)
        {
            throw new ViewRefusedException(StatusCodes.Status400BadRequest, "from is no position among the children");
        }

        PeerAnswer answer = await shards.ReadAsync(new() { Key = parent, Items = read }).ConfigureAwait(false);
        IList<Item> links = EntityShards.Parse(ItemPage.Parser, answer).Items;
        IEnumerable<ByteString> keys = links.Take(PageRows)
            .Select(link => StepItems.TryDecode(link.Value, Send.Parser)?.Entity)
            .OfType<ByteString>();
        string? next = links.Count > PageRows ? links[PageRows].Key.ToStringUtf8() : null;
        return new ChildrenView(await DescribeAsync(keys).ConfigureAwait(false), HasMore: next is not null, next);
    }

    private Task<ChildRow[]> DescribeAsync(IEnumerable<ByteString> keys) => Task.WhenAll(keys.Select(DescribeAsync));

    /// <summary>A child is in a shard of its own, whose silence must not hide the parent.</summary>
    private async Task<ChildRow> DescribeAsync(ByteString key)
    {
        EntityName name = StoredText.NameOf(key.Span);
        PeerAnswer answer = await shards.ReadAsync(new() { Key = key, Load = true }).ConfigureAwait(false);
        if (!answer.IsDone)
        {
            return new ChildRow(name, Step: null, "its shard does not answer");
        }

        EntityRow row = EntityRow.Parser.ParseFrom(answer.Result.Span);
        string? absence = row.Version == 0 ? "not started, or deleted" : null;
        return new ChildRow(name, ProcessMembers.ViewOf(row.State), absence);
    }
}
