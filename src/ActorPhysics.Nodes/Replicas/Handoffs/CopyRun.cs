using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.StateMachines.Copying;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Wire.Requests;
using Protos = ActorPhysics.Wire.Protos;

namespace ActorPhysics.Nodes.Replicas.Handoffs;

/// <summary>
/// Copies the rows of a range page by page, and then follows their changes until the giver has handed the range out. The taker's state says how far
/// the copy has come, so another run goes on from there.
/// </summary>
internal sealed class CopyRun(HandoffCourier courier, GroupId taker, TakeIn terms) : ITimerTarget
{
    private const int PiecesPerPage = 4;

    private static readonly TimeSpan FollowEvery = TimeSpan.FromMilliseconds(50);

    private readonly List<Action> _waiting = [];
    private Protos.CopyPosition _position = new();
    private ImmutableArray<NodeId> _sources = [];
    private TimerHandle? _timer;
    private MonotonicTime _pageBegan;
    private int _source;
    private int _pageBytes = PiecesPerPage * courier.Bounds.PieceBytes;
    private int _failures;
    private long _copiedBytes;

    public HandoffId Handoff => terms.Id;

    /// <summary>It is <see cref="ResponseOutcome.Ok"/> while the copy has caught up.</summary>
    public CourierEnd Progress { get; private set; } = new(ResponseOutcome.Unavailable, "the copy of the rows begins");

    /// <summary>Names the giver's nodes, the likeliest first. The first call starts the run.</summary>
    public void ReadFrom(ImmutableArray<NodeId> sources)
    {
        bool begins = _sources.IsEmpty;
        _source = _sources.SequenceEqual(sources) ? _source : 0;
        _sources = sources;
        if (begins)
        {
            ReadPage();
        }
    }

    /// <summary>The range is frozen, so its clients wait for the rest of the copy.</summary>
    /// <param name="ended">Also called if the run fails.</param>
    public void Finish(Action ended)
    {
        _waiting.Add(ended);
        if (_timer is { } timer)
        {
            courier.Loop.CancelTimer(timer);
            ReadPage();
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag) => ReadPage();

    private void ReadPage()
    {
        _timer = null;
        _pageBegan = courier.Loop.Now;
        bool isKnownFrozen = _waiting.Count > 0;
        var wanted = new Protos.ReadPage { From = _position, PageBytes = _pageBytes };
        new PageRun(courier, taker, terms, _sources[_source % _sources.Length], wanted, run => OnPage(run, isKnownFrozen)).Begin();
    }

    private void OnPage(PageRun run, bool isKnownFrozen)
    {
        if (run.Taken is { Position: { } position } taken)
        {
            _position = position;
            _copiedBytes = taken.CopiedBytes;
        }

        if (run.Failure is not null || (isKnownFrozen && !run.First!.IsFrozen))
        {
            Fail(run.Failure ?? new CourierEnd(ResponseOutcome.Unavailable, "the giver's replica is behind"));
            return;
        }

        Protos.PagePiece page = run.First!;
        bool hasCaughtUp = page is { To.WalkFrom.IsEmpty: true, ChangesLeft: 0 } && page.To.Equals(_position);
        if (hasCaughtUp && page.IsFrozen)
        {
            End();
            return;
        }

        _failures = 0;
        Progress = new CourierEnd(
            hasCaughtUp ? ResponseOutcome.Ok : ResponseOutcome.Unavailable,
            $"the copy comes first, and the old shard still serves ({_copiedBytes} bytes so far)");

        // Pages grow while the changes leave little room for the walk. Only the walk is paced, since a copy must outrun the changes.
        bool isCrowded = page.ChangesLeft > 0 || (!page.BeginsCopy && page.To.Changes - page.From.Changes > page.StepRows);
        _pageBytes = isCrowded
            ? Math.Min(2 * _pageBytes, PageBuilder.MaxPageBytes)
            : Math.Max(_pageBytes / 4 * 3, PiecesPerPage * courier.Bounds.PieceBytes);
        TimeSpan rest = isCrowded || _waiting.Count > 0 ? TimeSpan.Zero : courier.RestAfter(courier.Loop.Now - _pageBegan);
        MonotonicTime next = !page.To.WalkFrom.Equals(page.From.WalkFrom) ? courier.Pay((int)page.Seal.LengthBytes) + rest
            : run.Taken is null && _waiting.Count == 0 ? courier.Loop.Now + FollowEvery
            : courier.Loop.Now;
        _timer = courier.Loop.SetTimer(next, this, tag: 0);
    }

    private void Fail(CourierEnd failure)
    {
        _source++;
        _pageBytes = courier.Bounds.PieceBytes;
        Progress = failure with { Outcome = ResponseOutcome.Unavailable };
        if (failure.Outcome != ResponseOutcome.NotLeader && CourierRetries.PauseAfter(++_failures) is { } pause)
        {
            _timer = courier.Loop.SetTimer(courier.Loop.Now + pause, this, tag: 0);
        }
        else
        {
            End();
        }
    }

    private void End()
    {
        courier.Ended(taker, this);
        _waiting.ForEach(ended => ended());
    }
}
