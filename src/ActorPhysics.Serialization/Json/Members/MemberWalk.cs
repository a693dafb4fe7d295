using System.Buffers;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace ActorPhysics.Serialization.Json.Members;

/// <summary>A member as a document holds it. Offsets count from the document's start.</summary>
/// <param name="Member">Null if the type has none of that name.</param>
/// <param name="OtherName">The stored name if it is not the member's own.</param>
internal readonly record struct StoredMember(JsonMember? Member, string? OtherName, long Start, long ValueStart, long End)
{
    public bool IsDiscriminator => Member is null && OtherName is null;

    public bool IsDropped { get; init; }
}

/// <summary>
/// Goes through a document beside the layout of its type, and edits members. It works on the bytes, so that it does the same for reflection, generated
/// metadata and every form. What does not fit the layout is skipped and left to the serializer.
/// </summary>
internal abstract class MemberWalk(ReadOnlySequence<byte> document)
{
    private const string Item = "[]";

    private readonly List<string> _path = [];
    private readonly List<StoredMember> _open = [];
    private readonly List<(long Start, long End, byte[] Text)> _edits = [];

    protected ReadOnlySequence<byte> Document { get; } = document;

    /// <summary>Returns the edited document.</summary>
    /// <exception cref="JsonException">The document is no JSON.</exception>
    public ReadOnlySequence<byte> Run(Layout layout)
    {
        var reader = new Utf8JsonReader(Document, new JsonReaderOptions { MaxDepth = layout.Options.MaxDepth });
        reader.Read();
        Value(ref reader, layout);
        return _edits.Count == 0 ? Document : Edited();
    }

    /// <summary>Called when an object ends. The members that it marks as dropped are cut out.</summary>
    /// <param name="close">The offset of the closing brace.</param>
    protected abstract void OnObject(Layout layout, Span<StoredMember> members, long close);

    protected virtual void OnUnknownSubtype(Layout layout, string name, string discriminator)
    {
    }

    protected virtual bool Enters(JsonMember member, long valueStart) => true;

    /// <summary>The path of a member of the current object, such as <c>accounts[].cents</c>.</summary>
    protected string PathOf(string name) => string.Concat(_path.Append(name).Select((step, i) => i == 0 || step == Item ? step : "." + step));

    protected ReadOnlySequence<byte> ValueOf(in StoredMember member) => Document.Slice(member.ValueStart, member.End - member.ValueStart);

    protected void Rename(in StoredMember member, string name) => _edits.Add((member.Start, member.ValueStart, Label(name)));

    protected void Insert(long at, byte[] text) => _edits.Add((at, at, text));

    protected static byte[] Label(string name) => [(byte)'"', .. JsonEncodedText.Encode(name).EncodedUtf8Bytes, .. "\":"u8];

    /// <summary>The <see cref="DefaultsNote"/> at the end of an object; null if there is none.</summary>
    protected JsonElement? NoteOf(ReadOnlySpan<StoredMember> members, long close)
    {
        long start = members.IsEmpty ? close : members[^1].End;
        while (members.IsEmpty && Document.Slice(start - 1, 1).FirstSpan is not [(byte)'{'])
        {
            start--;
        }

        return start == close ? null : DefaultsNote.Read(Document.Slice(start, close - start).ToArray());
    }

    private void Value(ref Utf8JsonReader reader, Layout? layout)
    {
        if (reader.TokenType == JsonTokenType.StartObject && layout?.Info is not null)
        {
            Object(ref reader, layout);
        }
        else if (reader.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray && layout is { Items.Length: > 0 })
        {
            _path.Add(Item);
            Collection(ref reader, layout);
            _path.RemoveAt(_path.Count - 1);
        }
        else
        {
            reader.Skip();
        }
    }

