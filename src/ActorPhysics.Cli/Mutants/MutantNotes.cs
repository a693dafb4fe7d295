using System.Security.Cryptography;
using System.Text;
using System.Text.Json;

namespace ActorPhysics.Cli.Mutants;

/// <summary>
/// What hunts found, one mutant a line, so that hours of hunting survive an interruption. A note counts only for the same mutant, the same program and the same
/// question: seeds decide everything, so hunting again would find the same.
/// </summary>
internal sealed class MutantNotes(string path, string program, int baseSeeds, int? mostSeeds)
{
    /// <summary>Which program a folder holds: equal sources give equal names.</summary>
    public static string ProgramIn(string folder)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (string assembly in Directory.EnumerateFiles(folder, "ActorPhysics.*.dll").Order(StringComparer.Ordinal))
        {
            hash.AppendData(File.ReadAllBytes(assembly));
        }

        return Convert.ToHexStringLower(hash.GetHashAndReset());
    }

    /// <summary>What is known of these mutants already, by name. Those that tests must kill are always run again: it takes seconds, and tests are no part of the program.</summary>
    public Dictionary<string, MutantReport> Read(IEnumerable<Mutant> mutants)
    {
        var known = new Dictionary<string, MutantReport>(StringComparer.Ordinal);
        if (!File.Exists(path))
        {
            return known;
        }

        // The last line may have been cut off by what ended the run.
        Note[] notes = [.. File.ReadLines(path).Select(Parse).OfType<Note>()];
        foreach (Mutant mutant in mutants.Where(mutant => mutant.KilledBy is null))
        {
            if (notes.LastOrDefault(note => note.Subject == SubjectOf(mutant)) is { } note && note.Hunts.All(hunt => hunt.Problem is null))
            {
                known.Add(mutant.Name, new MutantReport(mutant, note.Hunts));
            }
        }

        return known;
    }

    /// <summary>Begins a line of its own, whatever became of the one before.</summary>
    public void Add(MutantReport report) =>
        File.AppendAllText(path, Environment.NewLine + JsonSerializer.Serialize(new Note(report.Mutant.Name, SubjectOf(report.Mutant), report.Hunts), MutantJson.Default.Note));

    private string SubjectOf(Mutant mutant)
    {
        string text = string.Join('\n', [program, $"{baseSeeds} {mostSeeds} {mutant.BudgetSeeds} {mutant.Swarm}", .. mutant.Hunks.Select(hunk => $"{hunk.File}\n{hunk.Find}\n{hunk.With}")]);
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
    }

    private static Note? Parse(string line)
    {
        try
        {
            return JsonSerializer.Deserialize(line, MutantJson.Default.Note);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <param name="Name">For people.</param>
    /// <param name="Subject">Mutant, program and question together.</param>
    internal sealed record Note(string Name, string Subject, IReadOnlyList<Hunt> Hunts);
}
