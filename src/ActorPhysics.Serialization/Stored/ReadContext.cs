using System.Text.Json;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Upgrade;

namespace ActorPhysics.Serialization.Stored;

/// <summary>A member that a document holds and this build does not know.</summary>
/// <param name="Owner">The name of the type that lacks it.</param>
/// <param name="Holder">The stored name of the top-level member around it; null if there is none.</param>
public sealed record UnknownMember(string Path, string Name, string Owner, string? Holder, JsonElement Value);

/// <summary>A document does not fit this build. The message names the member.</summary>
internal sealed class MismatchException(string message, Exception? cause = null) : Exception(message, cause);

/// <summary>The reading of one document, and how the document differs from this build's type.</summary>
internal sealed class ReadContext(JsonRole role, JsonTrailer trailer) : DocumentPosition(role)
{
    private Dictionary<int, object>? _shared;
    private HashSet<object>? _claimed;

    public JsonTrailer Trailer => trailer;

    public PausedSubscriptions Subscriptions => field ??= new();

    public bool IsPlain => trailer.Form == JsonForm.Plain;

    /// <summary>Whether the document's form holds no private fields. See <see cref="PlainDocuments"/>.</summary>
    public bool LacksFields => trailer.Form is JsonForm.Plain or JsonForm.Values;

    /// <summary>One for each path.</summary>
    public UnknownMember[] Unknown { get; private set; } = [];

    /// <summary>The path of the first member that the document lacks; null if it has all.</summary>
    public string? Missing { get; set; }

    /// <summary>Whether a person wrote the document, and so a collection that names no comparer has that of its initial value.</summary>
    public bool IsByHand { get; init; }

    public bool WasMigrated { get; set; }

    /// <summary>Where the document has its <see cref="OwnMembersMark"/>; null if it has none.</summary>
    public long? OwnMembersEnd { get; init; }

    /// <summary>The type whose <c>OnDeserialized</c> is running, or has thrown.</summary>
    public TypeShape? InCallbackOf { get; set; }

    public void AddUnknown(string name, StoredObject owner, JsonElement value)
    {
        string path = PathOf(name);
        if (Role == JsonRole.Request)
        {
            throw new MismatchException($"{owner.Name} has no member '{path}'.");
        }

        if (!Array.Exists(Unknown, each => each.Path == path))
        {
            Unknown = [.. Unknown, new UnknownMember(path, name, owner.Name, Members.FirstOrDefault()?.Name, value)];
        }
    }

    /// <summary>A shared object is written in full wherever it occurs. The first one read stands for all.</summary>
    public object Share(object value, int id)
    {
        bool isCopy = id != 0 && !(_shared ??= []).TryAdd(id, value) && _shared[id].GetType() == value.GetType();
        return isCopy ? _shared![id] : value;
    }

    public bool IsShared(int id) => _shared?.ContainsKey(id) == true;

    /// <summary>Whether no other member has been filled into this object. Members that a constructor gave one object may have parted since.</summary>
    public bool TryClaim(object own) => (_claimed ??= new(ReferenceEqualityComparer.Instance)).Add(own);

    public void ShareInstead(object replaced, object replacement)
    {
        if (_shared?.FirstOrDefault(each => each.Value == replaced) is { Key: not 0 and var id })
        {
            _shared[id] = replacement;
        }
    }
}
