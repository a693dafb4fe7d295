using System.Buffers;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Bft;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;
using ActorPhysics.Protocol.Bft;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Wire.Bft;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Simulation.Bft;

[Flags]
internal enum Lies
{
    None = 0,
    Twins = 1,
    Equivocation = 2,
    Withholding = 4,
    Replay = 8,
    Forgery = 16,
    FalseSnapshot = 32,
    FalseReply = 64,
    Censorship = 128,
    Garbage = 256,
    Complaints = 512,
}

/// <summary>Makes a member faulty by rewriting what it sends and hears. It signs with that member's key only, and goes on after the healing.</summary>
internal sealed class Liar(BftRun run, BftSite site, Lies lies)
{
    private const ulong TwoMinutesMs = 120_000;

    private readonly ISigner _key = SimulatedKeys.SignerOf(site.Node.Value);
    private readonly NodeId[] _shunned = [.. run.Group.Members.Where(_ => run.Random.OneIn(2))];
    private readonly List<byte[]> _heard = [];
    private readonly List<BftMessage.ViewChange> _changes = [];
    private readonly List<SignedRequest> _requests = [];
    private readonly Dictionary<Statement, BftMessage.Proposal> _proposals = [];
    private readonly Dictionary<ulong, byte[]> _snapshots = [];
    private byte[]? _lastReply;

    private SeededRandom Random => run.Random;

    private BftMemberState State => site.Driver!.Replica.State;

    /// <summary>Whatever its peers show it of its own key.</summary>
    public void KeepVoting()
    {
        if (site.Driver is not null && !State.MayVote)
        {
            State.Replay(State.Standing with { Loss = "" });
            State.IsAdmitted = true;
        }
    }

    public bool Ignores(SignedRequest request)
    {
        bool isCensored = lies.HasFlag(Lies.Censorship) && run.Judge.Calls.GetValueOrDefault(request.Digest)?.Client == 0;
        _requests.AddRange(isCensored ? [] : [request]);
        return isCensored;
    }

    public bool Ignores(byte[] message)
    {
        _heard.Add(message);
        BftMessage? decoded = BftCodec.DecodeMessage(message);
        _changes.AddRange(decoded is BftMessage.ViewChange change ? [change] : []);
        return lies.HasFlag(Lies.Censorship) && decoded is BftMessage.Request request && Ignores(request.Signed);
    }

    public byte[][] Replies(SignedRequest request, byte[] encoded)
    {
        if (!lies.HasFlag(Lies.FalseReply))
        {
            return lies.HasFlag(Lies.Withholding) ? [] : [encoded];
        }

        SignedReply honest = BftCodec.DecodeReply(encoded)!;
        BftVote vote = Sign(SignedReply.StatementOf(request.Digest, [], honest.Commit));
        BftVote[] votes = Random.OneIn(2) ? [vote, vote, vote with { Author = Random.Pick(run.Group.Members) }] : [honest.Vote];
        byte[][] replies = [.. votes.Select(each => BftCodec.Encode(honest with { Vote = each, Results = default })), _lastReply ?? []];
        _lastReply = encoded;
        return replies;
    }

    public List<byte[]> Rewrite(NodeId peer, BftMessage message, byte[] encoded)
    {
        if (lies.HasFlag(Lies.Withholding) && message is not BftMessage.Status && _shunned.Contains(peer))
        {
            return [];
        }

        List<byte[]> sent = [.. Alter(message).Select(each => ReferenceEquals(each, message) ? encoded : BftCodec.Encode(each))];
        if (message is BftMessage.Votes { Items: [{ Statement: { Kind: StatementKind.Prepare or StatementKind.Commit } place }, ..] }
            && Array.Find(run.Sites, other => other.FormerKey is not null) is { FormerKey: { } key } replaced && place.Index > run.Judge.Group.LastChangeOf(replaced.Node))
        {
            sent.Add(BftCodec.Encode(new BftMessage.Votes([run.Group.Sign(place, replaced.Node, SimulatedKeys.SignerOf(key))])));
        }

        if (Does(Lies.Replay, 8) && _heard.Count > 0 && _requests.Count > 0)
        {
            sent.Add(Random.OneIn(20) ? BftCodec.Encode(new BftMessage.Request(Random.Pick(_requests))) : Random.Pick(_heard));
        }

        if (Does(Lies.Forgery, 8))
        {
            sent.Add(BftCodec.Encode(Invent()));
        }

        // It asks for the next view as soon as it has entered one. Alone, it must not get it.
        bool showsView = message is BftMessage.Status or BftMessage.Votes { Items: [{ Statement.Kind: StatementKind.ViewChange }] };
        if (lies.HasFlag(Lies.Complaints) && showsView)
        {
            sent.Add(BftCodec.Encode(new BftMessage.Votes([Sign(new Statement(StatementKind.Complaint, State.View + 1, 0, default))])));
        }

        if (Does(Lies.Garbage, 16))
        {
            byte[] garbled = encoded[..(Random.OneIn(8) ? Random.Between(1, encoded.Length) : encoded.Length)];
            garbled[Random.Below(garbled.Length)] ^= (byte)(1 << Random.Below(8));
            sent.Add(garbled);
            sent.Add(BftCodec.Encode(new BftMessage.Votes([.. Enum.GetValues<StatementKind>().Skip(1).Select(kind => Sign(new Statement(kind, Extreme(), Extreme(), default)))])));
        }

        return sent;
    }

