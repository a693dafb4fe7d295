using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Serialization.Json.Members;

/// <summary>What the JSON of a type consists of in one <see cref="JsonForm"/>.</summary>
internal sealed class Layout
{
    private readonly JsonContract _contract;
    private readonly Lazy<Layout[]> _reach;
    private readonly Lazy<bool> _hasDeclarations;
    private readonly Lazy<bool> _hasOmissions;

    public Layout(JsonContract contract, TypeShape shape, JsonForm form)
    {
        (_contract, Shape, Form) = (contract, shape, form);
        JsonTypeInfo? info = null;
        if (shape.Kind == ShapeKind.Object)
        {
            Options.MakeReadOnly();
            _ = RoundTrip.Attempt(() => info = Options.GetTypeInfo(shape.Type));
        }

        Info = info is { Kind: JsonTypeInfoKind.Object } ? info : null;
        Members = [.. Info?.Properties.Where(each => !each.IsExtensionData).Select(each => new JsonMember(each, this)) ?? []];
        ReadsAnyMember = Info?.Properties.Any(each => each.IsExtensionData) == true;
        Removed = Info is null ? [] : [.. shape.Type.GetCustomAttributes<RemovedMemberAttribute>(inherit: true).Select(each => each.Name)];
        _reach = new(FindReach);
        _hasDeclarations = new(() => Reach.Any(each => each.Removed.Length > 0 || each.Members.Any(member => member.FormerNames.Length > 0)));
        _hasOmissions = new(() => Reach.SelectMany(each => each.Members).Any(member => member.IsWriteOnly || member.FormerNames.Length > 0 || member.Default is not null));
    }

    public TypeShape Shape { get; }
    public JsonForm Form { get; }
    public JsonSerializerOptions Options => _contract.OptionsOf(Form);
    public string Name => TypeShape.NameOf(Shape.Type);

    /// <summary>Null unless the type is written member by member.</summary>
    public JsonTypeInfo? Info { get; }
    public JsonMember[] Members { get; }

    /// <summary>Whether it has a member with <c>JsonExtensionData</c>.</summary>
    public bool ReadsAnyMember { get; }
    public string[] Removed { get; }

    /// <summary>Of a sequence its items, of a map its keys and values; otherwise empty.</summary>
    public Layout[] Items => field ??= Shape.Kind is ShapeKind.Collection or ShapeKind.Enumerable ? [.. Shape.ItemTypes.Select(Of)] : [];

    public (object? Discriminator, Layout Layout)[] Subtypes =>
        field ??= [.. Info?.PolymorphismOptions?.DerivedTypes.Select(each => (each.TypeDiscriminator, Of(each.DerivedType))) ?? []];

    /// <summary>This layout and all that it may contain.</summary>
    public Layout[] Reach => _reach.Value;

    /// <summary>Whether an object occurs anywhere in it.</summary>
    public bool HasMembers => Array.Exists(Reach, each => each.Info is not null);

    /// <summary>Whether a rename or a removal is declared anywhere in it.</summary>
    public bool HasDeclarations => _hasDeclarations.Value;

    /// <summary>Whether <see cref="RequestWalk"/> may change a document of this layout.</summary>
    public bool HasOmissions => _hasOmissions.Value;

    public RedundantNotes RedundantNotes => field ??= new(this);

    public Layout Of(Type type) => _contract.LayoutOf(type, Form);

    private Layout[] FindReach()
    {
        List<Layout> found = [this];
        HashSet<Layout> seen = [this];
        for (int i = 0; i < found.Count; i++)
        {
            Layout next = found[i];
            found.AddRange(next.Members.Select(each => each.Value).OfType<Layout>().Concat(next.Items).Concat(next.Subtypes.Select(each => each.Layout)).Where(seen.Add));
        }

        return [.. found];
    }
}
