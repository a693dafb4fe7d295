using System.Collections.Concurrent;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;

namespace ActorPhysics.Hosts.Tests;

/// <summary>An Akka.NET logger that adds a node's events to the transcript of its <see cref="HostCluster"/>.</summary>
internal sealed class TranscriptLogger : ReceiveActor, IRequiresMessageQueue<ILoggerMessageQueueSemantics>
{
    public TranscriptLogger()
    {
        Config settings = Context.System.Settings.Config.GetConfig("transcript");
        ConcurrentQueue<string>? transcript = Transcripts.GetValueOrDefault(settings.GetString("cluster"));
        int node = settings.GetInt("node");
        Receive<InitializeLogger>(_ => Sender.Tell(new LoggerInitialized()));
        Receive<LogEvent>(logged =>
        {
            // Akka.Remote reports each attempt to reach a dead node, which would crowd everything else out.
            string line = $"{logged.Timestamp:HH:mm:ss.fff} n{node} {logged.LogLevel()}: {logged.Message} {logged.Cause}";
            if (!line.Contains("Connection refused", StringComparison.Ordinal) && !line.Contains("Association failed", StringComparison.Ordinal))
            {
                transcript?.Enqueue(line);
            }
        });
    }

    /// <summary>By cluster. Akka.NET creates loggers from their type names, so they cannot be handed an object.</summary>
    public static ConcurrentDictionary<string, ConcurrentQueue<string>> Transcripts { get; } = new(StringComparer.Ordinal);

    /// <summary>HOCON from the root.</summary>
    public static string SettingsOf(string cluster, int node) => $$"""
        akka.loggers = [ "{{typeof(TranscriptLogger).AssemblyQualifiedName}}" ]
        akka.logger-startup-timeout = 1 m
        transcript { cluster = {{Quoted.Hocon(cluster)}}, node = {{node}} }
        """;
}
