using System.Runtime.ExceptionServices;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Replicas.Paging;

/// <summary>Evicts a replica's entries when the cache asks for it, and loads those that the log's readers need next. See docs/design/log-cache.md.</summary>
internal sealed class LogPager : ILoopWork
{
    private const int ReadAheadPages = 4;
    private const long NoRequest = -1;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(500);

    private readonly ReplicaActor _replica;
    private readonly IEventLoop _loop;
    private readonly LogCache _cache;
    private readonly LogCache.Share _share;
    private readonly List<LogIndex> _positions = [];
    private readonly List<LogPage> _wanted = [];
    private readonly List<PageLoad> _loads = [];
    private readonly Queue<(RequestToken Request, LogIndex Entry)> _historyReads = new();

    // Written on any thread.
    private long _requestedBytes = NoRequest;

    // The eviction under way: down to this size, but no entries that were appended after the request.
    private (long Bytes, LogIndex Through) _target;

    public LogPager(ReplicaActor replica, IEventLoop loop, LogCache cache, PageReader reader)
    {
        (_replica, _loop, _cache, Reader) = (replica, loop, cache, reader);
        _share = cache.Join(RequestShrink);
    }

    public PageReader Reader { get; }

    private ReplicaEngine Engine => _replica.Engine;

    private HistoryLog Log => Engine.Log;

    private LogPages Pages => Log.Pages!;

    /// <summary>Answers a history request once its entry is loaded.</summary>
    public void AnswerHistory(RequestToken request, LogIndex entry)
    {
        _historyReads.Enqueue((request, entry));
        _replica.Wake();
    }

    /// <summary>Call at the end of each batch.</summary>
    public void Review()
    {
        if (TakeLoaded())
        {
            Engine.Step(new EntriesLoaded(_loop.Now));
            Engine.Dispatch();
        }

        while (_historyReads.TryPeek(out (RequestToken Request, LogIndex Entry) read) && !Log.NeedsLoad(read.Entry))
        {
            Engine.Ports.Replies.Served(
                _historyReads.Dequeue().Request, QueryOutcome.Answered, _replica.EncodeHistory(read.Entry), ConsistencyLevel.None, frontier: default, knownLagEntries: 0, proof: default);
        }

        Evict();
        _cache.Report(_share, Log.CachedBytes);
        if (Pages.EvictedThrough > LogIndex.Zero)
        {
            FindWanted();
            Pages.UnloadExcept(_wanted);
            foreach (LogPage page in _wanted)
            {
                Load(page);
            }
        }
    }

    public void Stop()
    {
        _cache.Leave(_share);
        while (_historyReads.TryDequeue(out (RequestToken Request, LogIndex Entry) read))
        {
            Engine.Ports.Replies.Refused(read.Request, Refusal.Unavailable, default, "the replica has stopped");
        }
    }

    void ILoopWork.RunOnLoop() => _replica.Wake();

    private void RequestShrink(long bytes)
    {
        if (Interlocked.Exchange(ref _requestedBytes, bytes) == NoRequest)
        {
            _loop.Post(this);
        }
    }

    private void Evict()
    {
        if (Volatile.Read(ref _requestedBytes) != NoRequest)
        {
            _target = (Interlocked.Exchange(ref _requestedBytes, NoRequest), Log.End);
        }

        while (_target != default && Log.CachedBytes > _target.Bytes && Pages.OldestCached.First <= _target.Through)
        {
            if (Pages.OldestCached.LastRecord > Engine.Stepper.DurableRecord)
            {
                return;
            }

            Log.EvictPage();
        }

        _target = default;
    }

    private void FindWanted()
    {
        _positions.Clear();
        _wanted.Clear();
        Engine.Stepper.AddReadPositions(_positions);
        if (_historyReads.TryPeek(out (RequestToken Request, LogIndex Entry) read))
        {
            _positions.Add(read.Entry);
        }

        foreach (LogIndex position in _positions)
        {
            LogIndex next = position;
            for (int ahead = 0; ahead < ReadAheadPages && Pages.EvictedAt(next) is { } page; ahead++)
            {
                _wanted.Add(page);
                next = page.Last.Next;
            }
        }
    }

    private void Load(LogPage page)
    {
        if (!Pages.IsLoaded(page) && !_loads.Exists(load => load.Page == page))
        {
            _loads.Add(new PageLoad(this, page));
            _cache.Reader.Start(_loads[^1], _loop);
        }
    }

    private bool TakeLoaded()
    {
        bool isAnyDone = false;
        while (_loads.Find(static load => load.IsDone) is { } load)
        {
            isAnyDone = true;
            _loads.Remove(load);

            // A page that was cut meanwhile may have lost its records. If it is still wanted, it is read again.
            if (Pages.EvictedAt(load.Page.Last) != load.Page || load.Fault is JournalUnavailableException)
            {
                continue;
            }

            if (load.Fault is { } fault)
            {
                ExceptionDispatchInfo.Throw(fault);
            }

            Invariant.Require(Array.TrueForAll(load.Entries, IsOfLog), InvariantNames.LogMatching, load.Page, static page => $"the journal holds another branch in {page}");
            Pages.Load(load.Page, load.Entries);
        }

        return isAnyDone;
    }

    private bool IsOfLog(LogEntry entry) => Log.Runs.Contains(entry.Position);

    private sealed class PageLoad(LogPager pager, LogPage page) : IBackgroundJob, ITimerTarget
    {
        public LogPage Page => page;

        public LogEntry[] Entries { get; private set; } = [];

        public Exception? Fault { get; private set; }

        public bool IsDone { get; private set; }

        public void Run() => Entries = pager.Reader.Read(page);

        public void Failed(Exception fault) => Fault = fault;

        public void RunOnLoop()
        {
            if (Fault is JournalUnavailableException)
            {
                pager._loop.SetTimer(pager._loop.Now + RetryDelay, this, tag: 0);
            }
            else
            {
                Finish();
            }
        }

        public void TimerFired(TimerHandle timer, ulong tag) => Finish();

        private void Finish()
        {
            IsDone = true;
            pager._replica.Wake();
        }
    }
}
