using System.Collections.Concurrent;
using System.Globalization;

namespace ActorPhysics.Cli.Mutants;

/// <summary>The seed or test that last killed each mutant, one a line. It only decides what is tried first, so a wrong line costs time.</summary>
internal sealed class RememberedKills
{
    public const string FileName = "tests/mutants/kills.txt";

    private readonly string _path;
    private readonly ConcurrentDictionary<string, string> _kills = new(StringComparer.Ordinal);

    public RememberedKills(string path)
    {
        _path = path;
        foreach (string line in File.Exists(path) ? File.ReadAllLines(path) : [])
        {
            if (line.Split(' ') is [string mutant, string killer])
            {
                _kills[mutant] = killer;
            }
        }
    }

    public ulong? SeedOf(Mutant mutant) =>
        ulong.TryParse(_kills.GetValueOrDefault(mutant.Name), NumberStyles.None, CultureInfo.InvariantCulture, out ulong seed) ? seed : null;

    public string? TestOf(Mutant mutant) => _kills.GetValueOrDefault(mutant.Name);

    /// <summary>Saves the kill of a mutant that has passed. Call it from one thread at a time.</summary>
    public void Add(MutantReport report)
    {
        if (!report.Passes)
        {
            return;
        }

        Kill kill = report.Hunts[0].Kill!;
        string? killer = report.Mutant.KilledBy is null ? kill.Seed.ToString(CultureInfo.InvariantCulture) : kill.Test;
        if (killer is null || killer == _kills.GetValueOrDefault(report.Mutant.Name))
        {
            return;
        }

        _kills[report.Mutant.Name] = killer;
        File.WriteAllText(_path, string.Concat(_kills.Select(each => $"{each.Key} {each.Value}\n").Order(StringComparer.Ordinal)));
    }
}
