using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Wire.Handshake;

namespace ActorPhysics.Wire.Bft;

/// <summary>
/// The public keys of a Byzantine group's members and clients. Its text has the lines <c>cluster ID</c>, <c>group NUMBER</c>, <c>member NODE KEY</c>,
/// <c>client NAME KEY</c> and <c>replaced NODE PROOF</c>; <c>#</c> starts a comment. A client that uses it adds the key changes that replies prove. Thread-safe.
/// </summary>
public sealed class GroupKeys : IVerifier
{
    private readonly SortedDictionary<NodeId, PublicKey> _members = [];
    private readonly Dictionary<ulong, PublicKey> _clients = [];
    private readonly List<CommittedBlock> _listedChanges = [];
    private readonly Lock _gate = new();
    private volatile BftGroup _rules;

    /// <summary>For the simulator, whose rules verify cheaper signatures. It lists no keys.</summary>
    internal GroupKeys(string cluster, BftGroup rules) => (Cluster, Group, MembersText, _rules) = (cluster, rules.Id, "", rules);

    private GroupKeys(string text)
    {
        foreach ((int index, string line) in text.Split('\n').Index())
        {
            try
            {
                Add(line.Split('#')[0].Split([' ', '\t', '\r'], StringSplitOptions.RemoveEmptyEntries));
            }
            catch (FormatException fault)
            {
                throw new FormatException($"line {index + 1}: {fault.Message}", fault);
            }
        }

        if ((Cluster.Length == 0 || Group == default ? "the lines 'cluster ID' and 'group NUMBER' are required" : ObjectionToSize(_members.Count)) is { } objection)
        {
            throw new FormatException(objection);
        }

        MembersText = $"cluster {Cluster}\ngroup {Group.Value}\n{string.Concat(_members.Select(member => $"member {member.Key.Value} {member.Value.Text}\n"))}";
        _rules = new BftGroup(Group, Digest.Of(Encoding.UTF8.GetBytes($"actorphysics bft 1\n{MembersText}")), [.. _members.Keys], this).With(_listedChanges);
        if (_rules.ChangeCount != _listedChanges.Count)
        {
            throw new FormatException("the 'replaced' lines must be this group's key changes from the first on, in order, and the 'member' lines must keep the founding keys");
        }
    }

    /// <summary>The cluster's <c>cluster.id</c>.</summary>
    public string Cluster { get; private set; } = "";

    public GroupId Group { get; private set; }

    public ImmutableArray<NodeId> Members => Rules.Members;

    internal BftGroup Rules => _rules;

    internal ClusterId ClusterId => new(NameHash.Of($"cluster:{Cluster}"));

    /// <summary>The canonical text of the founding, without the clients and the key changes.</summary>
    internal string MembersText { get; }

    /// <exception cref="ArgumentException">The file is unreadable or malformed.</exception>
    public static GroupKeys Load(string path) => KeyFile.Read(path, "public keys file", Parse);

    /// <exception cref="FormatException">The text is malformed.</exception>
    public static GroupKeys Parse(string text) => new(text ?? throw new ArgumentNullException(nameof(text)));

    /// <summary>Checks the certificate of a reply, with the keys that the members had at its index.</summary>
    /// <returns>The index that a quorum of the members has committed; null if the certificate is invalid.</returns>
    public LogIndex? ProveCommit(ReadOnlySpan<byte> certificate) =>
        BftCodec.DecodeProof(certificate) is var (decoded, changes) && Rules.With(changes).IsValid(decoded, StatementKind.Commit) ? new LogIndex(decoded.Statement.Index) : null;

    bool IVerifier.IsOfMember(NodeId member, ReadOnlySpan<byte> content, ReadOnlySpan<byte> signature) => _members.TryGetValue(member, out PublicKey? key) && key.Verify(content, signature);

    bool IVerifier.IsOfClient(ulong client, ReadOnlySpan<byte> content, ReadOnlySpan<byte> signature) => _clients.TryGetValue(client, out PublicKey? key) && key.Verify(content, signature);

