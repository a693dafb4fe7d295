using System.Text;
using ActorPhysics.Entities.Events;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Import;

/// <summary>
/// A repair runs no handler, so it records none of the events from which consumers and projections build their data.
/// The operator has to accept that before anything changes. Stalling the readers afterwards would stop their other
/// work too.
/// </summary>
internal static class ReaderCheck
{
    public const string Flag = "--ignore-readers";

    /// <param name="findTypes">The types that would be repaired; null if that is not known.</param>
    /// <exception cref="RefusedException">A consumer or a projection follows one of them.</exception>
    public static async Task RequireNoneAsync(
        EntityRepairer repairer, Func<ISet<string>?> findTypes, CancellationToken cancellation)
    {
        ConsumerId[] readers = await new ConsumerRoster(repairer.Caller).ListAsync(cancellation).ConfigureAwait(false);
        if (readers.Length > 0 && findTypes() is { } types)
        {
            readers = Array.FindAll(readers, reader => types.Contains(reader.Type));
        }

        if (readers.Length > 0)
        {
            string names = string.Join(" and the ", readers.Select(reader => $"{reader}"));
            throw new RefusedException(
                $"A repair records none of your events, so the {names} would keep the former data. Pass {Flag} "
                + "if they handle the event $put-back, or you will correct their data yourself.");
        }
    }

    /// <summary>Reads a file ahead. Null for a pipe.</summary>
    public static ISet<string>? TypesIn(Stream file)
    {
        if (!file.CanSeek)
        {
            return null;
        }

        HashSet<string> types = [];
        for (var lines = new ByteLines(file); lines.TryRead(out ReadOnlyMemory<byte> line);)
        {
            try
            {
                int start = line.Span.StartsWith(Encoding.UTF8.Preamble) ? Encoding.UTF8.Preamble.Length : 0;
                types.Add(TypeOf(EntityLine.Read(line[start..]).Key));
            }
            catch (Exception fault) when (fault is FormatException or EntityException)
            {
                // The import names the line.
            }
        }

        file.Position = 0;
        return types;
    }

    public static string TypeOf(ByteString key) => key.ToStringUtf8().Split('/')[0];
}
