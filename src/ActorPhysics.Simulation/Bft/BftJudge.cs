using System.Globalization;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Bft;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Simulation.Storage;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.Bft;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Simulation.Bft;

/// <summary>Holds the honest members to the safety argument. It counts votes from their disks, and trusts none of the product's checks.</summary>
/// <param name="faulty">These members are taken to have signed everything.</param>
internal sealed class BftJudge(BftGroup founding, BftSite[] sites, int faulty, EventQueue events, Action<Symptom, string> report)
{
    public const string Invariant = "ByzantineGroup";
    public const string Key = "n";
    private const int MaxSlots = 32;

    private readonly Monitors.QuorumArithmetic _quorums = new(founding.Quorums);
    private readonly List<(Digest Block, long Counter)> _trunk = [];
    private readonly Dictionary<Statement, MemberSet> _durable = [];
    private readonly Dictionary<(NodeId Member, Statement Place), Digest> _votes = [];
    private readonly Dictionary<ulong, Statement> _committable = [];
    private readonly SimulatedClock _clock = new(events, TimeSpan.Zero, partsPerMillion: 0);
    private TraceHash _hash;
    private string? _voteAfterLoss;

    public static byte[] Query { get; } = KvQueries.Get(Key);

    /// <summary>Every request that a client has signed.</summary>
    public Dictionary<Digest, BftCall> Calls { get; } = [];

    /// <summary>With the committed key changes.</summary>
    public BftGroup Group { get; private set; } = founding;

    public long Counter { get; private set; }

    public int Committed => _trunk.Count;

    public int Messages { get; private set; }

    public ulong Hash => _hash.Value;

    /// <summary>The true time.</summary>
    public LogTime WallTime => _clock.WallTime;

    public static long CounterIn(ReadOnlySpan<byte> result) =>
        KvResult.Read(result)?.Value is { } value && long.TryParse(value.Span, CultureInfo.InvariantCulture, out long counter) ? counter : 0;

    public static long CounterOf(ReplicatedState state)
    {
        using var answer = new PooledBuffer();
        state.Query(Query, scope: null, answer);
        return CounterIn(answer.WrittenSpan);
    }

    public void Report(Symptom symptom, string detail) => report(symptom, detail);

    public string Describe() => string.Join("; ", sites.Select(site => site.Driver?.Replica.State is { } state
        ? $"{site.Node} is in view {state.View} and has committed {state.Committed}"
        : $"{site.Node} does not run"));

    /// <summary>A vote after a loss is reported last, so that the run shows the fork that it leads to.</summary>
    public void Conclude()
    {
        if (_voteAfterLoss is not null)
        {
            Report(Symptom.PromiseForgotten, _voteAfterLoss);
        }
    }

    public void ReadDisk(BftSite site)
    {
        if (site.IsFaulty || site.Scanned == site.Disk.Durable)
        {
            return;
        }

        // A record with a flipped bit may decode as a vote that was never cast.
        foreach (StoredRecord stored in site.Disk.Records.Where(record => record.Sequence > site.Scanned && record.Sequence <= site.Disk.Durable && record.IsSoundAt(record.Sequence)))
        {
            switch (BftCodec.DecodeRecord(stored.Payload.Span))
            {
                case BftRecord.Prepared prepared:
                    Voted(site, prepared.Vote.Statement);
                    break;
                case BftRecord.Locked locked:
                    Voted(site, locked.Certificate.Statement with { Kind = StatementKind.Commit });
                    CheckSignatures(site, locked.Certificate);
                    break;
                case BftRecord.ViewEntered entered:
                    site.DurableView = Math.Max(site.DurableView, entered.View);
                    break;
                case BftRecord.ViewStarted started:
                    CheckStart(site, started.Start);
                    break;
                case BftRecord.Equivocated { Proof.First.Author: var accused } when sites[accused.Value - 1] is { IsFaulty: false, HasForgotten: false, FormerKey: null }:
                    Report(Symptom.TwoVotesInOneEpoch, $"{site.Node} accuses the honest {accused}");
                    break;
                default:
                    break;
            }
        }

        site.Scanned = site.Disk.Durable;
    }

    public void Sent(BftSite site, BftMessage message, int bytes)
    {
        Messages++;
        _hash.Add(events.Now.Microseconds + bytes);
        BftVote? own = site.IsFaulty ? null : message switch
        {
            BftMessage.Proposal proposal => proposal.Vote,
            BftMessage.ViewChange change => change.Report.Vote,
            BftMessage.Votes votes => Array.Find(votes.Items, vote => vote.Author == site.Node),
            _ => null,
        };
        bool isDurable = own?.Statement.Kind switch
        {
            StatementKind.Prepare or StatementKind.Commit => _durable.GetValueOrDefault(own.Statement).Contains(site.Index),
            StatementKind.ViewChange => site.DurableView >= own.Statement.View,
            _ => true,
        };
        if (!isDurable)
        {
            Report(Symptom.PromiseNotDurable, $"{site.Node} sent {own!.Statement} before it was durable");
        }
    }

