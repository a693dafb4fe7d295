using System.Diagnostics;
using System.Text.Json.Nodes;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Testing;

namespace ActorPhysics.Replicas.Tests.Serialization;

public sealed class JsonContextTests
{
    private static ContextProgram.Generated Json => ContextProgram.Generated.Default;

    [Fact]
    public void A_context_writes_and_reads_the_bytes_of_reflection()
    {
        string[] expected = [.. ContextProgram.Supported(null), .. ContextProgram.NeedingReflection(null)];

        Assert.DoesNotContain(expected, line => line.StartsWith("refused", StringComparison.Ordinal));
        Assert.Equal(expected, ContextProgram.Supported(Json).Concat(ContextProgram.NeedingReflection(Json)));
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task Without_reflection_and_dynamic_code_a_value_has_the_same_bytes_or_is_refused()
    {
        string[] expected = ContextProgram.Supported(null);

        string[] lines = await RunWithAotSwitchesAsync();

        Assert.Equal(expected, lines[..expected.Length]);
        Assert.Collection(
            lines[expected.Length..],
            stack => Assert.EndsWith("Use a list.", stack, StringComparison.Ordinal),
            tuple => Assert.Contains("use a record", tuple, StringComparison.Ordinal),
            array => Assert.StartsWith("refused", array, StringComparison.Ordinal),
            shared => Assert.Contains("cannot be shared objects", shared, StringComparison.Ordinal));
    }

    [Fact]
    public void A_missing_payload_type_is_named_at_registration() => Assert.Equal(
        "Generated has no metadata for Guid. Add [JsonSerializable(typeof(Guid))] to it.",
        Assert.Throws<NotSupportedException>(() => ContextProgram.Define(Json, Guid.Empty)).Message);

    [Fact]
    public void A_missing_state_type_stops_a_new_group_and_warns_one_with_data()
    {
        StateMachineDefinition definition = new StateMachineRegistry().Add("sum", () => new DecimalSum(), Json).Find("sum", null, out _)!;

        Assert.Contains("typeof(Decimal)", Assert.Throws<NotSupportedException>(() => definition.CheckAtStart(hasData: false)).Message, StringComparison.Ordinal);
        Assert.Contains("typeof(Decimal)", definition.CheckAtStart(hasData: true), StringComparison.Ordinal);
    }

    private static async Task<string[]> RunWithAotSwitchesAsync()
    {
        string program = typeof(ContextProgram).Assembly.Location;
        JsonNode config = JsonNode.Parse(await File.ReadAllTextAsync(Path.ChangeExtension(program, "runtimeconfig.json")))!;
        JsonNode switches = config["runtimeOptions"]!["configProperties"]!;
        switches["System.Text.Json.JsonSerializer.IsReflectionEnabledByDefault"] = false;
        switches["System.Runtime.CompilerServices.RuntimeFeature.IsDynamicCodeSupported"] = false;
        string path = Path.ChangeExtension(program, "aot.runtimeconfig.json");
        await File.WriteAllTextAsync(path, config.ToJsonString());

        string dotnet = Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet";
        using Process process = Process.Start(new ProcessStartInfo(dotnet, ["exec", "--runtimeconfig", path, program]) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        try
        {
            string[] output = await Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync()).WaitAsync(TimeSpan.FromMinutes(3));
            Assert.Equal("", output[1]);
            return output[0].Split('\n');
        }
        finally
        {
            process.Kill();
        }
    }

    private sealed class DecimalSum : StateMachine<long, long>
    {
        private decimal _sum;

        public override long Apply(in ApplyContext context, long command) => (long)(_sum += command);

        public override IStateCapture Capture() => StateCapture.Json(_sum);

        public override void Restore(Stream snapshot) => _sum = StateCapture.ReadJson<decimal>(snapshot);
    }
}
