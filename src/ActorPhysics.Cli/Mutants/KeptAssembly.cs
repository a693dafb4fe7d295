using System.Globalization;
using System.IO.Hashing;
using System.Text;

namespace ActorPhysics.Cli.Mutants;

/// <summary>The last compilation of one project with one mutant. Most edits leave that project and those below it as they were.</summary>
/// <param name="folder">Holds nothing else.</param>
/// <param name="key">From <see cref="KeyOf"/>.</param>
internal sealed class KeptAssembly(string folder, string key)
{
    private readonly string _path = Path.Combine(folder, key + ".dll");

    /// <param name="files">All that the compiler reads. Their folders do not count, because some are temporary.</param>
    public static string KeyOf(IEnumerable<string> options, IEnumerable<string> files)
    {
        var hash = new XxHash128();
        hash.Append(Encoding.UTF8.GetBytes(string.Join('\n', options)));
        foreach (string file in files)
        {
            using FileStream content = File.OpenRead(file);
            hash.Append(Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"\n{Path.GetFileName(file)} {content.Length}\n")));
            hash.Append(content);
        }

        return Convert.ToHexStringLower(hash.GetCurrentHash());
    }

    public bool TryCopyTo(string assembly)
    {
        if (!File.Exists(_path))
        {
            return false;
        }

        File.Copy(_path, assembly, overwrite: true);
        return true;
    }

    public void ReplaceWith(string assembly)
    {
        foreach (FileInfo outdated in Directory.CreateDirectory(folder).GetFiles("*.dll"))
        {
            outdated.Delete();
        }

        // An interrupted copy must not be found under the key.
        string partial = Path.Combine(folder, Path.GetRandomFileName() + ".partial");
        File.Copy(assembly, partial);
        File.Move(partial, _path, overwrite: true);
    }
}
