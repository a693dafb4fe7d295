using ActorPhysics.Core.Space;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Nodes.Configuration.Binding;
using ActorPhysics.Nodes.Groups;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Nodes.Configuration;

/// <summary>The part of checking the settings that needs the node's logger and state machines.</summary>
internal static partial class StartupChecks
{
    /// <exception cref="NodeStartException">This node would create a space that it cannot host.</exception>
    public static void Run(NodeOptions options, MachineCatalog machines, ILogger logger)
    {
        foreach (ConfigurationError warning in options.Warnings)
        {
            Doubtful(logger, warning.ToString());
        }

        // A space keeps the machine that it was created with, so a misspelt name cannot be corrected afterwards.
        bool createsSpaces = options.Groups.Any(group => group.Id == options.Config.Group && group.Members.Contains(options.Node.Id));
        foreach (SpaceSetting space in options.Spaces.Where(space => options.Node.TakesReplicas))
        {
            if (machines.Find(new MachineName(space.Machine, space.Storage).ToString(), keys: null, out string? complaint) is not null)
            {
                continue;
            }

            string hint = machines.Names.Contains(space.Machine, StringComparer.Ordinal) ? "" : Spelling.Hint(space.Machine, machines.Names);
            string problem = $"space '{space.Name}' cannot be hosted: {complaint}{hint}";
            Doubtful(logger, createsSpaces ? throw new NodeStartException(problem) : problem);
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Problem}")]
    public static partial void Doubtful(ILogger logger, string problem);
}
