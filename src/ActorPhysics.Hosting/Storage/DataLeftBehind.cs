using ActorPhysics.Hosting.Configuration;

namespace ActorPhysics.Hosting.Storage;

/// <summary>
/// Notices that a node starts in a new folder while another one nearby holds data under its ids, as after a mistake in its settings. That is no
/// reason to refuse the start, because other services and tests have the same default ids. A note in the new folder keeps the finding over restarts.
/// </summary>
internal static class DataLeftBehind
{
    private const string NoteName = "started-empty.txt";

    /// <summary>Call before the node first takes its folder.</summary>
    /// <param name="holdsData">Whether a folder has this node's data in another form than a <see cref="DataFolder"/>.</param>
    public static void Note(string folder, NodeOptions options, Func<string, bool>? holdsData = null)
    {
        if (options.Cluster.RestoreFrom is not null)
        {
            return;
        }

        folder = Normal(folder);

        // What lies side by side in the system's temporary folder is unrelated.
        string[] places = [Path.GetDirectoryName(folder) ?? folder, Environment.CurrentDirectory];
        string[] found =
        [
            .. places.Except([Normal(Path.GetTempPath())], StringComparer.Ordinal)
                .SelectMany(place => Try(() => Directory.GetDirectories(place)) ?? [])
                .Where(other => other != folder && Try(() => HoldsData(other)))
                .Order(StringComparer.Ordinal),
        ];
        if (found.Length > 0)
        {
            Try(() => Write(folder, found));
        }

        bool HoldsData(string other) => DataFolder.IsOf(other, options.Cluster.Id, options.Node.Id) || holdsData?.Invoke(other) == true;
    }

    /// <summary>The finding for the log and the health; null if there is no note, or the other folders are gone.</summary>
    public static string? Describe(string folder)
    {
        string note = Path.Combine(Normal(folder), NoteName);
        string[] others = File.Exists(note) ? Array.FindAll(Try(() => File.ReadAllLines(note)) ?? [], Directory.Exists) : [];
        if (others.Length == 0)
        {
            return null;
        }

        return $"began empty in {Normal(folder)}, although {string.Join(" or ", others)} holds data under its cluster and node id. "
            + $"If that is its data, stop the node and set its data directory to that folder. Otherwise delete {note}, and restart the node";
    }

    private static string Normal(string path) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));

    private static bool Write(string folder, string[] others)
    {
        new PhysicalDisk().CreateFolder(folder);
        File.WriteAllLines(Path.Combine(folder, NoteName), others);
        return true;
    }

    /// <summary>The folders of others may be closed to us, or vanish meanwhile. A fault of the node's own is reported when it is opened.</summary>
    private static T? Try<T>(Func<T> work)
    {
        try
        {
            return work();
        }
        catch (Exception fault) when (DiskErrors.IsEnvironmental(fault))
        {
            return default;
        }
    }
}
