using ActorPhysics.Protocol.Crdts;

namespace ActorPhysics.Core.Crdts;

/// <summary>An add-wins set without tombstones. A grow-only set is one that refuses removes.</summary>
internal sealed class SetState(string type) : CrdtState(type)
{
    private readonly NameIndex<Element> _elements = [];
    private Dot[] _writers = [];

    public override Dot[] Writers => _writers;

    public override bool IsLive => _writers.Length > 0;

    public override UpdateRefusal? Prepare(
        CrdtUpdate update, in UpdateContext context, CrdtWriter delta, ref byte[] result)
    {
        bool isAdd = update.Operation == CrdtOperation.Add;
        if (!isAdd && (update.Operation != CrdtOperation.Remove || Type == CrdtTypes.GrowOnlySet))
        {
            return Unsupported(update);
        }

        Element? element = _elements.Find(update.Element);
        delta.Flag(isAdd).Text(update.Element).Dots(element?.Adds ?? []);
        return isAdd || element is not null ? null : $"'{update.Element}' is not in the set at this replica.";
    }

    public override void Apply(Dot dot, ref CrdtReader delta)
    {
        bool isAdd = delta.Flag();
        Element element = Open(delta.Text());
        element.Adds = element.Adds.Without(delta.Dots());
        if (isAdd)
        {
            element.Adds = element.Adds.With(dot);
            _writers = _writers.With(dot);
        }
        else if (element.Adds.Length == 0)
        {
            _elements.Remove(element);
        }
    }

    public override string Describe(ref CrdtReader delta) => $"{(delta.Flag() ? "add" : "remove")} {CrdtText.Excerpt(delta.Bytes())}";

    public override void Delete(Dot[] seen)
    {
        _writers = _writers.Without(seen);
        Retag(element => element.Adds.Without(seen));
    }

    public override void Merge(CrdtState other, MergeClocks clocks)
    {
        var theirs = (SetState)other;
        _writers = clocks.Join(_writers, theirs._writers);
        foreach (Element element in theirs._elements.Items)
        {
            Open(element.Name);
        }

        Retag(element => clocks.Join(element.Adds, theirs._elements.Find(element.Name)?.Adds ?? []));
    }

    public override CrdtValue Read(CrdtQuery query, ref int budgetBytes) =>
        Page(_elements.Matching(query).Select(element => element.Name), _elements.Count, query.Limit, ref budgetBytes);

    public override void Capture(CrdtWriter output) =>
        output.Dots(_writers).List(_elements, static (writer, element) => writer.Text(element.Name).Dots(((Element)element).Adds));

    public override void Restore(ref CrdtReader input)
    {
        _writers = input.Dots();
        _elements.UnionWith(input.List(static (ref reader) => new Element(reader.Text()) { Adds = reader.Dots() }));
    }

    private Element Open(string name) => _elements.Find(name) ?? _elements.Insert(new Element(name));

    private void Retag(Func<Element, Dot[]> adds)
    {
        foreach (Element element in _elements.Items)
        {
            element.Adds = adds(element);
        }

        _elements.RemoveWhere(static element => ((Element)element).Adds.Length == 0);
    }

    private sealed class Element(string name) : Named(name)
    {
        public Dot[] Adds { get; set; } = [];
    }
}
