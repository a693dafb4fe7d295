using System.CommandLine;
using System.Reflection;
using System.Text.RegularExpressions;

namespace ActorPhysics.Docs.Tests;

/// <summary>Compares the manual with the commands and flags of the command line.</summary>
public sealed partial class FlagTests
{
    // The root command is built in Main, so the commands come from their factory methods.
    private static readonly Command[] Commands = [.. Assembly.Load("actorphysics").GetTypes()
        .SelectMany(type => type.GetMethods(BindingFlags.Public | BindingFlags.Static))
        .Where(method => method.ReturnType == typeof(Command) && method.GetParameters().Length == 0)
        .Select(method => (Command)method.Invoke(null, null)!)];

    private static readonly ILookup<string, string> FlagsByCommand = Commands
        .SelectMany(command => OptionsOf(command).SelectMany(NamesOf).Append("--help").Select(flag => (command.Name, Flag: flag)))
        .ToLookup(pair => pair.Name, pair => pair.Flag, StringComparer.Ordinal);

    private static readonly HashSet<string> AllFlags = [.. FlagsByCommand.SelectMany(flags => flags), "--version"];

    // Of the template, of "dotnet publish" and of the benchmark scripts.
    private static readonly string[] OtherProgramsFlags =
        ["--checkout", "--cluster-name", "--empty", "--packages", "--store", "--self-contained", "--entries", "--work"];

    private static IEnumerable<Mention> Code => Mention.Spans.Concat(Mention.Blocks);

    [Fact]
    public void Every_command_and_flag_in_the_manual_exists() => Mention.AssertAllKnown(Code, code => code.Split('\n').SelectMany(UnknownIn));

    [Fact]
    public void Every_command_and_flag_is_in_the_manual()
    {
        HashSet<string> words = [.. Code.SelectMany(code => Word().Matches(code.Text).Select(match => match.Value))];
        string[] missing =
        [
            .. Commands.SelectMany(WithSubcommands).Select(command => command.Name).Where(name => !words.Contains(name)),
            .. Commands.SelectMany(OptionsOf).Where(option => !NamesOf(option).Any(words.Contains)).Select(option => option.Name),
        ];

        Assert.Contains("--ca", AllFlags);
        Assert.True(missing.Length == 0, $"No page names {string.Join(", ", missing.Distinct(StringComparer.Ordinal))}");
    }

    [Theory]
    [InlineData("actorphysics stats", "stats")]
    [InlineData("actorphysics status --shards 2", "status --shards")]
    [InlineData("dotnet run --project src/ActorPhysics.Cli -- simulate --sead 1", "simulate --sead")]
    [InlineData("spaces create orders --shard 2", "spaces --shard")]
    [InlineData("--jason", "--jason")]
    public void A_wrong_command_or_flag_is_noticed(string line, string name) => Assert.Equal(name, Assert.Single(UnknownIn(line)));

    private static IEnumerable<string> UnknownIn(string line)
    {
        Match call = Call().Match(line);
        Match words = call.Success ? call : BareCall().Match(line);
        string command = words.Groups["command"].Value;
        if (FlagsByCommand.Contains(command))
        {
            return FlagsIn(words.Groups["rest"].Value).Where(flag => !FlagsByCommand[command].Contains(flag)).Select(flag => $"{command} {flag}");
        }

        if (call.Success)
        {
            return [command];
        }

        return line.StartsWith("--", StringComparison.Ordinal) ? FlagsIn(line).Where(flag => !AllFlags.Contains(flag) && !OtherProgramsFlags.Contains(flag)) : [];
    }

    private static IEnumerable<string> FlagsIn(string text) =>
        Word().Matches(text).Select(match => match.Value).Where(word => word.Length > 2 && word.StartsWith("--", StringComparison.Ordinal));

    private static IEnumerable<Command> WithSubcommands(Command command) => command.Subcommands.SelectMany(WithSubcommands).Prepend(command);

    private static IEnumerable<Option> OptionsOf(Command command) => WithSubcommands(command).SelectMany(each => each.Options);

    private static IEnumerable<string> NamesOf(Option option) => option.Aliases.Prepend(option.Name);

    [GeneratedRegex(@"(?:(?:^|[ /])actorphysics|ActorPhysics\.Cli --) (?<command>[a-z][a-z-]*)(?<rest>[^#|;]*)", RegexOptions.NonBacktracking)]
    private static partial Regex Call();

    [GeneratedRegex(@"^(?<command>[a-z][a-z-]*) (?<rest>[^#|;]*)", RegexOptions.NonBacktracking)]
    private static partial Regex BareCall();

    [GeneratedRegex("[a-z0-9-]+", RegexOptions.NonBacktracking)]
    private static partial Regex Word();
}
