using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using ActorPhysics.Serialization.Code;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Upgrade;

namespace ActorPhysics.Serialization.Stored;

/// <summary>How one member of a state is stored, and which code has a part in its value.</summary>
public abstract class IndexedMember
{
    private readonly StoredProperty _property;
    private readonly StoredType _item;
    private readonly int _latestStep;

    /// <exception cref="NotSupportedException">The member is not stored.</exception>
    protected IndexedMember(StoredCodec codec, string name, bool ignoresSteps)
    {
        if (codec.Root is not StoredObject state
            || Array.Find(state.Properties, each => each.IsWritten && each.Member.Declaration!.Name == name) is not { } property)
        {
            throw new NotSupportedException(
                $"{name} cannot be indexed, because it is computed or not stored. "
                + "Store its value in the property itself, as with { get; private set; }.");
        }

        _property = property;
        _latestStep = state.Steps.Latest;
        Type? item = property.Member.Value?.Items is [var only] ? only.Shape.Type : null;
        IsCollection = item is not null;
        ValueType = item ?? Nullable.GetUnderlyingType(property.Member.Type) ?? property.Member.Type;
        _item = item is null ? property.Value : state.Types.Of(item, StoredTypes.NumbersOf(property.Member, state.Layout));

        StoredObject[] classes = [state, .. state.Layout.Subtypes.Select(each => state.Types.Of(each.Layout.Shape.Type)).OfType<StoredObject>()];
        var sources = new MemberSources(classes, property, ValueType);
        int steps = ignoresSteps ? 0 : classes.Sum(each => each.Steps.Latest);
        IsDirect = sources.Text.Length == 0 && steps == 0;
        MayBeLeftOut = sources.Text.Length > 0 && !property.IsSettable;

        string converters = LegacyCodeText.OfConverters(state, property, ValueType);
        HasConverter = converters.Length > 0;
        Description = new(
            FormAt(steps),
            sources.Text,
            converters + string.Concat(classes.Select(each => LegacyCodeText.OfOwner(each, property))),
            IsLegacyCodeWhole: !sources.HasFurtherInputs);

        // Code on the member's way may read others, which a step does change.
        bool standsAlone = steps > 0 && sources.Text.Length == 0 && classes.Length == 1;
        EarlierForms = standsAlone ? Array.ConvertAll(state.Steps.VersionsThatKeep(property), FormAt) : [];

        string FormAt(int step) => $"{StoredName} {(item is null ? "one" : "many")} {StoredTypes.NumbersOf(property.Member, state.Layout)} {step}";
    }

    public string Name => _property.Member.Declaration!.Name;
    public string StoredName => _property.Name;

    /// <summary>Whether <see cref="StoredDocument"/> may leave the member out, since the state's code rebuilds it.</summary>
    public bool MayBeLeftOut { get; }

    /// <summary>Without <see cref="Nullable{T}"/>.</summary>
    public Type ValueType { get; }

    /// <summary>Whether the member's own JSON decides its value, with no migration step or other code of the user's on the way.</summary>
    protected bool IsDirect { get; }

    /// <summary>The <see cref="Texts.Form"/> of the builds that lack only migration steps which leave this member as it is.</summary>
    protected IReadOnlyList<string> EarlierForms { get; }

    protected Type DeclaredType => _property.Member.Type;
    protected bool IsCollection { get; }
    protected bool HasConverter { get; }
    protected Texts Description { get; }
    protected bool HasComputingGetter => _property is { Field: null } or { MayBeUnset: true };

    protected bool OmitsDefault =>
        _property.Member.Declaration!.GetCustomAttribute<JsonIgnoreAttribute>() is { Condition: JsonIgnoreCondition.WhenWritingDefault };

    /// <summary>A top-level member of a stored state; null if the state lacks it.</summary>
    public static JsonElement? JsonIn(ReadOnlySpan<byte> state, string member)
    {
        var reader = new Utf8JsonReader(state);
        return !state.IsEmpty && reader.Read() ? StoredObject.Find(reader, member) : null;
    }

    public string JsonOf(object? value) => _item.TextOf(value, new WriteContext(JsonRole.State));

    /// <summary>Null if the JSON is no value of this build's enum.</summary>
    public Enum? TryReadEnum(JsonElement json)
    {
        Enum? value = null;
        _ = RoundTrip.Attempt(() => value = (Enum?)_item.Read(json, new ReadContext(JsonRole.State, default)));
        return value;
    }

    /// <summary>What a build stored that had no name for an enum's value yet; null for any other type.</summary>
    public byte[]? AsNumber(object value) => IsDirect && value is Enum named ? Encoding.UTF8.GetBytes(ScalarConverters.NumberOf(named)) : null;

    /// <summary>Whether no other JSON than this value's own reads as it, whichever build wrote that.</summary>
    public bool HasOneSpelling(object value) => IsDirect && _item is not StoredBySerializer && value switch
    {
        // Strings escape a plus sign, and times and bytes do not.
        string text => !text.Contains('+', StringComparison.Ordinal),
        _ => value is not (Enum or Guid),
    };

    /// <summary>
    /// Whether a state that cannot be read as a whole still shows this member: as this build writes it, with no code of the user's behind it, and
    /// untouched by a later build's migration step.
    /// </summary>
    public bool IsPlainIn(ReadOnlySpan<byte> stored)
    {
        try
        {
            return Description.Code.Length == 0
                && (JsonIn(stored, MigrationSteps.VersionName)?.GetInt32() ?? 0) <= _latestStep
                && JsonIn(stored, StoredName) is { } json
                && Rewrite(json, stored) == json.GetRawText();
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            return false;
        }
    }

    /// <summary>The JSON of the whole member in a state; null if its getter throws.</summary>
    protected string? WriteFrom(object state) => _property.TryGetStoredValue(state, out object? value) ? Write(value) : null;

    /// <summary>The stored member as this build would write it; null if that takes the rest of the state.</summary>
    protected string? RewriteFrom(ReadOnlySpan<byte> stored) =>
        IsDirect && !MigrationSteps.MayBeIn(stored) && JsonIn(stored, StoredName) is { } json ? Rewrite(json, stored) : null;

    private string Rewrite(JsonElement member, ReadOnlySpan<byte> stored) =>
        Write(_property.Value.Read(member, new ReadContext(JsonRole.State, JsonTrailer.Of(stored))));

    private string Write(object? value) => _property.Value.TextOf(value, new WriteContext(JsonRole.State));

    /// <summary>Texts that change with the member's stored form, with the code behind it, and with that code as release 0.4.0 saw it.</summary>
    protected sealed record Texts(string Form, string Code, string LegacyCode, bool IsLegacyCodeWhole);
}
