using ActorPhysics.Nodes.Configuration.Hocon;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using Akka.Hosting;
using Akka.Hosting.Logging;

namespace ActorPhysics.Akka.Nodes;

/// <summary>Puts <see cref="RemoteOutages"/> in front of an application's loggers.</summary>
internal static class OutageLogging
{
    public static ActorSystemSetup AddTo(ActorSystemSetup setup)
    {
        var outages = new RemoteOutages();
        LogFilterBase[] filters = setup.Get<LogFilterSetup>() is { HasValue: true } own ? own.Value.Filters : [];
        return setup.And(new LogFilterSetup([.. filters, new Filter(outages)])).And(outages);
    }

    public static void AddTo(AkkaConfigurationBuilder builder)
    {
        var outages = new RemoteOutages();
        LogFilterBase[] filters = [.. builder.Setups.OfType<LogFilterSetup>().SelectMany(setup => setup.Filters), new Filter(outages)];
        builder.Setups.RemoveWhere(setup => setup is LogFilterSetup);
        builder.AddSetup(new LogFilterSetup(filters));
        builder.AddSetup(outages);

        // Akka.Hosting's logger for Microsoft.Extensions.Logging asks no filter.
        IList<string> loggers = builder.Configuration.GetOrElse(Config.Empty).GetStringList("akka.loggers", []);
        if (loggers.Any(IsFactoryLogger))
        {
            IEnumerable<string> replaced = loggers.Select(name => IsFactoryLogger(name) ? typeof(FactoryLogger).AssemblyQualifiedName! : name);
            builder.AddHocon($"akka.loggers = [{string.Join(", ", replaced.Select(HoconTree.Quote))}]", HoconAddMode.Prepend);
        }
    }

    private static bool IsFactoryLogger(string name) => name.Split(',')[0].Trim() == typeof(LoggerFactoryLogger).FullName;

    internal sealed class FactoryLogger : LoggerFactoryLogger
    {
        private readonly RemoteOutages _outages = Context.System.Settings.Setup.Get<RemoteOutages>().GetOrElse(new RemoteOutages());

        protected override void Log(LogEvent log, ActorPath path)
        {
            if (!_outages.IsRepeat(log))
            {
                base.Log(log, path);
            }
        }
    }

    private sealed class Filter(RemoteOutages outages) : LogFilterBase
    {
        // If all filters are of the kind Source, Akka prints messages without their level, time and exception.
        public override LogFilterType FilterType => LogFilterType.Content;

        public override LogFilterDecision ShouldKeepMessage(LogEvent content, string? expandedMessage = null) =>
            outages.IsRepeat(content) ? LogFilterDecision.Drop : LogFilterDecision.Keep;
    }
}
