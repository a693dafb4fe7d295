using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Commands;

namespace ActorPhysics.Simulation.Clients;

/// <summary>A command on a trunk.</summary>
/// <param name="Result">What a replica answered for this place; null if none did.</param>
internal sealed record LoggedCommand(CommandPlace Place, CommandKind Kind, SessionId Session, CommandSequence Sequence, byte[] Payload, byte[]? Result);

/// <summary>Finds the commands of a run in the logs. Nodes send some of them to themselves, and those cross no port.</summary>
internal static class LoggedCommands
{
    public static List<LoggedCommand> Of(IClientWorld world)
    {
        List<LoggedCommand> found = [];
        foreach ((GroupId group, Monitors.Observatory observatory) in world.Observatories)
        {
            foreach (CommandEntry entry in observatory.Trunk.Entries.OfType<CommandEntry>())
            {
                var at = new Coordinate(group, default, entry.Position.Epoch, entry.Position.Index);
                for (var reader = new CommandBatchReader(entry.Commands.Span); reader.TryRead(out CommandView command);)
                {
                    byte[]? result = world.Clients.Cluster.Results.GetValueOrDefault((group, at.Index, reader.Ordinal));
                    found.Add(new LoggedCommand(new CommandPlace(at, reader.Ordinal), command.Kind, command.Session, command.Sequence, command.Payload.ToArray(), result));
                }
            }
        }

        return found;
    }

    /// <summary>The sessions whose opening was answered, by nonce.</summary>
    public static Dictionary<ulong, SessionId> SessionsOf(IClientWorld world)
    {
        Dictionary<ulong, SessionId> sessions = [];
        foreach (LoggedCommand command in Of(world).Where(command => command is { Kind: CommandKind.OpenSession, Result: not null }))
        {
            if (SessionOpened.TryRead(command.Result, out SessionOpened opened))
            {
                sessions[command.Session.Value] = opened.Session;
            }
        }

        return sessions;
    }
}