    private bool Does(Lies lie, int oneIn) => lies.HasFlag(lie) && Random.OneIn(oneIn);

    private ulong Extreme() => Random.Pick([0UL, ulong.MaxValue, Random.NextBits(), State.Next + (ulong)Random.Below(100)]);

    private BftVote Sign(Statement statement) => run.Group.Sign(statement, site.Node, _key);

    private BftMessage[] Alter(BftMessage message) => message switch
    {
        BftMessage.Proposal proposal when Does(Lies.Equivocation, 3) => [Propose(proposal.Vote.Statement, proposal.Block.Requests), proposal],
        BftMessage.Proposal { Vote.Statement: var place } proposal => [_proposals[place] = _proposals.GetValueOrDefault(place) ?? Falsify(proposal)],
        BftMessage.Votes { Items: [var vote, ..] } when Does(Lies.Forgery, 3) => [new BftMessage.Votes(InAllNames(vote.Statement)), message],
        BftMessage.Votes { Items: [var vote, ..] } when Does(Lies.Equivocation, 6) => [new BftMessage.Votes([Sign(vote.Statement with { Digest = default })]), message],
        BftMessage.ViewChange change when lies.HasFlag(Lies.Withholding) => [change with { Block = null }],
        BftMessage.ViewChange change when Does(Lies.Forgery, 2) => [FalseViewChange(change.Report.Vote.Statement.View)],
        BftMessage.NewView start when start.Vote.Author == site.Node && StaleLock(start) is { } stale => [.. Revive(start, stale), start],
        BftMessage.NewView start when start.Vote.Author == site.Node && Does(Lies.Forgery, 2) => [.. HideLock(start), start],
        BftMessage.Status { Stable: { } stable } status when Does(Lies.FalseSnapshot, 1) =>
            [status with { Trimmed = status.Committed, Stable = Random.OneIn(3) ? FalseCheckpoint(stable.State) : stable }],
        BftMessage.Chunk chunk when Does(Lies.FalseSnapshot, 1) => [chunk with { Content = FalseSnapshot(chunk.Index).Skip((int)chunk.Offset).Take(chunk.Content.Length).ToArray() }],
        BftMessage.Blocks { Items: [var first, ..] } when Does(Lies.Forgery, 2) => [new BftMessage.Blocks([first with { Block = Propose(first.Certificate.Statement, first.Block.Requests).Block }])],
        _ => [message],
    };

    /// <summary>A well-formed proposal of a block of its own, for the view and index of <paramref name="place"/>.</summary>
    private BftMessage.Proposal Propose(Statement place, SignedRequest[] requests, ulong aheadMs = 0)
    {
        var block = new Block(place.View, place.Index, new LogTime(run.WallTime.UnixMilliseconds + aheadMs + (ulong)Random.Below(2)), requests);
        return new(Sign(place with { Kind = StatementKind.Prepare, Digest = block.Digest }), block);
    }

    private BftMessage.Proposal Falsify(BftMessage.Proposal honest)
    {
        (Statement place, SignedRequest[] requests) = (honest.Vote.Statement, honest.Block.Requests);
        return Does(Lies.Replay, 3) && _requests.Count > 0 ? Propose(place, [.. requests, Random.Pick(_requests)])
            : Does(Lies.Replay, 20) ? Propose(place, [run.AncientRequest])
            : Does(Lies.Forgery, 12) ? Propose(place, [ForgedRequest()])
            : Does(Lies.Forgery, 12) ? Propose(place, requests, TwoMinutesMs)
            : honest;
    }

    private SignedRequest ForgedRequest() =>
        Random.OneIn(3) ? ForgedKeyChange().ToRequest(run.WallTime) : run.Group.SignRequest(SimulatedKeys.Client, run.WallTime, BftCodec.EncodeBatch(Random.NextBits(), []), _key);

    private KeyChange ForgedKeyChange()
    {
        const string Key = "9999";
        NodeId victim = Random.Pick(run.Group.Members);
        BftVote[] approvals = Random.Pick(FalseQuorums(State.Group.ApprovalOf(victim, Key)));
        return new KeyChange((ulong)State.Group.ChangeCount + 1, victim, Key, [.. approvals.Select(vote => (vote.Author, vote.Signature))]);
    }

    private BftVote[] InAllNames(Statement statement) => [.. run.Group.Members.Select(member => Sign(statement) with { Author = member })];

