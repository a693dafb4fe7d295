using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Nodes.Replicas.Founding;

/// <param name="IsFounder">Whether the node is one of the group's founding members.</param>
internal sealed record ManifestGroup(GroupId Id, string Name, bool IsFounder, bool IsByzantine = false);

/// <summary>
/// The settings that decide which stored data a node opens, as of its last successful start. A replica cannot notice an edit that keeps it from
/// being opened at all, so the node checks these itself.
/// </summary>
/// <param name="ConfigGroup">The last config group that was named; <c>default</c> when none ever was.</param>
/// <param name="SnapshotStore">A hash of the snapshot store's settings; 0 where snapshots always lie beside the journal.</param>
internal sealed record NodeManifest(string Cluster, NodeId Node, GroupId ConfigGroup, ImmutableArray<ManifestGroup> Groups, uint SnapshotStore = 0)
{
    private const byte Version = 1;

    /// <summary>Why the node must not start with these settings after <paramref name="stored"/>, and what to do; null when it may.</summary>
    public string? ConflictWith(NodeManifest stored)
    {
        if (stored.ConfigGroup != default && ConfigGroup != default && ConfigGroup != stored.ConfigGroup)
        {
            return $"config.group was {stored.ConfigGroup.Value} and is {ConfigGroup.Value} now. A second config group would not know the existing "
                + $"spaces. Set config.group = {stored.ConfigGroup.Value}.";
        }

        ILookup<GroupId, ManifestGroup> byId = stored.Groups.ToLookup(group => group.Id);
        ILookup<string, ManifestGroup> byName = stored.Groups.ToLookup(group => group.Name, StringComparer.Ordinal);
        foreach (ManifestGroup group in Groups)
        {
            if (!byId.Contains(group.Id) && byName[group.Name].FirstOrDefault() is { } former)
            {
                return $"Group '{group.Name}' had id {former.Id.Value} and has id {group.Id.Value} now, so it would start empty. Set id = {former.Id.Value}. "
                    + "To give the name to a new group, first start once without it.";
            }

            if (byId[group.Id].Any(before => before.IsByzantine != group.IsByzantine))
            {
                return $"Group '{group.Name}' was {(group.IsByzantine ? "not " : "")}founded with failure-model = byzantine, and a group's failure model never changes. "
                    + "Put the setting back, and copy the data to a new group through a client.";
            }

            if (byId[group.Id].Any(before => before.IsFounder != group.IsFounder))
            {
                return $"Node {Node.Value} is {(group.IsFounder ? "not " : "")}a founder of group '{group.Name}', and the group's 'members' "
                    + $"{(group.IsFounder ? "now" : "no longer")} lists it. 'members' never changes: put it back and change the membership of the running "
                    + "group (docs/operations/settings.md). If the earlier setting was the mistake, first start once without the group, or on empty storage.";
            }
        }

        return null;
    }

    /// <summary>What to store after a start with these settings; null when <paramref name="stored"/> says the same.</summary>
    public byte[]? UpdateOf(NodeManifest? stored)
    {
        byte[] updated = (ConfigGroup == default && stored is not null ? this with { ConfigGroup = stored.ConfigGroup } : this).Encode();
        return stored is not null && updated.AsSpan().SequenceEqual(stored.Encode()) ? null : updated;
    }

    /// <summary>Null when the bytes are damaged or of a later version.</summary>
    public static NodeManifest? TryDecode(byte[] bytes)
    {
        using var reader = new BinaryReader(new MemoryStream(bytes));
        try
        {
            if (reader.ReadByte() != Version)
            {
                return null;
            }

            var manifest = new NodeManifest(reader.ReadString(), new NodeId(reader.ReadUInt64()), new GroupId(reader.ReadUInt64()), [], reader.ReadUInt32());
            var groups = new List<ManifestGroup>();
            for (int left = reader.ReadInt32(); left > 0; left--)
            {
                groups.Add(new ManifestGroup(new GroupId(reader.ReadUInt64()), reader.ReadString(), reader.ReadBoolean()));
            }

            while (reader.BaseStream.Position < bytes.Length)
            {
                ulong byzantine = reader.ReadUInt64();
                groups = groups.ConvertAll(group => group.Id.Value == byzantine ? group with { IsByzantine = true } : group);
            }

            return manifest with { Groups = [.. groups] };
        }
        catch (Exception fault) when (fault is IOException or FormatException)
        {
            return null;
        }
    }

    private byte[] Encode()
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write(Version);
        writer.Write(Cluster);
        writer.Write(Node.Value);
        writer.Write(ConfigGroup.Value);
        writer.Write(SnapshotStore);
        writer.Write(Groups.Length);
        foreach (ManifestGroup group in Groups)
        {
            writer.Write(group.Id.Value);
            writer.Write(group.Name);
            writer.Write(group.IsFounder);
        }

        // Last, so that the bytes are unchanged without such groups.
        foreach (ManifestGroup group in Groups.Where(group => group.IsByzantine))
        {
            writer.Write(group.Id.Value);
        }

        return bytes.ToArray();
    }
}
