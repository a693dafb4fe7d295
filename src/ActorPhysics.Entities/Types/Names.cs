using System.Buffers;
using System.Text.Unicode;
using ActorPhysics.Entities.Formats;
using Google.Protobuf;

namespace ActorPhysics.Entities.Types;

/// <summary>The rule for ids, idempotency keys and the names of timers.</summary>
internal static class Names
{
    public const int MaxBytes = EntityRequests.MaxNameBytes;

    /// <summary>No handler has this name.</summary>
    public const string RepairMessage = "$repair";

    public const string AwaitsImport =
        "An import is putting the entity back. If that has stopped, 'actorphysics waiting' says what ends it.";

    public static readonly ByteString RepairChanged = ByteString.CopyFromUtf8("true");
    public static readonly ByteString RepairUnchanged = ByteString.CopyFromUtf8("false");

    /// <exception cref="EntityException">The id is malformed, or probably a route value that stands for another id.</exception>
    public static string RequireId(string? id) => Require(id, "entity's id").Contains("%2F", StringComparison.OrdinalIgnoreCase)
        ? throw new EntityException(EntityFailure.InvalidRequest, "The entity's id has '%2F', which ASP.NET Core does not decode in a path. Pass an id with a slash in the query, or by a route with {*id}.")
        : id!;

    public static bool HasPartitions(string type) => type.Contains('@', StringComparison.Ordinal);

    /// <exception cref="EntityException">The type has partitions, and the id names none.</exception>
    public static string RequirePartition(string type, string id)
    {
        if (HasPartitions(type) && id is [_, ..] && id.Split(':', 2) is not [[_, ..], [_, ..]])
        {
            throw new EntityException(
                EntityFailure.InvalidRequest,
                $"An id of '{type}' is its partition, a colon and a name, as in \"7:1234\". '{id}' is not.");
        }

        return id;
    }

    /// <summary>The runtime's own rows have types that begin with '$'.</summary>
    public static bool IsOfApplicationType(string name) => !name.StartsWith('$') && !name.Contains('/', StringComparison.Ordinal);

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
