using ActorPhysics.Entities.Queries;
using ActorPhysics.Entities.Types;
using ActorPhysics.Machines.Runtime;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Server.Sweeps;

/// <summary>
/// Reports the duplicates in a unique index that is new or whose members were migrated. No call has taken such values, so none was refused.
/// Used on the loop.
/// </summary>
internal sealed partial class DuplicateCheck(StateSweep sweep, EntityType type, OrderedIndex index) : ITimerTarget
{
    private static readonly TimeSpan PagePause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(30);

    private readonly DuplicateSearch _search = new(sweep.Runtime.Caller, type, index);
    private Task? _page;

    public void Start() => WakeAfter(PagePause);

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        if (sweep.Node.IsStopping)
        {
            return;
        }

        if (_page is { IsCompleted: false })
        {
            WakeAfter(PagePause);
        }
        else if (_page?.Exception?.InnerException is { } fault)
        {
            _page = null;
            sweep.Node.Failures.Report($"The search for duplicates of {type.Name}", fault.GetType().Name, $"It goes on. {fault.Message}", fault);
            WakeAfter(RetryPause);
        }
        else if (!_search.HasEnded)
        {
            _page = _search.ReadPageAsync();
            WakeAfter(PagePause);
        }
        else if (_search.Count > 0)
        {
            string pairs = string.Join(", ", _search.Examples.Select(pair => $"'{pair.Id}' and '{pair.OtherId}'"));
            Found(sweep.Node.Logger, _search.Count, type.Name, index, pairs);
        }
    }

    private void WakeAfter(TimeSpan time) => sweep.Node.Loop.SetTimer(sweep.Node.Loop.Now + time, this, tag: 0);

    [LoggerMessage(
        Level = LogLevel.Error,
        Message = "{Count} states of {Type} repeat another one's unique {Members}, since the index is new or a migration has made the values equal. "
            + "Change one of each pair. The first are {Pairs}")]
    private static partial void Found(ILogger logger, long count, string type, OrderedIndex members, string pairs);
}
