using System.Text.Json;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Stored;

/// <summary>One pass that writes a document.</summary>
/// <param name="shared">The numbers of the objects that occur more than once, as an earlier pass found them.</param>
internal sealed class WriteContext(JsonRole role, Dictionary<object, int>? shared = null) : DocumentPosition(role)
{
    // Ends an endless iterator. The limit of a stored value is far lower.
    private const int MaxBytes = 16 * 1024 * 1024;

    private readonly List<object> _open = [];
    private HashSet<object>? _seen;

    /// <summary>For a fingerprint: hashed collections are sorted, and step numbers are left out.</summary>
    public bool IsCanonical { get; init; }

    /// <inheritdoc cref="JsonTrailer.StringOrder"/>
    public int StringOrder { get; init; }

    /// <summary>Fields whose values cannot be stored, and which a constructor must rebuild.</summary>
    public FieldShape[] Omitted { get; init; } = [];

    /// <summary>Whether System.Text.Json alone would not read the document whole, so that it needs a trailer.</summary>
    public bool IsExtended { get; set; }

    /// <summary>Whether only reading the document back shows that it is faithful.</summary>
    public bool NeedsCheck { get; set; }

    /// <summary>The objects that this pass met more than once; null if there are none.</summary>
    public Dictionary<object, int>? Repeated { get; private set; }

    public List<(StoredByConverter Converter, object Value, StoredProperty? Member)> Converted => field ??= [];

    public static void RequireRoom(Utf8JsonWriter writer)
    {
        if (writer.BytesCommitted > MaxBytes)
        {
            throw new CodecException(CodecFailure.TooLarge, $"The value has more than {MaxBytes} bytes of JSON.");
        }
    }

    /// <summary>Returns the number of a shared object, or 0.</summary>
    /// <param name="keepsSharing">Whether it matters here that the object has occurred before.</param>
    public int IdOf(object value, bool keepsSharing)
    {
        if (keepsSharing && !(_seen ??= new(ReferenceEqualityComparer.Instance)).Add(value))
        {
            Repeated ??= new(ReferenceEqualityComparer.Instance);
            Repeated.TryAdd(value, Repeated.Count + 1);
            IsExtended = true;
            NeedsCheck = true;
        }

        return shared?.GetValueOrDefault(value) ?? 0;
    }

    public void Open(object value)
    {
        foreach (object outer in _open)
        {
            if (ReferenceEquals(outer, value))
            {
                throw new NotSupportedException(Fingerprint.ClosesCycle);
            }
        }

        _open.Add(value);
    }

    public void Close() => _open.RemoveAt(_open.Count - 1);
}
