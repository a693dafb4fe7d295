using System.Runtime.CompilerServices;
using System.Text.Json;
using ActorPhysics.Serialization.Stored;

namespace ActorPhysics.Serialization.Graphs;

/// <summary>The part of an <see cref="ObjectGraph{T}"/> that is set after its creation, because a type may contain itself.</summary>
internal interface IObjectGraph
{
    void SetMembers(IEnumerable<object> members);
}

/// <summary>A class or struct whose fields are all that it has, and in whose loading no code of its own has a part.</summary>
internal sealed class ObjectGraph<T>(StoredObject type) : Graph<T>, IObjectGraph
{
    private readonly bool _hasIdentity = type.Shape.HasIdentity;
    private readonly JsonEncodedText _versionName = JsonEncodedText.Encode(MigrationSteps.VersionName);
    private MemberGraph<T>[] _members = [];
    private MemberGraph<T>[] _mutableMembers = [];
    private MemberGraph<T>[] _nestedMembers = [];
    private bool _isImmutable;

    // For classes only, and compiled at their first use.
    private Action<T, T>? _copyFields;
    private Func<T, T, bool>? _compareScalars;

    public override bool IsImmutable => _isImmutable;

    public static T Clone(T owner) => typeof(T).IsValueType ? owner : (T)ShallowCopy.Of(owner!);

    public void SetMembers(IEnumerable<object> members)
    {
        _members = [.. members.Cast<MemberGraph<T>>()];
        _mutableMembers = Array.FindAll(_members, member => !member.IsImmutable);
        _nestedMembers = Array.FindAll(_members, member => !member.IsScalar);

        // Mappers set the members of a record through its init accessors, so every object is copied.
        _isImmutable = _mutableMembers is [] && typeof(T).IsValueType;
    }

    public override T Copy(T kept, GraphWalk walk)
    {
        if (kept is null || _isImmutable)
        {
            return kept;
        }

        T copy = typeof(T).IsValueType ? kept : CopyFields(kept);
        if (_hasIdentity)
        {
            walk.Note(copy!);
        }

        foreach (MemberGraph<T> member in _mutableMembers)
        {
            member.CopyInPlace(ref copy, walk);
        }

        return copy;
    }

    public override bool Keep(T working, ref T kept, GraphWalk walk)
    {
        if (working is null)
        {
            bool wasNull = kept is null;
            kept = working;
            return wasNull;
        }

        walk.HasFailed |= !typeof(T).IsValueType && working.GetType() != typeof(T);
        if (!walk.TryEnter(_members.Length))
        {
            return false;
        }

        if (_hasIdentity)
        {
            walk.Note(working);
        }

        bool isNew = kept is null;
        kept ??= (T)RuntimeHelpers.GetUninitializedObject(typeof(T));
        foreach (MemberGraph<T> member in !typeof(T).IsValueType && HaveSameScalars(working, kept) ? _nestedMembers : _members)
        {
            member.Keep(ref working, ref kept, ref isNew, walk);
        }

        walk.Leave();
        return !isNew;
    }

    public override T Read(ref Utf8JsonReader reader, GraphWalk walk)
    {
        if (!walk.Begins(ref reader, JsonTokenType.StartObject))
        {
            return default!;
        }

        if (type.Steps.Latest > 0 && walk.MoveToMember(ref reader, _versionName))
        {
            walk.HasFailed = reader.GetInt32() != type.Steps.Latest;
        }

        T value = typeof(T).IsValueType ? default! : (T)RuntimeHelpers.GetUninitializedObject(typeof(T));
        foreach (MemberGraph<T> member in _members)
        {
            member.Read(ref reader, ref value, walk);
        }

        walk.HasFailed |= walk.MoveToNext(ref reader);
        return value;
    }

    public override void Write(Utf8JsonWriter writer, T kept, GraphWalk walk)
    {
        if (kept is null)
        {
            writer.WriteNullValue();
            return;
        }

        walk.IsExtended |= type.IsExtended;
        writer.WriteStartObject();
        if (type.Steps.Latest > 0)
        {
            writer.WriteNumber(_versionName, type.Steps.Latest);
        }

        foreach (MemberGraph<T> member in _members)
        {
            member.Write(writer, ref kept, walk);
        }

        writer.WriteEndObject();
    }

    /// <summary>As <see cref="Clone"/>, by code that is compiled for this class. It runs for every object in every call.</summary>
    private T CopyFields(T kept)
    {
        var copy = (T)RuntimeHelpers.GetUninitializedObject(typeof(T));
        _copyFields ??= FieldCode.Copier<T>(_members.Select(member => member.Field));
        _copyFields(kept, copy);
        return copy;
    }

    private bool HaveSameScalars(T one, T other)
    {
        _compareScalars ??= FieldCode.Comparer<T>(_members.Where(member => member.IsScalar).Select(member => member.Field));
        return _compareScalars(one, other);
    }
}

internal static class ShallowCopy
{
    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = nameof(MemberwiseClone))]
    public static extern object Of(object original);
}
