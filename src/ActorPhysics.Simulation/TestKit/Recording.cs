using System.Buffers;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Simulation.TestKit.Trials;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Wire.Commands;
using static ActorPhysics.Simulation.TestKit.Trials.TrialFailedException;

namespace ActorPhysics.Simulation.TestKit;

/// <summary>
/// A log with its results, as a text file with one JSON object on each line: a header with the number of lines that follow, then commands, snapshots and
/// queries in the order in which they happened. A payload that is JSON stands as it is, and any other in Base64.
/// </summary>
internal static class Recording
{
    public const string Extension = ".jsonl";

    private const int Format = 1;
    private const string Base64 = "Base64";
    private const string ChangeAdvice = "A node that replays its log would compute something else than clients were told. "
        + "Keep the old behaviour, and put the new one behind context.MachineVersion.";

    private const string SnapshotAdvice = "Restore must read every earlier shape of the state.";

    public static void Write(string path, StateMachineDefinition machine, ReplyNames names, Script script)
    {
        if (!path.EndsWith(Extension, StringComparison.Ordinal))
        {
            throw new ArgumentException($"The name of a recording ends in {Extension}.", nameof(path));
        }

        if (Path.Exists(path))
        {
            throw new IOException($"'{Path.GetFullPath(path)}' exists. A recording is never overwritten, because that would approve a change: record into a new file.");
        }

        List<string> lines = [.. LinesOf(machine, script)];
        lines.Insert(0, Line(json =>
        {
            json.WriteNumber("recording", Format);
            json.WriteString("machine", machine.Name);
            json.WriteNumber("lines", lines.Count);
        }));
        Replay(path, lines, names, _ => machine);
        Directory.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
        File.WriteAllLines(path, lines);
    }

    /// <summary>Returns the number of commands.</summary>
    /// <param name="define">Today's machine under the recorded name.</param>
    public static int Replay(string path, IReadOnlyList<string> lines, ReplyNames names, Func<string, StateMachineDefinition> define)
    {
        int line = 0, commands = 0;
        try
        {
            var header = JsonElement.Parse(lines.Count > 0 ? lines[0] : "");
            if (header.GetProperty("recording").GetInt32() != Format || header.GetProperty("lines").GetInt32() != lines.Count - 1)
            {
                throw new FormatException("It has lost or gained lines, or a later release wrote it.");
            }

            StateMachineDefinition machine = define(header.GetProperty("machine").GetString()!);
            var replayed = new LoneReplica(machine);
            LoneReplica? restored = null;
            for (line = 1; line < lines.Count; line++)
            {
                var record = JsonElement.Parse(lines[line]);
                if (record.TryGetProperty("snapshot", out JsonElement snapshot))
                {
                    byte[] bytes = snapshot.GetBytesFromBase64();
                    restored = Guard("The recorded snapshot does not restore", SnapshotAdvice, () => LoneReplica.Restore(machine, bytes));
                    SequentialTrials.RequireSameState(restored.Bare, replayed.Bare, "The recorded snapshot restores to another state than the log replays to", $"{SnapshotAdvice} {ChangeAdvice}");
                    continue;
                }

                commands += record.TryGetProperty("time", out _) ? 1 : 0;
                Check(record, names, replayed, "With today's code", ChangeAdvice);
                if (restored is not null)
                {
                    Check(record, names, restored, "After the recorded snapshot was restored", SnapshotAdvice);
                }
            }
        }
        catch (TrialFailedException failure)
        {
            throw new InvalidOperationException($"'{path}' does not replay, at line {line + 1}. {failure.Message}", failure.InnerException);
        }
        catch (Exception fault) when (fault is JsonException or KeyNotFoundException or FormatException or InvalidOperationException or ArgumentException)
        {
            throw new InvalidDataException($"'{path}' is not an intact recording, at line {line + 1}: {fault.Message}", fault);
        }

        return commands > 0 ? commands : throw new InvalidOperationException($"'{path}' has no commands, so nothing would be tested.");
    }

