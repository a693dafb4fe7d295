using System.CommandLine;
using ActorPhysics.Client;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Outbox;

namespace ActorPhysics.Cli.Commands;

/// <summary>The options that <c>outbox</c> shares with its subcommands.</summary>
internal sealed record OutboxScope(ClusterAccess Access, Option<ulong?> Group, Option<bool> Json)
{
    public static LogTime Now => new((ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());

    /// <summary>Reads the outbox of the chosen group, or of all.</summary>
    public async Task<IReadOnlyDictionary<GroupId, OutboxPage>> ReadAsync(
        ActorPhysicsClient client, ParseResult parsed, int most, CancellationToken cancellation)
    {
        if (parsed.GetValue(Group) is not { } chosen)
        {
            return await OutboxClient.ReadAllAsync(client, most, cancellation).ConfigureAwait(false);
        }

        var outbox = new OutboxClient(client, new GroupId(chosen));
        return new Dictionary<GroupId, OutboxPage> { [outbox.Group] = await outbox.ReadAsync(most, cancellation).ConfigureAwait(false) };
    }
}
