using ActorPhysics.Client;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Import;

/// <summary>Sends the items and timers of one entity that do not fit into the commit of its state. See docs/design/repair.md.</summary>
internal sealed class PagedPutBack(EntityCaller caller, ByteString key, PutBack contents)
{
    private const int PageRows = 1000;
    private const int PageBytes = 128 * 1024;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    private uint _pages;
    private bool _hasStagedTimers;

    /// <summary>What goes with the state.</summary>
    public PutBack Head { get; } = new(HeadOf(contents)) { Token = caller.Runtime.NextId() | 1 };

    private TimeSpan Timeout => caller.Client.Options.RequestTimeout;

    private bool HasAllTimersInHead => Head.Timers.Count == contents.Timers.Count;

    /// <summary>The part of the contents that never travels in pages.</summary>
    public static PutBack HeadOf(PutBack contents)
    {
        var head = new PutBack
        {
            ReplacesCollections = contents.ReplacesCollections,
            ReplacesTimers = contents.ReplacesTimers,
            Timers = { contents.ReplacesTimers ? [] : contents.Timers },
            Awaited = { contents.Awaited },
            Sent = { contents.Sent },
        };
        if (contents.HasIsOfThisCluster)
        {
            head.IsOfThisCluster = contents.IsOfThisCluster;
        }

        return head;
    }

    /// <summary>Puts into the <see cref="Head"/> what fits. Returns false if the rest needs <see cref="StageAsync"/>.</summary>
    public bool TryFillHead()
    {
        if (!HasAllTimersInHead && contents.Timers.Count <= PageRows && contents.Timers.Sum(timer => timer.CalculateSize()) <= PageBytes)
        {
            Head.Timers.Add(contents.Timers);
        }

        bool fits = contents.Collections.Sum(each => each.Items.Count) <= PageRows
            && contents.Collections.Sum(each => each.CalculateSize()) <= PageBytes;
        Head.Collections.Add(fits ? contents.Collections : []);
        return fits && HasAllTimersInHead;
    }

    public async Task StageAsync(CancellationToken cancellation)
    {
        _hasStagedTimers = !HasAllTimersInHead;
        List<TimerRow> staged = _hasStagedTimers ? [.. contents.Timers] : [];
        if (staged.Find(timer => timer.Name == StepRunner.DelayTimer) is { } delay)
        {
            // The node judges the delay of a process together with its state.
            staged.Remove(delay);
            Head.Timers.Add(delay);
        }

        foreach (List<TimerRow> timers in PagesOf(staged))
        {
            Head.IsStaged = true;
            await SendAsync(new PutBackPage { Token = Head.Token, Number = ++_pages, StagedTimers = { timers } }, cancellation)
                .ConfigureAwait(false);
        }

        foreach (CollectionEdits collection in contents.Collections.Skip(Head.Collections.Count))
        {
            foreach (List<Item> items in PagesOf(collection.Items))
            {
                Head.IsStaged = true;
                var edits = new CollectionEdits { Name = collection.Name, IsList = collection.IsList, Items = { items } };
                await SendAsync(new PutBackPage { Token = Head.Token, Number = ++_pages, Items = edits }, cancellation)
                    .ConfigureAwait(false);
            }
        }
    }

    /// <summary>Call once the state is committed.</summary>
    public Task FinishAsync(CancellationToken cancellation) =>
        _hasStagedTimers ? UntilTimersAreSetAsync(cancellation) : Task.CompletedTask;

    /// <summary>Drops the staged items and timers, by beginning a put-back that has none.</summary>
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

    private async Task UntilTimersAreSetAsync(CancellationToken cancellation)
    {
        // Hardly a name follows this one, so the page is small.
        var read = new EntityRequest { Key = key, TimersFrom = "\U0010FFFF" };
        while (TimerPage.Parser.ParseFrom((await caller.AskShardAsync(read, Timeout, cancellation)
            .ConfigureAwait(false)).Result.Span).IsIncomplete)
        {
            await Task.Delay(PollInterval, cancellation).ConfigureAwait(false);
        }
    }

    private async Task SendAsync(PutBackPage page, CancellationToken cancellation)
    {
        var command = new EntityRequest { Key = key, PutBackPage = page };
        Reply<ReadOnlyMemory<byte>> verdict = await caller.AskShardAsync(command, Timeout, cancellation)
            .ConfigureAwait(false);
        if (verdict.Result.Span is not [(byte)Verdict.Done])
        {
            throw new RefusedException(Names.PutBackOvertaken) { Kind = RefusalKind.PutBackOvertaken };
        }
    }
}
