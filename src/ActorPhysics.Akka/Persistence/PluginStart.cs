using ActorPhysics.Akka.Configuration;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;

namespace ActorPhysics.Akka.Persistence;

/// <summary>A plugin's configuration with the table that <see cref="PluginTables"/> chose, or the reason why none could be chosen.</summary>
internal sealed record PluginStart(Config Config, Exception? Failure) : INoSerializationVerificationNeeded
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    public static PluginStart Prepare(IActorContext context, Config config)
    {
        // Akka names a plugin's actor after its path in the configuration.
        string plugin = context.Self.Path.Name;

        // Serializable writes would fail each other, since the check in each reads rows of the others. The unique key is all that fencing needs.
        config = RollbackCheck.Of(context.System, plugin) is null ? config : ConfigurationFactory.ParseString("write-isolation-level = read-committed").WithFallback(config);
        try
        {
            string? table = PluginTables.Of(context.System).OwnTableOf(plugin);
            return new PluginStart(table is null ? config : ConfigurationFactory.ParseString($"{PluginDatabase.TableKeyOf(plugin)} = {table}").WithFallback(config), Failure: null);
        }
        catch (Exception failure)
        {
            // Akka never restarts an actor whose constructor threw.
            return new PluginStart(config, failure);
        }
    }

    /// <summary>The behavior of a plugin without a table. Requests wait until it restarts and chooses again; only a mistake in the settings is reported.</summary>
    public Receive AwaitRestart(IActorContext context, IStash stash)
    {
        context.System.Scheduler.ScheduleTellOnce(RetryDelay, context.Self, this, ActorRefs.NoSender);
        return message =>
        {
            switch (message)
            {
                case PluginStart:
                    throw new InvalidOperationException($"{context.Self.Path.Name} cannot open its database and tries again: {Failure?.Message}", Failure);
                case ReplayMessages replay when Failure is PhysicsConfigurationException:
                    replay.PersistentActor.Tell(new ReplayMessagesFailure(Failure));
                    break;
                default:
                    stash.Stash();
                    break;
            }

            return true;
        };
    }
}
