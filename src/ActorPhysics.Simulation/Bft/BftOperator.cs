using System.Globalization;
using ActorPhysics.Core.Bft;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Simulation.Storage;
using ActorPhysics.Wire.Bft;

namespace ActorPhysics.Simulation.Bft;

/// <summary>Looks after one member that does not lie: loses its storage, and replaces its key.</summary>
internal sealed class BftOperator(BftRun run, BftSite site)
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(700);

    private ulong _newKey = SimulatedKeys.Client;
    private bool _isReplacing;

    public BftSite Site => site;

    private BftGroup Group => run.Judge.Group;

    public void Wipe() => Lose(() => site.Machine.Restore(EmptyDisk()));

    public void LoseJournal() => Lose(site.Disk.LoseJournal);

    public void DamageJournal() => Lose(() => site.Disk.Damage(run.Random, misdirected: false, alsoGuarded: false));

    /// <summary>Only a peer that saw the later votes can tell, so this is for a member that counts among the f.</summary>
    public void RestoreOldCopy()
    {
        NodeDisk copy = EmptyDisk();
        run.Restart(site, () => copy.CopyFrom(site.Machine.Disk));
        run.After(run.Random.Exponential(RetryAfter), () => Lose(() => site.Machine.Restore(copy)));
    }

    public void ReplaceKey()
    {
        if (!_isReplacing)
        {
            _isReplacing = true;
            string key = (++_newKey).ToString(CultureInfo.InvariantCulture);
            Statement approval = Group.ApprovalOf(site.Node, key);
            IEnumerable<BftVote> approvals = run.Sites.Take(Group.Members.Length).Where(other => other != site).Take(Group.QuorumSize)
                .Select(other => Group.Sign(approval, other.Node, SimulatedKeys.SignerOf(other.Key)));
            Submit(new KeyChange((ulong)Group.ChangeCount + 1, site.Node, key, [.. approvals.Select(vote => (vote.Author, vote.Signature))]));
        }
    }

    private NodeDisk EmptyDisk() => new(site.Machine.Condition);

    private void Lose(Action lose)
    {
        // Until the honest members have stored its binding, a member's loss counts among the f faults.
        if (site.IsFaulty || run.Sites.All(other => other == site || other.IsFaulty || HasBinding(other)))
        {
            run.Restart(site, () =>
            {
                run.Judge.ReadDisk(site);
                lose();
                (site.HasForgotten, site.Scanned) = (true, JournalSequence.Zero);
            });
        }
    }

    private bool HasBinding(BftSite witness) => witness.Disk.Records.Any(stored => stored.Sequence <= witness.Disk.Durable
        && BftCodec.DecodeRecord(stored.Payload.Span) is BftRecord.Witnessed { Binding: var binding } && binding.Author == site.Node && Group.IsValid(binding));

    private void Submit(KeyChange change)
    {
        if ((ulong)Group.ChangeCount == change.Number)
        {
            run.Restart(site, Install);
            return;
        }

        SignedRequest request = change.ToRequest(run.WallTime);
        run.Judge.Calls[request.Digest] = new BftCall(client: -1, isIncrement: false, floor: 0);
        Array.ForEach(run.Sites, member => run.Submit(member, request, static _ => { }));
        run.After(RetryAfter, () => Submit(change));
    }

    private void Install()
    {
        run.Judge.ReadDisk(site);
        if (run.Random.OneIn(2))
        {
            site.Machine.Restore(EmptyDisk());
        }

        site.Keys.Add(_newKey);
        site.PublicKeys = Group;
        (site.HasForgotten, site.Scanned, site.DurableView, _isReplacing) = (false, JournalSequence.Zero, 1, false);
        run.Count("key-replaced");
    }
}
