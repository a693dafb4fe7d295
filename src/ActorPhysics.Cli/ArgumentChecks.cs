using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Parsing;

namespace ActorPhysics.Cli;

/// <summary>Checks that apply to the arguments of every command.</summary>
internal static class ArgumentChecks
{
    private const double MaxNumber = 1e10;

    public static IReadOnlyList<string> ErrorsOf(ParseResult parsed, string[] arguments) =>
        parsed.Errors.Count > 0 ? [.. parsed.Errors.Select(error => error.Message)]
        : IsAccidentalHelp(parsed, arguments) ? ["a key or value looks like an option; put -- before it"]
        : parsed.Action is HelpAction ? []
        : HasInvalidText(parsed) ? ["an argument is not valid UTF-8, or holds U+FFFD; pass binary values with --stdin"]
        : [.. NumberErrors(parsed)];

    /// <summary>The parser reads <c>put key -hello</c> as a request for help, which would succeed without storing anything.</summary>
    private static bool IsAccidentalHelp(ParseResult parsed, string[] arguments) =>
        parsed.Action is HelpAction && ResponseFiles.DataOf(parsed).Any() && !arguments.Any(argument => argument is "--help" or "-h" or "-?");

    private static IEnumerable<string> NumberErrors(ParseResult parsed)
    {
        for (CommandResult? command = parsed.CommandResult; command is not null; command = command.Parent as CommandResult)
        {
            foreach (OptionResult given in command.Children.OfType<OptionResult>())
            {
                if (given is not { Option: Option<double> or Option<double?>, Tokens: [{ Value: var text }] } || !double.TryParse(text, provider: null, out double number))
                {
                    continue;
                }

                if (double.IsNaN(number) || Math.Abs(number) > MaxNumber)
                {
                    yield return $"{given.Option.Name}: '{text}' is out of range; the maximum is 1e10";
                }
            }
        }
    }

    /// <summary>The runtime turns invalid bytes into U+FFFD, so different keys would become one.</summary>
    private static bool HasInvalidText(ParseResult parsed) =>
        parsed.Tokens.Any(token => token.Value.Contains('\uFFFD', StringComparison.Ordinal));
}
