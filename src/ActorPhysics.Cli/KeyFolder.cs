using ActorPhysics.Wire.Bft;

namespace ActorPhysics.Cli;

/// <summary>A folder with all keys of one Byzantine group.</summary>
internal sealed class KeyFolder(string folder)
{
    public string PublicKeys => Path.Combine(folder, "public.keys");

    public string ClientKey => Path.Combine(folder, "client.key");

    public string KeyOf(ulong node) => Path.Combine(folder, $"n{node}.key");

    /// <exception cref="ArgumentException">The arguments make no group, or the folder is in use.</exception>
    public void Create(string cluster, ulong group, ulong[] members)
    {
        string? objection = group == 0 || members.Contains(0UL) || members.Distinct().Count() != members.Length ? "the group and its members are numbers from 1, and no member comes twice"
            : cluster.Length == 0 || cluster.Any(letter => char.IsWhiteSpace(letter) || letter == '#') ? $"'{cluster}' is not a cluster id"
            : Directory.Exists(folder) && Directory.EnumerateFileSystemEntries(folder).Any() ? $"'{folder}' is not empty, and keys are never overwritten"
            : GroupKeys.ObjectionToSize(members.Length);
        if (objection is not null)
        {
            throw new ArgumentException(objection);
        }

        Directory.CreateDirectory(folder);
        string[] lines = [$"cluster {cluster}", $"group {group}", .. members.Select(node => $"member {node} {NewKey(KeyOf(node))}"), $"client default {NewKey(ClientKey)}"];
        File.WriteAllLines(PublicKeys, lines);
    }

    private static string NewKey(string path)
    {
        var key = SigningKey.Create();
        key.Save(path);
        return key.PublicKey;
    }
}
