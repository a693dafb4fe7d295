using System.CommandLine;
using System.CommandLine.Parsing;

namespace ActorPhysics.Cli;

/// <summary>An argument that is the user's data, such as a key or a value. A leading <c>@</c> is part of it.</summary>
internal sealed class DataArgument(string name) : Argument<string>(name);

/// <summary>Replaces <c>@FILE</c> by the arguments in that file, except where it stands for a <see cref="DataArgument"/>.</summary>
internal static class ResponseFiles
{
    // Every subset of this many files may be tried. Further files are always expanded.
    private const int MaxCandidates = 8;

    /// <summary>Expands as few files as give a valid command line: an argument's role is known only once the files before it are expanded.</summary>
    public static ParseResult Parse(Command root, string[] arguments)
    {
        string[] files = [.. arguments.TakeWhile(argument => argument != "--").Where(NamesFile).Distinct().Reverse()];
        int candidates = Math.Min(files.Length, MaxCandidates);
        foreach (int subset in Enumerable.Range(0, (1 << candidates) - 1).OrderBy(int.PopCount))
        {
            string[] literal = [.. files.Take(candidates).Where((_, index) => (subset & (1 << index)) == 0)];
            try
            {
                ParseResult parsed = Parse(root, arguments, literal);
                if (parsed.Errors.Count == 0 && !literal.Except(DataOf(parsed)).Any())
                {
                    return parsed;
                }
            }
            catch (FormatException)
            {
                // Not valid with this subset. The last attempt reports the error.
            }
        }

        return Parse(root, arguments, literal: []);
    }

    public static bool NamesFile(string argument) => argument.StartsWith('@') && File.Exists(argument[1..]);

    public static IEnumerable<string> DataOf(ParseResult parsed) => parsed.CommandResult.Children
        .Where(result => result is ArgumentResult { Argument: DataArgument })
        .SelectMany(result => result.Tokens.Select(token => token.Value));

    private static ParseResult Parse(Command root, string[] arguments, string[] literal)
    {
        var configuration = new ParserConfiguration();
        TryReplaceToken expand = configuration.ResponseFileTokenReplacer!;
        configuration.ResponseFileTokenReplacer = (string file, out IReadOnlyList<string>? tokens, out string? error) =>
        {
            (tokens, error) = (null, null);
            return File.Exists(file) && !literal.Contains($"@{file}") && expand(file, out tokens, out error);
        };
        try
        {
            return root.Parse(arguments, configuration);
        }
        catch (InvalidOperationException invalid)
        {
            // Thrown when a validator reads an option whose text does not convert to its type.
            throw new FormatException(invalid.Message, invalid);
        }
    }
}
