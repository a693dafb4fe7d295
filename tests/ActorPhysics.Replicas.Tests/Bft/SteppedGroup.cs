using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Bft;
using ActorPhysics.Wire.Bft;

namespace ActorPhysics.Replicas.Tests.Bft;

/// <summary>Four members with real keys, whose journals and messages the test controls.</summary>
internal sealed class SteppedGroup
{
    public static readonly LogTime Now = new(1_700_000_000_000);
    private static readonly int[] All = [1, 2, 3, 4];

    private readonly SigningKey _client = SigningKey.Create();
    private readonly Dictionary<int, BftReplica> _members = [];
    private ulong _nonce;

    public SteppedGroup()
    {
        Text = $"cluster a\ngroup 1\nclient c {_client.PublicKey}\n" + string.Concat(All.Select(node => $"member {node} {Keys[node].PublicKey}\n"));
        Founding = GroupKeys.Parse(Text).Rules;
        Array.ForEach(All, Restart);
    }

    public Dictionary<int, SigningKey> Keys { get; } = All.ToDictionary(node => node, _ => SigningKey.Create());

    public Dictionary<int, List<BftRecord>> Journals { get; } = All.ToDictionary(node => node, _ => new List<BftRecord>());

    public string Text { get; }

    public BftGroup Founding { get; }

    public BftRecord.Identity Identity => new(Founding.Domain, "kv", "");

    /// <summary>The members that run and reach each other.</summary>
    public int[] Present { get; set; } = All;

    /// <summary>Changes a message from a member to a member; null drops it.</summary>
    public Func<int, int, BftMessage, BftMessage?> Link { get; set; } = (_, _, message) => message;

    public List<(int From, BftMessage Message)> Sent { get; } = [];

    public BftReplica this[int node] => _members[node];

    public static NodeId Id(int node) => new((ulong)node);

    public void Restart(int node)
    {
        var state = new BftMemberState(Founding, Id(node), Keys[node], new BftOptions(), Identity);
        Journals[node].ForEach(state.Replay);
        _members[node] = new BftReplica(state);
    }

    public void Restore(int node, IEnumerable<BftRecord> journal)
    {
        Journals[node] = [.. journal];
        Restart(node);
    }

    public SignedRequest NewRequest() => Founding.SignRequest(GroupKeys.FingerprintOf(_client.PublicKey), Now, BftCodec.EncodeBatch(++_nonce, []), _client);

    public KeyChange ChangeOf(int member, SigningKey key, params int[] approvers)
    {
        BftGroup group = this[approvers[0]].State.Group;
        IEnumerable<BftVote> approvals = approvers.Select(node => group.Sign(group.ApprovalOf(Id(member), key.PublicKey), Id(node), Keys[node]));
        return new KeyChange((ulong)group.ChangeCount + 1, Id(member), key.PublicKey, [.. approvals.Select(vote => (vote.Author, vote.Signature))]);
    }

    /// <summary>Submits a request, and gives it time for a view change.</summary>
    public void Write(SignedRequest? request = null)
    {
        request ??= NewRequest();
        Array.ForEach(Present, node => this[node].Submit(request, Now));
        Tick(4 * new BftOptions().TimeoutTicks);
    }

    public void Tick(int ticks = 1)
    {
        for (; ticks > 0; ticks--)
        {
            Array.ForEach(Present, node => this[node].Tick(Now));
            while (Present.Sum(RunEffects) > 0)
            {
                // Until nobody has anything to send.
            }
        }
    }

    private int RunEffects(int from)
    {
        this[from].Flush(Now);
        int count = 0;
        for (; this[from].State.Effects.TryDequeue(out BftEffect? effect); count++)
        {
            if (effect is BftEffect.Store store)
            {
                Journals[from].Add(BftCodec.DecodeRecord(BftCodec.Encode(store.Record))!);
            }
            else if (effect is BftEffect.Send send)
            {
                Sent.Add((from, send.Message));
                foreach (int to in Present.Where(to => to != from && (send.To == default || send.To == Id(to))))
                {
                    if (Link(from, to, send.Message) is { } carried)
                    {
                        this[to].Receive(Id(from), BftCodec.DecodeMessage(BftCodec.Encode(carried))!, Now);
                    }
                }
            }
        }

        return count;
    }
}
