using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Queries;

/// <summary>
/// Judges the states that one search for a unique value cannot read. Each may have the value, unless one of its members plainly has another.
/// See docs/design/queries.md.
/// </summary>
internal sealed class UnreadableHolders(EntityType type, ByteString taker, GainedValue wanted)
{
    private string? _doubt;

    /// <summary>Null unless the member is a string that has a sort key.</summary>
    public static string? TextIn(ByteString state, StateIndex member) =>
        member.ValueType == typeof(string) && !EqualValue.KeyIn(state, member.Kind, member.StoredName).AsSpan().SequenceEqual(SortKeys.Null)
            ? IndexedMember.JsonIn(state.Span, member.StoredName)?.GetString()
            : null;

    /// <inheritdoc cref="UnreadableRule"/>
    public ByteString Examine(EntityRow row, EntityException fault, bool showsOtherValue)
    {
        // Two unreadable states must not keep an operator from replacing either.
        bool isExempt = row.Key == taker || wanted.ReplacesUnreadable;
        if (!isExempt && !Array.Exists(wanted.Holders.Equal, value => HasOther(row.State, value)))
        {
            _doubt ??= fault.Message;
        }

        return row.State;
    }

    /// <param name="found">The result of the search.</param>
    /// <exception cref="EntityException">No entity is known to have the value, but one may.</exception>
    public void RequireCertainty(List<EntityRow> found)
    {
        if (!found.TrueForAll(HasUnknownName))
        {
            return;
        }

        string? doubt = found is [var first, ..] ? $"'{first.Key.ToStringUtf8()}' has a name of an enum that this build lacks." : _doubt;
        if (doubt is not null)
        {
            throw new EntityException(
                EntityFailure.IncompatibleState,
                $"This build cannot tell whether another {type.Name} has the same {wanted.Holders.Index}. "
                + $"Deploy a build that reads that state, or repair it. {doubt}");
        }
    }

    private static string LettersAndDigitsOf(string text) => string.Concat(text.Where(char.IsLetterOrDigit));

    private bool HasUnknownName(EntityRow row) => wanted.Holders.Index.Members.Any(member => EqualValue.In(row.State, member).IsUnknownName);

    /// <summary>The step that has failed may be the one that tidies a string, so case, spaces and punctuation tell no values apart.</summary>
    private bool HasOther(ByteString state, EqualValue value)
    {
        if (!value.Member.IsPlainIn(state.Span))
        {
            return false;
        }

        return TextIn(state, value.Member) is { } stored && TextIn(wanted.State, value.Member) is { } text
            ? !LettersAndDigitsOf(stored).Equals(LettersAndDigitsOf(text), StringComparison.OrdinalIgnoreCase)
            : !EqualValue.In(state, value.Member).Key.AsSpan().SequenceEqual(value.Key);
    }
}
