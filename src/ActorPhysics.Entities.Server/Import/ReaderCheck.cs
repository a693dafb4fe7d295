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

    /// <param name="findTypes">The types that would be repaired.</param>
    /// <exception cref="RefusedException">A consumer or a projection follows one of them.</exception>
    public static async Task RequireNoneAsync(
        EntityRepairer repairer, Func<ISet<string>> findTypes, CancellationToken cancellation)
    {
        ConsumerId[] readers = await new ConsumerRoster(repairer.Caller).ListAsync(cancellation).ConfigureAwait(false);
        if (readers.Length > 0)
        {
            ISet<string> types = findTypes();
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

    public static string TypeOf(ByteString key) => key.ToStringUtf8().Split('/')[0];
}
