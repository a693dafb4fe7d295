using System.CommandLine;
using ActorPhysics.Cli.Commands;

namespace ActorPhysics.Cli.Tests;

public sealed class DurationOptionTests
{
    [Theory]
    [InlineData("drain 1", "--wait", 2)]
    [InlineData("drain 1", "--timeout", 2)]
    [InlineData("members 1 remove n2", "--wait", 2)]
    [InlineData("bench write", "--seconds", 2)]
    [InlineData("bench write", "--warmup", 2)]
    [InlineData("bench idle", "--seconds", 2)]
    [InlineData("check --model register history.jsonl", "--timeout", 2)]
    [InlineData("simulate", "--minutes", 120)]
    [InlineData("diagnose", "--certificate-days", 172_800)]
    [InlineData("get k", "--within", null)]
    [InlineData("streams retention s", "--max-age", null)]
    public void Every_flag_takes_units_and_a_bare_number_keeps_its_meaning(string command, string flag, int? secondsInTwo)
    {
        Assert.Equal(200, SecondsOf(command, flag, "200s"));
        Assert.Equal(90, SecondsOf(command, flag, "1.5m"));
        Assert.Equal(secondsInTwo, SecondsOf(command, flag, "2"));
        Assert.All((string[])["s", "2x", "NaN", "Infinity", "1e20", "99999999999d"], text => Assert.Null(SecondsOf(command, flag, text)));
    }

    [Fact]
    public void A_wait_may_be_zero_and_a_timeout_may_not()
    {
        Assert.Equal(0, SecondsOf("drain 1", "--wait", "0"));
        Assert.Null(SecondsOf("drain 1", "--timeout", "0s"));
    }

    /// <summary>Null if the command line is refused.</summary>
    private static int? SecondsOf(string command, string flag, string text)
    {
        var root = new Command("actorphysics")
        {
            NodesCommand.CreateDrain(), MembersCommand.Create(), BenchCommand.Create(), CheckCommand.Create(), DiagnoseCommand.Create(),
            KeyCommands.Get(), StreamsCommand.Create(), SimulateCommand.Create(),
        };
        ParseResult parsed = root.Parse($"{command} {flag} {text}");
        DurationOption option = parsed.CommandResult.Command.Parents.OfType<Command>().Prepend(parsed.CommandResult.Command)
            .SelectMany(each => each.Options).OfType<DurationOption>().First(each => each.Name == flag);
        return parsed.Errors.Count > 0 ? null : (int)option.Of(parsed).TotalSeconds;
    }
}
