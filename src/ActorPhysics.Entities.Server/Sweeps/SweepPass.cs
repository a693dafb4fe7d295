using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Crashes;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Types;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Capacity;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Server.Sweeps;

/// <summary>
/// Rewrites one shard's states of one type and stamp, a page at a time. Each is an ordinary commit under the version check, so a call that comes
/// between wins. What fails is left to the next pass. Used on the loop.
/// </summary>
/// <param name="states">How many there were when the pass was planned.</param>
internal sealed partial class SweepPass(StateSweep sweep, GroupId group, EntityType type, ByteString stamp, long states) : ITimerTarget, ILoopWork
{
    private const int PageRows = 128;

    private static readonly TimeSpan PagePause = TimeSpan.FromMilliseconds(5);

    private readonly List<(EntityRow Row, ByteString State)> _page = [];
    private ByteString _after = ByteString.Empty;
    private MonotonicTime? _pageBegan;
    private int _openCommits;
    private int _refused;
    private long _rewritten;
    private long _unreadable;
    private string? _firstProblem;

    public GroupId Group => group;
    public EntityType Type => type;
    public ByteString Stamp => stamp;

    private EntityRuntime Runtime => sweep.Runtime;

    /// <summary>As under a quota, when the next page would fare no better.</summary>
    private bool WasPageRefused => _refused > 0 && _refused == _page.Count;

    public void Schedule()
    {
        MonotonicTime now = Runtime.Loop.Now;
        TimeSpan rest = sweep.Node.ClientPressure.At(now).RestAfterRewrite(now - (_pageBegan ?? now));
        Runtime.Loop.SetTimer(now + PagePause + rest, this, tag: 0);
    }

    /// <summary>The nodes are asked before each page, so that the pass stops when a deployment is rolled back.</summary>
    public void TimerFired(TimerHandle timer, ulong tag) => sweep.CheckNodes(type, ReadPage);

    /// <summary>Commits the page that <see cref="Convert"/> has prepared.</summary>
    public void RunOnLoop()
    {
        _openCommits = _page.Count;
        foreach ((EntityRow row, ByteString state) in _page)
        {
            Commit commit = type.NewCommit(row.Version);
            commit.Version = Runtime.NewVersion();
            commit.Outcomes.Add(new Outcome { State = state, IsRewrite = true });
            Runtime.TellShard(group, CommandKind.User, EntityRequests.Encode(new EntityRequest { Key = row.Key, Commit = commit }), OnCommitted);
        }

        if (_page.Count == 0)
        {
            Schedule();
        }
    }

    private void ReadPage(bool haveAllNodesThisBuild)
    {
        var scan = new Scan { Prefix = type.Prefix, After = _after, Limit = PageRows, Index = StateStamp.IndexName, Value = stamp };
        if (!haveAllNodesThisBuild || sweep.Node.IsStopping || WasPageRefused)
        {
            End(hasSeenAll: false);
            return;
        }

        _pageBegan = Runtime.Loop.Now;
        Runtime.ReadShard(group, tables => EntityQueries.Scan(tables, scan), OnPage);
    }

    private void OnPage(ScanPage? page)
    {
        if (page?.Rows is not [.., var last])
        {
            End(hasSeenAll: page is { IsIndexIncomplete: false });
            return;
        }

        _after = last.Key;
        _page.Clear();
        _refused = 0;
        Runtime.RunHandlers(() => Convert(page.Rows));
    }

    /// <summary>Runs the user's code, off the loop.</summary>
    private void Convert(IEnumerable<EntityRow> rows)
    {
        foreach (EntityRow row in rows)
        {
            try
            {
                ByteString Rewrite() => type.Rewrite(type.IdOf(row.Key), row.State, mayKeepNested: true);
                _page.Add((row, Runtime.Crashes.Run(Work.MigrationOf(row.Key), Rewrite)));
            }
            catch (Exception fault)
            {
                _unreadable++;
                _firstProblem ??= fault.Message;
            }
        }

        Runtime.Loop.Post(this);
    }

    private void OnCommitted(PeerAnswer answer)
    {
        _rewritten += answer.IsDone && answer.Result.Span is [(byte)Verdict.Done] ? 1 : 0;
        _refused += answer.IsDone ? 0 : 1;
        if (--_openCommits == 0)
        {
            Schedule();
        }
    }

    private void End(bool hasSeenAll)
    {
        if (_rewritten > 0)
        {
            Rewritten(sweep.Node.Logger, _rewritten, states, type.Name, group);
        }

        if (_firstProblem is not null && hasSeenAll)
        {
            Unreadable(sweep.Node.Logger, _unreadable, type.Name, group, _firstProblem);
        }

        sweep.OnEnded(this, hasSeenAll ? _unreadable : 0);
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "Rewrote {Rewritten} of {States} older states of {Type} in {Group}")]
    private static partial void Rewritten(ILogger logger, long rewritten, long states, string type, GroupId group);

    [LoggerMessage(Level = LogLevel.Warning, Message = "{States} states of {Type} in {Group} cannot be rewritten and stay as they are. {Problem}")]
    private static partial void Unreadable(ILogger logger, long states, string type, GroupId group, string problem);
}
