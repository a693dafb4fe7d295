using System.Buffers;
using System.IO.Hashing;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Json.Members;

namespace ActorPhysics.Serialization.Snapshots;

/// <summary>
/// Collects what a machine's Restore or Absorb did not read of its JSON, and decides whether that is a loss. See docs/engine/evolving-a-machine.md.
/// </summary>
public sealed class UnreadMembers(string machineName, IEnumerable<string> droppedMembers)
{
    private const int MostNamed = 5;

    private readonly List<Reading> _readings = [];

    /// <summary>The members that the operator's setting let go; null if there were none.</summary>
    public string? Dropped { get; private set; }

    /// <summary>Advice for a document that the serializer refused; empty if there is none.</summary>
    internal static string RemedyFor(IReadOnlyList<UnreadMember> unread, Layout layout) =>
        (unread.FirstOrDefault(member => member.Discriminator is not null) ?? unread.FirstOrDefault(member => member.Namesake is null)) is { } suspect ? Describe(suspect, machine: null)
        : Array.Exists(layout.Reach, each => each.Shape.Type.IsEnum) ? "If you renamed a member of an enum, keep its stored name: [JsonStringEnumMemberName(\"Name\")]."
        : "";

    /// <summary>How to get a member read, or to give it up.</summary>
    private static string Describe(UnreadMember member, string? machine)
    {
        string owner = member.Owner.Name, name = member.Name;
        if (member.Discriminator is { } discriminator)
        {
            return $"'{member.Path}' is {discriminator}, which names no subtype of {owner}. Keep the stored name: [JsonDerivedType(typeof(...), {discriminator})].";
        }

        string keep = member.Namesake is null
            ? $"{owner} has no member for '{member.Path}'. If you renamed it, put [FormerName(\"{name}\")] on the member (stored names are camelCase)."
            : $"{owner} does not read '{member.Path}', because the member is ignored or cannot be set. To keep the value, give it a setter and no [JsonIgnore].";
        return $"{keep} To drop the value, put [RemovedMember(\"{name}\")] on {owner}"
            + (machine is null ? "." : $", or add \"{machine}:{member.Path}\" to the setting snapshots.drop-members.");
    }

    internal void Add(ReadOnlySequence<byte> document, Layout layout, IReadOnlyList<UnreadMember> unread)
    {
        var hash = new XxHash3();
        foreach (ReadOnlyMemory<byte> segment in document)
        {
            hash.Append(segment.Span);
        }

        _readings.Add(new Reading(hash.GetCurrentHashAsUInt64(), layout, unread));
    }

    /// <summary>The members whose values are lost, with the remedies; null if there are none.</summary>
    /// <param name="captureAgain">Writes the restored machine. Null unless that holds just what was read.</param>
    public string? Loss(StrictMark mark, Action<Stream>? captureAgain)
    {
        Lazy<ReadOnlySequence<byte>> again = new(() => CaptureOf(captureAgain));
        List<UnreadMember> lost = [];
        foreach (Reading reading in _readings)
        {
            UnreadMember[] suspects = [.. reading.Unread.Where(member => !mark.WasComputed(member) && IsUnreadByAll(reading.Document, member.Path))];
            IReadOnlyList<UnreadMember> rewritten = suspects.Length == 0 ? [] : UnreadIn(again.Value, reading.Layout);
            lost.AddRange(suspects.Where(member => !rewritten.Any(each => each.Path == member.Path && each.Checksum == member.Checksum)));
        }

        ILookup<bool, UnreadMember> byPermission = lost.DistinctBy(member => member.Path, StringComparer.Ordinal)
            .ToLookup(member => droppedMembers.Contains(member.Path, StringComparer.Ordinal));
        Dropped = byPermission[true].Any() ? string.Join(", ", byPermission[true].Select(member => $"'{member.Path}'")) : null;
        UnreadMember[] refused = [.. byPermission[false]];
        return refused.Length == 0 ? null : string.Join(' ', refused.Take(MostNamed).Select(member => Describe(member, machineName)))
            + (refused.Length > MostNamed ? $" The same goes for {string.Join(", ", refused.Skip(MostNamed).Select(member => $"'{member.Path}'"))}." : "");
    }

    /// <summary>A Restore may read one document as several types, for example to learn its shape first.</summary>
    private bool IsUnreadByAll(ulong document, string path) => _readings.Where(each => each.Document == document).All(each => each.Unread.Any(member =>
        path.StartsWith(member.Path, StringComparison.Ordinal) && (path.Length == member.Path.Length || path[member.Path.Length] is '.' or '[')));

    /// <summary>Capture may write more than Restore reads, such as a total. What it writes again with the same value is not lost.</summary>
    private static ReadOnlySequence<byte> CaptureOf(Action<Stream>? captureAgain)
    {
        using var bytes = new MemoryStream();
        return captureAgain is not null && RoundTrip.Attempt(() => captureAgain(bytes)) is null ? new(bytes.ToArray()) : default;
    }

    private static IReadOnlyList<UnreadMember> UnreadIn(ReadOnlySequence<byte> document, Layout layout)
    {
        var walk = new ReadingWalk(document) { ForgivesEmpty = true };
        return !document.IsEmpty && RoundTrip.Attempt(() => walk.Run(layout)) is null ? walk.Unread : [];
    }

    private sealed record Reading(ulong Document, Layout Layout, IReadOnlyList<UnreadMember> Unread);
}
