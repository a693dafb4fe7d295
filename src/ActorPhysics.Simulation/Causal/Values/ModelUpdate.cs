using System.Text;
using ActorPhysics.Core.Causal;
using ActorPhysics.Core.Crdts;
using ActorPhysics.Protocol.Crdts;

namespace ActorPhysics.Simulation.Causal.Values;

/// <summary>What an update does, and its place in the happened-before order.</summary>
/// <param name="Past">The update and all that happened before it.</param>
/// <param name="Path">The key and the fields, joined by slashes.</param>
/// <param name="Type">Empty for a delete.</param>
/// <param name="Argument">An amount, an element or a value.</param>
internal sealed record ModelUpdate(Dot Id, VersionVector Past, string Path, string Type, CrdtOperation Operation, string Argument = "")
{
    /// <summary>The writer's hybrid clock.</summary>
    public ulong Time { get; init; }

    /// <summary>The last update of its origin that was stable when it was made.</summary>
    public ulong StableSequence { get; init; }

    /// <summary>
    /// Reads the operation from an event, since an update that was never acknowledged may still spread. The rest of the delta, which says what to remove
    /// or combine, is ignored.
    /// </summary>
    public static ModelUpdate Of(CausalEvent written, VersionVector past)
    {
        var delta = new CrdtReader(written.Delta.Span);
        (string path, string type) = (string.Join('/', delta.Texts()), delta.Type());
        (CrdtOperation operation, string argument) = type switch
        {
            CrdtTypes.Any => (CrdtOperation.Delete, ""),
            CrdtTypes.Counter or CrdtTypes.GrowOnlyCounter => (CrdtOperation.Increment, $"{delta.Int64()}"),
            CrdtTypes.Set or CrdtTypes.GrowOnlySet => (delta.Flag() ? CrdtOperation.Add : CrdtOperation.Remove, delta.Text()),
            CrdtTypes.Flag => (delta.Bytes().IsEmpty ? CrdtOperation.Disable : CrdtOperation.Enable, ""),
            CrdtTypes.Register or CrdtTypes.MultiValueRegister => (CrdtOperation.Assign, delta.Text()),
            _ => (CrdtOperation.Custom, delta.Text()),
        };
        return new ModelUpdate(written.Id, past, path, type, operation, argument) { Time = written.Time };
    }

    public bool Saw(ModelUpdate other) => other.Id != Id && Past.Covers(other.Id);

    public bool IsBelow(string path) => Path.Length > path.Length && Path[path.Length] == '/' && Path.StartsWith(path, StringComparison.Ordinal);

    public bool Deletes(ModelUpdate other) => Operation == CrdtOperation.Delete && Saw(other) && (other.Path == Path || other.IsBelow(Path));

    /// <summary>Whether this is what the client asked for. A put fits either kind of register.</summary>
    public bool Performs(CrdtUpdate asked) =>
        Path == string.Join('/', asked.Path) && Operation == asked.Operation && (asked.Type == CrdtTypes.Any || asked.Type == Type)
        && Argument == (Operation == CrdtOperation.Increment ? $"{asked.Amount}" : asked.Element + Encoding.UTF8.GetString(asked.Value.Span));

    public override string ToString() => $"{Id}: {Operation} {Path} {Type} {Argument}";
}
