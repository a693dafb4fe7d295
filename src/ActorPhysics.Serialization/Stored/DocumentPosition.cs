using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Stored;

/// <summary>Where the writing or reading of one document is. After an exception it still names the member at fault.</summary>
internal abstract class DocumentPosition(JsonRole role)
{
    // Null stands for the items of a collection.
    private readonly List<StoredProperty?> _path = [];

    public JsonRole Role => role;

    public int Depth => _path.Count;

    /// <summary>The enclosing members, outermost first.</summary>
    public IEnumerable<StoredProperty> Members => _path.OfType<StoredProperty>();

    /// <summary>The innermost member; null outside all objects.</summary>
    public StoredProperty? Member => _path.FindLast(static each => each is not null);

    /// <summary>The fields around this position that a constructor may rebuild, innermost first.</summary>
    public IEnumerable<FieldShape> HiddenFields => Members.Where(each => !each.IsSettable).Select(each => each.Field!).Reverse();

    /// <summary>By stored names, such as <c>lines[].cents</c>.</summary>
    public string Path => string.Concat(_path.Select(each => each is null ? "[]" : "." + each.Name)).TrimStart('.');

    /// <summary>By the names in the code, such as <c>.Lines[].Cents</c>.</summary>
    public string CodePath => string.Concat(_path.Select(each => each is null ? "[]" : "." + each.DeclaredName));

    public string PathOf(string name) => Depth == 0 ? name : $"{Path}.{name}";

    public void Enter(StoredProperty? member) => _path.Add(member);

    public void Leave() => _path.RemoveAt(_path.Count - 1);
}
