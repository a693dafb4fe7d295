using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;
using ActorPhysics.Serialization.Json.Members;

namespace ActorPhysics.Serialization.Stored;

/// <summary>Puts back the members that a request's <see cref="DefaultsNote"/> holds. A prefix lets a build skip those that it lacks.</summary>
internal sealed class DefaultsWalk(ReadOnlySequence<byte> document) : MemberWalk(document)
{
    public const char Prefix = '?';

    private readonly Dictionary<Layout, List<JsonProperty>> _noted = [];

    protected override void OnObject(Layout layout, Span<StoredMember> members, long close)
    {
        List<JsonProperty> noted = CollectionsMarshal.GetValueRefOrAddDefault(_noted, layout, out _) ??= [];
        if (NoteOf(members, close) is { } note)
        {
            noted.AddRange(note.EnumerateObject());
        }

        for (int i = 0; i < noted.Count; i++)
        {
            ReadOnlySpan<byte> comma = members.IsEmpty && i == 0 ? [] : ","u8;
            Insert(close, [.. comma, .. Label(Prefix + noted[i].Name), .. JsonMarshal.GetRawUtf8Value(noted[i].Value)]);
        }
    }
}
