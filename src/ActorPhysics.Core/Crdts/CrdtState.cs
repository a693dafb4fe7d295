using System.Text;
using ActorPhysics.Protocol.Crdts;

namespace ActorPhysics.Core.Crdts;

/// <summary>
/// The state of one value. Its parts are tagged with dots, and all values share the store's version vector, so a removed part needs no tombstone:
/// it is seen and absent.
/// </summary>
internal abstract class CrdtState(string type)
{
    public string Type { get; } = type;

    /// <summary>A version vector that covers every live part. A delete removes exactly what it covers.</summary>
    public abstract Dot[] Writers { get; }

    public abstract bool IsLive { get; }

    /// <summary>Why this replica cannot compute the value; null if it can.</summary>
    public virtual string? Problem => null;

    /// <summary>Writes the update's delta, or returns why it is refused. It changes nothing.</summary>
    public abstract UpdateRefusal? Prepare(
        CrdtUpdate update, in UpdateContext context, CrdtWriter delta, ref byte[] result);

    public abstract void Apply(Dot dot, ref CrdtReader delta);

    public abstract string Describe(ref CrdtReader delta);

    public abstract void Delete(Dot[] seen);

    /// <summary>Joins a state of the same type, and may take over its objects.</summary>
    public abstract void Merge(CrdtState other, MergeClocks clocks);

    /// <param name="budgetBytes">What is left of the page.</param>
    public abstract CrdtValue Read(CrdtQuery query, ref int budgetBytes);

    public abstract void Capture(CrdtWriter output);

    public abstract void Restore(ref CrdtReader input);

    protected string Unsupported(CrdtUpdate update) => $"The type {Type} has no operation '{update.Operation.ToString().ToLowerInvariant()}'.";

    protected CrdtValue Page(IEnumerable<string> elements, long number, int limit, ref int budgetBytes)
    {
        List<string> page = [];
        var value = new CrdtValue(Type) { Number = number, Elements = page };
        foreach (string element in elements)
        {
            if (page.Count == limit || budgetBytes <= 0)
            {
                return value with { HasMore = true };
            }

            page.Add(element);
            budgetBytes -= Encoding.UTF8.GetByteCount(element) + 2;
        }

        return value;
    }
}