    /// <summary>Knows the notations of <see cref="CollectionConverter{TCollection,TKey}"/> and <see cref="GridConverter{TArray,TItem}"/>.</summary>
    private void Collection(ref Utf8JsonReader reader, Layout layout)
    {
        bool isMap = layout.Items.Length == 2;
        if (reader.TokenType == JsonTokenType.StartArray)
        {
            while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
            {
                if (isMap && reader.TokenType == JsonTokenType.StartArray)
                {
                    for (int i = 0; reader.Read() && reader.TokenType != JsonTokenType.EndArray; i++)
                    {
                        Value(ref reader, layout.Items[Math.Min(i, 1)]);
                    }
                }
                else
                {
                    Value(ref reader, layout.Items[0]);
                }
            }

            return;
        }

        bool isWrapper = !isMap;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            isWrapper |= layout.Form != JsonForm.Plain && reader.ValueTextEquals("$comparer"u8);
            bool isContent = isWrapper && (reader.ValueTextEquals("$values"u8) || reader.ValueTextEquals("items"u8));
            reader.Read();
            if (isContent && reader.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray)
            {
                Collection(ref reader, layout);
            }
            else
            {
                Value(ref reader, isWrapper ? null : layout.Items[1]);
            }
        }
    }

    private void Object(ref Utf8JsonReader reader, Layout layout)
    {
        int first = _open.Count;
        reader.Read();
        if (reader.TokenType == JsonTokenType.PropertyName && layout.Info!.PolymorphismOptions is { } family && reader.ValueTextEquals(family.TypeDiscriminatorPropertyName))
        {
            long start = reader.TokenStartIndex;
            reader.Read();
            Layout? subtype = Subtype(ref reader, layout, family.TypeDiscriminatorPropertyName);
            _open.Add(new StoredMember(null, null, start, start, reader.BytesConsumed));
            reader.Read();
            if (subtype?.Info is null)
            {
                for (; reader.TokenType == JsonTokenType.PropertyName; reader.Read())
                {
                    reader.Skip();
                }

                _open.RemoveAt(first);
                return;
            }

            layout = subtype;
        }

        for (; reader.TokenType == JsonTokenType.PropertyName; reader.Read())
        {
            long start = reader.TokenStartIndex;
            JsonMember? member = Find(ref reader, layout, _open.Count - first, out string? otherName);
            reader.Read();
            long valueStart = reader.TokenStartIndex;
            _path.Add(otherName ?? member!.Name);
            Value(ref reader, member is not null && Enters(member, valueStart) ? member.Value : null);
            _path.RemoveAt(_path.Count - 1);
            _open.Add(new StoredMember(member, otherName, start, valueStart, reader.BytesConsumed));
        }

        Span<StoredMember> members = CollectionsMarshal.AsSpan(_open)[first..];
        OnObject(layout, members, reader.TokenStartIndex);
        CutDropped(members);
        _open.RemoveRange(first, members.Length);
    }

    private Layout? Subtype(ref Utf8JsonReader reader, Layout layout, string name)
    {
        foreach ((object? discriminator, Layout subtype) in layout.Subtypes)
        {
            if (reader.TokenType == JsonTokenType.String ? discriminator is string text && reader.ValueTextEquals(text)
                : reader.TokenType == JsonTokenType.Number && reader.TryGetInt32(out int number) && number.Equals(discriminator))
            {
                return subtype;
            }
        }

        long start = reader.TokenStartIndex;
        reader.Skip();
        OnUnknownSubtype(layout, name, Encoding.UTF8.GetString(Document.Slice(start, reader.BytesConsumed - start)));
        return null;
    }

    /// <param name="likely">Members usually come in the order of the layout.</param>
    private static JsonMember? Find(ref Utf8JsonReader reader, Layout layout, int likely, out string? otherName)
    {
        JsonMember[] members = layout.Members;
        otherName = null;
        JsonMember? unread = null;
        for (int i = 0; i < members.Length && unread is null; i++)
        {
            JsonMember member = members[(likely + i) % members.Length];
            if (reader.ValueTextEquals(member.Utf8Name))
            {
                if (member.IsRead)
                {
                    return member;
                }

                unread = member;
            }
        }

        string name = reader.GetString()!;
        JsonMember? renamed = Array.Find(members, each => each.IsRead && (each.FormerNames.Contains(name, StringComparer.OrdinalIgnoreCase)
            || (layout.Options.PropertyNameCaseInsensitive && each.Name.Equals(name, StringComparison.OrdinalIgnoreCase))));
        otherName = renamed is null && unread is not null ? null : name;
        return renamed ?? unread;
    }

    /// <summary>Each member takes one comma with it.</summary>
    private void CutDropped(ReadOnlySpan<StoredMember> members)
    {
        bool isAfterKept = false;
        for (int i = 0; i < members.Length; i++)
        {
            if (members[i].IsDropped)
            {
                _edits.Add(isAfterKept ? (members[i - 1].End, members[i].End, []) : (members[i].Start, i + 1 < members.Length ? members[i + 1].Start : members[i].End, []));
            }

            isAfterKept |= !members[i].IsDropped;
        }
    }

    private ReadOnlySequence<byte> Edited()
    {
        var output = new SegmentedBuffer();
        ReadOnlySequence<byte> rest = Document;
        long at = 0;
        foreach ((long start, long end, byte[] text) in _edits.OrderBy(edit => edit.Start).ThenBy(edit => edit.End).Append((Document.Length, Document.Length, [])))
        {
            // An edit inside a member that was cut out.
            if (start < at)
            {
                continue;
            }

            foreach (ReadOnlyMemory<byte> segment in rest.Slice(0, start - at))
            {
                output.Write(segment.Span);
            }

            output.Write(text);
            rest = rest.Slice(end - at);
            at = end;
        }

        return output.Written;
    }
}