    private static void Check(JsonElement record, ReplyNames names, LoneReplica replica, string when, string advice)
    {
        bool isCommand = record.TryGetProperty("time", out JsonElement time);
        byte[] payload = Read(record, isCommand ? "command" : "query");
        var drawn = new DrawnOperation(new Payload(CommandStatus.Applied, payload), payload, IsQuery: !isCommand);
        string name = $"the query {drawn.Operation}";
        TrialOutcome now;
        if (isCommand)
        {
            var step = new ScriptStep(drawn, new LogTime(time.GetUInt64()), record.GetProperty("version").GetInt32());
            name = $"the {record.GetProperty("type").GetString()} {step} in entry {replica.Prepare(step).Coordinate.Index.Value}";
            now = replica.Refuse(CommandKind.User, payload) is { } refusal
                ? throw new TrialFailedException($"Today's code cannot read {name}: {refusal} Keep decoding and applying a command while any log may hold it.")
                : Guard($"{when}, {name} halts the replica", advice, () => replica.Apply(step));
        }
        else
        {
            now = replica.Bare.Ask(drawn);
        }

        var then = new TrialOutcome(
            record.TryGetProperty("status", out JsonElement status) ? Enum.Parse<CommandStatus>(status.GetString()!) : CommandStatus.Applied,
            Read(record, "result"),
            record.TryGetProperty("effects", out JsonElement effects) ? [.. effects.EnumerateArray().Select(ReadEffect)] : []);
        if (!now.Extends(then, isCommand ? names.Results : names.Answers))
        {
            throw Differs(now, then, when, name, advice);
        }
    }

    private static IEnumerable<string> LinesOf(StateMachineDefinition machine, Script script)
    {
        var replica = new LoneReplica(machine);
        ScriptStep[] steps = [.. script.StepsOf(machine)];
        foreach ((int index, ScriptStep step) in steps.Index())
        {
            yield return Line(json =>
            {
                json.WriteNumber("time", step.Time.UnixMilliseconds);
                json.WriteNumber("version", step.Version);
                json.WriteString("type", step.Command.Operation.GetType().Name);
                Write(json, "command", step.Payload);
                Write(json, replica.Apply(step));
            });
            if (index != steps.Length * 3 / 4)
            {
                continue;
            }

            yield return Line(json => json.WriteBase64String("snapshot", replica.Snapshot()));
            foreach ((DrawnOperation query, TrialOutcome answer) in script.Queries.Select(
                query => (query, replica.Bare.Ask(query))).Where(asked => asked.Item2.Status == CommandStatus.Applied))
            {
                yield return Line(json =>
                {
                    Write(json, "query", query.Payload);
                    Write(json, answer);
                });
            }
        }
    }

    private static string Line(Action<Utf8JsonWriter> members)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes))
        {
            json.WriteStartObject();
            members(json);
            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(bytes.WrittenSpan);
    }

    private static void Write(Utf8JsonWriter json, TrialOutcome outcome)
    {
        if (outcome.Status != CommandStatus.Applied)
        {
            json.WriteString("status", outcome.Status.ToString());
        }

        Write(json, "result", outcome.Result);
        if (outcome.Effects.Count == 0)
        {
            return;
        }

        json.WriteStartArray("effects");
        foreach (EmittedEffect effect in outcome.Effects)
        {
            json.WriteStartObject();
            json.WriteString("destination", effect.Destination);
            json.WriteString("orderingKey", effect.OrderingKey);
            Write(json, "payload", effect.Payload.Span);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static void Write(Utf8JsonWriter json, string name, ReadOnlySpan<byte> payload)
    {
        if (!payload.ContainsAny("\r\n"u8) && System.Text.Unicode.Utf8.IsValid(payload)
            && TrialOutcome.Parse(payload) is { } value && JsonMarshal.GetRawUtf8Value(value).Length == payload.Length)
        {
            json.WritePropertyName(name);
            json.WriteRawValue(payload);
        }
        else
        {
            json.WriteBase64String(name + Base64, payload);
        }
    }

    private static byte[] Read(JsonElement record, string name) =>
        record.TryGetProperty(name, out JsonElement value) ? JsonMarshal.GetRawUtf8Value(value).ToArray() : record.GetProperty(name + Base64).GetBytesFromBase64();

    private static EmittedEffect ReadEffect(JsonElement effect) =>
        new(effect.GetProperty("destination").GetString()!, effect.GetProperty("orderingKey").GetString()!, Read(effect, "payload"));
}
