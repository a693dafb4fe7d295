using System.Buffers;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Text.Json;

namespace ActorPhysics.Serialization.Json.Members;

/// <summary>Prepares a document for the serializer: applies declared renames and removals, and puts back what a <see cref="DefaultsNote"/> holds. Lists what nothing reads.</summary>
internal sealed class ReadingWalk(ReadOnlySequence<byte> document) : MemberWalk(document)
{
    private const int MaxEmptyBytes = 64;

    private static readonly byte[][] EmptyValues =
    [
        [.. "null"u8], [.. "false"u8], [.. "0"u8], [.. "\"\""u8], [.. "[]"u8], [.. "{}"u8], [.. "\"00000000-0000-0000-0000-000000000000\""u8],
        [.. "\"00:00:00\""u8], [.. "\"0001-01-01\""u8], [.. "\"0001-01-01T00:00:00\""u8], [.. "\"0001-01-01T00:00:00+00:00\""u8],
    ];

    private readonly OrderedDictionary<(string Path, Layout Owner), UnreadMember> _unread = [];
    private readonly Dictionary<JsonMember, byte[]> _noted = [];

    /// <summary>Whether to pass over an unread member that holds nothing, unless it may have been renamed to one with another default.</summary>
    public bool ForgivesEmpty { get; init; }

    public bool SkipsNotes { get; init; }

    /// <summary>The layout of the object that ended last: the outermost one, or its subtype.</summary>
    public Layout? Root { get; private set; }

    public IReadOnlyList<UnreadMember> Unread => _unread.Values;

    /// <summary>The first required member that the document lacks; null if there is none.</summary>
    public (string Path, Layout Owner)? Missing { get; private set; }

    protected override void OnUnknownSubtype(Layout layout, string name, string discriminator) =>
        _unread.TryAdd((PathOf(name), layout), new UnreadMember(PathOf(name), name, layout) { Discriminator = discriminator });

    protected override void OnObject(Layout layout, Span<StoredMember> members, long close)
    {
        Root = layout;
        bool hasMembers = false;
        foreach (ref StoredMember stored in members)
        {
            if (stored is { Member: { } renamed, OtherName: not null } && !Holds(members, renamed, underOwnName: true))
            {
                Rename(stored, renamed.Name);
            }
            else if (stored is not ({ Member.IsRead: true, OtherName: null } or { IsDiscriminator: true }))
            {
                stored = stored with { IsDropped = layout.Removed.Contains(stored.OtherName ?? stored.Member!.Name, StringComparer.OrdinalIgnoreCase) };
                if (!stored.IsDropped && (stored.Member is not null || !layout.ReadsAnyMember) && !IsForgiven(stored, layout, members))
                {
                    Report(stored, layout);
                }
            }

            hasMembers |= !stored.IsDropped;
        }

        ReadNote(layout, members, close);
        foreach (JsonMember member in layout.Members)
        {
            byte[]? value = _noted.GetValueOrDefault(member);
            if ((value is null && (!member.IsRequired || Missing is not null)) || Holds(members, member))
            {
                continue;
            }

            if (value is null)
            {
                Missing = (PathOf(member.Name), layout);
            }
            else
            {
                Insert(close, [.. hasMembers ? ","u8 : [], .. Label(member.Name), .. value]);
                hasMembers = true;
            }
        }
    }

    private static bool Holds(ReadOnlySpan<StoredMember> members, JsonMember member, bool underOwnName = false)
    {
        foreach (StoredMember stored in members)
        {
            if (stored.Member == member && !(underOwnName && stored.OtherName is not null))
            {
                return true;
            }
        }

        return false;
    }

    private bool IsForgiven(in StoredMember stored, Layout layout, ReadOnlySpan<StoredMember> members)
    {
        if (!ForgivesEmpty || stored.End - stored.ValueStart > MaxEmptyBytes || !IsEmpty(ValueOf(stored).ToArray()))
        {
            return false;
        }

        foreach (JsonMember member in layout.Members)
        {
            if (member is { IsRead: true, IsAlwaysWritten: true } && !Holds(members, member)
                && !(member.Default is { } unset && IsEmpty(unset) && (member.MayBeNull || !unset.AsSpan().SequenceEqual("null"u8))))
            {
                return false;
            }
        }

        return true;
    }

    private static bool IsEmpty(byte[] json) => Array.Exists(EmptyValues, empty => empty.AsSpan().SequenceEqual(json))
        || (json.AsSpan().StartsWith("{\"$comparer\":"u8) && (json.AsSpan().EndsWith("\"$values\":[]}"u8) || json.AsSpan().EndsWith("\"$values\":{}}"u8)));

    private void Report(in StoredMember stored, Layout layout)
    {
        string name = stored.OtherName ?? stored.Member!.Name;
        string path = PathOf(name);
        UnreadMember unread = _unread.GetValueOrDefault((path, layout)) ?? new(path, name, layout) { Namesake = stored.OtherName is null ? stored.Member : null };
        uint checksum = BitOperations.Crc32C(unread.Checksum, (byte)',');
        foreach (ReadOnlyMemory<byte> segment in ValueOf(stored))
        {
            foreach (byte each in segment.Span)
            {
                checksum = BitOperations.Crc32C(checksum, each);
            }
        }

        _unread[(path, layout)] = unread with { Checksum = checksum };
    }

    private void ReadNote(Layout layout, ReadOnlySpan<StoredMember> members, long close)
    {
        if (SkipsNotes || NoteOf(members, close) is not { } note)
        {
            return;
        }

        foreach (JsonProperty noted in note.EnumerateObject())
        {
            ReadOnlySpan<byte> value = JsonMarshal.GetRawUtf8Value(noted.Value);
            JsonMember? member = Array.Find(layout.Members, each => each.IsRead && noted.NameEquals(each.Name))
                ?? Array.Find(layout.Members, each => each.IsRead && each.FormerNames.Contains(noted.Name, StringComparer.OrdinalIgnoreCase));
            if (member is not null && value.Length <= JsonMember.MaxDefaultBytes)
            {
                _noted[member] = value.ToArray();
            }
        }
    }
}
