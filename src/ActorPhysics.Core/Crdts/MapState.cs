using System.Text;
using ActorPhysics.Protocol.Crdts;

namespace ActorPhysics.Core.Crdts;

/// <summary>Named values of any types. Updates address its fields, so it has no delta of its own.</summary>
internal sealed class MapState(CrdtRegistry types) : CrdtState(CrdtTypes.Map)
{
    private const int FieldOverheadBytes = 24;

    private Dot[] _writers = [];

    public NameIndex<Slot> Slots { get; } = [];

    public override Dot[] Writers => _writers;

    public override bool IsLive => _writers.Length > 0;

    public Slot Open(string name) => Slots.Find(name) ?? Slots.Insert(new Slot(name));

    /// <summary>Records an update of a field.</summary>
    public void Touch(Dot dot) => _writers = _writers.With(dot);

    public override UpdateRefusal? Prepare(
        CrdtUpdate update, in UpdateContext context, CrdtWriter delta, ref byte[] result) => Unsupported(update);

    public override void Apply(Dot dot, ref CrdtReader delta) => throw new FormatException("A map has no delta.");

    public override string Describe(ref CrdtReader delta) => throw new FormatException("A map has no delta.");

    public override void Delete(Dot[] seen)
    {
        _writers = _writers.Without(seen);
        ChangeAll((_, state) => state.Delete(seen));
    }

    public override void Merge(CrdtState other, MergeClocks clocks)
    {
        var theirs = (MapState)other;
        _writers = clocks.Join(_writers, theirs._writers);
        foreach (Slot slot in theirs.Slots.Items)
        {
            Array.ForEach(slot.States, state => Open(slot.Name).Open(state.Type, types));
        }

        ChangeAll((slot, state) => state.Merge(theirs.Slots.Find(slot.Name)?.Find(state.Type) ?? types.Create(state.Type), clocks));
    }

    public override CrdtValue Read(CrdtQuery query, ref int budgetBytes)
    {
        List<KeyValuePair<string, CrdtValue>> page = [];
        foreach (Slot slot in Slots.Matching(query))
        {
            CrdtValue? value = page.Count == query.Limit || budgetBytes <= 0 ? null : slot.Read(slot.Visible!, CrdtQuery.Whole, ref budgetBytes);

            // A field that does not fit starts the next page. Only one that is larger than a page is cut.
            if (value is null || (value.HasMore && page.Count > 0))
            {
                return new CrdtValue(Type) { HasMore = true }.WithFields(page);
            }

            page.Add(new(slot.Name, value));
            budgetBytes -= Encoding.UTF8.GetByteCount(slot.Name) + FieldOverheadBytes;
        }

        return new CrdtValue(Type) { HasMore = page is [{ Value.HasMore: true }] }.WithFields(page);
    }

    public override void Capture(CrdtWriter output) => output.Dots(_writers)
        .List(Slots, static (writer, slot) => writer.Text(slot.Name).List(((Slot)slot).States, static (each, state) => state.Capture(each.Type(state.Type))));

    public override void Restore(ref CrdtReader input)
    {
        _writers = input.Dots();
        Slots.UnionWith(input.List((ref reader) => new Slot(reader.Text()) { States = reader.List(RestoreState) }));
    }

    private CrdtState RestoreState(ref CrdtReader input)
    {
        CrdtState state = types.Create(input.Type());
        state.Restore(ref input);
        return state;
    }

    private void ChangeAll(Action<Slot, CrdtState> change)
    {
        foreach (Slot slot in Slots.Items)
        {
            Array.ForEach(slot.States, state => change(slot, state));
        }

        Slots.RemoveWhere(static slot => ((Slot)slot).Prune());
    }
}
