using System.Globalization;

namespace ActorPhysics.Entities.Flows;

/// <summary>Reads how many threads Linux grants this process. .NET aborts the process if it cannot start a thread of its own.</summary>
internal static class SystemThreadLimit
{
    /// <summary>The lowest of <c>RLIMIT_NPROC</c> and the <c>pids.max</c> of the cgroups that the process can see; null if there is none.</summary>
    /// <param name="root">The folder that holds <c>proc</c> and <c>sys</c>.</param>
    public static int? Read(string root = "/") => OfUser(root).Concat(OfCgroups(root)).Select(Parse).Min();

    private static IEnumerable<string?> OfUser(string root) => LinesOf(Path.Join(root, "proc/self/limits"))
        .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is ["Max", "processes", var soft, ..] ? soft : null);

    private static List<string> OfCgroups(string root)
    {
        List<string> limits = [];
        foreach (string line in LinesOf(Path.Join(root, "proc/self/cgroup")))
        {
            // Version 1 has a tree for each controller, and version 2 has one tree without a name.
            if (line.Split(':', 3) is not [_, ("pids" or "") and var tree, var path])
            {
                continue;
            }

            for (string? group = path; group is not null; group = Path.GetDirectoryName(group))
            {
                limits.AddRange(LinesOf(Path.Join(root, "sys/fs/cgroup", tree, group, "pids.max")));
            }
        }

        return limits;
    }

    /// <summary>Null for the words "max" and "unlimited".</summary>
    private static int? Parse(string? text) => int.TryParse(text, CultureInfo.InvariantCulture, out int limit) ? limit : null;

    private static string[] LinesOf(string file)
    {
        try
        {
            return File.Exists(file) ? File.ReadAllLines(file) : [];
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }
}
