using ActorPhysics.Client;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Cli.Entities;

/// <summary>Sends the items and timers of one entity that do not fit into the commit of its state. See docs/design/repair.md.</summary>
internal sealed class PagedPutBack(EntityCaller caller, ByteString key, PutBack contents)
{
    private const int PageRows = 1000;
    private const int PageBytes = 128 * 1024;

    private uint _pages;

    /// <summary>What goes with the state.</summary>
    public PutBack Head { get; } = new()
    {
        Token = caller.Runtime.NextId() | 1,
        ReplacesCollections = contents.ReplacesCollections,
        ReplacesTimers = contents.ReplacesTimers,
    };

    /// <summary>Puts into the <see cref="Head"/> what fits. Returns false if the items need <see cref="StageAsync"/>.</summary>
    public bool TryFillHead()
    {
        if (contents.Timers.Count <= PageRows && contents.Timers.Sum(timer => timer.CalculateSize()) <= PageBytes)
        {
            Head.Timers.Add(contents.Timers);
        }

        bool fits = contents.Collections.Sum(each => each.Items.Count) <= PageRows
            && contents.Collections.Sum(each => each.CalculateSize()) <= PageBytes;
        Head.Collections.Add(fits ? contents.Collections : []);
        return fits;
    }

    public async Task StageAsync(CancellationToken cancellation)
    {
        foreach (CollectionEdits collection in contents.Collections)
        {
            foreach (List<Item> items in PagesOf(collection.Items))
            {
                Head.IsStaged = true;
                var edits = new CollectionEdits { Name = collection.Name, IsList = collection.IsList, Items = { items } };
                await SendAsync(new PutBackPage { Token = Head.Token, Number = ++_pages, Items = edits }, cancellation);
            }
        }
    }

    /// <summary>Call once the state is committed.</summary>
    public async Task FinishAsync(CancellationToken cancellation)
    {
        foreach (List<TimerRow> timers in PagesOf(contents.Timers.Skip(Head.Timers.Count)))
        {
            await SendAsync(new PutBackPage { Token = Head.Token, Number = ++_pages, Timers = { timers } }, cancellation);
        }
    }

    /// <summary>Drops the staged items, by beginning a put-back that has none.</summary>
    public Task AbandonAsync(CancellationToken cancellation) =>
        Head.IsStaged ? SendAsync(new PutBackPage { Token = caller.Runtime.NextId() | 1, Number = 1 }, cancellation) : Task.CompletedTask;

    private static IEnumerable<List<T>> PagesOf<T>(IEnumerable<T> rows)
        where T : IMessage
    {
        List<T> page = [];
        int bytes = 0;
        foreach (T row in rows)
        {
            page.Add(row);
            bytes += row.CalculateSize();
            if (page.Count == PageRows || bytes >= PageBytes)
            {
                yield return page;
                page = [];
                bytes = 0;
            }
        }

        if (page.Count > 0)
        {
            yield return page;
        }
    }

    private async Task SendAsync(PutBackPage page, CancellationToken cancellation)
    {
        var command = new EntityRequest { Key = key, PutBackPage = page };
        Reply<ReadOnlyMemory<byte>> verdict = await caller.AskShardAsync(command, caller.Client.Options.RequestTimeout, cancellation);
        if (verdict.Result.Span is not [(byte)Verdict.Done])
        {
            throw new RefusedException(Names.PutBackOvertaken);
        }
    }
}
