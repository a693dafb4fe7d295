using System.Text.Json.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Cli.Tests;

/// <summary>The command as shell scripts use it. The response file <c>at</c> holds the option <c>--nodes</c>.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ScriptingTests(RunningNodes running) : IClassFixture<RunningNodes>
{
    private readonly string _folder = Path.GetDirectoryName(running.Cluster.Write("at", $"--nodes {running.Cluster.Nodes} --timeout 50"))!;

    [UnixTheory]
    [InlineData("ap put @crew @crew @at", "@crew", "@crew")]
    [InlineData("ap put @at lead @crew", "lead", "@crew")]
    [InlineData("ap put absent @absent @at", "absent", "@absent")]
    [InlineData("ap put @at -- dash --help", "dash", "--help")]
    [InlineData("ap put empty '' @at", "empty", "")]
    [InlineData("echo put whole line > all; ap @all @at", "whole", "line")]
    public async Task Keys_and_values_are_literal_and_response_files_work_elsewhere(string put, string key, string value) =>
        Assert.Equal(value, await RunAsync($"echo content > crew; {put} > /dev/null; ap get {key} --raw @at"));

    [UnixFact]
    public async Task Binary_values_go_in_and_out_unchanged()
    {
        byte[] value = [.. Enumerable.Range(0, 256).Select(number => (byte)number), (byte)'\n'];
        await File.WriteAllBytesAsync(Path.Combine(_folder, "in"), value);

        string json = await RunAsync("ap put binary --stdin @at < in > /dev/null; ap get binary --raw @at > out; ap get binary --json @at");

        Assert.Equal(value, await File.ReadAllBytesAsync(Path.Combine(_folder, "out")));
        Assert.Equal(Convert.ToBase64String(value), (string?)JsonNode.Parse(json)!["valueBase64"]);
    }

    [LinuxTheory]
    [InlineData("DOTNET_GCHeapHardLimit=0x2000000 ap put k --stdin @at < /dev/zero", "1048576")]
    [InlineData("ap put \"$(printf 'k\\351')\" v @at", "UTF-8")]
    public async Task Endless_input_and_invalid_text_are_refused(string script, string cause)
    {
        CliResult result = await Cli.ShellAsync(_folder, script);

        Assert.Equal(2, result.ExitCode);
        Assert.Contains(cause, result.FirstError, StringComparison.Ordinal);
    }

    [UnixFact]
    public async Task List_pages_over_keys_of_the_maximum_length()
    {
        await using ActorPhysicsClient client = await running.Cluster.ConnectAsync();
        string[] keys = [.. "abcde".Select(last => "page/".PadRight(KvLimits.MaxKeyBytes - 1, 'k') + last)];
        foreach (string key in keys)
        {
            await new KvClient(client, new GroupId(1)).PutAsync(key, new byte[KvLimits.MaxRangeBytes / 2]);
        }

        Assert.Equal(keys, (await RunAsync("ap list page/ @at")).TrimEnd().Split('\n'));
        Assert.Equal(keys[..3], JsonNode.Parse(await RunAsync("ap list page/ --limit 3 --json @at"))!.AsArray().Select(item => (string)item!["key"]!));
    }

    [UnixFact]
    public async Task Piped_tables_have_no_escape_codes_and_one_line_per_row()
    {
        string table = await RunAsync("TERM=xterm-256color GITHUB_ACTIONS=true ap status --state-hash @at");

        Assert.DoesNotContain('\e', table);
        Assert.Equal(1 + NodeProcesses.Count, table.Split('\n').Skip(1).Count(line => line.Any(char.IsLetterOrDigit)));
    }

    [UnixTheory]
    [InlineData("ap put j v @at", "outcome", "Stored")]
    [InlineData("! ap delete never @at", "outcome", "NotFound")]
    [InlineData("! ap cas first other new @at", "value", "write")]
    [InlineData("ap explore --replicas 1 --epochs 1 --commands 0 --crashes 0", "verdict", "Exhausted")]
    public async Task With_json_the_output_is_one_document(string script, string field, string expected) =>
        Assert.Equal(expected, (string?)JsonNode.Parse(await RunAsync($"{script} --json"))![field]);

    [LinuxFact]
    public async Task A_hang_up_stops_a_node_gracefully()
    {
        await using var single = new NodeProcesses(count: 1);

        // The node would inherit an ignored SIGHUP from a test run under nohup.
        await using CliProcess node = CliProcess.StartWithEnv("--default-signal=HUP", "node", "--config", single.ConfigOf(1));
        await node.SaysAsync("serves at");

        Assert.Equal(0, await node.HangUpAsync());
    }

    private async Task<string> RunAsync(string script)
    {
        CliResult result = await Cli.ShellAsync(_folder, script);
        Assert.True(result.ExitCode == 0, result.ToString());
        return result.Output;
    }
}