    private BftVote[][] FalseQuorums(Statement statement) =>
        [InAllNames(statement), [.. run.Group.Members.Select(_ => Sign(statement))], [Sign(statement)]];

    private QuorumCertificate FalseCertificate(Statement statement) => new(statement, Random.Pick(FalseQuorums(statement)));

    private BftMessage Invent()
    {
        BftMessage.Proposal own = Propose(new Statement(StatementKind.Prepare, State.View, State.Next, default), [.. _requests.TakeLast(1)]);
        return Random.Below(6) switch
        {
            0 => new BftMessage.Request(ForgedRequest()),
            1 => own with { Vote = own.Vote with { Author = Random.OneIn(2) ? State.Leader : site.Node } },
            2 => new BftMessage.Votes(InAllNames(new Statement(StatementKind.Complaint, State.View + 1, 0, default))),
            3 => new BftMessage.Votes(InAllNames(own.Vote.Statement)),

            // True prepare votes, passed off as commit votes.
            4 when State.Lock is { } locked && State.Find(locked.Statement) is { } block =>
                new BftMessage.Blocks([new(block, Random.OneIn(2) ? locked : locked with { Statement = locked.Statement with { Kind = StatementKind.Commit } })]),
            _ => new BftMessage.Blocks([new(own.Block, FalseCertificate(own.Vote.Statement with { Kind = StatementKind.Commit }))]),
        };
    }

    private BftMessage.ViewChange FalseViewChange(ulong view)
    {
        BftMessage.Proposal own = Propose(new Statement(StatementKind.Prepare, view, State.Next, default), [.. _requests.TakeLast(1)]);
        Statement claimed = Random.OneIn(2) ? own.Vote.Statement : default;
        var report = new LockReport(Sign(claimed.QuotedIn(StatementKind.ViewChange, view)), claimed);
        return claimed == default ? new(report, null, null) : new(report, FalseCertificate(claimed), own.Block);
    }

    /// <summary>Starts a view without the highest lock, and proposes another block in its place.</summary>
    private BftMessage[] HideLock(BftMessage.NewView start)
    {
        BftMessage.Proposal own = Propose(start.Floor with { View = start.View }, [.. _requests.TakeLast(1)]);
        BftMessage.NewView[] forged =
        [
            start with { Lock = null },
            start with { Lock = FalseCertificate(own.Vote.Statement) },
            .. FalseQuorums(default(Statement).QuotedIn(StatementKind.ViewChange, start.View))
                .Select(votes => start with { Lock = null, Reports = [.. votes.Select(vote => new LockReport(vote, default))] }),
        ];
        return [.. forged.Select(each => each with { Vote = Sign(each.Floor.QuotedIn(StatementKind.NewView, start.View)) }), own];
    }

    /// <summary>A view change with a lock from an earlier view, at the index that the new view inherits.</summary>
    private BftMessage.ViewChange? StaleLock(BftMessage.NewView start) =>
        Array.Find(start.Reports, report => report.Lock.Index == start.Floor.Index && report.Lock.View < start.Floor.View) is { } stale
            ? _changes.FindLast(change => change.Lock?.Statement == stale.Lock && change.Block is not null)
            : null;

    /// <summary>Starts a view from a true lock that a later one has replaced, and proposes its block.</summary>
    private BftMessage[] Revive(BftMessage.NewView start, BftMessage.ViewChange stale)
    {
        run.Count("stale-lock-revived");
        Statement locked = stale.Lock!.Statement;
        return
        [
            start with { Lock = stale.Lock, Vote = Sign(locked.QuotedIn(StatementKind.NewView, start.View)) },
            new BftMessage.Proposal(Sign(locked with { View = start.View }), stale.Block!),
        ];
    }

    private StableCheckpoint FalseCheckpoint(StateSummary honest)
    {
        StateSummary forged = honest with { Content = Digest.Of(FalseSnapshot(honest.Index)) };
        return new StableCheckpoint(forged, FalseCertificate(forged.Statement));
    }

    /// <summary>A snapshot with sound checksums and another counter.</summary>
    private byte[] FalseSnapshot(ulong index)
    {
        ISnapshotStore store = site.Disk.Snapshots;
        using ISnapshotReader? reader = _snapshots.ContainsKey(index) ? null : store.Open(store.List(default, default).FirstOrDefault(name => name.Position.Index.Value == index)).Reader;
        if (reader is not null && State.Stable?.State.Index == index)
        {
            var copy = BlockExecutor.Restore(run.Group, KvMachine.Definition, new SnapshotInput(reader));
            copy.State.Machine.Apply(new ApplyContext(copy.State.Applied, default, default), KvCommands.Add(BftJudge.Key, 1), new ArrayBufferWriter<byte>());
            using ReplicatedStateCapture capture = copy.Capture();
            using var content = new MemoryStream();
            capture.WriteTo(content);
            _snapshots[index] = content.ToArray();
        }

        return _snapshots.GetValueOrDefault(index, []);
    }
}
