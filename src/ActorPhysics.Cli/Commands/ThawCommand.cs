using System.CommandLine;
using ActorPhysics.Client;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Nodes;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Cli.Commands;

/// <summary>Gives up the imports that have not ended.</summary>
internal static class ThawCommand
{
    public static Command Create(ClusterAccess access)
    {
        const string Description = "Give up a put-back that has stopped, and let its entities run as they are. "
            + "Example: actorphysics entities thaw";
        var command = new Command("thaw", Description);
        command.SetAction(async (parsed, cancellation) =>
        {
            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation);
            var caller = new EntityCaller(client);
            int thawed = 0;
            foreach (EntityCounts type in await EntitiesCommand.CountAsync(caller, cancellation))
            {
                ByteString prefix = ByteString.CopyFromUtf8($"{type.Type}/");
                List<EntityRow> frozen =
                    await EntityOwners.ReadAsync(caller, prefix, row => row.FrozenBy != 0, cancellation);
                await Concurrently.ForEachAsync(
                    frozen, atOnce: 256, row => FrozenEntities.ThawAsync(caller, row.Key, row.FrozenBy, cancellation));
                thawed += frozen.Count;
            }

            Console.WriteLine(thawed == 0
                ? "no entity is frozen"
                : $"{thawed} thawed. Some may be put back and others not, and 'actorphysics waiting' shows what the "
                + "former send.");
            return ExitCodes.Done;
        });
        return command;
    }
}