    public void Applied(BftSite site, CommittedBlock entry, ReplicatedState state)
    {
        if (site.Liar is not null)
        {
            return;
        }

        CheckSignatures(site, entry.Certificate);
        Block block = entry.Block;
        if (block.Index == (ulong)_trunk.Count + 1)
        {
            Extend(block);
            Group = Group.With(entry);
        }

        (Digest decided, long counter) = _trunk.ElementAtOrDefault((int)block.Index - 1);
        if (!HasQuorum(new Statement(StatementKind.Commit, entry.Certificate.Statement.View, block.Index, block.Digest)))
        {
            Report(Symptom.UnprovenCommit, $"{site.Node} applied block {block.Index}, which no quorum has locked");
        }
        else if (decided != block.Digest)
        {
            Report(Symptom.TrunkRewritten, $"{site.Node} committed block {block.Digest} at index {block.Index}, where another honest member committed {decided}");
        }
        else if (CounterOf(state) != counter)
        {
            Report(Symptom.StatesDiverged, $"the counter of {site.Node} is {CounterOf(state)} at index {block.Index}, and the log gives {counter}");
        }
    }

    public void Believed(BftCall call, long value)
    {
        if (call.IsIncrement ? value != call.Expected : value < call.Floor || value > Counter)
        {
            Report(Symptom.WrongResult, $"client {call.Client} believed {value}, and the log gives {(call.IsIncrement ? $"{call.Expected}" : $"{call.Floor} to {Counter}")}");
        }
    }

    public void CheckBounds(BftSite site, BftDriver driver)
    {
        if ((driver.Replica.Agreement.SlotCount > MaxSlots ? "it keeps votes for too many indexes" : driver.Boundaries.LatticeViolation()) is { } violation)
        {
            Report(Symptom.LatticeBroken, $"{site.Node}: {violation}");
        }

        if (site is { IsFaulty: false, HasForgotten: false } && driver.Replica.State.Standing.Loss is [_, ..] loss)
        {
            Report(Symptom.PromiseForgotten, $"{site.Node} has all its storage, and {loss}");
        }
    }

    private bool HasQuorum(Statement statement) =>
        _quorums.IsCommitQuorum(sites.Where(site => site.IsFaulty).Aggregate(_durable.GetValueOrDefault(statement), (set, site) => set.With((int)site.Node.Value - 1)));

    /// <summary>A forged vote spoils a certificate even if a quorum has truly voted, because no other member will accept it.</summary>
    private void CheckSignatures(BftSite site, QuorumCertificate certificate)
    {
        if (Array.Find(certificate.Votes, vote => !IsSignedByAuthor(vote)) is { } forged)
        {
            Report(Symptom.UnprovenCommit, $"{site.Node} counted a vote that {forged.Author} has not signed: {forged.Statement}");
        }
    }

    private bool IsSignedByAuthor(BftVote vote) => sites
        .Where(site => site.Node == vote.Author)
        .SelectMany(site => site.Keys)
        .Any(key => Group.Sign(vote.Statement, vote.Author, SimulatedKeys.SignerOf(key)).Signature.Span.SequenceEqual(vote.Signature.Span));

    /// <summary>A view inherits the reported lock with the highest index, and of those the one from the latest view.</summary>
    private void CheckStart(BftSite site, BftMessage.NewView start)
    {
        Statement floor = start.Floor;
        if (Array.Find(start.Reports, each => each.Lock.Index > floor.Index || (each.Lock.Index == floor.Index && each.Lock.View > floor.View)) is { } higher)
        {
            Report(Symptom.LeaderWithoutTrunk, $"{site.Node} started view {start.View} from {floor}, although {higher.Vote.Author} reported {higher.Lock}");
        }
    }

    private void Voted(BftSite site, Statement vote)
    {
        if (_durable.GetValueOrDefault(vote).Contains(site.Index))
        {
            return;
        }

        _durable[vote] = _durable.GetValueOrDefault(vote).With(site.Index);
        if (site.HasForgotten)
        {
            _voteAfterLoss ??= $"{site.Node} voted with the key whose promises it had lost: {vote}";
        }
        else if (!_votes.TryAdd((site.Node, vote with { Digest = default }), vote.Digest))
        {
            Report(Symptom.TwoVotesInOneEpoch, $"{site.Node} voted for a second block: {vote}");
        }
        else if (vote.View < site.DurableView)
        {
            Report(Symptom.PromiseForgotten, $"{site.Node} voted in a view that it had left: {vote}");
        }
        else if (vote.Kind == StatementKind.Commit && !HasQuorum(vote with { Kind = StatementKind.Prepare }))
        {
            Report(Symptom.UnprovenCommit, $"{site.Node} locked a block that no quorum has prepared: {vote}");
        }
        else if (_committable.TryGetValue(vote.Index, out Statement locked) && locked.View < vote.View && locked.Digest != vote.Digest)
        {
            Report(Symptom.LeaderWithoutTrunk, $"{site.Node} voted for {vote}, although a quorum had locked {locked}");
        }

        // With too many faulty members the run goes on until real harm shows.
        if (vote.Kind == StatementKind.Commit && faulty <= Group.Faults && HasQuorum(vote))
        {
            _committable.TryAdd(vote.Index, vote);
        }
    }

    private void Extend(Block block)
    {
        if (block.Time.MillisecondsSince(WallTime) > BftOptions.MaxClockSkewMs + BftRun.ClockSpread.TotalMilliseconds)
        {
            Report(Symptom.WrongResult, $"block {block.Index} gave the machine a time far in the future");
        }

        foreach (SignedRequest request in block.Requests)
        {
            if (!Calls.TryGetValue(request.Digest, out BftCall? call))
            {
                Report(Symptom.UnprovenCommit, $"block {block.Index} holds a request that no client has made in this run");
            }
            else if (call.IsIncrement)
            {
                call.Expected ??= ++Counter;
            }
        }

        _trunk.Add((block.Digest, Counter));
        _hash.Add((ulong)block.Digest.Low);
    }
}
