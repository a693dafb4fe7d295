using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Protocol.Bft;

/// <summary>Exchanges heartbeats, and fetches what this member lacks from its peers in turn.</summary>
internal sealed class CatchUp(BftMemberState state, Agreement agreement)
{
    private const int AnswersPerTick = 16;
    private const int KeyChangesPerMessage = 2;
    private const int VoteBytes = 80;

    private readonly SortedDictionary<NodeId, BftMessage.Status> _peers = [];
    private readonly Dictionary<NodeId, int> _answers = [];
    private NodeId _blockSource;
    private NodeId _snapshotSource;
    private bool _isFetching;

    public bool IsDownloading { get; set; }

    /// <summary>What the peers last claimed.</summary>
    public IReadOnlyDictionary<NodeId, BftMessage.Status> Peers => _peers;

    public bool HasHeardQuorum => _peers.Count + 1 >= state.Group.QuorumSize;

    public bool IsBehind => _peers.Values.Count(peer => peer.Committed > state.Committed) >= state.Group.WeakQuorumSize;

    public void Tick()
    {
        _answers.Clear();
        state.Send(new BftMessage.Status(state.StartedView, state.Committed, state.Trimmed, state.Stable)
        {
            AnswersIntroductions = true,
            Abstains = !state.MayVote,
            KeyChanges = state.Group.ChangeCount,
        });
        if (!_isFetching)
        {
            FetchBlocks();
        }

        _isFetching = false;

        // One peer's word is enough: it may be the only honest one that has the state.
        if (!IsDownloading && TryPickNext(ref _snapshotSource, peer => peer.Trimmed > state.Committed && peer.Stable?.State.Index > state.Committed)
            && _peers[_snapshotSource].Stable is { } offered && state.Group.IsValid(offered))
        {
            IsDownloading = true;
            state.Effects.Enqueue(new BftEffect.Download(_snapshotSource, offered));
        }
    }

    public void OnStatus(NodeId from, BftMessage.Status status)
    {
        _peers[from] = status;
        if (status.AnswersIntroductions && status.KeyChanges < state.Group.ChangeCount && MayAnswer(from))
        {
            state.Send(new BftMessage.Blocks([.. state.Group.Changes.Skip(status.KeyChanges).Take(KeyChangesPerMessage)]), from);
        }

        if (status.StartedView < state.StartedView && state.Start is { } start && MayAnswer(from))
        {
            state.Send(start, from);
        }
    }

    public void OnFetch(NodeId from, ulong after)
    {
        if (MayAnswer(from) && state.Options.TakeBatch(state.After(after), entry => entry.Block.SizeBytes + (VoteBytes * entry.Certificate.Votes.Length)) is [_, ..] entries)
        {
            state.Send(new BftMessage.Blocks(entries), from);
        }
    }

    public void OnBlocks(CommittedBlock[] entries)
    {
        ulong before = state.Committed;
        Array.ForEach(entries, state.Learn);
        foreach (CommittedBlock entry in entries.Where(entry => entry.Block.Index == state.Next).TakeWhile(entry => state.Group.IsValid(entry)))
        {
            Array.ForEach(entry.Certificate.Votes, vote => agreement.OnVote(vote, isVerified: true));
            agreement.Commit(entry);
        }

        if (state.Committed > before)
        {
            FetchBlocks();
        }
    }

    public bool MayAnswer(NodeId peer) => (_answers[peer] = _answers.GetValueOrDefault(peer) + 1) <= AnswersPerTick;

    private void FetchBlocks()
    {
        _isFetching = TryPickNext(ref _blockSource, peer => peer.Committed > state.Committed && peer.Trimmed <= state.Committed);
        if (_isFetching)
        {
            state.Send(new BftMessage.Fetch(state.Committed), _blockSource);
        }
    }

    private bool TryPickNext(ref NodeId source, Func<BftMessage.Status, bool> isUseful)
    {
        ulong last = source.Value;
        NodeId next = _peers.Where(peer => isUseful(peer.Value)).Select(peer => peer.Key).OrderBy(peer => peer.Value <= last).FirstOrDefault();
        source = next == default ? source : next;
        return next != default;
    }
}