    IPublicKey? IVerifier.ParseNewKey(string text)
    {
        try
        {
            PublicKey key = PublicKey.Parse(text);
            return key.Text == text && !_members.Values.Any(known => known.Text == text) ? key : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    internal static GroupKeys? TryParse(string text)
    {
        try
        {
            return Parse(text);
        }
        catch (FormatException)
        {
            return null;
        }
    }

    internal static string? ObjectionToSize(int members) =>
        members < BftGroup.MinMembers ? $"a Byzantine group needs at least 4 members (3f+1: four tolerate one that lies), and this one has {members}"
        : members > MemberSet.Capacity ? $"a group has at most {MemberSet.Capacity} members"
        : null;

    internal static ulong FingerprintOf(string publicKey) => (ulong)Digest.Of(Encoding.UTF8.GetBytes(publicKey)).Low;

    /// <summary>A member's public keys, from the founding one to the latest.</summary>
    internal string[] KeysOf(NodeId member) => !_members.TryGetValue(member, out PublicKey? founding) ? []
        : [founding.Text, .. Rules.Changes.Select(entry => KeyChange.In(entry.Block)!).Where(change => change.Member == member).Select(change => change.PublicKey)];

    /// <inheritdoc cref="BftGroup.ApprovalOf"/>
    /// <exception cref="ArgumentException">The member cannot get that key.</exception>
    internal Statement ApprovalOf(NodeId member, string publicKey) =>
        !Members.Contains(member) ? throw new ArgumentException($"node {member.Value} is not a member of group {Group.Value}; the new member takes the node id of the one that it replaces")
        : !Rules.IsUnused(publicKey) || HasClient(FingerprintOf(publicKey)) ? throw new ArgumentException("the new key must be one that 'actorphysics keys new' printed, and that no member or client has had")
        : Rules.ApprovalOf(member, publicKey);

    /// <summary>The lines for the key changes that were learned after parsing.</summary>
    internal IEnumerable<string> NewLines() =>
        Rules.Changes.Skip(_listedChanges.Count).Select(entry => $"replaced {KeyChange.In(entry.Block)!.Member.Value} {Convert.ToBase64String(BftCodec.Encode(entry))}");

    /// <param name="changed">Derived from <see cref="Rules"/>.</param>
    internal void Learn(BftGroup changed)
    {
        lock (_gate)
        {
            _rules = changed.ChangeCount > _rules.ChangeCount ? changed : _rules;
        }
    }

    internal bool HasClient(ulong fingerprint) => _clients.ContainsKey(fingerprint);

    private static ulong NumberOf(string text) =>
        ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong number) && number > 0 ? number : throw new FormatException("expected a number from 1");

    private void Add(string[] words)
    {
        switch (words)
        {
            case []:
                break;
            case ["cluster", var id] when Cluster.Length == 0:
                Cluster = id;
                break;
            case ["group", var number] when Group == default:
                Group = new GroupId(NumberOf(number));
                break;
            case ["member", var node, var key] when !_members.ContainsKey(new NodeId(NumberOf(node))):
                _members.Add(new NodeId(NumberOf(node)), NewKey(key));
                break;
            case ["client", _, var key]:
                PublicKey client = NewKey(key);
                _clients.Add(FingerprintOf(client.Text), client);
                break;
            case ["replaced", var node, var proof]:
                _listedChanges.Add(BftCodec.DecodeEntry(Convert.FromBase64String(proof)) is { } entry && KeyChange.In(entry.Block)?.Member.Value == NumberOf(node) ? entry
                    : throw new FormatException($"expected the proof of a key change of member {node}"));
                break;
            default:
                throw new FormatException("expected 'cluster ID', 'group NUMBER' or 'member NODE KEY', each once, 'client NAME KEY' or 'replaced NODE PROOF'");
        }
    }

    private PublicKey NewKey(string text)
    {
        PublicKey key = PublicKey.Parse(text);
        return HasClient(FingerprintOf(key.Text)) || _members.Values.Any(known => known.Text == key.Text)
            ? throw new FormatException("the key is listed twice; every member and client needs its own") : key;
    }

    private sealed class PublicKey(ECDsa key) : IPublicKey
    {
        private readonly Lock _gate = new();

        public string Text { get; } = Convert.ToBase64String(key.ExportSubjectPublicKeyInfo());

        public static PublicKey Parse(string text) => new(KeyFile.Import("a public key in Base64", empty => empty.ImportSubjectPublicKeyInfo(Convert.FromBase64String(text), out _)));

        public bool Verify(ReadOnlySpan<byte> content, ReadOnlySpan<byte> signature)
        {
            try
            {
                lock (_gate)
                {
                    return key.VerifyData(content, signature, HashAlgorithmName.SHA256);
                }
            }
            catch (CryptographicException)
            {
                // The sender chose the signature, so a provider's error must not stop the member.
                return false;
            }
        }
    }
}
