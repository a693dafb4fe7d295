using System.Text.Json;
using System.Text.Json.Serialization;

namespace ActorPhysics.Cli.Mutants;

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(MutantNotes.Note))]
[JsonSerializable(typeof(SimulateProcess.Report))]
internal sealed partial class MutantJson : JsonSerializerContext;
