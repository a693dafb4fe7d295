using System.Security.Cryptography;

namespace ActorPhysics.Testing;

/// <summary>Writes key files for backups. Each name keeps its random key.</summary>
internal sealed class BackupKeyFiles(string folder)
{
    private readonly Dictionary<string, string> _keys = new(StringComparer.Ordinal);

    public string this[string name] =>
        _keys.GetValueOrDefault(name) ?? (_keys[name] = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)));

    /// <summary>Replaces the file, which always has the same path.</summary>
    public string FileOf(params string[] names)
    {
        string file = Path.Combine(folder, "backup.keys");
        File.WriteAllLines(file, names.Select(name => $"{name} {this[name]}"));
        return file;
    }
}
