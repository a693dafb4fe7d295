using System.Buffers;
using System.Text.Unicode;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Entities.Types;

/// <summary>The rule for ids, idempotency keys and the names of timers.</summary>
internal static class Names
{
    /// <exception cref="EntityException">The text is empty, too long or no valid text.</exception>
    public static string Require(string? text, string what)
    {
        // Half a surrogate pair would become the replacement character, and two ids one.
        OperationStatus status = Utf8.FromUtf16(text, stackalloc byte[EntityRequests.MaxNameBytes], out _, out _, replaceInvalidSequences: false);
        string? problem = string.IsNullOrEmpty(text) ? "is empty"
            : status == OperationStatus.DestinationTooSmall ? $"is longer than {EntityRequests.MaxNameBytes} bytes"
            : status != OperationStatus.Done || text.Contains('\0', StringComparison.Ordinal) ? "has a zero character or half a surrogate pair"
            : null;
        return problem is null ? text! : throw new EntityException(EntityFailure.InvalidRequest, $"The {what} {problem}.");
    }
}
